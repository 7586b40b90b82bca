"""Committed offsets expire, and their groups are removed with them."""
import sqlite3
import time

import pytest
from confluent_kafka import Consumer

from messages import ask
from millrace_cluster import until
from raw import api, groups

LOOKS_S = 0.5  # several expiry checks
NOT_COORDINATOR = 16
DAY_S = 24 * 3600


def call(conn, name, version, **values):
    """Retries until the coordinator has its slots."""
    def attempt():
        answer = ask(conn, name, version, **values)
        return None if f"'error_code': {NOT_COORDINATOR}" in str(answer) else answer
    return until(attempt, what=f"an answer to {name}")


def commit(conn, group, topic, retention_ms=1):
    """Commits with its own retention time, as old clients do."""
    answer = call(conn, "OffsetCommit", 2, group_id=group, generation_id_or_member_epoch=-1,
                  retention_time_ms=retention_ms, topics=[{"name": topic, "partitions": [
                      {"partition_index": 0, "committed_offset": 7}]}])
    assert answer["topics"][0]["partitions"][0]["error_code"] == 0


def committed(conn, group, topic):
    answer = ask(conn, "OffsetFetch", 5, group_id=group, topics=[
        {"name": topic, "partition_indexes": [0]}])
    return answer["topics"][0]["partitions"][0]["committed_offset"]


def test_c54_expired_offset_goes_but_not_while_a_transaction_may_leave_it_in_force(make_cluster):
    cluster = make_cluster(1, offsets_retention_check_interval_ms=100)
    topic = cluster.create_topic("read", replicas=1)
    with cluster.connect(1) as conn:
        made = call(conn, "InitProducerId", 3, transactional_id="t", transaction_timeout_ms=60000)
        me = {"transactional_id": "t", "producer_id": made["producer_id"],
              "producer_epoch": made["producer_epoch"]}
        assert ask(conn, "AddOffsetsToTxn", 3, group_id="held", **me)["error_code"] == 0
        answer = ask(conn, "TxnOffsetCommit", 3, group_id="held", topics=[
            {"name": topic, "partitions": [{"partition_index": 0, "committed_offset": 9}]}], **me)
        assert answer["topics"][0]["partitions"][0]["error_code"] == 0
        for group in ("held", "free"):
            commit(conn, group, topic)
        until(lambda: committed(conn, "free", topic) == -1, what="the offset gone")
        time.sleep(LOOKS_S)
        assert committed(conn, "held", topic) == 7
        assert ask(conn, "EndTxn", 3, committed=False, **me)["error_code"] == 0
        until(lambda: committed(conn, "held", topic) == -1, what="the other one gone, too")
        until(lambda: not ask(conn, "ListGroups", 4)["groups"], what="no group")


def test_offset_that_was_to_be_kept_for_ever_is(make_cluster):
    for_ever = (1 << 63) - 1
    cluster = make_cluster(1)
    topic = cluster.create_topic("kept", replicas=1)
    with cluster.connect(1) as conn:
        commit(conn, "g", topic, for_ever)
    with sqlite3.connect(cluster.data(1) / "quorum" / "metadata.db") as db:
        assert db.execute("SELECT expire_time_ms FROM group_offsets").fetchall() == [(for_ever,)]


def days_later(cluster, days, without=()):
    """Stops the cluster, and starts it with later clocks."""
    for node in cluster.live():
        cluster.kill(node)
    for node in cluster.ids():
        cluster.set_clock(node, days * DAY_S)
    for node in set(cluster.ids()) - set(without):
        cluster.start_only(node)


def offset_of(cluster, group, topic="t"):
    def attempt():
        with cluster.connect(cluster.coordinator(group)) as conn:
            answer = groups.fetch_committed(conn, group, {topic: [0]})
        return answer.error == 0 and answer.offsets[topic, 0]
    return until(attempt, what=f"the offset of {group}").offset


def stopped_groups(make_cluster, **settings):
    """Topic t has the records from 5 to 100. A group's name has its offset."""
    cluster = make_cluster(3, offsets_retention_check_interval_ms=1000, **settings)
    cluster.create_on("t", [3], retention_ms="-1", min_insync_replicas="1")
    cluster.write("t", [b"x"] * 100)
    with cluster.connect(3) as conn:
        api.delete_records(conn, "t", 5)
    for offset in (4, 5, 10, 100):
        cluster.commit(f"at-{offset}", "t", offset)
    return cluster


def await_expiry(cluster, group, topic="t"):
    until(lambda: offset_of(cluster, group, topic) == -1, 120, f"the expiry of {group}")
    time.sleep(3)  # the other coordinators have searched, too


@pytest.mark.parametrize("settings", [{}, {
    "authorizer_class_name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super_users": "User:ANONYMOUS"}], ids=["open", "acls"])
def test_an_offset_lives_as_long_as_the_unread_records_after_it(make_cluster, settings):
    cluster = stopped_groups(make_cluster, **settings)
    days_later(cluster, 8)
    await_expiry(cluster, "at-100")
    assert [offset_of(cluster, f"at-{offset}") for offset in (4, 5, 10)] == [-1, 5, 10]
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "at-10"})
    consumer.subscribe(["t"])
    assert until(lambda: consumer.poll(0.1), what="a record").offset() == 10
    consumer.close()
    with cluster.connect(3) as conn:
        api.delete_records(conn, "t", 6)
    await_expiry(cluster, "at-5")


def test_an_offset_stays_while_its_log_does_not_answer(make_cluster):
    cluster = stopped_groups(make_cluster)
    cluster.commit("witness", cluster.create_on("other", [1], min_insync_replicas="1"), 0)
    days_later(cluster, 8, without=[3])
    await_expiry(cluster, "witness", "other")
    assert [offset_of(cluster, f"at-{offset}") for offset in (4, 10, 100)] == [4, 10, 100]


def test_a_retention_that_is_set_is_obeyed(make_cluster):
    cluster = stopped_groups(make_cluster, offsets_retention_minutes=10080)
    days_later(cluster, 8)
    await_expiry(cluster, "at-10")
