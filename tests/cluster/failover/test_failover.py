"""Guarantees for clients while nodes die, pause or restart."""
import time

import pytest

from commands import set_topic, status
from millrace_cluster import SLOWER, until
from raw import api, records, wire
from raw.records import batch
from raw.wire import Closed

pytestmark = pytest.mark.production  # paused nodes lose their roles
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


@pytest.mark.parametrize("number", range(5))
def test_c02_paused_leader_is_replaced_and_acknowledges_nothing_when_it_wakes(shared, number):
    """Requests wait in the socket of a paused leader, which is replaced meanwhile. In most rounds
    it is also the controller, and must not renew its own lease when it resumes."""
    controller = shared.controller()
    old = controller if number else next(n for n in shared.ids() if n != controller)
    topic = shared.create_on(f"zombie-{number}", [old, *(n for n in shared.ids() if n != old)],
                             min_insync_replicas="2")
    assert produce(shared, topic, b"before", node=old).error == 0
    conns = {acks: shared.connect(old) for acks in (1, -1)}
    for conn in conns.values():
        assert api.api_versions(conn).error == 0
    shared.pause(old)
    sent = {acks: conn.send(wire.PRODUCE, 7, api.produce_body(
        topic, batch([b"to the zombie, acks=%d" % acks]), acks=acks))
        for acks, conn in conns.items()}
    witness = next(n for n in shared.ids() if n != old)
    begin = time.monotonic()
    new = shared.await_leader(topic, node=witness, other_than=old)
    print(f"a new leader after {time.monotonic() - begin:.1f} s")
    assert produce(shared, topic, b"meanwhile", node=new).error == 0
    shared.resume(old)
    for acks, conn in conns.items():
        answer = api.read_produce(conn.receive(wire.PRODUCE, 7, sent[acks]), 7)
        assert answer.error == 6, f"acks={acks}: the deposed leader said {answer.error}"
        conn.close()
    shared.await_isr(topic, 3)
    assert values(shared, topic) == [b"before", b"meanwhile"]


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


def test_c09_fewer_in_sync_than_asked_for_is_19_at_once_and_acks_1_works(shared):
    topic = shared.create_topic("under", min_insync_replicas="3")
    leader = shared.leader(topic)
    shared.kill(next(n for n in shared.ids() if n != leader))
    until(lambda: len(shared.seen_by(leader, topic)[0].isr) == 2)
    shared.create_topic("later", replicas=1)  # by then the leader has applied the new ISR
    begin = time.monotonic()
    answer = produce(shared, topic, b"all")
    assert answer.error == 19 and time.monotonic() - begin < 10, "it waited for the third"
    assert end_offset(shared, topic) == 0, "refused before it was appended"
    assert produce(shared, topic, b"one", acks=1).error == 0
    shared.up_again()
    shared.await_isr(topic, 3)
    assert produce(shared, topic, b"all").error == 0
    assert values(shared, topic) == [b"one", b"all"]


def test_c09_isr_that_shrinks_while_a_write_waits_is_20(shared):
    topic = shared.create_topic("shrinks", min_insync_replicas="3")
    leader = shared.leader(topic)
    follower = next(n for n in shared.ids() if n not in (leader, shared.controller()))
    shared.pause(follower)
    answer = produce(shared, topic, b"x", node=leader)
    assert answer.error == 20
    shared.resume(follower)
    shared.await_isr(topic, 3)
    assert values(shared, topic) == [b"x"], "it was appended all the same"


def test_c07_after_unclean_restarts_of_all_the_last_leader_leads_with_what_it_acknowledged(shared):
    """Node 2 led last; node 3 was eligible, but lacks node 2's last record."""
    shared.create_on("dark", [2, 3], min_insync_replicas="2")
    assert produce(shared, "dark", b"of both").error == 0
    shared.kill(3)
    until(lambda: shared.seen_by(2, "dark")[0].isr == [2], what="the leader alone")
    assert produce(shared, "dark", b"of one", acks=1, node=2).error == 0
    shared.kill(2)
    shared.start(2)

    def look():
        with shared.connect(1) as conn:
            p = dict(api.describe_topic_partitions(conn, "dark"))[0]
        return (p.leader, p.isr, p.elr, p.last_known_elr) == (-1, [2], [3], [2])
    until(look, what="a wait for the other replica, as this one may have lost something")
    shared.start(3)
    assert shared.await_leader("dark", node=1) == 2
    shared.await_isr("dark", 2)
    assert values(shared, "dark") == [b"of both", b"of one"]


# ---- idempotence across a leader change


def test_c34_answer_lost_with_the_leader_is_given_again_by_the_next_one(shared):
    topic = shared.create_topic("again", min_insync_replicas="2")
    with shared.connect(1) as conn:
        pid = api.init_producer_id(conn)
    sent = [batch([b"%d" % i] * 2, producer=(pid.id, pid.epoch, 2 * i)) for i in range(6)]
    old = shared.leader(topic)
    with shared.connect(old) as conn:
        for index, data in enumerate(sent[:5]):
            assert api.produce(conn, topic, data).base_offset == 2 * index
    shared.kill(old)
    new = shared.await_leader(topic, other_than=old)
    with shared.connect(new) as conn:
        for index, data in enumerate(sent[:5]):
            answer = api.produce(conn, topic, data)
            assert (answer.error, answer.base_offset) == (0, 2 * index)
        gap = batch([b"gap"], producer=(pid.id, pid.epoch, 12))
        # At first the missing batch may still be in flight, so the error is retriable. librdkafka
        # treats 45 (OUT_OF_ORDER_SEQUENCE_NUMBER) as fatal.
        assert api.produce(conn, topic, gap).error == 6
        until(lambda: api.produce(conn, topic, gap).error == 45, 10, "the truth")
        assert api.produce(conn, topic, sent[5]).base_offset == 10
    assert values(shared, topic) == [b"%d" % (i // 2) for i in range(12)]
    shared.start(old)
    shared.await_isr(topic, 3)


def test_c34_what_was_under_way_behind_a_refused_batch_is_no_gap(shared):
    """The cause of the refusal disappears between two batches of one producer."""
    topic = shared.create_topic("behind", min_insync_replicas="3")
    leader = shared.leader(topic)
    shared.kill(next(n for n in shared.ids() if n != leader))
    until(lambda: len(shared.seen_by(leader, topic)[0].isr) == 2)
    with shared.connect(leader) as conn:
        pid = api.init_producer_id(conn)
        first, second, third = (batch([b"x"], producer=(pid.id, pid.epoch, n)) for n in range(3))
        assert api.produce(conn, topic, first, acks=1).error == 0
        assert api.produce(conn, topic, second).error == 19
        set_topic(shared.bootstrap(), topic, "min.insync.replicas", "2")
        time.sleep(1.1)  # a refusal that waits behind other answers reaches the client this late
        assert api.produce(conn, topic, third, acks=1).error == 6
        until(lambda: api.produce(conn, topic, third, acks=1).error == 45, 10, "the truth")
    shared.up_again()


# ---- the quorum


def test_c68_with_one_of_three_dead_all_admin_work_goes_on(shared):
    victim = shared.controller()
    shared.kill(victim)
    node = shared.live()[0]
    until(lambda: victim not in shared.active(node), what="its end, known")
    with shared.connect(node) as conn:
        assert api.create_topics(conn, [api.topic_spec("two", 2, 2)])["two"].error == 0
        assert api.create_topics(conn, [api.topic_spec("four", 1, 4)])["four"].error == 38
        assert api.produce(shared.connect(shared.leader("two")), "two", batch([b"x"])).error == 0
        assert api.init_producer_id(conn).error == 0
        assert api.delete_topics(conn, ["two"]) == {"two": 0}
    shared.up_again()


def test_java_is_not_told_of_a_dead_broker_once_it_is_fenced(shared):
    """Java's admin client would wait a minute for the dead broker when it lists groups."""
    with shared.connect(2) as conn:
        assert api.api_versions(conn, 3, name="apache-kafka-java").error == 0
        shared.kill(1)
        until(lambda: 1 not in api.describe_cluster(conn).brokers, what="it fenced")
        assert set(api.metadata(conn, []).brokers) == {2, 3}
    shared.start(1)


def test_c68_with_two_of_three_dead_admin_work_fails_in_time_and_it_heals(shared):
    topic = shared.create_topic("survives", min_insync_replicas="2")
    assert produce(shared, topic, b"before").error == 0
    shared.kill(1)
    shared.kill(2)
    begin = time.monotonic()
    with shared.connect(3, timeout_s=30) as conn:
        spec = api.topic_spec("never", 1, 1)
        assert api.create_topics(conn, [spec], timeout_ms=1000)["never"].error != 0
        assert api.metadata(conn, [topic], 9).topics[0].error in (0, 5), "it still answers"
    print(f"refused after {time.monotonic() - begin:.1f} s")
    assert time.monotonic() - begin < 10 * SLOWER
    begin = time.monotonic()
    answer = produce_or_closed(shared, topic)
    assert answer != 0 and time.monotonic() - begin < 15 * SLOWER
    until(lambda: "quorum    no leader" in status(shared, 3), what="an honest status")
    shared.up_again()
    shared.await_isr(topic, 3)
    assert produce(shared, topic, b"after").error == 0
    kept = values(shared, topic)
    assert kept[0] == b"before" and kept[-1] == b"after"


def produce_or_closed(cluster, topic):
    try:
        with cluster.connect(3, timeout_s=30) as conn:
            return api.produce(conn, topic, batch([b"lonely"]), timeout_ms=2000).error
    except Closed:
        return "closed"
