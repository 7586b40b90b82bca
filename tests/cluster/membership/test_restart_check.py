"""`millrace cluster restart-check`: a node stops only when the others can spare it."""
import subprocess

from commands import BINARY, command
from millrace_cluster import until


def test_node_may_stop_when_the_others_are_back(make_cluster):
    cluster = make_cluster(3)
    cluster.create_topic("orders", min_insync_replicas="2")
    until(lambda: command(cluster, "restart-check", 2).returncode == 0, what="all in sync")
    cluster.stop(3)
    refused = command(cluster, "restart-check", through=2)
    assert refused.returncode == 1
    assert "orders-0: 1 other replica is in sync, 2 needed" in refused.stdout
    assert "quorum: 1 other voter is up, 2 needed" in refused.stdout
    properties = cluster.dir / "node-2" / "server.properties"
    with subprocess.Popen([BINARY, "cluster", "restart-check", properties, "--wait"],
                          stdout=subprocess.PIPE, text=True) as waiting:
        assert "orders-0" in waiting.stdout.readline()
        cluster.start(3)
        out, _ = waiting.communicate(timeout=60)
        assert waiting.returncode == 0
        assert out.splitlines()[-1] == "node 2    may stop now"
