"""The lag that a copy tells is true also while it gets nothing of a partition.

This uses the two sites and the clients of a seed, with a plan of its own.
"""
import dataclasses
import itertools
import time

import pytest

from nodes import Programs
from sites import commands
from sites.plan import draw
from sites.play import Play
from watch import until

TOPIC = "idempotent"
SILENT_S = 5
TRIP_S = 0.1
TURNS_S = 15  # the copy may first ask the silent broker who leads
UNTOLD_S = 2  # a shorter silence of the source counts as no lag
PLAN = dataclasses.replace(
    next(plan for plan in map(draw, itertools.count(1))
         if [site.nodes for site in plan.sites] == [3, 1] and not any(plan.has_store)),
    is_consistent=False, distance_ms=20, acts=())


@pytest.fixture
def play(request):
    binary = request.config.option.binary
    begun = Play(PLAN, Programs(binary, binary, {}, lambda node, pid: None))
    begun.set_up()
    yield begun
    begun.shift.halt()


def oldest_missing_s(play):
    """Also checks that no missing record is older than the lag that the copy tells."""
    asked_at = time.monotonic()
    mirror, = commands.status(play.pair.copy)
    told = next(topic for topic in mirror["topics"] if topic["topic"] == TOPIC)["each"]
    oldest_s = 0
    for write in play.shift.writers.shared.writes:
        if write.topic == TOPIC and write.offset >= told[write.partition]["end"]:
            lag_s = told[write.partition]["lag_ms"] / 1000
            assert asked_at - write.acked_at <= max(lag_s + TRIP_S, UNTOLD_S), told
            oldest_s = max(oldest_s, asked_at - write.acked_at)
    return oldest_s


def test_a_partition_lags_until_it_has_what_its_new_leader_took_meanwhile(play):
    """The copy's connection to that leader gets answers about other partitions all the time. It
    learns of that leader late, because it asks the silent broker: first one, then the next."""
    east = play.pair.active
    for leader in east.cluster.members[:2]:
        east.await_whole()
        assert leader in {east.watch.latest.partitions[TOPIC, i].leader for i in (0, 1)}
        with east.harms.doing("power", east.cluster.nodes[leader]):
            time.sleep(SILENT_S)
            assert oldest_missing_s(play) > UNTOLD_S, "the harm had no effect"
        assert until(lambda: oldest_missing_s(play) < TRIP_S, 60, 0.01)


@pytest.mark.parametrize("harm", ["pause", "power"])
def test_a_copy_turns_to_the_new_leader_while_the_former_one_is_silent(play, harm):
    east = play.pair.active
    for partition in 0, 1, 0:
        east.await_whole()
        leader = east.watch.latest.partitions[TOPIC, partition].leader
        with east.harms.doing(harm, east.cluster.nodes[leader]):
            time.sleep(TURNS_S)
            assert oldest_missing_s(play) < UNTOLD_S


def test_the_empty_answer_of_a_source_that_throttles_hides_no_lag(play):
    commands.do(play.pair, play.pair.active, "quota", "set", "consumer_byte_rate=200",
                "--client-id", "millrace-mirror")
    assert until(lambda: oldest_missing_s(play) > 2 * SILENT_S, 60, 0.1)
