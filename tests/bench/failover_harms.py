"""The part of `failover` in which the node goes on running, with a harm of tests/harms.

Each round has a new cluster, because a node that was demoted before waits longer.
"""
import math
import statistics
import time

from rig import HARMS
from traffic import Writer, longest_gap

CASES = [f"{name}:{victim}" for name, harm in HARMS.items() for victim in harm.victims]
OF_KAFKA = ("full:broker", "one-way:broker")
WINDOW_S = 3  # of a p50
LATER_S = 10
LIMIT_S = 60


def one_round(target, case):
    """Returns, in ms: the gap, the p50 before the harm, and the p50 from LATER_S on."""
    name, victim = case.split(":")
    cluster = target.cluster
    target.create("harmed")
    node = cluster.controller() if victim == "controller" else cluster.plain_brokers()[0]
    if HARMS[name].fatal:
        cluster.wanted_down.add(node)
    with Writer(cluster.bootstrap(), "harmed") as load:
        load.await_acks(time.monotonic(), 60)
        time.sleep(2 * WINDOW_S)
        begin_s = time.monotonic()
        later_s = begin_s + LATER_S
        with HARMS[name].on(cluster, node):
            time.sleep(LATER_S + WINDOW_S)
            try:
                load.await_acks(time.monotonic(), LIMIT_S - LATER_S - WINDOW_S)
                gap_s = longest_gap(load.steps, begin_s, time.monotonic())
            except AssertionError:
                gap_s = math.inf
    return (gap_s * 1000, load.p50_ms(begin_s - WINDOW_S, begin_s),
            load.p50_ms(later_s, later_s + WINDOW_S))


def print_table(results, cases, rounds):
    print(f"{f'ms, {rounds} rounds each':32}{'':10}{'gap p50':>9}{'max':>8}{'p50 before':>12}"
          f"{f'after {LATER_S} s':>12}")
    for case in cases:
        for name in (name for name in results if results[name].get(case)):
            gaps, before, later = zip(*results[name][case])
            print(f"{case:32}{name:10}{statistics.median(gaps):9.0f}{max(gaps):8.0f}"
                  f"{statistics.median(before):12.1f}{statistics.median(later):12.1f}")
    print(f"A gap of inf: writes did not go on within {LIMIT_S} s.")
