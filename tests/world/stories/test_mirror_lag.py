"""What a copy says that it lacks is true also while a partition changes its leader at the source.

This uses the two sites and the clients of a seed, with a plan of its own.
"""
import dataclasses
import itertools
import time

from nodes import Programs
from sites import commands
from sites.plan import draw
from sites.play import Play
from watch import until

TOPIC = "idempotent"
SILENT_S = 4
TRIP_S = 0.1
UNTOLD_S = 2  # a shorter silence of the source counts as no lag
PLAN = dataclasses.replace(
    next(plan for plan in map(draw, itertools.count(1))
         if [site.nodes for site in plan.sites] == [3, 1] and not any(plan.has_store)),
    is_consistent=False, distance_ms=20, acts=())


def lags_s(play):
    """Checks that no record is missing which is older than the lag that the copy tells."""
    asked_at = time.monotonic()
    mirror, = commands.status(play.pair.copy)
    told = next(topic for topic in mirror["topics"] if topic["topic"] == TOPIC)["each"]
    for write in play.shift.writers.shared.writes:
        if write.topic == TOPIC and write.offset >= told[write.partition]["end"]:
            lag_s = told[write.partition]["lag_ms"] / 1000
            assert asked_at - write.acked_at <= max(lag_s + TRIP_S, UNTOLD_S), told
    return [partition["lag_ms"] / 1000 for partition in told]


def test_a_partition_lags_until_it_has_what_its_new_leader_took_meanwhile(request):
    """The copy's connection to that leader gets answers about other partitions all the time."""
    binary = request.config.option.binary
    play = Play(PLAN, Programs(binary, binary, {}, lambda node, pid: None))
    play.set_up()
    east = play.pair.active
    for _ in range(3):
        east.await_whole()
        leader = east.watch.latest.partitions[TOPIC, 0].leader
        with east.harms.doing("power", east.cluster.nodes[leader]):
            time.sleep(SILENT_S)
            assert lags_s(play)[0] >= UNTOLD_S
        assert until(lambda: lags_s(play)[0] == 0, 60, 0.01)
    play.shift.halt()
