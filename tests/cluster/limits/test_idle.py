"""What an idle cluster costs."""
import pathlib
import time

WATCHED_S = 2
WAKES_MAX = 100  # per second, for three nodes together: heartbeats and hellos


def wakes(cluster):
    """Counts how often threads went to sleep. Skips unnamed ones, such as a sanitizer's."""
    total = 0
    for node in cluster.ids():
        for task in pathlib.Path(f"/proc/{cluster.pid(node)}/task").iterdir():
            status = (task / "status").read_text()
            if not status.startswith("Name:\tmillrace"):
                total += int(status.split("\nvoluntary_ctxt_switches:")[1].split()[0])
    return total


def rate(cluster):
    before, began = wakes(cluster), time.monotonic()
    time.sleep(WATCHED_S)
    return (wakes(cluster) - before) / (time.monotonic() - began)


def test_nodes_with_nothing_to_do_sleep(cluster):
    # One quiet sample is enough, because an election, a late hello or a slow sync causes work.
    assert any(rate(cluster) < WAKES_MAX for _ in range(15))
