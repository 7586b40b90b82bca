"""During a rolling upgrade, one version takes a failover point and the other goes back to it."""
import moves
import pytest
from commands import BINARY
from millrace_cluster import until
from releases import RELEASES, server

PARTITIONS, START = range(3), 2
START_FIELD = f"0a08{START:016x}"  # tag 10 of a partition


class MixedSite(moves.Side):
    """Three nodes at the level of the last release."""

    def __init__(self, cluster):
        self.programs = {"old": server(RELEASES[0]), "new": BINARY}
        cluster.run("up", 3, env={"MILLRACE": self.programs["old"]})
        super().__init__(cluster)
        self.versions = dict.fromkeys(cluster.ids(), "old")

    def restart(self, node, version):
        self.run("cluster", "restart-check", node, "--wait")
        self.cluster.stop(node)
        self.cluster.start(node, env={"MILLRACE": self.programs[version]})
        self.versions[node] = version

    def hand_over(self, version):
        """The controller gets this version. Returns the only node that has the other one."""
        former = self.cluster.controller()
        for node in self.cluster.ids():
            if node != former and self.versions[node] != version:
                self.restart(node, version)
        self.restart(former, "new" if version == "old" else "old")
        assert self.versions[self.cluster.controller()] == version
        return former

    def spread_leaders(self, topic):
        def are_spread():
            self.run("leader", "elect", status=None)
            return {p.leader for p in self.cluster.seen_by(1, topic).values()} == {1, 2, 3}
        until(are_spread, 60, "a leader on each node")

    def point(self):
        return self.run("cluster", "sql", "SELECT hex(value) FROM mirror_points").lower()

    def records(self, topic):
        return sorted(map(int, self.values(topic)))


@pytest.mark.parametrize("taker, keeper", [("old", "old"), ("new", "new"),
                                           ("old", "new"), ("new", "old")])
def test_a_failover_point_serves_both_versions(make_cluster, taker, keeper):
    """The controller `keeper` stores the point again, and the other version runs the failover."""
    east, west = moves.Side(make_cluster(1)), MixedSite(make_cluster(0))
    east.create("orders", len(PARTITIONS))
    east.create("held")
    for partition in PARTITIONS:
        east.send("orders", range(5), partition)
    east.run("topic", "empty", "orders", "--before", START, "--yes")
    east.commit("readers", "orders", 3)
    other = west.hand_over(taker)
    west.run("mirror", "create", "east", "--source", east.bootstrap(), "--consistent",
             "--replicas", 3)
    until(lambda: b"readers".hex() in west.point(), 60, "a point")
    west.run("mirror", "pause", "east", "held")
    west.await_sentence("east", "while topic held is paused")
    assert START_FIELD in west.point()

    if keeper != taker:
        other = west.hand_over(keeper)
    stored = west.point()
    until(lambda: west.point() != stored, 60, "the point with a later time")
    west.spread_leaders("orders")
    for partition in PARTITIONS:
        east.send("orders", [5], partition)
    east.commit("readers", "orders", 6)
    until(lambda: west.records("orders") == sorted([2, 3, 4, 5] * 3), 60, "the later records")
    until(lambda: west.committed("readers", "orders").offset == 6, 60, "the later offset")
    east.cluster.kill(1)

    failover = "mirror", "failover", "east", "--consistent", "--yes", "--max-age"
    assert "ms old" in west.run(*failover, 1000, node=other, status=1)
    assert "orders goes back by 3 offsets" in west.run(*failover, 3600000, node=other)
    assert "failing over" in west.cluster.log(other)
    assert west.send("orders", [9]) == []
    until(lambda: west.records("orders") == sorted([2, 3, 4] * 3 + [9]), 60, "the point's records")
    assert west.committed("readers", "orders").offset == 3
