"""ShareFetch and ShareAcknowledge on a partition's leader: sessions, locks, counts and limits."""
import os
import uuid

import pytest
from confluent_kafka import Producer

import metrics
from millrace_cluster import until
from queue_member import (ACCEPT, GAP, INVALID_RECORD_STATE, INVALID_REQUEST, NOT_LEADER, REJECT,
                          RELEASE, RENEW, Queue)
from raw import api
from raw.records import batches, now_ms
from tiers import Tier, tier_settings

NO_SESSION, WRONG_EPOCH, TOO_MANY = 122, 123, 133
LONG_MS = 60000  # longer than a connection's timeout: only a wake-up ends such a wait
SESSIONS_MAX = 20


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return tmp_path_factory.mktemp("tier") / "store"


@pytest.fixture(scope="module")
def settings(store):
    return {**tier_settings(store), "log_cleaner_backoff_ms": "50",
            "group_share_min_record_lock_duration_ms": "1000",
            "group_share_assignment_interval_ms": "0",
            "group_share_max_share_sessions": str(SESSIONS_MAX)}


@pytest.fixture
def make(shared, request):
    name = request.node.name.replace("[", "-").replace("]", "")[5:]
    return lambda **settings: Queue(shared, name, **settings)


@pytest.mark.parametrize("version", [1, 2])
def test_each_record_has_one_holder_and_is_finished_by_its_answer(make, version):
    q = make()
    for values in ([b"a", b"b"], [b"c", b"d"], [b"e"]):
        q.produce(values)
    with q.member(version=version) as one, q.member(version=version) as two:
        got = one.take(1)
        assert got.ranges == [(0, 1, 1)] and len(got.batches) == 1
        assert got.answer["acquisition_lock_timeout_ms"] == 30000
        assert [r[2] for r in two.take().records] == [b"c", b"d", b"e"]
        assert two.ack((0, 0, ACCEPT)) == INVALID_RECORD_STATE
        assert two.ack((2, 4, RELEASE, REJECT, GAP)) == 0
        got = one.fetch(acks=[(0, 1, ACCEPT)])
        assert (got.ack_error, got.ranges) == (0, [(2, 2, 2)])
        assert q.start_and_lag() == (2, 1)
        assert one.ack((2, 2, ACCEPT)) == 0
        assert one.ack((0, 4, ACCEPT)) == 0  # wholly below the start
        assert one.fetch().ranges == []
    assert q.start_and_lag() == (5, 0)


def test_renewal_below_the_start_spoils_no_other_acknowledgement(make):
    q = make()
    q.produce(3)
    with q.member() as m:
        m.take()
        assert m.ack((0, 0, ACCEPT)) == 0
        assert m.ack((0, 1, RENEW)) == 0
        assert m.ack((0, 0, RENEW), (1, 2, ACCEPT)) == 0
    assert q.start_and_lag() == (3, 0)


def test_acknowledgements_of_a_partition_fail_together(make):
    q = make(share_renew_acknowledge_enable="false")
    q.produce(6)
    with q.member() as m:
        m.take(5, exact=True)
        assert m.ack((3, 3, ACCEPT)) == 0
        for wrong, error in [((3, 3, ACCEPT), INVALID_RECORD_STATE),
                             ((1, 1, ACCEPT), INVALID_RECORD_STATE),
                             ((2, 2, RENEW), INVALID_RECORD_STATE),
                             ((0, 0, ACCEPT), INVALID_REQUEST),
                             ((4, 2, ACCEPT), INVALID_REQUEST),
                             ((4, 5, ACCEPT), INVALID_REQUEST),
                             ((4, 2**63 - 1, ACCEPT), INVALID_REQUEST),
                             ((2, 2), INVALID_REQUEST),
                             ((2, 2, ACCEPT, ACCEPT), INVALID_REQUEST),
                             ((2, 2, 5), INVALID_REQUEST)]:
            assert m.ack((0, 1, ACCEPT), wrong) == error, wrong
        assert m.ack((0, 0, RENEW), is_renew_ack=False) == INVALID_REQUEST
        assert m.close() == 0
    with q.member() as m:
        assert m.take().ranges == [(0, 2, 2), (4, 4, 2), (5, 5, 1)]


def test_session_counts_both_calls_and_refuses_what_kafka_refuses(make):
    q = make()
    q.produce(1)
    with q.member() as m:
        assert m.fetch(epoch=1).error == m.close() == m.ack(epoch=1) == NO_SESSION
        assert m.ack(epoch=0) == WRONG_EPOCH
        assert m.fetch(epoch=0, acks=[(0, 0, ACCEPT)]).error == INVALID_REQUEST
        assert m.fetch(epoch=0, is_renew_ack=True).error == INVALID_REQUEST
        assert m.fetch(epoch=0, share_acquire_mode=2).error == INVALID_REQUEST
        for member_id in (None, "", "m" * 37):
            assert m.fetch(epoch=0, member_id=member_id).error == INVALID_REQUEST
        assert m.fetch(epoch=0, group_id=None).error == INVALID_REQUEST
        m.take()
        assert m.ack() == 0
        assert m.fetch(epoch=m.epoch - 1).error == m.ack(epoch=m.epoch + 1) == WRONG_EPOCH
        assert m.fetch(epoch=-1, acks=[(0, 0, ACCEPT)]).ack_error == 0
        assert m.fetch().error == NO_SESSION
    assert q.start_and_lag() == (1, 0)


def test_partition_that_cannot_be_served_gets_its_error(make, shared):
    q = make()
    leader = q.leader()
    with q.member(leader % 3 + 1) as m:
        got = m.fetch(wait_ms=LONG_MS)
        assert (got.error, got.part()["current_leader"]["leader_id"]) == (NOT_LEADER, leader)
        assert [e["port"] for e in got.answer["node_endpoints"]] == [
            int(shared.address(leader).split(":")[1])]
        assert m.ack((0, 0, ACCEPT)) == NOT_LEADER
    with q.member(partitions=(7,)) as m:
        assert m.fetch(wait_ms=LONG_MS).part(7)["error_code"] == 3
        forget = [{"topic_id": q.topic_id, "partitions": [7]}]
        assert m.fetch(forgotten_topics_data=forget).answer["responses"] == []
    with q.member() as m:
        assert m.fetch(group_id="never joined").error == -1
        assert m.ack((0, 0, ACCEPT), group_id="never joined") == 3
    q.topic_id = uuid.uuid4()
    with q.member() as m:
        assert m.fetch(wait_ms=LONG_MS).error == 100


def test_end_of_a_connection_releases_only_the_session_that_it_has(make):
    q = make()
    q.produce(2)
    with q.member() as other, q.member(name="same") as new:
        with q.member(name="same") as old:
            assert old.take().ranges == [(0, 1, 1)]
            assert new.fetch().ranges == []
        assert other.fetch(wait_ms=100).ranges == []
        assert new.ack((0, 0, ACCEPT)) == 0
        waiting = other.ask(wait_ms=LONG_MS)
        new.conn.close()
        assert waiting().ranges == [(1, 1, 2)]


def test_sessions_are_limited(make):
    q = make()
    with q.member() as m:
        def open_all():  # sessions of earlier tests end a moment after their connections
            errors = [m.fetch(epoch=0, member_id=f"m{i}").error for i in range(SESSIONS_MAX + 1)]
            return errors == [0] * SESSIONS_MAX + [TOO_MANY]
        until(open_all)
        assert m.ack(epoch=-1, member_id="m0") == 0
        assert m.fetch().error == 0


def test_lock_ends_unless_it_is_renewed(make):
    q = make()
    q.produce(2)
    with q.member() as slow, q.member() as other:
        slow.take()
        q.configure(share_record_lock_duration_ms=1000)
        assert slow.ack((0, 0, RENEW)) == 0  # its new lock is the shorter one
        assert other.fetch(wait_ms=LONG_MS).ranges == [(0, 0, 2)]
        assert slow.ack((0, 0, ACCEPT)) == INVALID_RECORD_STATE
        assert slow.ack((1, 1, ACCEPT)) == 0


def test_poison_record_does_not_take_its_batch_along(make):
    q = make()
    q.produce(8)
    deliveries = []
    with q.member() as m:
        while q.start_and_lag() != (8, 0):
            got = m.take()
            deliveries += got.ranges
            m.answer(got, RELEASE if 5 in got.offsets else ACCEPT)
    assert deliveries == [(0, 7, 1), (0, 7, 2), (0, 7, 3), (0, 3, 4), (4, 7, 4),
                          (4, 4, 5), (5, 5, 5), (6, 6, 5), (7, 7, 5)]


def test_limits_of_a_fetch(make):
    q = make()
    for _ in range(6):
        q.produce([b"x" * 100000] * 2)
    with q.member() as m:
        assert m.take(3, exact=True).ranges == [(0, 2, 1)]
        got = m.fetch(2)
        assert got.ranges == [(3, 5, 1)] and [b.base_offset for b in got.batches] == [2, 4]
        assert m.fetch(max_bytes=1).ranges == [(6, 7, 1)]
        assert m.fetch(0).ranges == m.fetch(max_bytes=0).ranges == []
        assert m.fetch(batch_size=2).ranges == [(8, 9, 1), (10, 11, 1)]
        q.produce(1)
        waiting = m.ask(wait_ms=LONG_MS, min_bytes=1000)
        q.produce([b"x" * 1000])
        assert waiting().ranges == [(12, 13, 1)]


@pytest.mark.parametrize("codec", [0, 1])
def test_few_records_of_a_large_batch_come_alone_unless_it_is_compressed(make, codec):
    q = make()
    values = [os.urandom(100) for _ in range(80)]
    for half in values[:40], values[40:]:
        q.produce(half, keys=half, headers=[(b"h", b"1")], codec=codec)
    with q.member() as m:
        assert m.take(39, exact=True).offsets == [*range(39)]
        assert m.ack((0, 38, *[RELEASE if o in (0, 7) else ACCEPT for o in range(39)])) == 0
        got = m.take(5, exact=True)
        assert got.records == [(o, values[o], values[o], [(b"h", b"1")])
                               for o in (0, 7, 39, 40, 41)]
        assert [len(b.records()) for b in got.batches] == ([40, 40] if codec else [3, 2])


def test_partitions_take_turns(shared):
    shared.create_on("turns", [1], [1])
    q = Queue(shared, "turns", partitions=2, topic="turns")
    for partition in (0, 1):
        q.produce(10, partition)
    with q.member(partitions=(0, 1)) as m:
        until(lambda: q.start_and_lag(0) == q.start_and_lag(1) == (0, 10))
        turns = [m.fetch(2, exact=True) for _ in range(4)]
        assert [[len(got.part(p).get("acquired_records", [])) for p in (0, 1)]
                for got in turns] == [[1, 0], [0, 1]] * 2


def test_partitions_with_jobs_get_equal_turns_of_a_worker_that_acknowledges(shared):
    shared.create_on("fair", *[[1]] * 4)
    q, busy = Queue(shared, "fair", partitions=4, topic="fair"), [0, 1, 3]
    for partition in busy:
        q.produce(10, partition)
    turns = []
    with q.member(partitions=(0, 1, 2, 3)) as m:
        until(lambda: all(q.start_and_lag(p) == (0, 10) for p in busy))
        for _ in range(9):
            got = m.fetch(1, exact=True)
            partition, = [p for p in busy if got.part(p).get("acquired_records")]
            offset = turns.count(partition)
            accepted = {"first_offset": offset, "last_offset": offset,
                        "acknowledge_types": [ACCEPT]}
            answer = m.send("ShareAcknowledge", topics=[{"topic_id": q.topic_id, "partitions": [
                {"partition_index": partition, "acknowledgement_batches": [accepted]}]}])()
            assert answer.part(partition)["error_code"] == 0
            turns.append(partition)
    assert turns == busy * 3


def test_waiting_fetches_are_woken_one_by_one(make):
    q = make(share_partition_max_record_locks=100)
    with q.member() as one, q.member() as two, q.member() as three:
        waiting = [m.ask(50, LONG_MS, exact=True) for m in (one, two)]
        q.produce(150)
        got = [answer() for answer in waiting]
        assert sorted(g.ranges for g in got) == [[(0, 49, 1)], [(50, 99, 1)]]
        last = three.ask(wait_ms=LONG_MS, exact=True)  # all locks are in use
        one.answer(got[0])
        assert last().ranges == [(100, 149, 1)]
        ended = three.ask(wait_ms=LONG_MS)
        acknowledged = three.send("ShareAcknowledge", [(100, 149, ACCEPT)])
        assert (ended().ranges, acknowledged().error) == ([], 0)


def test_deleted_topic_ends_a_waiting_fetch(make, shared):
    q = make()
    with q.member() as m:
        m.fetch()
        waiting = m.ask(wait_ms=LONG_MS)
        with shared.connect(1) as conn:
            api.delete_topics(conn, [q.topic])
        assert waiting().error == 100


@pytest.mark.parametrize("reset,first", [("latest", 2), ("earliest", 0), ("by_duration:PT1H", 1)])
def test_first_fetch_decides_the_start(shared, reset, first):
    q = Queue(shared, f"start-{first}", start=None, share_auto_offset_reset=reset)
    q.produce(1, timestamps=[now_ms() - 7200000])
    q.produce(1)
    with q.member() as m:
        offsets = m.fetch().offsets
        q.produce(1)
        assert offsets + m.take().offsets == list(range(first, 3))


def test_records_deleted_in_the_middle_of_a_batch_are_not_delivered(make, shared):
    q = make()
    q.produce(2)
    q.produce(6)
    with q.member() as m:
        assert m.take(2, exact=True).offsets == [0, 1]
        with shared.connect(q.leader()) as conn:
            api.delete_records(conn, q.topic, 5)
        assert m.take(2, exact=True).offsets == [5, 6]
        assert m.ack((0, 1, ACCEPT, RELEASE)) == 0
        assert m.take(2, exact=True).offsets == [7]
    assert q.start_and_lag() == (5, 3)


def compacted(q):
    found = metrics.scrape(q.cluster, q.leader())
    return metrics.value(found, "millrace_queue_records_total", event="compacted")


def test_broker_finishes_batches_that_compaction_has_removed(shared):
    topic = shared.create_topic("compacted", cleanup_policy="compact", segment_ms="1",
                                min_cleanable_dirty_ratio="0")
    q = Queue(shared, "compacted", topic=topic)
    q.produce(1, keys=[b"old"])
    with q.member() as m:
        m.answer(m.take(), RELEASE)
        q.produce(1, keys=[b"kept"])

        def first_offset():
            q.produce(1, keys=[b"old"])
            with shared.connect(q.leader()) as conn:
                found = api.fetch(conn, [(topic, 0, 0)]).partitions[0]
            return batches(found.records)[0].base_offset
        until(first_offset, what="compaction")
        before = compacted(q)
        assert m.take(1, exact=True).ranges == [(1, 1, 1)]
    assert q.start_and_lag()[0] == 1
    assert compacted(q) == before + 1
    with Queue(shared, "compacted-keys", topic=topic, share_ordering="key").member() as m:
        assert m.take(1, exact=True).offsets == [1]
    assert compacted(q) > before + 1


@pytest.mark.parametrize("ordering", ["none", "key"])
def test_records_that_are_only_in_the_store_are_delivered(shared, store, ordering):
    tier = Tier(shared, store)
    topic = tier.create_topic(f"tiered-{ordering}")
    values = tier.fill(topic, 60)
    tier.await_only_in_store(topic, 60)
    q = Queue(shared, topic, topic=topic, start=None, share_ordering=ordering,
              share_auto_offset_reset="by_duration:PT1H")
    delivered = []
    with q.member() as m:
        while len(delivered) < len(values):
            delivered += [r[2] for r in m.fetch(wait_ms=LONG_MS).records]
    assert delivered == values


def test_fetch_that_does_not_wait_gets_records_from_the_disk(make, shared):
    q = make()
    values = [os.urandom(50000) for _ in range(8)]
    for value in values:
        q.produce([value])
    delivered = []
    with q.member() as m:
        delivered += m.take(1).records
        while len(delivered) < len(values):
            for path in shared.data(m.node).rglob(f"{q.topic}-0/*.log"):
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            got = m.fetch(3)
            assert got.records, got.error
            delivered += got.records
    assert [r[2] for r in delivered] == values


def test_any_name_is_good_for_a_group(shared):
    topic = shared.create_topic("named")
    queues = [Queue(shared, name, topic=topic) for name in ("a:b:0", "x" * 255, 'ä %s\n"/../')]
    queues[0].produce(1)
    for q in queues:
        with q.member() as m:
            m.answer(m.take())
        until(lambda q=q: q.start_and_lag() == (1, 0))


def test_broker_finishes_markers_and_aborted_records(make, shared):
    q = make(share_isolation_level="read_committed")
    loose = Queue(shared, "loose", topic=q.topic)
    producer = Producer({"bootstrap.servers": shared.bootstrap(), "transactional.id": "t"})
    producer.init_transactions(60)

    def send(value):
        producer.begin_transaction()
        producer.produce(q.topic, value)
        assert producer.flush(60) == 0

    with q.member() as m, loose.member() as other:
        send(b"aborted")
        assert other.take().offsets == [0]
        assert m.fetch().ranges == []
        producer.abort_transaction(60)
        send(b"committed")
        waiting = m.ask(wait_ms=LONG_MS)
        producer.commit_transaction(60)
        got = waiting()
        assert [(r[0], r[2]) for r in got.records] == [(2, b"committed")]
        m.answer(got)
        until(lambda: m.fetch().ranges == [] and q.start_and_lag() == (4, 0))


def test_small_fetches_get_each_committed_record_of_small_batches_once(make, shared):
    q = make(share_isolation_level="read_committed")
    producers = [Producer({"bootstrap.servers": shared.bootstrap(), "transactional.id": name,
                           "batch.num.messages": 2}) for name in ("kept", "aborted")]
    values = [b"%d" % i for i in range(150)]
    for producer in producers:
        producer.init_transactions(60)
        producer.begin_transaction()
    for at in range(0, 50, 10):
        for producer, some in zip(producers, (values[at:at + 10], [b"aborted"] * 10)):
            for value in some:
                producer.produce(q.topic, value)
            assert producer.flush(60) == 0
    producers[0].commit_transaction(60)
    producers[1].abort_transaction(60)
    for at in range(50, 150, 5):
        q.produce(values[at:at + 5])
    delivered = []
    with q.member() as m:
        while len(delivered) < len(values):
            got = m.take(3, exact=True)
            assert len(got.records) == len(got.offsets) <= 3
            delivered += [r[2] for r in got.records]
    assert delivered == values


def test_member_over_its_quota_acquires_nothing(make):
    q = make()
    for _ in range(3):
        q.produce([b"x" * 100000])
    entity = [{"entity_type": "client-id", "entity_name": "slowed"}]
    q.call("AlterClientQuotas", 1, entries=[
        {"entity": entity, "ops": [{"key": "consumer_byte_rate", "value": 1000}]}])
    with q.member(client_id="slowed") as one, q.member(client_id="slowed") as two:
        got = one.take()
        assert got.offsets == [0] and got.answer["throttle_time_ms"] > 0
        got = two.fetch()
        assert got.offsets == [] and got.answer["throttle_time_ms"] > 0
        with q.member() as free:
            assert free.take().ranges == [(1, 2, 1)]
