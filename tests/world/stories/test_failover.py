"""Guarantees for clients while nodes die, pause or restart."""
import time

import pytest

from commands import set_topic, status
from millrace_cluster import until
from raw import api, records, wire
from raw.records import batch
from raw.wire import Closed

FETCH_WAIT_S = 1  # more than replica.fetch.wait.max.ms


def produce(cluster, topic, *values, node=None, acks=-1, **fields):
    with cluster.connect(node or cluster.leader(topic)) as conn:
        return api.produce(conn, topic, batch(list(values), **fields), acks=acks)


def values(cluster, topic, partition=0):
    """Returns the values that the leader serves, and checks the checksum of each batch."""
    out, offset = [], 0
    with cluster.connect(cluster.leader(topic, partition)) as conn:
        while True:
            part = api.fetch(conn, [(topic, partition, offset)]).partitions[0]
            assert part.error == 0
            found = records.batches(part.records)
            if not found:
                assert offset == part.high_watermark
                return out
            for b in found:
                assert b.crc_is_right and b.base_offset == offset
                out += b.values()
                offset += b.last_offset_delta + 1


def end_offset(cluster, topic):
    with cluster.connect(cluster.leader(topic)) as conn:
        return api.list_offsets(conn, topic, -1).offset


# ---- a paused leader


@pytest.mark.parametrize("is_controller, limit_s", [(False, 2), (True, 3)])
def test_c02_paused_leader_is_replaced_and_acknowledges_nothing_when_it_wakes(
        cluster, is_controller, limit_s):
    """Requests wait in the socket of a paused leader, which is replaced meanwhile. A controller
    must not renew its own lease when it resumes."""
    controller = cluster.controller()
    old = controller if is_controller else next(n for n in cluster.ids() if n != controller)
    topic = cluster.create_on("zombie", [old, *(n for n in cluster.ids() if n != old)],
                             min_insync_replicas="2")
    assert produce(cluster, topic, b"before", node=old).error == 0
    conns = {acks: cluster.connect(old) for acks in (1, -1)}
    for conn in conns.values():
        assert api.api_versions(conn).error == 0
    cluster.pause(old)
    sent = {acks: conn.send(wire.PRODUCE, 7, api.produce_body(
        topic, batch([b"to the zombie, acks=%d" % acks]), acks=acks))
        for acks, conn in conns.items()}
    witness = next(n for n in cluster.ids() if n != old)
    begin = time.monotonic()
    new = cluster.await_leader(topic, node=witness, other_than=old)
    assert time.monotonic() - begin < limit_s
    assert produce(cluster, topic, b"meanwhile", node=new).error == 0
    cluster.resume(old)
    for acks, conn in conns.items():
        answer = api.read_produce(conn.receive(wire.PRODUCE, 7, sent[acks]), 7)
        assert answer.error == 6, f"acks={acks}: the deposed leader said {answer.error}"
        conn.close()
    cluster.await_isr(topic, 3)
    assert values(cluster, topic) == [b"before", b"meanwhile"]


def test_c02_tail_that_only_a_paused_leader_has_is_cut(make_cluster):
    """The leader accepts acks=1 records that no other replica has, and is then paused. The long
    session timeout keeps its lease valid while it is the only running node."""
    nodes = make_cluster(3, broker_session_timeout_ms="6000")
    topic = nodes.create_topic("tail", min_insync_replicas="1")
    old = nodes.leader(topic)
    followers = [n for n in nodes.ids() if n != old]
    assert produce(nodes, topic, b"first").error == 0
    for node in followers:
        nodes.pause(node)
    time.sleep(FETCH_WAIT_S)  # until no follower fetch is still waiting on the leader
    assert produce(nodes, topic, b"lonely", node=old, acks=1).error == 0
    nodes.pause(old)
    for node in followers:
        nodes.resume(node)
    new = nodes.await_leader(topic, node=followers[0], other_than=old)
    assert produce(nodes, topic, b"second", node=new).error == 0
    nodes.resume(old)
    nodes.await_isr(topic, 3)
    assert values(nodes, topic) == [b"first", b"second"]
    nodes.kill(new)
    nodes.await_leader(topic, node=old, other_than=new)
    assert values(nodes, topic) == [b"first", b"second"]


# ---- ISR below min.insync.replicas


def test_c09_fewer_in_sync_than_asked_for_is_19_at_once_and_acks_1_works(cluster):
    topic = cluster.create_topic("under", min_insync_replicas="3")
    leader = cluster.leader(topic)
    cluster.kill(next(n for n in cluster.ids() if n != leader))
    until(lambda: len(cluster.seen_by(leader, topic)[0].isr) == 2)
    cluster.create_topic("later", replicas=1)  # by then the leader has applied the new ISR
    begin = time.monotonic()
    answer = produce(cluster, topic, b"all")
    assert answer.error == 19 and time.monotonic() - begin < 0.01, "it waited for the third"
    assert end_offset(cluster, topic) == 0, "refused before it was appended"
    assert produce(cluster, topic, b"one", acks=1).error == 0
    cluster.up_again()
    cluster.await_isr(topic, 3)
    assert produce(cluster, topic, b"all").error == 0
    assert values(cluster, topic) == [b"one", b"all"]


def test_c09_isr_that_shrinks_while_a_write_waits_is_20(cluster):
    topic = cluster.create_topic("shrinks", min_insync_replicas="3")
    leader = cluster.leader(topic)
    follower = next(n for n in cluster.ids() if n not in (leader, cluster.controller()))
    cluster.pause(follower)
    answer = produce(cluster, topic, b"x", node=leader)
    assert answer.error == 20
    cluster.resume(follower)
    cluster.await_isr(topic, 3)
    assert values(cluster, topic) == [b"x"], "it was appended all the same"


def test_c07_after_unclean_restarts_of_all_the_last_leader_leads_with_what_it_acknowledged(cluster):
    """Node 2 led last; node 3 was eligible, but lacks node 2's last record."""
    cluster.create_on("dark", [2, 3], min_insync_replicas="2")
    assert produce(cluster, "dark", b"of both").error == 0
    cluster.kill(3)
    until(lambda: cluster.seen_by(2, "dark")[0].isr == [2], what="the leader alone")
    assert produce(cluster, "dark", b"of one", acks=1, node=2).error == 0
    cluster.kill(2)
    cluster.start(2)

    def look():
        with cluster.connect(1) as conn:
            p = api.describe_topic(conn, "dark").partitions[0]
        return (p.leader, p.isr, p.elr, p.last_known_elr) == (-1, [2], [3], [2])
    until(look, what="a wait for the other replica, as this one may have lost something")
    cluster.start(3)
    assert cluster.await_leader("dark", node=1) == 2
    cluster.await_isr("dark", 2)
    assert values(cluster, "dark") == [b"of both", b"of one"]


# ---- idempotence across a leader change


def test_c34_answer_lost_with_the_leader_is_given_again_by_the_next_one(cluster):
    topic = cluster.create_topic("again", min_insync_replicas="2")
    with cluster.connect(1) as conn:
        pid = api.init_producer_id(conn)
    sent = [batch([b"%d" % i] * 2, producer=(pid.id, pid.epoch, 2 * i)) for i in range(6)]
    old = cluster.leader(topic)
    with cluster.connect(old) as conn:
        for index, data in enumerate(sent[:5]):
            assert api.produce(conn, topic, data).base_offset == 2 * index
    cluster.kill(old)
    new = cluster.await_leader(topic, other_than=old)
    with cluster.connect(new) as conn:
        for index, data in enumerate(sent[:5]):
            answer = api.produce(conn, topic, data)
            assert (answer.error, answer.base_offset) == (0, 2 * index)
        gap = batch([b"gap"], producer=(pid.id, pid.epoch, 12))
        # At first the missing batch may still be in flight, so the error is retriable. librdkafka
        # treats 45 (OUT_OF_ORDER_SEQUENCE_NUMBER) as fatal.
        assert api.produce(conn, topic, gap).error == 6
        until(lambda: api.produce(conn, topic, gap).error == 45, 10, "the truth")
        assert api.produce(conn, topic, sent[5]).base_offset == 10
    assert values(cluster, topic) == [b"%d" % (i // 2) for i in range(12)]
    cluster.start(old)
    cluster.await_isr(topic, 3)


def test_c34_what_was_under_way_behind_a_refused_batch_is_no_gap(cluster):
    """The cause of the refusal disappears between two batches of one producer."""
    topic = cluster.create_topic("behind", min_insync_replicas="3")
    leader = cluster.leader(topic)
    cluster.kill(next(n for n in cluster.ids() if n != leader))
    until(lambda: len(cluster.seen_by(leader, topic)[0].isr) == 2)
    with cluster.connect(leader) as conn:
        pid = api.init_producer_id(conn)
        first, second, third = (batch([b"x"], producer=(pid.id, pid.epoch, n)) for n in range(3))
        assert api.produce(conn, topic, first, acks=1).error == 0
        assert api.produce(conn, topic, second).error == 19
        set_topic(cluster.bootstrap(), topic, "min.insync.replicas", "2")
        time.sleep(1.1)  # a refusal that waits behind other answers reaches the client this late
        assert api.produce(conn, topic, third, acks=1).error == 6
        until(lambda: api.produce(conn, topic, third, acks=1).error == 45, 10, "the truth")


# ---- the quorum


def test_c68_with_one_of_three_dead_all_admin_work_goes_on(cluster):
    victim = cluster.controller()
    cluster.kill(victim)
    node = cluster.live()[0]
    until(lambda: victim not in cluster.active(node), what="its end, known")
    with cluster.connect(node) as conn:
        assert api.create_topics(conn, [api.topic_spec("two", 2, 2)])["two"].error == 0
        assert api.create_topics(conn, [api.topic_spec("four", 1, 4)])["four"].error == 38
        assert api.produce(cluster.connect(cluster.leader("two")), "two", batch([b"x"])).error == 0
        assert api.init_producer_id(conn).error == 0
        assert api.delete_topics(conn, ["two"]) == {"two": 0}


def test_java_is_not_told_of_a_dead_broker_once_it_is_fenced(cluster):
    """Java's admin client would wait a minute for the dead broker when it lists groups."""
    with cluster.connect(2) as conn:
        assert api.api_versions(conn, 3, name="apache-kafka-java").error == 0
        cluster.kill(1)
        until(lambda: 1 not in api.describe_cluster(conn).brokers, what="it fenced")
        assert set(api.metadata(conn, []).brokers) == {2, 3}


def test_c68_with_two_of_three_dead_admin_work_fails_in_time_and_it_heals(cluster):
    topic = cluster.create_topic("survives", min_insync_replicas="2")
    assert produce(cluster, topic, b"before").error == 0
    cluster.kill(1)
    cluster.kill(2)
    begin = time.monotonic()
    with cluster.connect(3, timeout_s=30) as conn:
        spec = api.topic_spec("never", 1, 1)
        assert api.create_topics(conn, [spec], timeout_ms=1000)["never"].error != 0
        assert api.metadata(conn, [topic], 9).topics[0].error in (0, 5), "it still answers"
    assert time.monotonic() - begin < 2
    begin = time.monotonic()
    answer = produce_or_closed(cluster, topic)
    assert answer != 0 and time.monotonic() - begin < 3
    until(lambda: "quorum    no leader" in status(cluster, 3), what="an honest status")
    cluster.up_again()
    cluster.await_isr(topic, 3)
    assert produce(cluster, topic, b"after").error == 0
    kept = values(cluster, topic)
    assert kept[0] == b"before" and kept[-1] == b"after"


def produce_or_closed(cluster, topic):
    try:
        with cluster.connect(3, timeout_s=30) as conn:
            return api.produce(conn, topic, batch([b"lonely"]), timeout_ms=2000).error
    except Closed:
        return "closed"
