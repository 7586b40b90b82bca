"""The rule of truth, on reports made by hand. Of the nodes 1, 2 and 3, node 3 has the harm."""
from dataclasses import replace

import pytest

from claims import (DOCTOR, STATUS, Known, Said, contradictions, is_reported_file, may_get_equal,
                    promise_of)
from plan import PASSING, draw_usual

PLAN = replace(draw_usual(1), hardware="cloud", disks=1)
ALL_200 = {1: 200, 2: 200, 3: 200}
CONTENT = (0, "ok    broker 3 answers\n     3  up    kafka3:9092")
DEMOTED = "BAD   broker 3 is demoted: broker 1 cannot reach it"
REFUSED = "BAD   acks=all is refused until more replicas are in sync: jobs"
WELL = Said(ALL_200, ALL_200, {DOCTOR: CONTENT, STATUS: CONTENT})


def known(kind: str, strength: float = 0) -> Known:
    return Known({1, 2, 3}, {3}, {1, 2, 3}, set(), promise_of(PLAN, kind, strength))


def says(output: str, status: int | None = 1, ready: int = 200) -> Said:
    return Said(ALL_200, ALL_200 | {3: ready}, {DOCTOR: (status, output)})


@pytest.mark.parametrize("facts, said, finding", [
    (known("far"), WELL, ""),
    (known("thin")._replace(has_spare_replica=False), says(REFUSED), ""),
    (known("far"), says(DEMOTED), "wrongly says"),
    (known("far"), says("", status=None), "has status None"),
    (known("far"), says(CONTENT[1]), "has status 1"),
    (known("thin"), says("1 topic with 2 partitions: 0 offline, 1 behind"), ""),
    (known("kill")._replace(running={1, 2}), says(f"{DEMOTED}\n{CONTENT[1]}"), "node 3 as up"),
    (known("thin")._replace(out_of_sync={3}), WELL, "does not name node 3"),
    (known("slow", 20), WELL, ""),
    (known("slow", 40), WELL, "`millrace cluster status` names no harmed node"),
    (known("slow", 40), says(CONTENT[1]), "names no harmed node"),
    (known("slow", 40), says(DEMOTED), ""),
    (known("slow", 40), says(DEMOTED, status=0), "has status 0"),
    (known("slow", 40), says(DEMOTED, ready=503), "/readyz of node 3"),
    (known("slow", 40), says("     3  down  -"), "wrongly says"),
    (known("lossy", 0.05), WELL, ""),
    (known("lossy", 0.2), WELL, "names no harmed node"),
    (known("oneway"), says(DEMOTED, ready=503), ""),
    (known("oneway"), says(DEMOTED), "/readyz of no harmed node"),
    (known("eio", 1), WELL, "names no harmed node"),
    (known("full", 1), WELL, "names no harmed node"),
    (known("full", 0), WELL, ""),
    (known("clock"), WELL, "`millrace doctor` names no harmed node")])
def test_the_harmed_node_is_reported_as_promised(facts: Known, said: Said, finding: str) -> None:
    found = "\n".join(contradictions(facts, said))
    assert finding in found if finding else not found


@pytest.mark.parametrize("said, finding", [
    (WELL._replace(live=ALL_200 | {3: 503}), "/livez of node 3"),
    (WELL._replace(ready=ALL_200 | {1: 503}), "/readyz of node 1"),
    (says("problem: broker 1 is demoted: it cannot reach broker 3"), "wrongly says"),
    (says("BAD   broker 2 is fenced, although kafka2:9092 answers"), "wrongly says"),
    (says("BAD   node 1 cannot reach the broker port of node 2"), "wrongly says"),
    (says("BAD   node 1 cannot reach node 4"), "wrongly says"),  # 4 was drained and stopped
    (says("BAD   the clocks differ"), "wrongly says"),
    (says(REFUSED), "wrongly says"),
    (says("1 topic with 2 partitions: 1 offline, 0 behind"), "wrongly says"),
    (says("     2  unreachable  kafka2:9092"), "wrongly says")])
def test_no_kind_of_harm_excuses_these_reports(said: Said, finding: str) -> None:
    for kind in PASSING:
        assert finding in "\n".join(contradictions(known(kind), said)), kind


@pytest.mark.parametrize("name, had_journal, is_reported", [
    ("t-2/00000000000000000007.log", False, True),
    ("t-2/00000000000000000007.timeindex", False, True),
    (".millrace-journal", True, True),
    (".millrace-journal", False, False),
    ("t-2.id-future/00000000000000000007.log", True, False),
    ("t-2/00000000000000000007.log.cleaned", True, False),
    ("recovery-point-offset-checkpoint", True, False),
])
def test_only_an_error_that_costs_something_must_be_reported(name, had_journal, is_reported):
    assert is_reported_file(name, had_journal) == is_reported


@pytest.mark.parametrize("rotten, different, waits", [({3}, 1, True), ({2}, 1, False),
                                                      (set(), 1, False), ({3}, 2, False)])
def test_of_all_differences_only_a_flipped_bit_may_wait_for_its_repair(rotten, different, waits):
    said = ("t-2: the replica on broker 3 is damaged, first at offset 49.\n\n"
            f"9 partitions, 162 kB read: 7 equal, {different} different, 0 not fully compared")
    assert may_get_equal(said, rotten) == waits
