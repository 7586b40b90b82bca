"""Committed offsets expire, and their groups are removed with them."""
import sqlite3
import time

from messages import ask
from millrace_cluster import until

LOOKS_S = 0.5  # several expiry checks
NOT_COORDINATOR = 16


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
