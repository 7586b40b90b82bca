"""What queues have beyond Kafka's: backoff, no window, schedules, order by key, and pause."""
import datetime

import pytest

from millrace_cluster import until
from queue_member import ACCEPT, REJECT, RELEASE, Queue
from raw import api
from raw.records import batch, now_ms

LONG_MS = 60000  # longer than a connection's timeout: only a wake-up ends such a wait
HOUR_MS = 3600000


@pytest.fixture(scope="module")
def settings():
    return {"client_memory_max_bytes": str(16 << 20)}


@pytest.fixture
def make(shared, request):
    return lambda **settings: Queue(shared, request.node.name[5:], **settings)


def due(value):
    return [(b"due", str(value).encode())]


def test_backoff_doubles(make):
    q = make(share_retry_backoff_ms=150)
    q.produce(1)
    with q.member() as m:
        got = m.take()
        for count, least_ms in (2, 150), (3, 300):
            released_ms = now_ms()
            m.answer(got, RELEASE)
            got = m.fetch(wait_ms=LONG_MS)
            assert got.ranges == [(0, 0, count)] and now_ms() - released_ms >= least_ms


def test_backoff_follows_a_failure_but_not_a_clean_close(make):
    q = make(share_retry_backoff_ms=HOUR_MS, share_retry_backoff_max_ms=HOUR_MS)
    q.produce(3)
    with q.member() as m, q.member() as other:
        m.take()
        assert m.close((0, 0, RELEASE)) == 0
        assert other.take().ranges == [(1, 2, 2)]
    with q.member() as m:
        assert m.fetch(wait_ms=100).ranges == []  # the lost connection counts as a failure
        q.configure(share_retry_backoff_ms=0)
        assert m.take(1, exact=True).ranges == [(0, 0, 2)]


def test_group_without_memory_works_only_near_its_start(make):
    q = make(share_retry_backoff_ms=HOUR_MS, share_retry_backoff_max_ms=HOUR_MS)
    records = batch([b"x"] * 2000)
    for _ in range(40):
        q.append(records)
    with q.member() as m:
        got, end = m.take(), 0
        while got.ranges:
            first, end, _ = got.ranges[0]
            got = m.fetch(acks=[(first, end, *[RELEASE, ACCEPT] * 1000)])
        assert 40000 < end < 79999
        q.configure(share_retry_backoff_ms=0)
        while q.start_and_lag() != (80000, 0):
            m.answer(m.take(2000))


def test_slow_record_blocks_nothing(make):
    q = make(share_partition_max_record_locks=100)
    q.produce(1000)
    with q.member() as slow, q.member() as quick:
        slow.take(1, exact=True)
        offsets = []
        while len(offsets) < 999:
            got = quick.take(exact=True)
            assert len(got.offsets) <= 99
            offsets += got.offsets
            quick.answer(got)
        assert offsets == list(range(1, 1000)) and q.start_and_lag() == (0, 1)


def test_delay_counts_from_the_timestamp(make):
    q = make(share_delivery_delay_ms=HOUR_MS)
    due_ms = now_ms() + 400
    q.produce(2, timestamps=[due_ms - 2 * HOUR_MS, due_ms - HOUR_MS], codec=1)
    q.produce(1)
    with q.member() as m:
        offsets = m.take(1, exact=True).offsets + m.fetch(wait_ms=LONG_MS).offsets
        assert offsets == [0, 1] and now_ms() >= due_ms
        assert m.fetch().ranges == []
        waiting = m.ask(wait_ms=LONG_MS)
        q.configure(share_delivery_delay_ms=0)
        assert waiting().offsets == [2]


def test_header_has_the_due_time(make, shared):
    q = make(share_delay_header="due", share_keep_unfinished="false")
    due_ms = now_ms() + 2500  # so far away that it is read twice
    text = datetime.datetime.fromtimestamp(due_ms / 1000, datetime.UTC).isoformat()
    late = due(now_ms() + 30 * 24 * HOUR_MS)
    for headers in (late, due(text), late + due(5), due("soon"), ()):
        q.produce(1, headers=headers, codec=1)
    offsets = []
    with q.member() as m:
        while 1 not in offsets:
            offsets += m.take().offsets
        assert sorted(offsets) == [1, 2, 3, 4] and now_ms() >= due_ms - 1
        assert m.fetch().ranges == []
    log = shared.log(q.leader())
    assert "a record's due time cannot be read" in log and "due only after retention" in log


def test_records_of_a_key_go_out_one_after_the_other(make):
    q = make(share_ordering="key")
    q.produce(6, keys=[b"a", b"b", b"a", None, None, b"a"], codec=1)
    q.produce(1, keys=[b"b"])
    with q.member() as one, q.member() as two:
        assert one.take().offsets == [0, 1, 3, 4]
        waiting = two.ask(wait_ms=LONG_MS)
        assert one.ack((0, 0, RELEASE)) == 0
        assert waiting().ranges == [(0, 0, 2)]
        assert two.fetch(acks=[(0, 0, REJECT)]).offsets == [2]
        assert one.fetch(wait_ms=LONG_MS, acks=[(1, 1, ACCEPT)]).offsets == [6]
        assert two.fetch(acks=[(2, 2, ACCEPT)]).offsets == [5]


def test_held_record_that_was_deleted_holds_up_no_reading(make, shared):
    q = make()
    q.produce(2)
    with q.member() as one, q.member() as two:
        one.take(1, exact=True)
        with shared.connect(q.leader()) as conn:
            assert api.delete_records(conn, q.topic, 1) == (1, 0)
        q.configure(share_ordering="key")
        assert two.fetch(wait_ms=LONG_MS).offsets == [1]
        assert one.ack((0, 0, ACCEPT)) == 0


def test_paused_queue_takes_answers_and_hands_out_nothing(make):
    q = make()
    q.produce(2)
    with q.member() as m:
        m.take(1, exact=True)
        q.configure(share_paused="true")
        got = m.fetch(acks=[(0, 0, ACCEPT)])
        assert (got.error, got.ack_error, got.ranges) == (0, 0, [])
        until(lambda: q.start_and_lag() == (1, 1))
        waiting = m.ask(wait_ms=LONG_MS)
        q.configure(share_paused="false")
        assert waiting().offsets == [1]
