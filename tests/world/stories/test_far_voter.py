"""The controller stays near its majority, and does not follow every change of the links."""
import itertools
import statistics
import time

import pytest

import simulated
from hardware import HARDWARE
from model import MODEL, MS
from raw import groups

NEAR_MS, FAR_MS = HARDWARE["cloud"].trip_ms, 60  # round trips
COMMIT_MS_MAX = 8
MOVES_WITHIN_S = 45  # two greetings bring the news, and then the controller watches for 30 s
HANDED_OVER = "reaches a majority in"


@pytest.fixture
def zones(cluster):
    simulated.apply(HARDWARE["cloud"])
    return cluster


def set_far(cluster, *far):
    for one, other in itertools.permutations(cluster.ids(), 2):
        MODEL.links[one][other].delay_ns = (FAR_MS if {one, other} & {*far} else NEAR_MS) * MS // 2


def count(cluster, words):
    return sum(cluster.log(node).count(words) for node in cluster.ids())


def commits_ms(cluster, node, seconds, gap_s):
    """Commits offsets of a group that this node coordinates. Returns what each one took."""
    took, end = [], time.monotonic() + seconds
    with cluster.connect(node) as conn:
        group = next(name for name in map(str, range(1000))
                     if groups.find_coordinator(conn, name).node == node)
        while (began := time.monotonic()) < end:
            assert groups.offset_commit(conn, group, "read", len(took)) == 0
            took.append((time.monotonic() - began) * 1000)
            time.sleep(gap_s)
    return took


def test_commit_takes_8_ms_although_the_first_controller_is_60_ms_away(zones):
    zones.create_on("read", zones.ids())
    far = zones.controller()
    near = [node for node in zones.ids() if node != far]
    elections = count(zones, "this node leads the quorum")
    set_far(zones, far)
    meanwhile = commits_ms(zones, near[0], MOVES_WITHIN_S, 0.1)
    afterwards = [statistics.median(commits_ms(zones, node, 0.5, 0.005)) for node in near]
    print(f"first {meanwhile[0]:.1f} ms, longest {max(meanwhile):.1f}, then {afterwards}")
    assert max(afterwards) <= COMMIT_MS_MAX
    assert meanwhile[0] > 2 * FAR_MS and max(meanwhile) < 500
    time.sleep(MOVES_WITHIN_S)
    assert count(zones, "this node leads the quorum") == elections + 1
    assert not count(zones, "fencing a broker") + count(zones, "demoting a broker")


def test_controller_stays_if_it_is_far_only_at_times_or_if_all_are_far(zones):
    controller = zones.controller()
    for _ in range(3):
        set_far(zones, controller)
        time.sleep(22)
        set_far(zones)
        time.sleep(7)
    set_far(zones, *zones.ids())
    time.sleep(MOVES_WITHIN_S)
    assert zones.controller() == controller and not count(zones, HANDED_OVER)


def test_each_node_hands_over_only_once_if_the_controller_is_always_the_far_one(zones):
    for _ in range(60):
        set_far(zones, zones.controller())
        time.sleep(4)
    assert count(zones, HANDED_OVER) >= 2
    assert all(zones.log(node).count(HANDED_OVER) <= 1 for node in zones.ids())
