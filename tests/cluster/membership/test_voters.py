"""Dead and drained voters are replaced. test_grow.py changes the number of voters."""
import time

from commands import await_voters, command, voters
from load import Load
from millrace_cluster import until

PARTITIONS = 6
REPLACE_MS = 2000


def test_c68_dead_voter_is_replaced_and_the_next_loss_is_borne(make_cluster):
    cluster = make_cluster(4, controller_quorum_auto_replace_ms=REPLACE_MS)
    topic = cluster.create_topic("votes", PARTITIONS, min_insync_replicas="1")
    await_voters(cluster, {1, 2, 3})
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks()
        first = cluster.controller()  # it leads the quorum
        cluster.kill(first)
        left = {1, 2, 3, 4} - {first}
        await_voters(cluster, left)
        # Without the replacement, only one of three voters would be left after this kill.
        second = cluster.controller()
        cluster.kill(second)
        load.await_acks(time.monotonic())
        assert cluster.controller() in left - {second}
        cluster.start(first)
        assert "this node has no vote" in cluster.log(first)
        cluster.start(second)
        load.await_acks(time.monotonic())
    await_voters(cluster, 3)
    cluster.await_isr(topic, 3)
    load.check(cluster.bootstrap())


def test_c61_drained_voter_gives_its_vote_away_even_as_the_leader(make_cluster):
    cluster = make_cluster(4)
    topic = cluster.create_topic("leaving", PARTITIONS, min_insync_replicas="2")
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks()
        leaving = cluster.controller()
        others = {1, 2, 3, 4} - {leaving}
        through = min(others)
        done = command(cluster, "drain", leaving, through=through)
        assert done.returncode == 0 and "unregistered" in done.stdout, done.stderr
        assert voters(cluster, through) == others
        assert cluster.active(through) == others
        cluster.stop(leaving)
        load.await_acks(time.monotonic())
        # A second node cannot be drained, and the command gives the reason.
        refused = command(cluster, "drain", through, through=through)
        assert refused.returncode == 1 and "there are only 2 brokers" in refused.stderr
        # The id can be used again later, as by another machine.
        assert command(cluster, "drain", leaving, "--cancel", through=through).returncode == 0
        cluster.start(leaving)
        until(lambda: leaving in cluster.active(through), what="the broker of that id again")
    load.check(cluster.bootstrap())
