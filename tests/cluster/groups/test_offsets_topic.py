"""__consumer_offsets follows the metadata. ../../tools decodes it with Kafka's own classes."""
import struct

from messages import ask
from millrace_cluster import until
from raw import api, groups, records

TOPIC = "__consumer_offsets"
INVALID_TOPIC = 17


def log_of(cluster):
    """[(group, topic, offset)] of a topic with one partition. A group's own key has no topic."""
    with cluster.connect(cluster.leader(TOPIC)) as conn:
        part, = api.fetch(conn, [(TOPIC, 0, 0)]).partitions
    found = []
    for _, key, value, _ in (r for b in records.batches(part.records) for r in b.records()):
        kind, size = struct.unpack_from(">hh", key)
        found.append((key[4:4 + size].decode(), key[6 + size:-4].decode() if kind == 1 else None,
                      value and struct.unpack_from(">q", value, 2)[0]))
    return found


def await_state(cluster, wanted):
    def state():
        newest = {(group, topic): offset for group, topic, offset in log_of(cluster)}
        return {key: offset for key, offset in newest.items() if offset is not None}
    until(lambda: state() == wanted, what=f"the offsets {wanted}")


def test_it_costs_nothing_until_a_client_asks_and_takes_no_records(make_cluster):
    cluster = make_cluster(1, auto_create_topics_enable="false")
    cluster.commit("early", cluster.create_topic("a", replicas=1), 1)
    with cluster.connect(1) as conn:
        assert [t.name for t in api.metadata(conn, None).topics] == ["a"]
        found, = api.metadata(conn, [TOPIC]).topics
        assert (found.error, len(found.partitions)) == (0, 50)
        until(lambda: sum(api.list_offsets(conn, TOPIC, -1, partition=p).offset
                          for p in range(50)) == 1, what="the earlier commit")
        assert api.produce(conn, TOPIC, records.batch([b"x"])).error == INVALID_TOPIC


def test_offsets_of_transactions_and_deleted_topics(make_cluster):
    cluster = make_cluster(1)
    for name in ("a", "b", TOPIC):
        cluster.create_topic(name, replicas=1)
    with cluster.connect(1) as conn:
        cluster.commit("plain", "a", 1)
        made = ask(conn, "InitProducerId", 3, transactional_id="t", transaction_timeout_ms=60000)
        me = {"transactional_id": "t", "producer_id": made["producer_id"],
              "producer_epoch": made["producer_epoch"]}
        assert ask(conn, "AddOffsetsToTxn", 3, group_id="exact", **me)["error_code"] == 0
        ask(conn, "TxnOffsetCommit", 3, group_id="exact", topics=[
            {"name": "b", "partitions": [{"partition_index": 0, "committed_offset": 9}]}], **me)
        cluster.commit("plain", "a", 2)
        await_state(cluster, {("plain", "a"): 2})
        assert ask(conn, "EndTxn", 3, committed=True, **me)["error_code"] == 0
        await_state(cluster, {("plain", "a"): 2, ("exact", "b"): 9})
        api.delete_topics(conn, ["a"])
        await_state(cluster, {("exact", "b"): 9})
    assert log_of(cluster)[-2:] == [("plain", "a", None), ("plain", None, None)]


def test_a_leader_writes_what_changed_while_it_was_down_and_nothing_else(cluster):
    cluster.create_topic("a")
    cluster.create_topic(TOPIC, replicas=1)
    for group in ("kept", "moved", "deleted"):
        cluster.commit(group, "a", 1)
    await_state(cluster, {(group, "a"): 1 for group in ("kept", "moved", "deleted")})
    leader = cluster.leader(TOPIC)
    cluster.kill(leader)
    until(lambda: leader not in cluster.active(leader % 3 + 1), what="the fencing")
    cluster.commit("moved", "a", 2)
    cluster.commit("new", "a", 3)

    def delete():
        with cluster.connect(cluster.coordinator("deleted")) as conn:
            return groups.delete_group(conn, "deleted") == 0
    until(delete, what="the deletion")
    cluster.start(leader)
    await_state(cluster, {("kept", "a"): 1, ("moved", "a"): 2, ("new", "a"): 3})
    assert log_of(cluster).count(("kept", "a", 1)) == 1
