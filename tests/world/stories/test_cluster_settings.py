"""Elections read the cluster's settings, which come from a node's file only when it forms."""
import re

import pytest

from commands import doctor
from messages import ask
from millrace_cluster import until

IGNORED = "elections ignore a setting in this node's file"
OVERRULED = "the cluster's setting counts, not this node's file"
UNCLEAN, MIN_ISR = "unclean.leader.election.enable", "min.insync.replicas"
TOPIC, BROKER = 2, 4
SET, DELETE = 0, 1
FROM_DEFAULT = 5


def restart(cluster):
    """Returns what the node logs during its start."""
    cluster.stop(1)
    before = len(cluster.whole_log(1))
    cluster.start(1)
    until(lambda: " started " in cluster.whole_log(1)[before:], what="the end of the start")
    return cluster.whole_log(1)[before:]


def alter(cluster, broker, key, operation, value=None):
    with cluster.connect(1) as conn:
        answer = ask(conn, "IncrementalAlterConfigs", 1, resources=[
            {"resource_type": BROKER, "resource_name": broker,
             "configs": [{"name": key, "config_operation": operation, "value": value}]}])
    assert answer["responses"][0]["error_code"] == 0


def described(cluster):
    """The value and its source, for the topic t and for broker 1."""
    with cluster.connect(1) as conn:
        answer = ask(conn, "DescribeConfigs", 4, resources=[
            {"resource_type": kind, "resource_name": name, "configuration_keys": [UNCLEAN]}
            for kind, name in ((TOPIC, "t"), (BROKER, "1"))])
    return [(c["value"], c["config_source"]) for r in answer["results"] for c in r["configs"]]


def notes(cluster):
    """What doctor says about the settings of elections."""
    done = doctor(cluster)
    assert done.returncode == 0, done.stdout
    return re.findall(r"^note +elections use ([^,]+),.*: (.*)$", done.stdout, re.M)


@pytest.mark.parametrize("key, default, value", [(UNCLEAN, "false", "true"), (MIN_ISR, "1", "2")])
def test_a_node_warns_of_a_value_that_the_cluster_lacks(make_cluster, key, default, value):
    cluster = make_cluster(0)
    usual = cluster.settings_of
    cluster.settings_of = lambda node: {
        name: text for name, text in usual(node).items() if name != key or key in cluster.settings}
    cluster.up(1)
    cluster.settings[key] = default
    assert IGNORED not in restart(cluster)
    assert notes(cluster) == []
    cluster.settings[key] = value
    assert f"{IGNORED} key={key} file={value}" in restart(cluster)
    assert notes(cluster) == [(f"{key}={default}", "1")]
    alter(cluster, "", key, SET, value)
    assert IGNORED not in restart(cluster)
    assert notes(cluster) == []


def test_unclean_elections_that_outlast_the_file_are_reported(make_cluster):
    cluster = make_cluster(1, unclean_leader_election_enable="true")
    assert OVERRULED not in restart(cluster)
    assert notes(cluster) == []
    del cluster.settings[UNCLEAN]
    assert f"{OVERRULED} key={UNCLEAN} file=unset cluster=true" in restart(cluster)
    assert notes(cluster) == [(f"{UNCLEAN}=true", "1")]
    alter(cluster, "", UNCLEAN, DELETE)
    assert OVERRULED not in restart(cluster)
    assert notes(cluster) == []


def test_a_file_needs_no_minimum_of_replicas_beside_that_of_the_cluster(make_cluster):
    cluster = make_cluster(1)
    alter(cluster, "", MIN_ISR, SET, "2")
    usual = cluster.settings_of
    cluster.settings_of = lambda node: {k: v for k, v in usual(node).items() if k != MIN_ISR}
    assert OVERRULED not in restart(cluster)
    assert notes(cluster) == []


def test_the_described_value_is_the_one_that_elections_use(make_cluster):
    cluster = make_cluster(1)
    cluster.create_topic("t", 1, 1)
    cluster.settings[UNCLEAN] = "true"
    restart(cluster)
    assert described(cluster) == [("false", FROM_DEFAULT)] * 2
    alter(cluster, "", UNCLEAN, SET, "true")
    alter(cluster, "1", UNCLEAN, SET, "false")
    assert [value for value, _ in described(cluster)] == ["true"] * 2


def test_a_value_for_one_broker_is_reported(make_cluster):
    cluster = make_cluster(1, unclean_leader_election_enable="true")
    alter(cluster, "1", UNCLEAN, SET, "false")
    until(lambda: f"a stored setting has no effect key={UNCLEAN}" in cluster.whole_log(1))
    assert notes(cluster) == [(f"{UNCLEAN}=true", "1")]


def test_a_value_that_elections_ignore_does_not_let_a_follower_drop_committed_records(cluster):
    cluster.create_on("t", [2, 3], min_insync_replicas="1")
    cluster.write("t", [b"both"])
    cluster.stop(3)
    cluster.write("t", [b"lost"])
    cluster.stop(2)
    cluster.settings[UNCLEAN] = "true"
    cluster.start(3)
    with cluster.connect(1) as conn:
        ask(conn, "ElectLeaders", 2, election_type=1, timeout_ms=10000,
            topic_partitions=[{"topic": "t", "partitions": [0]}])
    cluster.await_leader("t", other_than=2)
    cluster.write("t", [b"new"])
    cluster.start(2)
    cluster.await_isr("t", 2)
    assert "the leader lacks committed records" in cluster.whole_log(2)
