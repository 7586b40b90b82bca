"""The stored state of queues: its topic, and what it survives."""
import contextlib
import select
import shutil
import subprocess

import pytest

from backups import millrace, restore
from commands import BINARY, await_voters, command, elect_uncleanly, set_topic, voters
from guarded import AUTHORIZER
from millrace_cluster import Cluster, until
from queue_member import ACCEPT, RELEASE, Queue
from raw import api
from raw.records import batch

HOMES = "__millrace_queues"
INVALID_TOPIC, EARLIEST = 17, -2


def work(queue):
    """Leaves the offsets 2 (released once) and 5 to 7 (never delivered)."""
    queue.produce(5)
    with queue.member() as member:
        assert member.take().offsets == [0, 1, 2, 3, 4]
        assert member.ack((0, 1, ACCEPT), (2, 2, RELEASE), (3, 4, ACCEPT)) == 0
    queue.produce(3)
    return queue


def check_work(queue):
    """Takes and accepts what work() has left."""
    with queue.member() as member:
        got = member.take()
        assert got.ranges == [(2, 2, 2), (5, 7, 1)]
        member.answer(got)


def move(queue, replicas):
    answer = queue.call("AlterPartitionReassignments", 0, timeout_ms=10000, topics=[
        {"name": queue.topic, "partitions": [{"partition_index": 0, "replicas": replicas}]}])
    assert answer["responses"][0]["partitions"][0]["error_code"] == 0, answer
    until(lambda: queue.cluster.partition(queue.topic).replicas == replicas, what="the move")


def homes_of(cluster):
    return cluster.seen_by(cluster.live()[0], HOMES)


def test_topic_comes_with_the_first_queue_and_is_closed_to_clients(shared):
    shared.create_topic("plain")
    with shared.connect(1) as conn:
        assert api.create_topics(conn, [api.topic_spec(HOMES, 1, 1)])[HOMES].error == INVALID_TOPIC
    assert not homes_of(shared)
    work(Queue(shared, "first"))
    shared.await_isr(HOMES, 3)
    assert sorted(p.replicas[0] for p in homes_of(shared).values()) == [1, 2, 3]
    assert shared.metadata(1, [HOMES]).topics[0].internal
    with shared.connect(shared.leader(HOMES)) as conn:
        assert api.produce(conn, HOMES, batch([b"x"])).error == INVALID_TOPIC
        assert api.delete_records(conn, HOMES, -1)[1] == INVALID_TOPIC
        assert api.delete_topics(conn, [HOMES])[HOMES] == INVALID_TOPIC


@pytest.mark.production
def test_home_on_another_node_is_reached_with_acls_and_replaced_when_it_freezes(make_cluster):
    cluster = make_cluster(3, authorizer_class_name=AUTHORIZER, super_users="User:ANONYMOUS")
    queue = work(Queue(cluster, "far", replicas=1))
    home = queue.leader()
    move(queue, [home % 3 + 1])
    with queue.member() as member:
        got = member.take()
        cluster.pause(home)
        member.answer(got)
        assert got.ranges == [(2, 2, 2), (5, 7, 1)]


def test_partition_that_moves_away_from_its_home_keeps_its_state(shared):
    queue = work(Queue(shared, "moved", replicas=1))
    for node in ({1, 2, 3} - {queue.leader()}):
        move(queue, [node])
    check_work(queue)
    queue.produce(1)
    move(queue, [queue.leader() % 3 + 1])
    with queue.member() as member:
        assert member.take().ranges == [(8, 8, 1)]


def fill_home(busy, home):
    """Works on 2000 records, again and again, so that the head of the home's log is deleted."""
    for _ in range(80):
        busy.reset(0)
        with busy.member() as member:
            member.take(2000)
            assert member.ack((0, 1999, *[RELEASE, ACCEPT] * 1000)) == 0
    with busy.cluster.connect(busy.cluster.leader(HOMES, home)) as conn:
        assert api.list_offsets(conn, HOMES, EARLIEST, partition=home).offset > 0


def test_state_survives_cuts_of_its_log_and_the_death_of_its_leader(shared):
    """A busy queue fills the home of an idle one, which has written nothing since."""
    idle = work(Queue(shared, "idle"))
    leader = idle.leader()
    home = next(n for n, p in homes_of(shared).items() if p.replicas[0] == leader)
    set_topic(shared.bootstrap(), HOMES, "retention.ms", "1")  # it has no effect there
    busy = Queue(shared, "busy", topic=idle.topic)
    idle.produce(1992)
    fill_home(busy, home)
    shared.kill(leader)
    shared.await_leader(idle.topic, other_than=leader)
    with idle.member() as member:
        assert member.take().ranges == [(2, 2, 2), (5, 1999, 1)]
    with busy.member() as member:
        assert member.take(2000).offsets == list(range(0, 2000, 2))
    shared.start(leader)
    shared.await_isr(HOMES, 3)


def test_acknowledgement_waits_until_its_home_has_it(shared):
    queue = work(Queue(shared, "patient", replicas=1))
    set_topic(shared.bootstrap(), HOMES, "min.insync.replicas", "3")
    other = queue.leader() % 3 + 1
    with queue.member(timeout_s=60) as member:
        member.take()
        shared.kill(other)
        answer = member.send("ShareAcknowledge", [(2, 2, ACCEPT), (5, 7, ACCEPT)])
        until(lambda: "too few of its replicas are in sync" in shared.log(member.node))
        assert not select.select([member.conn.sock], [], [], 0)[0]
        set_topic(shared.address(member.node), HOMES, "min.insync.replicas", "2")
        assert answer().error == 0
    shared.start(other)
    shared.await_isr(HOMES, 3)


def queue_with_a_lone_leader(cluster, name):
    """The follower is dead, and lacks the offsets 8 to 11. Returns the queue and the follower."""
    queue = Queue(cluster, name, topic=cluster.create_topic(name, 1, 2, min_insync_replicas="1"))
    follower = cluster.partition(queue.topic).replicas[1]
    work(queue)
    cluster.await_isr(HOMES, 3)
    cluster.kill(follower)
    cluster.await_isr(queue.topic, 1)
    queue.produce(4)
    return queue, follower


def replace_records(queue, follower):
    """The follower leads after an unclean election, and gets new records at the offsets 8 to 13."""
    queue.cluster.kill(queue.leader())
    queue.cluster.start(follower)
    until(lambda: elect_uncleanly(queue.cluster, queue.topic) is None)
    queue.produce([b"new"] * 6)


def test_records_that_replace_lost_ones_do_not_pass_for_finished(shared):
    queue, follower = queue_with_a_lone_leader(shared, "unclean")
    with queue.member() as member:
        member.take()
        assert member.ack((2, 2, ACCEPT), (5, 11, ACCEPT)) == 0
    leader = member.node
    replace_records(queue, follower)
    with queue.member() as member:
        assert member.take().offsets == [*range(8, 14)]
        assert member.ack((8, 8, ACCEPT)) == 0
    shared.start(leader)
    shared.await_isr(queue.topic, 2)
    shared.kill(queue.leader())  # what was forgotten must not come back with the next leader
    with queue.member(shared.await_leader(queue.topic, other_than=member.node)) as member:
        assert member.take().offsets == [*range(9, 14)]
    shared.up_again()


def test_records_that_replace_deleted_ones_do_not_pass_for_finished(shared):
    queue, follower = queue_with_a_lone_leader(shared, "deleted")
    with queue.member() as member:
        member.take()
        assert api.delete_records(member.conn, queue.topic, 12) == (12, 0)
        assert member.ack((2, 2, ACCEPT), (5, 11, ACCEPT)) == 0
    replace_records(queue, follower)
    with queue.member() as member:
        assert member.take().offsets == [*range(8, 14)]
    shared.up_again()


def test_records_that_replace_those_before_a_reset_do_not_pass_for_finished(shared):
    queue, follower = queue_with_a_lone_leader(shared, "skipped")
    queue.reset(12)
    with queue.member() as member:
        until(lambda: member.fetch(1, 500).error == 0 and queue.start_and_lag() == (12, 0))
    # The next leader cannot load the queue before the new records are there.
    set_topic(shared.address(queue.leader()), HOMES, "min.insync.replicas", "3")
    replace_records(queue, follower)
    set_topic(shared.address(follower), HOMES, "min.insync.replicas", "2")
    with queue.member() as member:
        assert member.take().offsets == [*range(8, 14)]
    shared.up_again()


def test_new_group_of_the_same_name_begins_without_state(shared):
    queue = work(Queue(shared, "reborn"))
    answer = queue.call("DeleteGroups", 2, shared.coordinator("reborn"), groups_names=["reborn"])
    assert answer["results"][0]["error_code"] == 0
    with Queue(shared, "reborn", topic=queue.topic).member() as member:
        assert member.take().ranges == [(0, 7, 1)]


def test_state_survives_the_death_of_all_nodes(shared):
    queue = work(Queue(shared, "all"))
    for node in shared.ids():
        shared.kill(node)
    shared.up_again()
    shared.await_isr(queue.topic, 3)
    check_work(queue)


def test_restore_keeps_the_state(shared, tmp_path):
    queue = work(Queue(shared, "saved"))
    backups = {node: tmp_path / str(node) for node in shared.ids()}
    for node, folder in backups.items():
        millrace("backup", shared, node, folder)
    restore(shared, backups)
    shared.await_isr(queue.topic, 3)
    check_work(queue)


def noted_start(queue):
    query = f"SELECT start_offset FROM share_partitions WHERE group_id='{queue.group}'"
    return int(command(queue.cluster, "sql", query).stdout.split()[-1])


def test_queue_whose_state_is_lost_begins_where_it_was(make_cluster):
    cluster = make_cluster(1)
    queue = Queue(cluster, "lost", replicas=1, start=None)
    queue.produce(2)
    with queue.member() as member:
        until(lambda: member.fetch() and queue.start_and_lag() == (2, 0))
        until(lambda: noted_start(queue) == 2, what="the first note")
        queue.produce(6)
        member.answer(member.take(3, exact=True))
    until(lambda: noted_start(queue) == 5, 40, "a later note")
    cluster.kill(1)
    shutil.rmtree(cluster.data(1) / f"{HOMES}-0")
    cluster.start(1)
    until(lambda: elect_uncleanly(cluster, HOMES) is None or homes_of(cluster)[0].leader == 1)
    with queue.member() as member:
        assert member.take().offsets == [5, 6, 7]


def test_restored_state_is_not_newer_than_the_first_backup(make_cluster, tmp_path):
    """With four brokers, the first one lacks a state partition."""
    cluster = make_cluster(4)
    queue = Queue(cluster, "workers", 4, topic=cluster.create_topic("jobs", 4))
    cluster.await_isr(HOMES, 3)
    for p in range(4):
        queue.produce(8, p)
    backups = {node: tmp_path / str(node) for node in cluster.ids()}
    millrace("backup", cluster, 1, backups[1])
    home, place = next((n, p) for n, p in homes_of(cluster).items() if 1 not in p.replicas)
    work_off = [BINARY, "queue", "consume", queue.group, "jobs", "-b", cluster.bootstrap(),
                "--count", "32", "--timeout", "20000", "-f", "%p.%o "]
    jobs = set(subprocess.check_output(work_off).split())
    busy = Queue(cluster, "busy")
    move(busy, place.replicas)
    busy.produce(2000)
    fill_home(busy, home)
    for node in (2, 3, 4):
        millrace("backup", cluster, node, backups[node])
    restore(cluster, backups, *(word for b in backups.values() for word in ("--with", b)))
    assert len(jobs) == 32 and set(subprocess.check_output(work_off).split()) == jobs


@pytest.mark.production
def test_homes_follow_as_one_node_becomes_three_and_then_two(make_cluster):
    cluster = make_cluster(1)
    queue = work(Queue(cluster, "small", replicas=1))
    cluster.run("add")
    cluster.run("add")
    until(lambda: len(homes_of(cluster)[0].isr) == 3, what="three replicas of the home")
    spread = Queue(cluster, "spread", partitions=3, replicas=1)
    for partition in range(3):
        spread.produce(1, partition)
        with spread.member(spread.leader(partition), partitions=(partition,)) as member:
            until(lambda: member.fetch(1, 500).part(partition).get("acquired_records"))
    assert sorted(p.replicas[0] for p in homes_of(cluster).values()) == [1, 2, 3]
    move(queue, [2, 3])
    assert command(cluster, "voters", 3).returncode == 0
    await_voters(cluster, {1, 2, 3})
    cluster.kill(1)
    check_work(queue)
    cluster.start(1)
    cluster.await_isr(HOMES, 3)
    assert command(cluster, "voters", 1).returncode == 0
    await_voters(cluster, 1)
    (voter,) = voters(cluster)
    done = command(cluster, "drain", voter % 3 + 1, through=voter)
    assert done.returncode == 0, done.stderr
    assert {len(p.replicas) for p in cluster.seen_by(voter, HOMES).values()} == {2}


@contextlib.contextmanager
def running(cluster, node, command, *settings):
    """Runs a node with a command of its own, on the cluster's ports."""
    folder = cluster.dir / f"node-{node}"
    folder.mkdir()
    listeners = f"PLAINTEXT://{cluster.address(node)},CONTROLLER://{quorum_address(cluster, node)}"
    words = [w for each in (f"listeners={listeners}", *settings) for w in ("--set", each)]
    with open(folder / "log", "wb") as log, subprocess.Popen(
            [BINARY, *command, *words], cwd=folder, stdout=log, stderr=log) as process:
        try:
            until(lambda: node in cluster.active(node), what=f"node {node}")
            yield process
        finally:
            process.kill()


def quorum_address(cluster, node):
    return f"127.0.0.1:{cluster.port + 1000 + node - 1}"


def test_queue_of_millrace_dev_goes_on_when_two_nodes_join(tmp_path):
    cluster = Cluster(tmp_path)
    first = quorum_address(cluster, 1)
    with contextlib.ExitStack() as nodes:
        nodes.enter_context(running(cluster, 1, ["dev"], f"controller.quorum.voters=1@{first}"))
        queue = work(Queue(cluster, "grown", replicas=1))
        with queue.member() as member:
            held = member.take(1, exact=True)
            for node in 2, 3:
                nodes.enter_context(running(
                    cluster, node, ["server", "/dev/null"], f"node.id={node}", "log.dirs=data",
                    "process.roles=broker", f"controller.quorum.bootstrap.servers={first}"))
            cluster.await_isr(HOMES, 3)
            member.answer(held)
        move(queue, [2, 3, 1])
        with queue.member() as member:
            assert member.take().ranges == [(5, 7, 1)]
