"""Clients ask for something at the moment at which it changes."""
import time
from concurrent.futures import ThreadPoolExecutor

from commands import run_at
from millrace_cluster import until
from model import MODEL, MS
from raw import api, groups

UNKNOWN_TOPIC_OR_PARTITION, COORDINATOR_LOAD_IN_PROGRESS = 3, 14
MOVE_STEPS, MOVE_STEP_S = 10, 0.0002


def test_who_deletes_a_topic_second_hears_that_its_name_is_unknown(cluster):
    topic = cluster.create_topic("twice")

    def delete(node):
        with cluster.connect(node) as conn:
            return api.delete_topics(conn, [topic])[topic]

    with ThreadPoolExecutor() as pool:
        errors = sorted(pool.map(delete, cluster.ids()))
    assert errors == [0, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_OR_PARTITION]


def test_a_commit_that_follows_the_deletion_of_its_topic_is_not_acknowledged(cluster):
    """The coordinator has not heard of the deletion yet. An undelete would lack this commit."""
    topic, controller = cluster.create_topic("orders"), cluster.controller()
    group = next(name for name in "abcdefghijkl" if cluster.coordinator(name) != controller)
    cluster.commit(group, topic, 1)
    coordinator = cluster.coordinator(group)
    MODEL.links[controller][coordinator].delay_ns = 200 * MS
    with cluster.connect(controller) as conn, cluster.connect(coordinator) as late:
        with ThreadPoolExecutor() as pool:
            pool.submit(api.delete_topics, conn, [topic])
            until(lambda: not cluster.seen_by(controller, topic))
            assert groups.offset_commit(late, group, topic, 2) == UNKNOWN_TOPIC_OR_PARTITION


def test_group_list_waits_for_a_broker_that_is_taking_groups_over(make_cluster):
    """Broker 1 returns, and answers for its groups only when broker 4 knows of that."""
    cluster = make_cluster(3)
    cluster.run("add")
    cluster.stop(1)
    cluster.pause(4)
    cluster.start_only(1)

    def is_taking_over():
        with cluster.connect(1) as conn:
            return groups.list_groups(conn)[0] == COORDINATOR_LOAD_IN_PROGRESS
    until(is_taking_over, 10)
    with ThreadPoolExecutor() as pool:
        listing = pool.submit(run_at, cluster.address(1), "group", "list")
        time.sleep(0.2)
        cluster.resume(4)
        done = listing.result()
    assert done.returncode == 0, done.stderr


def test_a_move_keeps_the_number_of_replicas_whenever_another_one_begins(make_cluster):
    cluster = make_cluster(4)

    def move(topic, *words):
        return run_at(cluster.address(1), "move", "start", topic, "--yes", *words)

    refused = set()
    for step in range(MOVE_STEPS):
        topic = cluster.create_on(f"t{step}", [1, 2])
        with ThreadPoolExecutor() as pool:
            other = pool.submit(move, topic, "--to", "1,3", "--replicas", "2")
            time.sleep(step * MOVE_STEP_S)
            done = move(topic, "--to", "4,1,2")
        assert other.result().returncode == 0
        assert done.returncode == 0 or "is moving already" in done.stderr, done.stderr
        refused.add(done.returncode != 0)
        assert run_at(cluster.address(1), "move", "wait", topic).returncode == 0
        assert len(cluster.seen_by(1, topic)[0].replicas) == 2
    assert refused == {False, True}  # the steps cover the moment
