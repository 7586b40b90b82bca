"""The world's network and disks."""
import json
import pathlib
import subprocess
import sys

import pytest

HERE = pathlib.Path(__file__).parent


def in_world(program, *words):
    ended = subprocess.run([HERE.parent / "enter", "1", HERE / program, *words], text=True,
                           stdout=subprocess.PIPE, timeout=300)
    if ended.returncode == 77:
        pytest.skip("no namespaces here")
    assert ended.returncode == 0
    return json.loads(ended.stdout)


def test_sockets_behave_as_those_of_the_kernel():
    real = json.loads(subprocess.check_output([sys.executable, HERE / "sockets.py"], timeout=300))
    assert in_world("sockets.py", "world") == real


def test_links_take_their_time_and_a_host_without_power_is_silent():
    # The packet is sent again after 210, 420 and 840 ms, and each loss is noticed after 5.
    assert in_world("links.py") == {"plain": 10, "thin": 1010, "cut": 1495, "off": "TimeoutError",
                                    "repeated in 20": 3, "on again": "ConnectionResetError"}


def test_a_power_cut_keeps_what_is_synced_and_anything_of_the_rest():
    cuts = in_world("power_cuts.py")
    seen = {name: {cut[name] for cut in cuts} for name in cuts[0]}
    assert seen["synced"] == seen["failed"] == {"oo"}
    assert seen["overwritten"] == {"oo", "on", "no", "nn"}
    assert {"oo", "oonn", "oo00"} < seen["appended"] and {s[:2] for s in seen["appended"]} == {"oo"}
    assert seen["cut"] == {"oo", "o"}
    assert {(cut["new"], cut["replaced"], cut["removed"]) for cut in cuts} == {
        ("missing", "oo", "oo"), ("nn", "oo", "oo"), ("missing", "nn", "oo"),
        ("missing", "nn", "missing")}
