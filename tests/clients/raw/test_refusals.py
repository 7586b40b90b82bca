"""Well-formed but invalid requests get Kafka's error code, and the connection stays open.

A malformed request closes its own connection, and no other. What ../sidebyside compares with
Kafka is not repeated here.
"""
import struct
import uuid

import pytest

from raw import api, groups, wire
from raw.records import batch

NOBODY = uuid.UUID("01234567-89ab-cdef-0123-456789abcdef")


@pytest.fixture
def leader(target, topic):
    with target.leader(topic) as conn:
        yield conn
        assert api.api_versions(conn, 3).error == 0, "the connection lives on"


@pytest.fixture
def coordinator(target, group):
    with target.coordinator(group) as conn:
        yield conn
        assert api.api_versions(conn, 3).error == 0, "the connection lives on"


# ---- duplicate and unknown names


def list_offsets(conn, asked):
    """`asked` is a list of (topic, partition, leader epoch, timestamp), sent in one request."""
    w = api.writer(wire.LIST_OFFSETS, 5).i32(-1).i8(0)
    w.array(asked, lambda a: w.string(a[0]).array(
        [0], lambda _: w.i32(a[1]).i32(a[2]).i64(a[3])))
    r = conn.call(wire.LIST_OFFSETS, 5, w.done())
    r.i32()
    read = lambda: api.Answer(index=r.i32(), error=r.i16(), timestamp=r.i64(), offset=r.i64(),
                              epoch=r.i32())
    return [p for _, parts in r.array(lambda: (r.string(), r.array(read))) for p in parts]


def test_partition_asked_for_twice_in_list_offsets_is_42(leader, topic):
    """Kafka lists the partition once in its response, Millrace once for each occurrence."""
    for asked in ([(topic, 0, -1, -1), (topic, 0, -1, -2)], [(topic, 0, -1, -1)] * 3):
        assert {p.error for p in list_offsets(leader, asked)} == {42}
    found = list_offsets(leader, [(topic, 3, -1, -1), (topic, 0, -1, -1)])
    assert {p.index: p.error for p in found} == {3: 3, 0: 0}


@pytest.mark.parametrize("partition", [-1, -(1 << 31), 1, (1 << 31) - 1])
def test_partition_out_of_range_is_3_everywhere(leader, topic, partition):
    assert api.produce(leader, topic, batch([b"x"]), partition=partition).error == 3
    assert api.fetch(leader, [(topic, partition, 0)]).partitions[0].error == 3
    assert api.list_offsets(leader, topic, -1, partition=partition).error == 3
    assert api.offset_for_leader_epoch(leader, topic, 0, partition=partition).error == 3


@pytest.mark.parametrize("name", ["no-such", "", "a b", "..", "x" * 300, "ü"],
                         ids=lambda name: name[:7] or "empty")
def test_topic_that_cannot_exist_is_unknown(leader, coordinator, group, name):
    assert api.produce(leader, name, batch([b"x"])).error == 3
    assert api.fetch(leader, [(name, 0, 0)]).partitions[0].error == 3
    assert api.list_offsets(leader, name, -1).error == 3
    assert api.offset_for_leader_epoch(leader, name, 0).error == 3
    assert groups.offset_commit(coordinator, group, name, 1) == 3
    assert groups.offset_fetch(coordinator, group, {name: [0]})[name, 0].offset == -1
    assert api.delete_topics(leader, [name]) == {name: 3}


@pytest.mark.parametrize("version", [10, 11])
def test_metadata_before_version_12_takes_no_topic_ids(leader, topic, version):
    found = api.metadata(leader, [NOBODY], version).topics
    assert [t.error for t in found] == [42]


def delete_by(conn, *topics):
    """Deletes topics, given as (name, id), with version 6. Returns the error codes."""
    w = api.writer(wire.DELETE_TOPICS, 6)
    w.array(topics, lambda t: w.string(t[0]).raw(t[1].bytes).tags()).i32(10000).tags()
    r = conn.call(wire.DELETE_TOPICS, 6, w.done())
    r.i32()
    return [x[2] for x in r.array(lambda: (r.string(), r.uuid(), r.i16(), r.string(), r.tags()))]


def test_topics_to_delete_that_are_named_wrongly(target, leader, topic):
    zero = uuid.UUID(int=0)
    assert delete_by(leader, (None, NOBODY)) == [100]
    assert delete_by(leader, ("no-such", zero)) == [3]
    own = target.topic_id(topic)
    for twice in ([(topic, zero)] * 2, [(None, own)] * 2, [(topic, zero), (None, own)]):
        assert set(delete_by(leader, *twice)) == {42}
    assert delete_by(leader, (topic, own)) == [42]
    assert target.topic_id(topic) == own


def test_member_that_is_named_twice_leaves_once(coordinator, group):
    joined = groups.join_fully(coordinator, group)
    groups.sync_group(coordinator, group, joined.generation, joined.member, {joined.member: b"a"})
    w = api.writer(wire.LEAVE_GROUP, 3).string(group)
    w.array([joined.member, joined.member, "nobody"], lambda m: w.string(m).string(None))
    r = coordinator.call(wire.LEAVE_GROUP, 3, w.done())
    assert (r.i32(), r.i16()) == (0, 0)
    errors = [x[2] for x in r.array(lambda: (r.string(), r.string(), r.i16()))]
    assert errors == [0, 25, 25]


@pytest.fixture
def static(coordinator, group):
    """A group of one static member, "one"."""
    joined = groups.join_group(coordinator, group, version=5, instance="one")
    assert groups.sync_group(coordinator, group, joined.generation, joined.member,
                             {joined.member: b"a"}, 3, "one").error == 0
    return joined


def test_heartbeats_of_an_unknown_instance_or_of_another_member(coordinator, group, static):
    beat = lambda member, instance, more=0: groups.heartbeat(
        coordinator, group, static.generation + more, member, 3, instance)
    assert beat(static.member, "one") == beat(static.member, None) == 0
    assert beat(static.member, "two") == 25
    assert beat("other", "one") == 82
    assert beat(static.member, "one", 1) == beat(static.member, "one", -2) == 22


def test_commits_that_name_half_a_member(coordinator, group, topic, static):
    commit = lambda *who: groups.offset_commit(coordinator, group, topic, 1, *who)
    assert commit(-1, static.member) == 22
    assert commit(static.generation, "") == 25
    assert commit(static.generation, static.member) == 0


def test_partition_committed_twice_in_one_request_keeps_the_last(coordinator, group, topic):
    w = api.writer(wire.OFFSET_COMMIT, 2).string(group).i32(-1).string("").i64(-1)
    w.array([0], lambda _: w.string(topic).array(
        [5, 9], lambda offset: w.i32(0).i64(offset).string("")))
    r = coordinator.call(wire.OFFSET_COMMIT, 2, w.done())
    assert r.array(lambda: (r.string(), r.array(lambda: (r.i32(), r.i16()))))[0][1] == [
        (0, 0), (0, 0)]
    assert groups.offset_fetch(coordinator, group, {topic: [0]})[topic, 0].offset == 9


@pytest.mark.parametrize("what", [-1, 3, 99])
def test_coordinator_of_an_unknown_kind_is_42(leader, group, what):
    assert groups.find_coordinator(leader, group, 1, what).error == 42
    assert groups.find_coordinator(leader, group, 4, what).error == 42


def test_share_coordinator_before_its_version_is_42(leader, group):
    assert groups.find_coordinator(leader, group, 5, kind=2).error == 42


@pytest.mark.parametrize("size", [0, -1, -(1 << 31)])
def test_fetch_of_no_bytes_is_answered(target, leader, topic, size):
    """A negative limit is an internal error in Kafka. Millrace treats it as zero."""
    assert api.produce(leader, topic, batch([b"x"])).error == 0
    got, = api.fetch(leader, [(topic, 0, 0)], max_bytes=size, partition_max_bytes=size).partitions
    assert got.error == (-1 if target.is_kafka and size < 0 else 0)


@pytest.mark.parametrize("wait_ms", [-1, -(1 << 31)])
def test_negative_time_to_wait_is_none(leader, topic, wait_ms):
    got = api.fetch(leader, [(topic, 0, 0)], max_wait_ms=wait_ms, min_bytes=1 << 20)
    assert got.partitions[0].error == 0
    answer = api.produce(leader, topic, batch([b"x"]), timeout_ms=wait_ms)
    assert answer.error in (0, 7), "appended, and perhaps not waited for"


# ---- extra bytes in a request

BEHIND = {
    "metadata": (wire.METADATA, 1, struct.pack(">i", 0)),
    "flexible_metadata": (wire.METADATA, 9, b"\x01\x00\x00\x00\x00"),
    "api_versions": (wire.API_VERSIONS, 0, b""),
    "heartbeat": (wire.HEARTBEAT, 0, struct.pack(">h1sih1s", 1, b"g", 1, 1, b"m")),
}


@pytest.mark.parametrize("name", BEHIND)
def test_bytes_behind_a_request_are_ignored(leader, name):
    key, version, body = BEHIND[name]
    assert leader.call(key, version, body + bytes(5)).data


@pytest.mark.parametrize("tags", [b"\x01\x63\x02ab", b"\x02\x05\x01a\x07\x01b"],
                         ids=["one", "two"])
def test_tags_that_nobody_knows_are_skipped(leader, tags):
    body = api.Writer(True).string("a").string("1").done() + tags
    assert api.read_api_versions(leader.call(wire.API_VERSIONS, 3, body), 3).error == 0


# ---- requests with very many entries

MANY = 100_000


def many_of_each(topic):
    names = [f"{i:x}" for i in range(MANY)]
    w = lambda: wire.Writer()
    spec = lambda out: lambda n: out.string(n).i32(0).i16(1).i32(0).i32(0)
    resource = lambda out: lambda n: out.i8(2).string(n).i32(0)
    out = w()
    yield wire.CREATE_TOPICS, 2, out.array(names, spec(out)).i32(1000).i8(1).done()
    out = w()
    yield wire.DELETE_TOPICS, 1, out.array(names, out.string).i32(1000).done()
    out = w().i32(-1).i32(1).string(topic)
    yield wire.LIST_OFFSETS, 1, out.array(range(1, MANY), lambda p: out.i32(p).i64(-1)).done()
    for key in (33, 44):  # AlterConfigs, IncrementalAlterConfigs
        out = w()
        yield key, 0, out.array(names, resource(out)).i8(1).done()
    out = w()
    yield 37, 0, out.array(names, lambda n: out.string(n).i32(2).i32(-1)).i32(1000).i8(1).done()
    for key, operation in ((33, b""), (44, b"\x00")):  # many settings of one resource
        out = w().i32(1).i8(2).string(topic)
        setting = lambda n, out=out, op=operation: out.string(n).raw(op).string("1")
        yield key, 0, out.array(names, setting).i8(1).done()
    yield wire.JOIN_GROUP, 0, groups.join_body("g", version=0, protocols=[(n, b"") for n in names])


def test_request_that_names_a_great_many_things_holds_nobody_up(target, topic):
    """A quadratic algorithm would take minutes here."""
    if target.is_kafka:
        pytest.skip("Apache Kafka exceeds the timeout")
    with target.leader(topic, timeout_s=10) as conn:
        for key, version, body in many_of_each(topic):
            conn.call(key, version, body)
        assert api.api_versions(conn, 3).error == 0


def test_what_would_fill_the_memory_with_its_answer_gets_an_error_instead(target, topic, admin):
    """An entry of about 10 bytes asks for about 10 kB: all settings of a topic, with synonyms."""
    if target.is_kafka:
        pytest.skip("the limit is Millrace's own")
    out = wire.Writer()
    out.array([topic] * MANY, lambda name: out.i8(2).string(name).i32(-1)).i8(1)
    with target.leader(topic, timeout_s=60) as conn:
        conn.send(wire.DESCRIBE_CONFIGS, 1, out.done())
        answer = conn.receive_frame()
    # The last result: INVALID_REQUEST, message, resource type, name, no settings.
    last = wire.Writer().i16(42).string("The answer would be too large. Ask for less "
                                                     "at a time.").i8(2).string(topic).i32(0).done()
    assert answer.endswith(last) and len(answer) < 1 << 29
    assert api.api_versions(admin, 3).error == 0


# ---- malformed requests

I32 = struct.Struct(">i")


def text(value):
    return struct.pack(">h", len(value)) + value


# The start of each request, up to the length of an array that must not be null.
BEFORE_THE_COUNT = {
    "produce": (wire.PRODUCE, 3, text(b"t") + struct.pack(">hi", 1, 1000)),
    "fetch": (wire.FETCH, 4, struct.pack(">iiiib", -1, 0, 0, 0, 0)),
    "list_offsets": (wire.LIST_OFFSETS, 1, I32.pack(-1)),
    "offset_for_leader_epoch": (wire.OFFSET_FOR_LEADER_EPOCH, 2, b""),
    "create_topics": (wire.CREATE_TOPICS, 2, b""),
    "delete_topics": (wire.DELETE_TOPICS, 1, b""),
    "describe_configs": (wire.DESCRIBE_CONFIGS, 1, b""),
    "join_group": (wire.JOIN_GROUP, 0, text(b"g") + I32.pack(10000) + text(b"") + text(b"c")),
    "sync_group": (wire.SYNC_GROUP, 0, text(b"g") + I32.pack(1) + text(b"m")),
    "leave_group": (wire.LEAVE_GROUP, 3, text(b"g")),
    "offset_commit": (wire.OFFSET_COMMIT, 2, text(b"g") + I32.pack(1) + text(b"m") + bytes(8)),
    "offset_fetch": (wire.OFFSET_FETCH, 1, text(b"g")),
    "describe_groups": (wire.DESCRIBE_GROUPS, 0, b""),
}


@pytest.mark.parametrize("count", [-1, -2, -(1 << 31), (1 << 31) - 1])
@pytest.mark.parametrize("name", BEFORE_THE_COUNT)
def test_c31_count_below_zero_or_beyond_the_frame_closes_the_connection(target, admin, name,
                                                                       count):
    key, version, head = BEFORE_THE_COUNT[name]
    with target.connect() as conn:
        conn.send(key, version, head + I32.pack(count) + bytes(16))
        assert conn.is_closed()
    assert api.api_versions(admin, 3).error == 0


# The start of each request, up to a name that must not be null.
BEFORE_THE_NAME = {
    "fetch": (wire.FETCH, 4, struct.pack(">iiiibi", -1, 0, 0, 0, 0, 1)),
    "find_coordinator": (wire.FIND_COORDINATOR, 0, b""),
    "join_group": (wire.JOIN_GROUP, 0, b""),
    "sync_group": (wire.SYNC_GROUP, 0, b""),
    "heartbeat": (wire.HEARTBEAT, 0, b""),
    "leave_group": (wire.LEAVE_GROUP, 0, b""),
    "offset_commit": (wire.OFFSET_COMMIT, 2, b""),
    "offset_fetch": (wire.OFFSET_FETCH, 1, b""),
    "describe_groups": (wire.DESCRIBE_GROUPS, 0, I32.pack(1)),
    "create_topics": (wire.CREATE_TOPICS, 2, I32.pack(1)),
    "delete_topics": (wire.DELETE_TOPICS, 1, I32.pack(1)),
    "metadata": (wire.METADATA, 1, I32.pack(1)),
}


@pytest.mark.parametrize("size", [-1, -2, 32767])
@pytest.mark.parametrize("name", BEFORE_THE_NAME)
def test_c31_name_that_is_null_or_beyond_the_frame_closes_the_connection(target, admin, name,
                                                                        size):
    key, version, head = BEFORE_THE_NAME[name]
    with target.connect() as conn:
        conn.send(key, version, head + struct.pack(">h", size) + bytes(40))
        assert conn.is_closed()
    assert api.api_versions(admin, 3).error == 0
