"""The rules of progress and harm, on stories made by hand. The partition is on nodes 1, 2 and 3."""
import pathlib
import re
from dataclasses import replace

import pytest

import judge
from clients import ClientPlan, Write
from plan import KAFKAS_TIMES, draw_usual
from story import Harm, Placement, Story


def story_of(harms):
    return Story(began_at=0, whole_at=[1], placements={("t", 0): [Placement(0, (1, 2, 3))]},
                 harms=[Harm(kind, node, node % 3 + 1, 0, *times) for kind, node, *times in harms])


@pytest.mark.parametrize("harms, pause_s, min_isr, is_finding", [
    ([], 5.1, 2, True),
    ([("kill", 1, 20, 60)], 4.9, 2, False),
    ([("kill", 1, 20, 60)], 5.1, 2, True),
    ([("oneway", 1, 20, 60)], 5.1, 2, True),
    ([("slow", 1, 20, 60)], 5.1, 2, True),
    ([("kill", 1, 20, 60)], 30, 3, False),  # the partition needs it
    ([("unreached", 1, 20, 60)], 5.1, 3, True),  # it can follow
    ([("unreached", 1, 10, 60), ("kill", 2, 20, 21)], 30, 3, False),
    ([("unreached", 1, 10, 60), ("stop", 2, 20, 21)], 30, 3, True),
    ([("kill", 1, 20, 60), ("full", 2, 20, 60)], 49, 2, False),
    ([("kill", 1, 20, 60), ("full", 2, 20, 60)], 51, 2, True),
    ([("kill", 1, 20, 60), ("pause", 2, 20, 25)], 15.1, 2, True),
    ([("hang", 2, 5, 10), ("kill", 1, 20, 60)], 5.1, 2, True),  # node 2 has caught up long ago
    ([("hang", 2, 5, 19), ("kill", 1, 20, 60)], 9.9, 2, False),
    ([("hang", 2, 5, 21), ("hang", 3, 5, 21), ("kill", 1, 20, 60)], 30, 1, False),  # 1 was alone
])
def test_a_partition_must_take_writes_while_it_can(harms, pause_s, min_isr, is_finding):
    plan = replace(draw_usual(1), voters=3, clients=ClientPlan(3, min_isr, 1))
    writes = [Write("t", 0, -1, 1, at, at, 0) for at in (20, 20 + pause_s)]
    assert any(judge.stalls(plan, story_of(harms), writes, 21 + pause_s)) == is_finding


@pytest.mark.parametrize("settings, limit_s", [({"broker.heartbeat.interval.ms": 2000}, 5),
                                               (KAFKAS_TIMES, 19)])
def test_only_a_long_session_raises_the_limit(settings, limit_s):
    plan = replace(draw_usual(1), voters=3, clients=ClientPlan(3, 2, 1), settings=settings)
    story, first = story_of([("hang", 1, 20, 60)]), Write("t", 0, -1, 1, 20, 20, 0)
    assert [any(judge.stalls(plan, story, [first], 20 + limit_s + more_s))
            for more_s in (-0.1, 0.1)] == [False, True]


@pytest.mark.parametrize("caching, min_isr, is_finding",
                         [("false", 2, True), ("true", 2, False), ("true", 1, True)])
def test_only_replicas_that_cache_wait_for_an_unreached_one(caching, min_isr, is_finding):
    clients = ClientPlan(3, min_isr, 1, topic_settings={"write.caching": caching})
    story = story_of([("unreached", 1, 10, 60), ("kill", 2, 20, 21), ("kill", 3, 20, 21)])
    writes = [Write("t", 0, -1, 1, at, at, 0) for at in (20, 50)]
    assert any(judge.stalls(replace(draw_usual(1), voters=3, clients=clients), story, writes,
                            51)) == is_finding


@pytest.mark.parametrize("threads, harm, pause_s, is_finding", [
    (1, "slow", 9.9, False), (1, "slow", 10.1, True),
    (2, "slow", 5.1, True), (1, "kill", 5.1, True),
])
def test_one_flush_thread_without_a_journal_may_wait_longer_for_a_slow_disk(
        threads: int, harm: str, pause_s: float, is_finding: bool) -> None:
    settings = {"log.journal.bytes": 0, "log.roll.ms": 3000, "num.flush.threads": threads}
    plan = replace(draw_usual(1), clients=ClientPlan(3, 2, 1), settings=settings)
    writes = [Write("t", 0, -1, 1, at, at, 0) for at in (20, 20 + pause_s)]
    story = story_of([(harm, 1, 20, 60)])
    assert any(judge.stalls(plan, story, writes, 21 + pause_s)) == is_finding


def is_needless(story: Story, min_isr: int = 2) -> bool:
    """Judges the loss of a record that node 1 has acknowledged at 20 s."""
    plan = replace(draw_usual(1), clients=ClientPlan(3, min_isr, 1))
    return any(judge.needless_losses(plan, story, [Write("t", 0, 1, 1, 20, 20, 0)]))


@pytest.mark.parametrize("harms, is_finding", [
    ([], True),
    ([("slow", 1, 10, 30)], True),
    ([("stop", 1, 20, 30)], True),
    ([("full", 1, 19, 30)], True),  # it can hand over
    ([("thin", 1, 10, 30)], True),
    ([("kill", 2, 20, 30)], True),
    ([("kill", 1, 25, 30)], True),  # the followers had time enough
    ([("kill", 1, 20.1, 30)], False),
    ([("slow", 2, 10, 24), ("power", 1, 25, 30)], False),
    ([("slow", 2, 10, 22), ("power", 1, 25, 30)], True),
    ([("kill", 1, 15, 18)], True),  # a later process took the record
    ([("stop", 2, 10, 30), ("stop", 3, 10, 30), ("stop", 1, 15, 18)], True),
    ([("isolate", 1, 19, 30)], False),
    ([("isolate", 1, 15, 19)], False),  # TCP is silent for longer
    ([("pause", 2, 10, 40), ("kill", 1, 25, 30)], False),
    ([("pause", 4, 10, 40), ("kill", 1, 25, 30)], True),  # it has no replica
])
def test_a_record_with_acks_1_is_lost_only_with_its_leader(harms, is_finding):
    assert is_needless(story_of(harms)) == is_finding


@pytest.mark.parametrize("killed_at, is_finding", [(30.3, False), (32.1, True)])
def test_a_follower_that_stayed_in_the_isr_still_has_to_catch_up(killed_at, is_finding):
    story = story_of([("full", 2, 19, 30), ("kill", 1, killed_at, 40)])
    story.whole_at.append(30.2)
    assert is_needless(story) == is_finding


@pytest.mark.parametrize("harms, min_isr, is_finding", [
    ([("stop", 2, 10, 25)], 3, True),  # a rolling restart
    ([("stop", 2, 10, 25), ("thin", 2, 24, 60)], 3, True),
    ([("stop", 2, 10, 29)], 3, False),  # it is still starting
    ([("stop", 2, 10, 35)], 3, False),
    ([("pause", 2, 10, 35)], 3, False),
    ([("stop", 2, 10, 35)], 2, True),  # enough were in sync
    ([("stop", 2, 10, 35), ("kill", 3, 15, 35)], 2, False),
    ([("stop", 2, 10, 35), ("kill", 4, 15, 35)], 2, True),  # it has no replica
    ([("stop", 2, 10, 25), ("kill", 2, 35, 36)], 3, True),  # the handover was over by then
    ([("full", 2, 10, 39)], 3, True),  # the leader has to wait for it
    ([("full", 2, 10, 41)], 3, False),  # but only for 10 s
    ([("full", 2, 10, 31), ("stop", 3, 15, 35)], 2, False),  # neither is in sync
    ([("full", 2, 10, 29), ("stop", 3, 15, 35)], 2, True),
    ([("full", 2, 10, 31), ("full", 3, 15, 31)], 2, True),
    ([("hang", 2, 10, 35)], 3, False),  # it is fenced
    ([("hang", 2, 10, 35)], 2, True),
    ([("stop", 2, 10, 25), ("hang", 2, 30, 31)], 3, True),  # too short for a fence
    ([("pause", 2, 10, 35), ("pause", 3, 10, 35)], 1, False),  # there is no quorum
    ([("thin", 2, 10, 60)], 3, True),  # it makes progress
])
def test_a_stop_loses_records_only_beside_a_follower_that_is_down_or_stalls(
        harms: list[tuple[str, int, float, float]], min_isr: int, is_finding: bool) -> None:
    assert is_needless(story_of([*harms, ("stop", 1, 30, 50)]), min_isr) == is_finding


def test_a_follower_that_was_seen_in_sync_again_is_not_down() -> None:
    story = story_of([("stop", 2, 10, 29), ("stop", 1, 30, 50)])
    story.whole_at.append(29.5)
    assert is_needless(story, min_isr=3)


@pytest.mark.parametrize("harms, is_finding", [
    ([("thin", 2, 10, 40), ("full", 1, 30, 40)], False),  # it gets only 3 s to hand over
    ([("kill", 2, 10, 25), ("full", 1, 30, 40)], True),
    ([("full", 1, 19, 30), ("kill", 2, 28, 40)], True),  # it had the record long before
    ([("kill", 2, 10, 35), ("thin", 1, 30, 40)], True),
])
def test_a_demoted_leader_loses_records_only_beside_a_harmed_follower(
        harms: list[tuple[str, int, float, float]], is_finding: bool) -> None:
    assert is_needless(story_of(harms)) == is_finding


CHECK_FAILED = re.search(r'LOG_ERROR\("(.*?)"', (
    pathlib.Path(__file__).parents[3] / "proto" / "base" / "check.c").read_text())[1]


@pytest.mark.parametrize("status, last_words, is_crash", [
    (-6, "0 ERROR cannot write the raft log, stopping", False),
    (1, "0 ERROR cannot start", False),
    (-6, f"0 ERROR {CHECK_FAILED}", True),
    (-6, "0 WARN a sync failed / free(): invalid pointer", True),
    (-11, "0 ERROR a sync failed", True),
    (0, "0 INFO stopped", True),
])
def test_a_disk_that_refuses_excuses_no_crash(status, last_words, is_crash):
    assert judge.is_crash(status, last_words) == is_crash


@pytest.mark.parametrize("kind, disk, disks, began_at, is_starting, may", [
    ("eio", 0, 3, 5, False, True),
    ("eio", 1, 2, 5, True, True),
    ("eio", 1, 2, 5, False, False),  # it goes on as a voter
    ("eio", 1, 3, 5, True, False),  # it has another log directory
    ("full", 1, 3, 11, True, True),
    ("full", 1, 3, 5, True, False),  # its reserve is for that
    ("full", 0, 3, 11, False, False),
    ("hang", 0, 2, 5, True, False),
])
def test_a_node_gives_up_only_without_a_disk_that_it_needs(kind, disk, disks, began_at,
                                                           is_starting, may):
    plan = replace(draw_usual(1), disks=disks, has_metadata_disk=True)
    story = Story(harms=[Harm(kind, 1, disk, 0, began_at)])
    assert judge.may_give_up(plan, story, 1, 10, 12, is_starting) == may
    assert not judge.may_give_up(plan, story, 2, 10, 12, is_starting)


@pytest.mark.parametrize("stopped_at, may", [(2, True), (4, False)])
def test_a_node_gives_up_if_it_could_not_make_its_reserve_anew(stopped_at, may):
    story = Story(harms=[Harm("full", 1, 0, 0, 1, 3), Harm("stop", 1, 0, 0, stopped_at, 10),
                         Harm("full", 1, 0, 0, 5)])
    assert judge.may_give_up(draw_usual(1), story, 1, 10, 12, is_starting=True) == may
