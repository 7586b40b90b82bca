"""Nodes whose files have only ids, addresses, voters and folders."""
import shutil
import time

import pytest
from confluent_kafka import Producer

from commands import set_broker
from millrace_cluster import until
from raw import api
from raw.records import batch

UNSET = {"default_replication_factor": None, "min_insync_replicas": None}
TOPIC, BROKER = 2, 4
NOT_ENOUGH_REPLICAS = 19


def setting(cluster, kind, name, key):
    with cluster.connect(1) as conn:
        return int(api.describe_configs(conn, kind, name, [key]).configs[key].value)


def produce_to_new_topic(cluster, topic):
    errors = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap()})
    producer.produce(topic, b"an order", partition=0, on_delivery=lambda e, _: errors.append(e))
    assert producer.flush(30) == 0 and errors == [None]


def start_controller(cluster, node):
    cluster.start_only(node, env={
        "KAFKA_PROCESS_ROLES": "controller",
        "KAFKA_LISTENERS": f"CONTROLLER://{cluster.quorum_address(node)}"})


@pytest.mark.parametrize("nodes, replicas, in_sync", [(1, 1, 1), (2, 2, 1), (3, 3, 2), (5, 3, 2)])
def test_the_numbers_follow_the_size_of_the_cluster(make_cluster, nodes, replicas, in_sync):
    cluster = make_cluster(nodes, **UNSET)
    produce_to_new_topic(cluster, "used")
    with cluster.connect(1) as conn:
        assert api.create_topics(conn, [api.topic_spec("asked", 1, -1)])["asked"].error == 0
    for topic in "used", "asked":
        assert len(cluster.partition(topic).replicas) == replicas
        assert setting(cluster, TOPIC, topic, "min.insync.replicas") == in_sync
    assert setting(cluster, BROKER, "1", "default.replication.factor") == replicas
    assert setting(cluster, BROKER, "1", "min.insync.replicas") == in_sync


def test_records_survive_the_loss_of_the_leaders_disk(make_cluster):
    cluster = make_cluster(3, **UNSET)
    produce_to_new_topic(cluster, "orders")
    cluster.kill(lost := cluster.leader("orders"))
    shutil.rmtree(cluster.data(lost))
    cluster.start(lost)

    def read():
        with cluster.connect(cluster.leader("orders")) as conn:
            return api.fetch(conn, [("orders", 0, 0)]).partitions[0].records
    assert b"an order" in until(read, what="the record")


@pytest.mark.parametrize("replicas, given, answer", [
    ([1, 4, 5], {}, NOT_ENOUGH_REPLICAS), ([1, 4], {}, 0),
    ([1, 4, 5], {"min_insync_replicas": 1}, 0)])
def test_the_last_of_three_replicas_acknowledges_only_if_told(
        make_cluster, replicas, given, answer):
    cluster = make_cluster(5, **UNSET | given)
    cluster.create_on("orders", replicas)
    for node in 4, 5:
        cluster.kill(node)
    cluster.await_isr("orders", 1)
    with cluster.connect(1) as conn:
        assert api.produce(conn, "orders", batch([b"an order"])).error == answer


def test_a_number_in_the_file_is_obeyed(make_cluster):
    cluster = make_cluster(3, **UNSET | {"default_replication_factor": 1})
    produce_to_new_topic(cluster, "orders")
    assert len(cluster.partition("orders").replicas) == 1


def test_the_first_topic_waits_for_the_brokers_of_a_single_controller(make_cluster):
    cluster = make_cluster(0, **UNSET)
    cluster.voters = [1]
    start_controller(cluster, 1)
    cluster.start_only(2)
    time.sleep(1)
    producer = Producer({"bootstrap.servers": cluster.address(2)})
    producer.produce("early", b"an order")
    time.sleep(1)
    for node in 3, 4:
        cluster.start_only(node)
    assert producer.flush(30) == 0
    assert len(cluster.partition("early", node=2).replicas) == 3


@pytest.mark.parametrize("voters, apart_s", [([1], 1), ([1, 2, 3], 6)])
def test_listed_topics_wait_for_brokers_that_start_long_after_the_controllers(
        make_cluster, voters, apart_s):
    cluster = make_cluster(0, create_topics="listed", **UNSET)
    cluster.voters = voters
    for node in voters:
        start_controller(cluster, node)
    time.sleep(30)
    for node in 4, 5, 6:
        cluster.start_only(node)
        time.sleep(apart_s)
    assert len(until(lambda: cluster.partition("listed", node=4), what="the topic").replicas) == 3


def test_a_cordoned_broker_does_not_count(make_cluster):
    cluster = make_cluster(3, **UNSET)
    set_broker(cluster.bootstrap(), 3, "cordoned.log.dirs", "*")
    cluster.settle()
    with cluster.connect(1) as conn:
        assert api.create_topics(conn, [api.topic_spec("asked", 1, -1)])["asked"].error == 0
    produce_to_new_topic(cluster, "used")
    for topic in "used", "asked":
        assert sorted(cluster.partition(topic).replicas) == [1, 2]
    assert setting(cluster, BROKER, "1", "default.replication.factor") == 2
