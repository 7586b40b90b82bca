"""Groups of the consumer protocol on the wire (C57)."""
import pytest

from raw import api, consumer_groups, wire
from raw.consumer_groups import Member
from raw.wire import Closed
from target import until

INVALID_REQUEST, GROUP_NOT_FOUND, UNSUPPORTED_ASSIGNOR, BAD_EXPRESSION = 42, 69, 112, 128


@pytest.fixture
def topic(target):
    return target.new_topic("modern", 4)


@pytest.fixture
def member_of(target, group):
    def make(name, *topics, **fields):
        return Member(lambda: target.coordinator(group), group, name, list(topics), **fields)
    return make


def test_c57_wrong_expressions_are_refused_and_right_ones_follow_topics(target, member_of):
    prefix = target.unique("expr")
    for wrong in ("(", "a**", "(?=a)a", "(a)\\1", "[z-a]", "a{1001}", "\\K"):
        assert member_of("wrong", regex=wrong).join().error == BAD_EXPRESSION, wrong
    one = member_of("one", regex=f"{prefix}-.*")
    one.topics = None
    assert one.join().error == 0 and not one.partitions()
    target.new_topic(prefix, 3)
    until(lambda: one.beat().error == 0 and len(one.partitions()) == 3)
    with one.connect() as conn:
        told = consumer_groups.describe(conn, one.group)
    assert told.members["one"].regex == f"{prefix}-.*"


def test_what_no_client_sends_is_refused(target, member_of, group, topic):
    one = member_of("one", topic)
    assert one.beat(3).error == GROUP_NOT_FOUND
    assert one.beat(-1).error == GROUP_NOT_FOUND
    assert one.beat(0, rebalance_ms=-1, topics=[topic]).error == INVALID_REQUEST
    assert one.beat(0, rebalance_ms=1, topics=None).error == INVALID_REQUEST
    assert one.beat(0, rebalance_ms=1, topics=[topic], owned=None).error == INVALID_REQUEST
    assert one.beat(0, rebalance_ms=1, topics=[topic], rack=" ").error == INVALID_REQUEST
    assert one.beat(-2).error == INVALID_REQUEST
    assert one.beat(-3).error == INVALID_REQUEST
    assert one.beat(0, rebalance_ms=1, topics=[topic], assignor="x").error == UNSUPPORTED_ASSIGNOR
    with one.connect() as conn:
        assert consumer_groups.describe(conn, group).error == GROUP_NOT_FOUND
        body = consumer_groups.heartbeat_body(group, "m", 0, topics=[topic])
        conn.send(wire.CONSUMER_GROUP_HEARTBEAT, 1, body.replace(b"\x02", b"\xff\xff\xff\xff\x0f"))
        with pytest.raises(Closed):
            conn.receive(wire.CONSUMER_GROUP_HEARTBEAT, 1, conn.next_id)
    with target.connect() as conn:
        assert api.api_versions(conn).error == 0
