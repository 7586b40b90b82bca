"""Consumer protocol groups whose coordinator dies (C57): what members were told stays valid."""
import pytest

from millrace_cluster import until
from raw import consumer_groups
from raw.consumer_groups import Member
from txn_offsets import TxnOffsets

MOVED = (14, 15, 16)  # coordinator is loading, not available, or another node
ILLEGAL_GENERATION = 22


@pytest.fixture(scope="module")
def settings():
    return {"group_consumer_assignment_interval_ms": "0"}


def coordinator(cluster, group):
    return cluster.connect(cluster.coordinator(group), timeout_s=5)


def members_of(cluster, group, topic, count):
    return [Member(lambda: coordinator(cluster, group), group, f"m{i}", [topic],
                   instance=f"i{i}" if i == 0 else None) for i in range(count)]


def beat(member):
    """Repeats the heartbeat until an active coordinator answers, and returns the response."""
    def ask():
        answer = member.beat()
        return None if answer.error in MOVED else answer
    return until(ask, what="an answer of the coordinator")


def describe(cluster, group):
    def ask():
        with coordinator(cluster, group) as conn:
            told = consumer_groups.describe(conn, group)
        return None if told.error in MOVED else told
    told = until(ask, what="a description of the group")
    return (told.state, told.epoch, told.assignment_epoch,
            {m.id: (m.epoch, m.instance, m.assigned, m.target) for m in told.members.values()})


def settle(cluster, group, members):
    def stable():
        for member in members:
            assert beat(member).error == 0
        owned = [m.partitions() for m in members]
        assert sum(map(len, owned)) == len(set().union(*owned)), "a partition of two members"
        return describe(cluster, group)[0] == "Stable"
    until(stable, what="a stable group")


@pytest.mark.parametrize("coordinator_moves", [False, True])
def test_a_transaction_may_repeat_an_old_offset_of_another_member_but_claim_no_records(
        shared, coordinator_moves):
    """Many programs never remove an entry from their map of offsets. And after a failed heartbeat,
    librdkafka reports a partition as given up that its application still reads."""
    group = f"owners-{coordinator_moves}"
    topic, other = shared.create_topic(group, 2), shared.create_topic(f"{group}-unread")
    one, two = members_of(shared, group, topic, 2)
    until(lambda: one.join().error == 0 and len(one.partitions()) == 2)
    until(lambda: two.join().error == 0)
    assert one.beat().error == 0  # it is told to give one up
    (_, kept), = one.partitions()
    lost = 1 - kept
    work = TxnOffsets(shared, group)
    assert work.commit(one.name, one.epoch, {(topic, lost): 10}) == 0
    settle(shared, group, [one, two])
    if coordinator_moves:
        shared.kill(node := shared.coordinator(group))
        shared.start(node)
    else:  # the new owner's progress excuses nothing
        assert work.commit(two.name, two.epoch, {(topic, lost): 15}) == 0
    newest = work.committed(topic, lost)
    assert work.commit(one.name, one.epoch, {(topic, lost): 11}) == ILLEGAL_GENERATION
    assert work.commit(one.name, one.epoch, {(topic, lost): 9}) == 0
    assert work.commit(one.name, one.epoch,
                       {(topic, lost): 10, (topic, kept): 3, (other, 0): 4}) == 0
    assert [work.committed(*at) for at in ((topic, lost), (topic, kept), (other, 0))] == [
        newest, 3, 4]
    assert (f"group={group} member={one.name} topic={topic} partition={lost} offset=11"
            in shared.log(shared.coordinator(group)))


def test_c57_members_epochs_and_assignments_outlive_their_coordinator(shared):
    topic, group = shared.create_topic("outlive", 6), "outlive"
    members = members_of(shared, group, topic, 3)
    for member in members:
        assert member.join().error == 0
    settle(shared, group, members)
    before = describe(shared, group)
    shared.kill(shared.coordinator(group))
    for member in members:
        answer = beat(member)
        assert (answer.error, answer.epoch, answer.assignment) == (0, member.epoch, None)
    assert describe(shared, group) == before
    shared.up_again()


def test_c57_what_was_not_given_up_yet_is_nobody_elses_at_the_next_coordinator(shared):
    topic, group = shared.create_topic("halfway", 6), "halfway"
    one, two = members_of(shared, group, topic, 2)
    assert one.join().error == 0 and len(one.partitions()) == 6
    assert two.join().error == 0 and not two.partitions()
    had = one.owned
    answer = one.beat()
    assert sum(len(p) for _, p in answer.assignment) == 3  # told to revoke; not confirmed yet
    shared.kill(shared.coordinator(group))
    assert beat(two).error == 0 and not two.partitions()
    kept, one.owned = one.owned, had
    assert beat(one).error == 0
    assert beat(two).error == 0 and not two.partitions()
    one.owned = kept
    settle(shared, group, [one, two])
    assert len(one.partitions()) == len(two.partitions()) == 3
    shared.up_again()
