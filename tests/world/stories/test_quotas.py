"""Limits for clients hold for the clients, and do not stop the brokers."""
import contextlib
import time

import pytest
from confluent_kafka import Producer

from messages import ask
from millrace_cluster import until
from model import address
from raw import api, wire

THROTTLED = 89


def set_quota(cluster, key, value):
    with cluster.connect(1) as conn:
        answer = ask(conn, "AlterClientQuotas", 0, entries=[
            {"entity": [{"entity_type": "user", "entity_name": None}],
             "ops": [{"key": key, "value": value}]}])
    assert answer["entries"][0]["error_code"] == 0


@pytest.mark.parametrize("in_flight", [5, 1_000_000])
def test_requests_in_flight_do_not_multiply_a_producers_quota(cluster, in_flight):
    """Each request is worth five seconds, and a sync takes long enough to read many of them."""
    rate, count, size = 20_000, 30, 100_000
    cluster.create_topic("bulk")
    set_quota(cluster, "producer_byte_rate", rate)
    for node in cluster.ids():
        cluster.disk(node).sync_ns = 20_000_000
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "batch.size": size,
                         "max.in.flight": in_flight, "socket.timeout.ms": 300_000})
    began, errors = time.monotonic(), []
    for _ in range(count):
        producer.produce("bulk", bytes(size), on_delivery=lambda err, _: errors.append(err))
    assert producer.flush(300) == 0 and errors == [None] * count
    assert 0.8 * rate < count * size / (time.monotonic() - began) < 1.5 * rate


def test_a_higher_mutation_rate_shortens_the_wait(make_cluster):
    cluster = make_cluster(1)

    def create(name, partitions):
        with cluster.connect(1) as conn:
            return ask(conn, "CreateTopics", 7, timeout_ms=10000, topics=[
                {"name": name, "num_partitions": partitions, "replication_factor": 1}
            ])["topics"][0]["error_code"]

    set_quota(cluster, "controller_mutation_rate", 0.01)
    assert (create("first", 50), create("second", 1)) == (0, THROTTLED)
    set_quota(cluster, "controller_mutation_rate", 2)
    assert create("second", 1) == THROTTLED
    time.sleep(50 / 2)
    assert create("second", 1) == 0


def test_a_broker_returns_while_clients_have_all_connections(make_cluster):
    cluster = make_cluster(0, max_connections=40, inter_broker_listener_name="INNER",
                           listener_security_protocol_map="PLAINTEXT:PLAINTEXT,INNER:PLAINTEXT,"
                                                          "CONTROLLER:PLAINTEXT")
    usual = cluster.settings_of
    cluster.settings_of = lambda node: usual(node) | {
        "listeners": f"{usual(node)['listeners']},INNER://{address(node)}:9292"}
    cluster.up(3)
    cluster.create_on("t", [1, 2, 3])
    cluster.stop(3)
    cluster.write("t", [b"a record"])
    with contextlib.ExitStack() as clients:
        watcher = clients.enter_context(cluster.connect(1))
        with pytest.raises(wire.Closed):
            for _ in range(40):
                api.api_versions(clients.enter_context(cluster.connect(1)))
        cluster.start_only(3)
        until(lambda: len(api.metadata(watcher, ["t"]).topics[0].partitions[0].isr) == 3)
