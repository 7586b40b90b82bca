"""Elections read the cluster's settings, which come from a node's file only when it forms."""
import pytest

from messages import ask
from millrace_cluster import until

IGNORED = "elections ignore a setting in this node's file"
UNCLEAN, MIN_ISR = "unclean.leader.election.enable", "min.insync.replicas"
BROKER = 4


def restart(cluster):
    """Returns what the node logs during its start."""
    cluster.stop(1)
    before = len(cluster.whole_log(1))
    cluster.start(1)
    until(lambda: " started " in cluster.whole_log(1)[before:], what="the end of the start")
    return cluster.whole_log(1)[before:]


@pytest.mark.parametrize("key, default, value", [(UNCLEAN, "false", "true"), (MIN_ISR, "1", "2")])
def test_a_node_warns_of_a_value_that_the_cluster_lacks(make_cluster, key, default, value):
    cluster = make_cluster(0)
    usual = cluster.settings_of
    cluster.settings_of = lambda node: {
        name: text for name, text in usual(node).items() if name != key or key in cluster.settings}
    cluster.up(1)
    cluster.settings[key] = default
    assert IGNORED not in restart(cluster)
    cluster.settings[key] = value
    assert f"{IGNORED} key={key} file={value}" in restart(cluster)
    with cluster.connect(1) as conn:
        answer = ask(conn, "IncrementalAlterConfigs", 1, resources=[
            {"resource_type": BROKER, "resource_name": "",
             "configs": [{"name": key, "config_operation": 0, "value": value}]}])
    assert answer["responses"][0]["error_code"] == 0
    assert IGNORED not in restart(cluster)
