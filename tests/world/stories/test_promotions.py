"""A standby gets a vote only if it still answers."""
import time

from commands import run_at
from watch import until

NEXT_CHANGE_S = 0.5  # the leader changes the voters at most this often


def test_a_standby_that_has_just_stopped_does_not_become_the_second_voter(cluster):
    """Two voters need each other, so the only one would stop working."""
    voter = cluster.controller()
    stopped, other = sorted(set(cluster.ids()) - {voter})
    assert run_at(cluster.address(voter), "cluster", "voters", 1).returncode == 0
    assert until(lambda: cluster.log(voter).count("too many voters") == 2, 5, 0.001)
    next_change_at = time.monotonic() + NEXT_CHANGE_S
    assert run_at(cluster.address(voter), "cluster", "voters", 3).returncode == 0
    time.sleep(next_change_at - 0.01 - time.monotonic())  # by then the standbys have every entry
    assert "too few voters" not in cluster.log(voter)
    cluster.pause(stopped)
    assert until(lambda: cluster.log(other).count("this node votes") == 2, 10)
    created = run_at(cluster.address(other), "topic", "create", "t", "--replicas", 2)
    assert created.returncode == 0, created.stderr
