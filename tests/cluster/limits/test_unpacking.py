"""Compressed batches take no more memory than the budget has, however far they unpack."""
import concurrent.futures

import lz4.frame
import pytest
import zstandard
from confluent_kafka import Producer

from messages import ask
from metrics import scrape, value
from millrace_cluster import until
from raw import api
from raw.records import batch
from watched import watched_node

MIB = 1 << 20
BUDGET = 96 * MIB
BATCH_MAX = BUDGET // 3
NOT_LEADER_OR_FOLLOWER, MESSAGE_TOO_LARGE, OUT_OF_ORDER_SEQUENCE_NUMBER = 6, 10, 45


def zstd(window_log):
    """As Java's producers write it: the frame does not tell its size."""
    def compress(body):
        packer = zstandard.ZstdCompressor(compression_params=zstandard.ZstdCompressionParameters(
            window_log=window_log)).compressobj()
        return packer.compress(body) + packer.flush()
    return {"codec": 4, "compress": compress}


CODECS = {"gzip": {"codec": 1}, "zstd": zstd(21), "zstd with a large window": zstd(27),
          "lz4": {"codec": 3, "compress": lambda b: lz4.frame.compress(b, block_linked=False)}}


@pytest.fixture(scope="module")
def watched(request):
    for made in watched_node(request, client_memory_max_bytes=BUDGET, num_network_threads=4):
        with made.node.as_user("admin") as admin:
            for name, codec in ("kept", "producer"), ("packed", "zstd"), ("plain", "uncompressed"):
                spec = api.topic_spec(name, 8, configs={"compression.type": codec})
                assert api.create_topics(admin, [spec])[name].error == 0
                until(lambda: api.produce(admin, name, batch([b"x"]), partition=7).error == 0)
        yield made


def at_once(watched, work, count=8):
    """Returns what `work` returns for each partition, and the most memory that it took."""
    def one(partition):
        with watched.node.as_user("admin") as conn:
            return work(conn, partition)
    with watched.cost() as cost, concurrent.futures.ThreadPoolExecutor(count) as pool:
        results = list(pool.map(one, range(count)))
    return results, cost.peak


def send(conn, topic, records, partition):
    """Tries again as a producer does, until the answer is final."""
    while (error := api.produce(conn, topic, records, partition=partition).error) == \
            NOT_LEADER_OR_FOLLOWER:
        pass
    return error


@pytest.mark.parametrize("codec", CODECS)
def test_a_batch_that_unpacks_beyond_the_budget_is_too_large(watched, codec):
    records = batch([bytes(MIB)] * 100, **CODECS[codec])
    errors, peak = at_once(watched, lambda conn, p: send(conn, "kept", records, p), 4)
    assert errors == [MESSAGE_TOO_LARGE] * 4 and peak < BUDGET * 2 // 3
    assert not value(scrape(watched.cluster, 1), "millrace_client_memory_bytes")


@pytest.mark.parametrize("topic, size", [("kept", BATCH_MAX - 4 * MIB), ("packed", 15 * MIB)])
def test_large_batches_take_turns_and_all_arrive(watched, topic, size):
    records = batch([bytes(size)], **CODECS["lz4"])
    errors, peak = at_once(watched, lambda conn, p: send(conn, topic, records, p))
    assert errors == [0] * 8 and peak < BUDGET * 2 // 3


def test_searches_by_time_take_turns(watched):
    records = batch([bytes(MIB)] * 28, timestamps=range(1000, 1028), **CODECS["zstd"])
    with watched.node.as_user("admin") as conn:
        assert api.create_topics(conn, [api.topic_spec("timed", 8, configs={
            "retention.ms": "-1"})])["timed"].error == 0
        assert [send(conn, "timed", records, p) for p in range(8)] == [0] * 8
    offsets, peak = at_once(watched, lambda conn, p: {
        api.list_offsets(conn, "timed", 1005, partition=p).offset for _ in range(5)})
    assert offsets == [{5}] * 8 and peak < BUDGET * 2 // 3


def test_comparisons_with_a_stored_batch_take_turns(watched):
    with watched.node.as_user("admin") as conn:
        producer = ask(conn, "InitProducerId", 1, transactional_id=None)["producer_id"], 0, 0
        large = batch([bytes(28 * MIB)], producer=producer, **CODECS["zstd"])
        assert [send(conn, "kept", large, p) for p in range(8)] == [0] * 8
    other = batch([b"other"], producer=producer)
    errors, peak = at_once(watched, lambda conn, p: {
        send(conn, "kept", other, p) for _ in range(5)})
    assert errors == [{OUT_OF_ORDER_SEQUENCE_NUMBER}] * 8 and peak < BUDGET * 2 // 3


def test_batches_that_wait_for_their_transaction_are_charged(watched):
    with watched.node.as_user("admin") as conn:
        made = until(lambda: (answer := ask(conn, "InitProducerId", 4, transactional_id="t",
                                            transaction_timeout_ms=60000, producer_id=-1,
                                            producer_epoch=-1))["error_code"] == 0 and answer)
        records = batch([bytes(1_000_000)], attributes=0x10, **CODECS["zstd"],
                        producer=(made["producer_id"], made["producer_epoch"], 0))
        with watched.cost() as cost:
            ask(conn, "Produce", 12, transactional_id="t", acks=-1, timeout_ms=30000, topic_data=[
                {"name": "plain", "partition_data": [{"index": 0, "records": records}] * 200}])
    assert cost.peak < BUDGET * 2 // 3


def test_real_producers_outlast_the_refusals(watched):
    failures = []
    producers = [Producer({"bootstrap.servers": watched.node.address("SASL_PLAINTEXT"),
                           "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
                           "sasl.username": "admin", "sasl.password": "password-of-admin",
                           "compression.type": "lz4", "message.max.bytes": 100 * MIB,
                           "enable.idempotence": True}) for _ in range(4)]
    with watched.cost() as cost:
        for partition, producer in list(enumerate(producers)) * 2:
            producer.produce("packed", bytes(15 * MIB), partition=partition,
                             on_delivery=lambda error, _: failures.append(error))
        assert [producer.flush(60) for producer in producers] == [0] * 4
    assert failures == [None] * 8 and cost.peak < BUDGET * 2 // 3
