"""Consumer protocol groups whose coordinator dies (C57): what members were told stays valid."""
import pytest

import messages
from millrace_cluster import until
from raw import api, consumer_groups
from raw.consumer_groups import Member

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


def test_a_transaction_commits_no_offset_of_a_partition_that_another_member_has(shared):
    """After a failed heartbeat, librdkafka reports what its application has taken, which may be
    nothing yet. The application still gets the earlier assignment, with the newest epoch."""
    topic, other, group = shared.create_topic("owners", 2), shared.create_topic("unread"), "owners"
    one, two = members_of(shared, group, topic, 2)
    until(lambda: one.join().error == 0 and len(one.partitions()) == 2)
    until(lambda: two.join().error == 0)
    assert one.beat().error == 0  # it is told to give one up
    (_, kept), = one.partitions()
    with coordinator(shared, group) as conn:
        producer = api.init_producer_id(conn, 4, group, 60000)

        def commit(name, partition):
            offset = {"partition_index": partition, "committed_offset": 1}
            return messages.ask(
                conn, "TxnOffsetCommit", 5, transactional_id=group, group_id=group,
                producer_id=producer.id, producer_epoch=producer.epoch, member_id=one.name,
                generation_id_or_member_epoch=one.epoch,
                topics=[{"name": name, "partitions": [offset]}]
            )["topics"][0]["partitions"][0]["error_code"]
        assert commit(topic, 1 - kept) == 0
        assert one.beat(owned=[]).error == 0
        assert beat(two).error == 0 and len(two.partitions()) == 1
        assert commit(topic, 1 - kept) == ILLEGAL_GENERATION
        assert commit(topic, kept) == commit(other, 0) == 0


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
