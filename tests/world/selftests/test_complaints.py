"""The rule `damage` excuses a line only beside a harm that explains it."""
from dataclasses import replace

import pytest

import complaints
from clients import ClientPlan
from plan import draw_usual
from story import Complaint, Harm, Story

PLAN = replace(draw_usual(1), clients=ClientPlan(3, 2, 1), released=())
TORN = "WARN", "log_cut: cut torn tail segment=/data/t-0/0.log"
LOST = "WARN", "recovering: fetching a damaged partition anew topic=t"
FULL = "ERROR", "reserve: the disk of a log folder is full dir=/data"
NEW = "ERROR", "future: nobody has listed this"
FENCING = "WARN", "controller: fencing a broker node_id=2 reason=lost"


@pytest.mark.parametrize("line, kind, node, at, lingers_until, is_finding", [
    (TORN, "power", 1, 12, 0, False), (TORN, "stop", 1, 12, 0, True),
    (LOST, "power", 1, 12, 0, True), (LOST, "wipe", 1, 12, 0, False),
    (LOST, "wipe", 2, 12, 0, True), (LOST, "wipe", 1, 9, 0, True),
    (LOST, "rot", 1, 30, 0, True), (LOST, "rot", 1, 30, 29, False),
    (FULL, "full", 1, 12, 0, False), (LOST, "full", 1, 12, 0, True),
    (NEW, "power", 1, 12, 0, True), (FENCING, "stop", 2, 12, 0, False)])
def test_a_line_of_node_1(line, kind, node, at, lingers_until, is_finding):
    story = Story(0, [Harm(kind, node, 0, 0, 10, 11, lingers_until)], whole_at=[5, 15, 35],
                  complaints=[Complaint(1, at, *line)])
    assert any(complaints.needless_damage(PLAN, story)) == is_finding
