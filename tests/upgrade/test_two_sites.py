"""Two sites are upgraded one after the other. A stored mirror and its failover point go on."""
import moves
import pytest
from millrace_cluster import until
from releases import LAST, OLDER, THIRD, output, server, short


def old_command(release, site, *words):
    output(server(release), "mirror", *words, "-b", site.bootstrap())


def write(site, east, west, values):
    assert site.send("orders", values[-1]) == []
    until(lambda: east.values("orders") == west.values("orders") == [*values])


def sites_with_west_upgraded(make_cluster, release):
    def old_site():
        cluster = make_cluster(0)
        cluster.run("up", 1, env={"MILLRACE": server(release)})
        return moves.Side(cluster)

    east, west = old_site(), old_site()
    east.create("orders")
    east.send("orders", "a")
    east.commit("readers", "orders", 1)
    old_command(release, west, "create", "east", "--source", east.bootstrap(), "--consistent")
    until(lambda: b"readers".hex() in output(
        server(release), "cluster", "sql", "SELECT hex(value) FROM mirror_points", "-b",
        west.bootstrap()).lower(), 60, "a point")
    west.cluster.stop(1)
    west.cluster.start(1)
    return east, west


def test_an_upgraded_site_changes_sides_with_one_of_the_last_release(make_cluster):
    east, west = sites_with_west_upgraded(make_cluster, LAST)
    old_command(LAST, west, "failover", "east", "--consistent", "--yes")
    east.run("mirror", "failback", "west", "--source", west.bootstrap(), "--consistent", "--yes")
    write(west, east, west, "ab")
    old_command(LAST, west, "reverse", "east", "--source", east.bootstrap(), "--yes")
    assert "consistent=true" in west.run("mirror", "status", status=None)
    write(east, east, west, "abc")
    west.run("mirror", "promote", "east", "--yes", "--keep-way-back")
    west.send("orders", "d")
    west.run("mirror", "back", "east", "--yes")
    assert east.values("orders") == [*"abcd"]
    assert west.states("east") == {"orders": "following"}
    assert west.committed("readers", "orders").offset == 1


@pytest.mark.parametrize("release", [OLDER[0], THIRD], ids=short)
def test_an_older_site_is_copied_and_changes_sides_once_it_is_upgraded(make_cluster, release):
    east, west = sites_with_west_upgraded(make_cluster, release)
    write(east, east, west, "ab")
    until(lambda: "is older than Millrace" in west.run("mirror", "status", status=None))
    reverse = "mirror", "reverse", "west", "--source", west.bootstrap(), "--yes"
    assert "is older than Millrace" in east.run(*reverse, status=1)
    write(east, east, west, "abc")
    east.cluster.stop(1)
    east.cluster.start(1)
    east.run(*reverse)
    write(west, east, west, "abcd")
    assert west.committed("readers", "orders").offset == 1
