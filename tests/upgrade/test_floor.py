"""A node does not serve in the cluster of a release before the last one. It says so, harms nothing,
and goes on when all nodes have its version."""
import time

import pytest

from commands import command, run_at
from load import Load, check_history, read_all
from millrace_cluster import until
from releases import FIRST, LAST, OLDER, server, short
from same_metadata import assert_same_metadata
from test_upgrade import Admin, cluster_of, levels

WAITS = "not serving until all nodes have this version"
ADVICE = "stop all nodes, install this version on each, and start them"


def filled(make_cluster, release):
    """Returns the cluster, and a check that it has its records."""
    cluster = cluster_of(make_cluster, release)
    topic = cluster.create_topic("orders", 3, min_insync_replicas="1")
    with Load(cluster.bootstrap(), topic, 3, rate=200) as load:
        load.await_acks()
    return cluster, lambda: check_history(load.acks, read_all(cluster.bootstrap(), topic, 3))


def await_report(cluster, node, words):
    def look():
        done = command(cluster, "status", through=node)
        return words in done.stdout and done
    done = until(look, what=words)
    assert done.returncode == 1 and ADVICE in done.stdout


@pytest.mark.parametrize("release", [OLDER[0], FIRST], ids=short)
def test_an_upgrade_node_by_node_stops_and_harms_nothing(make_cluster, release):
    cluster, before = cluster_of(make_cluster, release), {"MILLRACE": server(release)}
    topic, level = cluster.create_topic("loaded", 6, min_insync_replicas="2"), levels(cluster, 1)
    admin = Admin(cluster)
    with Load(cluster.bootstrap(), topic, 6, rate=200) as load:
        load.await_acks()
        cluster.stop(3)
        cluster.start_only(3)
        until(lambda: WAITS in cluster.log(3), what="the warning")
        assert ADVICE in cluster.log(3) and " started " not in cluster.log(3).split(WAITS)[-1]
        await_report(cluster, 3, "Waiting for broker 1, 2 to start")
        assert "broker 1 is up" in command(cluster, "unregister", "1", "--yes", through=3).stderr
        assert cluster.active(1) == {1, 2}
        load.await_acks(time.monotonic())

        # Node 3 becomes the controller, because its log is longer than that of node 2.
        cluster.stop(2)
        until(lambda: "broker 2   down" in command(cluster, "status", through=3).stdout)
        cluster.stop(1)
        since = cluster.log(3).count("this node is the active controller")
        cluster.start_only(2, env=before)
        until(lambda: cluster.log(3).count("this node is the active controller") > since)
        cluster.start(1, env=before)
        until(lambda: cluster.active(1) == {1, 2}, what="the old brokers")
        load.await_acks(time.monotonic())

        cluster.stop(3)
        cluster.start(3, env=before)
        cluster.await_isr(topic, 3)
        admin.act()
        assert_same_metadata(cluster)
    assert levels(cluster, 3) == level
    assert load.fatal is None and not load.failures
    check_history(load.acks, read_all(cluster.bootstrap(), topic, 6))


@pytest.mark.parametrize("release, order", [(OLDER[0], (1, 2, 3)), (FIRST, (3, 2, 1))],
                         ids=["stopped last", "stopped first"])
def test_a_broker_that_is_gone_can_be_unregistered_and_may_return(make_cluster, release, order):
    """The broker that stops last is the only one in sync."""
    cluster, check = filled(make_cluster, release)
    is_needed = order[-1] == 3
    for node in order:
        cluster.stop(node)
    cluster.start_only(1)
    assert "no quorum yet" in command(cluster, "unregister", "3").stderr
    cluster.start_only(2)
    await_report(cluster, 1, "Waiting for broker 3 to start")
    assert "not registered" in command(cluster, "unregister", "7").stderr
    until(lambda: "broker 3   down" in command(cluster, "status").stdout)
    asked = command(cluster, "unregister", "3")
    assert asked.returncode != 0 and "add --yes" in asked.stderr
    assert ("only broker 3 is known to have whole: 3." in asked.stderr) == is_needed
    assert command(cluster, "unregister", "3", "--yes").stdout == "broker 3 is unregistered\n"
    until(lambda: cluster.active(1) == {1, 2}, what="two brokers")
    if not is_needed:
        check()
    cluster.start(3)
    cluster.await_isr("orders", 3)
    check()


def test_an_upgrade_that_was_not_finished_goes_on_node_by_node(make_cluster):
    cluster, check = filled(make_cluster, OLDER[0])
    floor = levels(cluster, 1)[1] + 1
    for node in cluster.ids():
        cluster.stop(node)
        cluster.start(node, env={"MILLRACE": server(LAST)})
        cluster.await_isr("orders", 3)
    cluster.stop(3)
    cluster.start(3)
    cluster.await_isr("orders", 3)
    assert levels(cluster, 1) == (floor, floor)
    assert "older releases cannot run any more" in cluster.log(3)
    assert_same_metadata(cluster)
    check()


@pytest.mark.parametrize("release", [OLDER[0], FIRST], ids=short)
def test_a_restore_does_not_wait_for_the_brokers_that_are_gone(make_cluster, release):
    cluster, check = filled(make_cluster, release)
    for node in cluster.ids():
        cluster.kill(node)
    assert command(cluster, "restore").returncode == 0
    cluster.start(1)
    cluster.await_isr("orders", 1)
    check()


def test_a_command_that_needs_millrace_refuses_an_older_server(make_cluster):
    cluster = cluster_of(make_cluster, OLDER[0], 1)
    for words in ("events", "tier status", "queue list", "mirror status", "cluster verify",
                  "cluster drain 1"):
        done = run_at(cluster.address(1), *words.split())
        assert done.returncode == 1 and "is older than Millrace" in done.stderr, words
    assert run_at(cluster.address(1), "topic", "list").returncode == 0
