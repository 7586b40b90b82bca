"""A batch with known sequence numbers is a duplicate only if it has the same records."""
import contextlib
import socket
import socketserver
import struct
import threading

import pytest
from confluent_kafka import KafkaException

import txn
from millrace_cluster import until
from raw import api, records, wire

OUT_OF_ORDER, DUPLICATE, UNKNOWN_PRODUCER_ID = 45, 46, 59
METADATA, FIND_COORDINATOR = 3, 10


class Delaying(socketserver.StreamRequestHandler):
    """Keeps the first Produce, and breaks the connection at each one. Once `goes_on` is set, the
    kept one reaches the broker just before the next."""

    def handle(self):
        relay = self.server
        with contextlib.suppress(OSError, wire.Closed), relay.connect() as broker:
            while size := self.rfile.read(4):
                request = self.rfile.read(struct.unpack(">i", size)[0])
                key, = struct.unpack(">h", request[:2])
                if key == wire.PRODUCE and not relay.goes_on:
                    relay.kept = relay.kept or request
                    return
                if key == wire.PRODUCE and relay.kept:
                    with relay.connect() as late:
                        late.send_frame(relay.kept)
                        late.receive_frame()
                    relay.kept = None
                broker.send_frame(request)
                answer = broker.receive_frame()
                if key in (METADATA, FIND_COORDINATOR):
                    ports = broker.sock.getpeername()[1], relay.server_address[1]
                    answer = answer.replace(*(struct.pack(">i", port) for port in ports))
                self.wfile.write(struct.pack(">i", len(answer)) + answer)


@pytest.fixture(scope="module")
def alone(make_shared):
    return make_shared(1)


@pytest.fixture
def relay(alone):
    host = socket.gethostbyname(alone.address(1).rsplit(":", 1)[0])
    with socketserver.ThreadingTCPServer((host, 0), Delaying) as server:
        server.daemon_threads = True
        server.connect, server.kept, server.goes_on = lambda: alone.connect(1), None, False
        server.bootstrap = lambda: f"{host}:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize("aborted", [1, 3])
def test_a_late_batch_of_an_aborted_transaction_replaces_no_record(alone, relay, name, aborted):
    topic = alone.create_topic(name, replicas=1)
    producer = txn.producer(relay, name, linger_ms=50)
    producer.list_topics(topic, 20)

    def commit():
        producer.begin_transaction()
        producer.produce(topic, b"committed")
        producer.commit_transaction(30)

    producer.begin_transaction()
    for _ in range(aborted):
        producer.produce(topic, b"aborted")
    until(lambda: relay.kept, what="the first Produce")
    producer.abort_transaction(20)
    relay.goes_on = True
    try:
        commit()
    except KafkaException as failed:
        assert failed.args[0].txn_requires_abort()
        producer.abort_transaction(20)
        commit()
    until(lambda: txn.is_settled(alone, topic), what="the end of the transaction")
    assert txn.read_all(alone, topic, 1)[0] == ["committed"]


@pytest.mark.parametrize("configs", [
    {}, {"compression_type": "zstd", "message_timestamp_type": "LogAppendTime"}])
def test_retries_are_told_from_other_records_after_a_restart(alone, name, configs):
    topic = alone.create_topic(name, replicas=1, **configs)
    with alone.connect(1) as conn:
        given = api.init_producer_id(conn, 4)

    def send(sequence, *values, **fields):
        data = records.batch(values, producer=(given.id, given.epoch, sequence), **fields)
        with alone.connect(1) as conn:
            answer = api.produce(conn, topic, data)
        return answer.error or answer.base_offset

    assert (send(0, b"a", b"b"), send(2, b"c", b"")) == (0, 2)
    for end in None, alone.kill, alone.stop:
        if end:
            end(1)
            alone.up_again()
            alone.await_leader(topic)
        rebuilt = {"timestamps": [records.now_ms() - 5] * 2, "headers": [(b"trace", b"2")]}
        assert send(2, b"c", b"", codec=1, **rebuilt) == 2
        assert send(1, b"b", b"c") == DUPLICATE
        assert send(0, b"a", b"x") == send(2, b"c", None) == OUT_OF_ORDER
        assert send(1, b"b", b"x") == send(2, b"c", b"", keys=[b"k", None]) == OUT_OF_ORDER


def test_a_new_leader_tells_a_retry_from_other_records(cluster, topic, name):
    def send(value, **fields):
        data = records.batch([value], attributes=txn.TRANSACTIONAL, **fields,
                             producer=(raw.id, raw.epoch, 0))
        with cluster.connect(cluster.leader(topic)) as conn:
            return api.produce(conn, topic, data, txn=name).error

    with txn.Raw(cluster, name) as raw:
        assert raw.add(topic) == 0 and send(b"old") == 0
    leader = cluster.leader(topic)
    cluster.stop(leader)
    cluster.await_leader(topic, other_than=leader)
    until(lambda: send(b"old") == 0, what="the retry's success")
    assert send(b"new") == send(b"old", headers=[(b"h", b"")]) == UNKNOWN_PRODUCER_ID
    cluster.start(leader)


def test_no_batch_overtakes_a_refused_one_that_has_the_numbers_of_an_aborted_one(alone, name):
    """librdkafka would take the success of the second for that of the first."""
    topic = alone.create_topic(name, replicas=1)
    with txn.Raw(alone, name) as raw, alone.connect(1) as conn:
        def send(sequence, value, **fields):
            data = records.batch([value], attributes=txn.TRANSACTIONAL, **fields,
                                 producer=(raw.id, raw.epoch, sequence))
            return api.produce(conn, topic, data, txn=name).error

        assert raw.add(topic) == 0 and send(0, b"stored") == send(1, b"aborted") == 0
        assert raw.end(False) == 0
        until(lambda: raw.add(topic) == 0, what="the next transaction")
        assert send(1, b"first", bad_crc=True) != 0  # a temporary error
        assert send(2, b"second") != 0
        assert send(1, b"first") == UNKNOWN_PRODUCER_ID
