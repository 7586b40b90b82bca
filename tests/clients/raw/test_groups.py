"""Consumer groups on the wire (B02, B04, B06, B07, B21)."""
import pytest

from raw import groups, wire
from target import until


@pytest.fixture
def coordinator(target, group):
    with target.coordinator(group) as conn:
        yield conn


def settle(conn, group, **fields):
    """Creates a stable group with one member."""
    joined = groups.join_fully(conn, group, **fields)
    assert joined.error == 0
    assert groups.sync_group(conn, group, joined.generation, joined.member,
                             {joined.member: b"all"}).error == 0
    return joined


@pytest.mark.parametrize("version", range(7))
def test_find_coordinator_in_every_version(target, admin, group, version):
    target.coordinator(group).close()
    found = groups.find_coordinator(admin, group, version)
    assert (found.error, found.key) == (0, group)
    assert found.address in target.addresses


def test_find_coordinator_is_the_same_from_every_node(target, group):
    target.coordinator(group).close()
    found = set()
    for address in target.addresses:
        with target.connect(address) as conn:
            found.add(until(lambda: groups.find_coordinator(conn, group)).address)
    assert len(found) == 1


def test_other_nodes_say_16(target, group, shared_topic):
    with target.coordinator(group) as conn:
        home = conn.address
    for address in set(target.addresses) - {home}:
        with target.connect(address) as conn:
            assert groups.join_group(conn, group, version=0).error == 16
            assert groups.heartbeat(conn, group, 1, "m") == 16
            assert groups.offset_commit(conn, group, shared_topic, 1) == 16
            assert groups.describe_group(conn, group).error == 16


@pytest.mark.parametrize("version", range(4, 10))
def test_b02_first_join_gets_a_member_id_and_joins_with_it(target, group, version):
    with target.coordinator(group, client_id="me") as conn:
        first = groups.join_group(conn, group, version=version)
        assert first.error == 79
        assert first.member.startswith("me-") and len(first.member) == len("me-") + 36
        second = groups.join_group(conn, group, first.member, version)
        assert (second.error, second.member, second.leader) == (0, first.member, first.member)
        assert second.members == {first.member: b"m"}
        assert second.protocol == "range"


@pytest.mark.parametrize("version", range(4))
def test_b02_join_before_version_4_is_admitted_at_once(coordinator, group, version):
    joined = groups.join_group(coordinator, group, version=version)
    assert joined.error == 0 and joined.generation == 1 and joined.member


def test_b04_leader_gets_all_members_and_followers_none(target, coordinator, group, topic):
    first = settle(coordinator, group, protocols=[("range", b"1"), ("sticky", b"1s")])
    with target.connect(coordinator.address) as conn:
        member = groups.join_group(conn, group, protocols=[("sticky", b"2s")]).member
        pending = conn.send(wire.JOIN_GROUP, 4, groups.join_body(
            group, member, protocols=[("sticky", b"2s")]))
        until(lambda: groups.heartbeat(coordinator, group, 1, first.member) == 27)
        again = groups.join_group(coordinator, group, first.member,
                                  protocols=[("range", b"1"), ("sticky", b"1s")])
        other = groups.read_join(conn.receive(wire.JOIN_GROUP, 4, pending), 4)
        assert again.generation == other.generation == 2
        assert again.protocol == other.protocol == "sticky", "the one that both support"
        assert again.leader == other.leader == first.member
        assert again.members == {first.member: b"1s", member: b"2s"}
        assert other.members == {}
        waiting = conn.send(wire.SYNC_GROUP, 2, groups.sync_body(group, 2, member))
        assert groups.offset_commit(coordinator, group, topic, 1, 2, first.member) == 27
        mine = groups.sync_group(coordinator, group, 2, first.member,
                                 {first.member: b"one", member: b"two"})
        theirs = groups.read_sync(conn.receive(wire.SYNC_GROUP, 2, waiting), 2)
        assert (mine.assignment, theirs.assignment) == (b"one", b"two")


@pytest.mark.parametrize("version", range(2, 10))
def test_b07_simple_consumer_commits_without_a_group(coordinator, group, topic, version):
    assert groups.offset_commit(coordinator, group, topic, 10 + version, version=version,
                                text="note") == 0
    found = groups.offset_fetch(coordinator, group, {topic: [0]})[topic, 0]
    assert (found.offset, found.text, found.error) == (10 + version, "note", 0)


@pytest.mark.parametrize("version", range(1, 8))
def test_b06_never_committed_is_minus_1_without_an_error(coordinator, group, topic, version):
    found = groups.offset_fetch(coordinator, group, {topic: [0]}, version)[topic, 0]
    assert (found.offset, found.epoch, found.text, found.error) == (-1, -1, "", 0)
    ghost = groups.offset_fetch(coordinator, group, {"no-such": [4]}, version)["no-such", 4]
    assert (ghost.offset, ghost.error) == (-1, 0)


@pytest.mark.parametrize("version", range(2, 8))
def test_b06_null_topics_ask_for_all_offsets(coordinator, group, topic, version):
    assert groups.offset_fetch(coordinator, group, None, version) == {}
    assert groups.offset_commit(coordinator, group, topic, 77) == 0
    found = groups.offset_fetch(coordinator, group, None, version)
    assert {key: answer.offset for key, answer in found.items()} == {(topic, 0): 77}


@pytest.mark.parametrize("version", range(6))
def test_b21_unknown_group_is_dead_without_an_error(coordinator, group, version):
    found = groups.describe_group(coordinator, group, version)
    assert (found.error, found.state, found.members) == (0, "Dead", [])


@pytest.mark.parametrize("version", range(7))
def test_describe_group_shows_its_members(target, group, version):
    with target.coordinator(group, client_id="shown") as conn:
        joined = settle(conn, group)
        found = groups.describe_group(conn, group, version)
        assert (found.error, found.state, found.kind, found.protocol) == (
            0, "Stable", "consumer", "range")
        member, = found.members
        assert (member.member, member.client_id) == (joined.member, "shown")
        assert (member.metadata, member.assignment) == (b"m", b"all")
        assert member.host


@pytest.mark.parametrize("version", range(6))
def test_list_groups_in_every_version(coordinator, group, version):
    settle(coordinator, group)
    error, found = groups.list_groups(coordinator, version)
    assert error == 0 and found[group] == "consumer"


def test_group_deleted_while_its_last_member_leaves_is_gone(coordinator, group):
    joined = settle(coordinator, group)
    left = coordinator.send(wire.LEAVE_GROUP, 1, groups.leave_body(group, joined.member))
    deleted = coordinator.send(wire.DELETE_GROUPS, 1, groups.delete_body(group))
    coordinator.receive(wire.LEAVE_GROUP, 1, left)
    assert groups.read_deleted(coordinator.receive(wire.DELETE_GROUPS, 1, deleted)) == 0
    assert groups.describe_group(coordinator, group).state == "Dead"
    assert group not in groups.list_groups(coordinator)[1]
    assert groups.delete_group(coordinator, group) == 69
    settle(coordinator, group)
    assert groups.delete_group(coordinator, group) == 68
