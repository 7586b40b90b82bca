"""What tools and frameworks expect of a broker beyond the protocol schema (B16-B19, C22)."""
import pytest

from raw import api, groups, records
from raw.api import topic_spec
from raw.records import batch
from target import until

READ_COMMITTED = 1
OFFSETS_TOPIC = "__consumer_offsets"


# ---- automatic topic creation


@pytest.mark.parametrize("version", range(4))
def test_b16_metadata_creates_without_being_asked_to_before_version_4(target, admin, version):
    name = target.unique("auto")
    assert api.metadata(admin, [name], version).topics[0].error in (0, 3, 5)
    until(lambda: api.metadata(admin, [name], 4).topics[0].error == 0)


@pytest.mark.parametrize("version", [4, 8, 13])
def test_b16_new_topic_is_there_or_told_with_a_retriable_error(target, admin, version):
    """The error is retriable until the leader is known. Then the leader accepts records."""
    name = target.unique("auto")
    seen = set()

    def created():
        topic, = api.metadata(admin, [name], version, auto_create=True).topics
        seen.add(topic.error)
        return topic.error == 0 and all(p.leader >= 0 for p in topic.partitions.values())

    until(created)
    assert seen <= {0, 3, 5}
    with target.leader(name) as conn:
        assert until(lambda: api.produce(conn, name, batch([b"x"])).error == 0)


def test_b16_several_missing_topics_of_one_request_are_all_created(target, admin):
    names = [target.unique("auto") for _ in range(5)]
    api.metadata(admin, names, 4, auto_create=True)
    until(lambda: all(t.error == 0 for t in api.metadata(admin, names, 4).topics))


# ---- __consumer_offsets


def test_b17_coordinator_is_found_without_a_topic_of_offsets(target, group):
    """Millrace keeps offsets in the metadata log, and has the topic only for those who ask."""
    with target.coordinator(group) as conn:
        assert groups.offset_commit(conn, group, target.new_topic("t"), 1) == 0
        assert target.is_kafka or \
            OFFSETS_TOPIC not in {t.name for t in api.metadata(conn, None, 4).topics}


# ---- Connect, Schema Registry, Streams


def read_to_end(conn, name):
    """Reads up to the end offset, even across gaps, as Schema Registry reads its topic."""
    end = api.list_offsets(conn, name, -1, isolation=READ_COMMITTED).offset
    position, values = 0, {}
    while position < end:
        part, = api.fetch(conn, [(name, 0, position)], 11, isolation=READ_COMMITTED,
                          max_wait_ms=5000).partitions
        assert part.error == 0
        for b in records.batches(part.records):
            values.update({key: value for _, key, value, _ in b.records()})
            position = b.base_offset + b.last_offset_delta + 1
    return values


def test_b19_connect_and_schema_registry_get_their_compacted_topic_by_defaults(target, admin):
    name = target.unique("_schemas")
    spec = topic_spec(name, -1, -1, configs={"cleanup.policy": "compact"})
    made = api.create_topics(admin, [spec], version=5)[name]
    assert (made.error, made.partitions, made.replicas) == (0, 4, 3)
    assert api.describe_cluster(admin).brokers
    policy = api.describe_configs(admin, 2, name, keys=["cleanup.policy"]).configs
    assert policy["cleanup.policy"].value == "compact"
    with target.leader(name) as conn:
        until(lambda: api.list_offsets(conn, name, -1).error == 0)
        for value in (b"1", b"2"):
            assert api.produce(conn, name, batch([value], keys=[b"subject"])).error == 0
        assert api.produce(conn, name, batch([value], keys=[b"noop"])).error == 0
        assert read_to_end(conn, name) == {b"subject": b"2", b"noop": b"2"}


def test_c22_offset_for_a_time_before_the_log_begins_is_where_it_begins(target, topic):
    with target.leader(topic) as conn:
        for stamp in (2, 4, 6, 8):
            assert api.produce(conn, topic, batch([b"v"], timestamps=[stamp])).error == 0
        assert api.delete_records(conn, topic, 2) == (2, 0)
        for asked in (0, 2, 5, 6):
            found = api.list_offsets(conn, topic, asked)
            assert (found.error, found.offset, found.timestamp) == (0, 2, 6)
        assert api.list_offsets(conn, topic, 8).offset == 3
