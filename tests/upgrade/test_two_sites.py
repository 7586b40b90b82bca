"""Two sites are upgraded one after the other. A stored mirror and its failover point go on."""
import moves
import pytest
from millrace_cluster import until
from releases import THIRD, output, server, short, since


@pytest.mark.parametrize("release", since(THIRD), ids=short)
def test_an_upgraded_site_changes_sides_with_an_older_one(make_cluster, release):
    def old_site():
        cluster = make_cluster(0)
        cluster.run("up", 1, env={"MILLRACE": server(release)})
        return moves.Side(cluster)

    def old_command(site, *words):
        output(server(release), "mirror", *words, "-b", site.bootstrap())

    def write(site, values):
        assert site.send("orders", values[-1]) == []
        until(lambda: east.values("orders") == west.values("orders") == [*values])

    east, west = old_site(), old_site()
    east.create("orders")
    east.send("orders", "a")
    east.commit("readers", "orders", 1)
    old_command(west, "create", "east", "--source", east.bootstrap(), "--consistent")
    until(lambda: b"readers".hex() in west.run(
        "cluster", "sql", "SELECT hex(value) FROM mirror_points").lower(), 60, "a point")
    west.cluster.stop(1)
    west.cluster.start(1)
    old_command(west, "failover", "east", "--consistent", "--yes")
    if release == THIRD:  # later ones can answer a dry run
        assert "does not know" in east.run("mirror", "failback", "west", "--source",
                                           west.bootstrap(), "--dry-run", status=1)
    east.run("mirror", "failback", "west", "--source", west.bootstrap(), "--consistent", "--yes")
    write(west, "ab")
    old_command(west, "reverse", "east", "--source", east.bootstrap(), "--yes")
    assert "consistent=true" in west.run("mirror", "status", status=None)
    write(east, "abc")
    west.run("mirror", "promote", "east", "--yes", "--keep-way-back")
    west.send("orders", "d")
    west.run("mirror", "back", "east", "--yes")
    assert east.values("orders") == [*"abcd"]
    # At the third release's level, a topic cannot follow again.
    assert west.states("east") == {"orders": "sealed" if release == THIRD else "following"}
    assert west.committed("readers", "orders").offset == 1
