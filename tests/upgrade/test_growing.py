"""Clusters that a released version has formed get the voters of their files."""
import pytest

from commands import await_voters
from growing import name_three_voters
from releases import RELEASES, server


@pytest.mark.parametrize("release", RELEASES)
def test_cluster_that_grew_before_the_upgrade_gets_three_voters(make_cluster, release):
    old = {"MILLRACE": server(release)}
    cluster = make_cluster(0)
    cluster.run("up", 1, env=old)
    name_three_voters(cluster)
    cluster.run("up", env=old)
    cluster.run("down")
    cluster.up_again()
    await_voters(cluster, {1, 2, 3})
