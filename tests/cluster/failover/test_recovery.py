"""A node that is still loading its logs after a crash answers requests, but serves no records."""
import contextlib
import threading
import time

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from commands import run_program
from load import Load, check_history, read_all
from metrics import scrape
from millrace_cluster import SLOWER, until
from raw import api, groups, wire
from raw.records import batch
from slow_start import held_up

PARTITIONS = 8
LEADER_NOT_AVAILABLE, NOT_LEADER, REPLICA_NOT_AVAILABLE = 5, 6, 9
COORDINATOR_NOT_AVAILABLE = 15
ANSWER_S = 2  # no response has to wait for a log


def start_loading(cluster, node, **env):
    """Start the node; it answers, and is not done loading."""
    said = len(cluster.log(node))
    cluster.start_only(node, env)

    def answers():
        with cluster.connect(node, timeout_s=ANSWER_S) as conn:
            return api.api_versions(conn).error == 0
    until(answers, what="an answer of a node that recovers")
    assert "logs loaded" not in cluster.log(node)[said:]


def deliver(bootstrap, topic, value):
    """Produces with a real client. Returns a function that waits for the delivery."""
    told = []
    producer = Producer({"bootstrap.servers": bootstrap, "acks": "all"})
    producer.produce(topic, value, on_delivery=lambda error, _: told.append(error))
    return lambda: producer.flush(30 * SLOWER) == 0 and told == [None]


def consume(bootstrap, topic, count):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": f"of {topic}",
                         "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    found = []
    until(lambda: found.extend(m.value() for m in consumer.consume(count, 0.1) if not m.error())
          or len(found) >= count, 40, "the records")
    consumer.close()
    return found


def refuses_data(conn, topic):
    for acks in (1, -1):
        assert api.produce(conn, topic, batch([b"x"]), acks=acks).error == NOT_LEADER
    assert api.fetch(conn, [(topic, 0, 0)]).partitions[0].error == NOT_LEADER
    assert api.list_offsets(conn, topic, -1).error == NOT_LEADER
    folders = api.describe_log_dirs(conn)
    assert {f.error for f in folders.values()} == {REPLICA_NOT_AVAILABLE}
    assert api.alter_replica_log_dirs(conn, next(iter(folders)), topic) == REPLICA_NOT_AVAILABLE


def test_c16_clients_of_a_recovering_node_are_sent_to_the_others(make_cluster):
    cluster = make_cluster(3)
    topic = cluster.create_topic("sent-on", PARTITIONS, min_insync_replicas="2")
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks()
        node = cluster.leader(topic)
        others = set(cluster.ids()) - {node}
        cluster.kill(node)
        with held_up(cluster, node):
            start_loading(cluster, node)
            seen = cluster.metadata(node, [topic])
            assert set(seen.brokers) == others and seen.controller in others
            assert all(p.error == 0 and p.leader in others and node not in p.isr
                       for p in seen.topics[0].partitions.values())
            with cluster.connect(node, timeout_s=ANSWER_S) as conn:
                refuses_data(conn, topic)
                assert groups.find_coordinator(conn, "any").node in others
                spec = api.topic_spec("meanwhile", 1, 2)
                assert api.create_topics(conn, [spec])["meanwhile"].error == 0
            assert deliver(cluster.address(node), "meanwhile", b"one")()
            assert consume(cluster.address(node), "meanwhile", 1) == [b"one"]
        cluster.await_isr(topic, 3)
        load.await_acks(time.monotonic())
    load.check(cluster.bootstrap())


def test_c16_clients_of_a_single_recovering_node_wait_until_it_is_done(make_cluster):
    cluster = make_cluster(1)
    topic = cluster.create_topic("alone", replicas=1)
    assert deliver(cluster.bootstrap(), topic, b"before")()
    cluster.kill(1)
    with held_up(cluster, 1):
        start_loading(cluster, 1)
        waiting = cluster.connect(1)
        asked = waiting.send(wire.FIND_COORDINATOR, 0, wire.Writer().string("any").done())
        with cluster.connect(1, timeout_s=ANSWER_S) as conn:
            assert api.api_versions(conn, 3, name="millrace-cli").error == 0  # it does not wait
            seen = api.metadata(conn, [topic], 9)
            assert (seen.brokers, seen.controller) == ({1: cluster.address(1)}, -1)
            assert [(p.error, p.leader) for p in seen.topics[0].partitions.values()] == [
                (LEADER_NOT_AVAILABLE, -1)]
            assert groups.find_coordinator(conn, "any").error == COORDINATOR_NOT_AVAILABLE
        with cluster.connect(1, timeout_s=ANSWER_S) as conn:
            refuses_data(conn, topic)
        delivered = deliver(cluster.bootstrap(), topic, b"after")
    with waiting:
        assert waiting.receive(wire.FIND_COORDINATOR, 0, asked).i16() == 0
    assert delivered()
    assert consume(cluster.bootstrap(), topic, 2) == [b"before", b"after"]


@pytest.mark.parametrize("nodes", [1, 3])
def test_doctor_does_not_blame_the_disk_of_a_node_that_loads_its_logs(make_cluster, nodes):
    cluster = make_cluster(nodes)
    cluster.create_topic("loading", replicas=1)
    cluster.kill(1)
    if nodes > 1:
        until(lambda: 1 not in cluster.metadata(nodes, []).brokers, what="Metadata without it")
    with held_up(cluster, 1):
        start_loading(cluster, 1)
        done = run_program("doctor", "-b", cluster.address(nodes))
    assert done.returncode == 1
    assert "broker 1 is still loading its logs" in done.stdout and "cannot use" not in done.stdout


def test_c16_consumer_goes_on_after_a_time_in_which_no_broker_served(make_cluster):
    """librdkafka forgets every address that an answer does not list, also its bootstrap servers."""
    cluster = make_cluster(1)
    topic = cluster.create_topic("outlived", replicas=1)
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "patient",
                         "enable.auto.commit": False, "reconnect.backoff.max.ms": 200})
    consumer.assign([TopicPartition(topic, 0, 0)])

    def gets(value):
        assert deliver(cluster.bootstrap(), topic, value)()
        until(lambda: value in [m.value() for m in consumer.consume(1, 0.1)], what=f"{value}")

    with contextlib.closing(consumer):
        gets(b"before")
        cluster.kill(1)
        with held_up(cluster, 1):
            start_loading(cluster, 1)
            with pytest.raises(KafkaException):  # its request waits, and times out
                consumer.list_topics(topic, 1)
        until(lambda: cluster.active(1) == {1}, what="the end of the recovery")
        gets(b"after")


def test_stop_in_the_middle_of_a_recovery_leaves_it_to_the_next_start(make_cluster):
    cluster = make_cluster(1)
    topic = cluster.create_topic("stopped", PARTITIONS, replicas=1)
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks()
    cluster.kill(1)
    with held_up(cluster, 1):
        start_loading(cluster, 1, KAFKA_NUM_RECOVERY_THREADS_PER_DATA_DIR="1")
        left = scrape(cluster, 1)["kafka_log_logmanager_remaininglogstorecover", frozenset()]
        assert left == PARTITIONS + 1
        stopping = threading.Thread(target=cluster.stop, args=(1,))
        stopping.start()
        until(lambda: "stopping, handing" in cluster.log(1), what="the beginning of the stop")
    stopping.join()
    assert f"stopped loading logs done=1 of={PARTITIONS + 1}" in cluster.log(1)
    cluster.start(1)
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))


def test_controller_that_recovers_does_its_work_for_the_others(make_cluster):
    """After all nodes were killed, node 3 recovers first. The quorum's leader is still loading."""
    cluster = make_cluster(3)
    cluster.create_on("elsewhere", [3])
    assert deliver(cluster.bootstrap(), "elsewhere", b"before")()
    for node in cluster.ids():
        cluster.kill(node)
    with held_up(cluster, 1), held_up(cluster, 2):
        cluster.start_only(1)
        start_loading(cluster, 2)
        cluster.start(3)
        assert cluster.active(3) == {3}
        until(lambda: set(cluster.metadata(2, []).brokers) == {3}, what="the news at node 2")
        with cluster.connect(2) as conn:
            assert api.metadata(conn, []).controller == api.describe_cluster(conn).controller == 3
        assert deliver(cluster.address(3), "elsewhere", b"after")()
        assert consume(cluster.address(3), "elsewhere", 2) == [b"before", b"after"]
    until(lambda: cluster.active(3) == {1, 2, 3}, what="the others")
