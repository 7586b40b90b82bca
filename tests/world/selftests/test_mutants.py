"""The world finds faults that were put in. MILLRACE_MUTANTS names the program that has them.

Every change of the program makes a seed take another course. So no lucky seed is kept here. Each
mutant meets the seeds whose first act suits it, in their order, until one finds it.
"""
import itertools
import os
import pathlib
import re
import shlex

import pytest

import runner
from plan import draw

ROOT = pathlib.Path(__file__).parents[3]
NUMBERS = dict(re.findall(r"MUTANT_(\w+) = (\d+)", "".join(
    (ROOT / "proto" / "base" / name).read_text() for name in ("mutant.h", "mutant_world.h"))))
SEEDS_MAX = 100  # a stop without a handover loses a record only within a window of some ms


def lone(*kinds, clients=(), hardware=None):
    def suits(plan):
        act = plan.acts[0]
        return (act.name == "lone" and act.steps[0].kind in kinds and plan.clients.min_isr == 2
                and plan.clients.replicas == 3 and set(clients) <= set(plan.clients.kinds)
                and hardware in (None, plan.hardware))
    return suits


def clock_behind(plan):
    return lone("clock")(plan) and plan.acts[0].steps[0].choice < 1 / 3


def thin_return(plan):
    act = plan.acts[0]
    return (act.name == "backlog" and plan.nodes == plan.clients.replicas
            and plan.settings.get("num.replica.fetchers") == 1
            and any(step.kind == "thin" and step.choice < 0.05 for step in act.steps))


def voter_wiped(plan):
    return plan.acts[0].steps[0].kind == "wipe" and plan.nodes == plan.voters


def journals_lose_power(plan):
    act = plan.acts[0]
    return (act.name == "blackout" and not plan.has_write_caching and plan.clients.replicas == 2
            and plan.settings.get("log.journal.after.flushes") == 1 and plan.disks == 1
            and all(step.kind == "power" and step.at_s == 0 for step in act.steps[:5]))


MUTANTS = {  # which seeds suit it, and the rules that it may break
    "ACKS_ALL_UNAWAITED": (lone("isolate"), {"lost", "moved"}),
    "OWN_CLOCK_REFUSES": (clock_behind, {"error-code"}),
    "STOP_WITHOUT_HANDOVER": (lone("stop", hardware="sites"), {"needless-loss"}),
    "LEASE_NEVER_ENDS": (lone("isolate"), {"end-went-back"}),
    "PINGS_UNREPORTED": (lone("unreached"), {"stall"}),
    "STALL_UNREPORTED": (lone("hang"), {"stall"}),
    "TIMEOUT_BY_SIZE": (thin_return, {"catch-up"}),
    "MARKERS_ALL_COMMIT": (lone("kill", clients=["transactions"]), {"aborted-read"}),
    "ISR_NEVER_GROWS": (lone("kill"), {"not-whole"}),
    "READY_WHILE_DEMOTED": (lone("unreached"), {"truth"}),
    "VOTE_NEVER_RETURNS": (voter_wiped, {"not-whole"}),
    # Only a power cut shows it. If all replicas notice their loss, none leads.
    "JOURNAL_UNSYNCED": (journals_lose_power, {"lost", "read-changed", "not-whole"}),
}


def outages(settings):
    return lambda plan: (plan.acts[0].name == "outages" and plan.clients.replicas == 3
                         and plan.settings.items() >= settings.items()
                         and not plan.has_write_caching)


# The rules on single replicas see these, although the other replicas cover for them.
COVERED = {
    "too-few": ("ACKS_ALL_UNAWAITED", lone("isolate")),
    "may-lead": ("ACKS_ALL_UNAWAITED", lone("isolate")),
    "own-copy": ("FLUSH_NAMES", outages({"log.roll.ms": 3000, "log.journal.after.flushes": 256})),
    "damage": ("RAFT_SNAPSHOT", outages({"controller.quorum.snapshot.entries": 64})),
}


def runner_of(mutant, logs):
    variable = f"MUTANT={NUMBERS[mutant]}" if mutant in NUMBERS else f"WITHOUT_SYNC={mutant}"
    return runner.Runner(runner.parse([
        "1", "--binary", os.environ["MILLRACE_MUTANTS"], f"--variable={variable}",
        f"--logs={logs}"]))


def seeds(suits):
    plans = (plan for plan in map(draw, itertools.count(1))
             if not (plan.released or plan.has_kafkas_times or plan.controllers) and suits(plan))
    return itertools.islice(plans, SEEDS_MAX)


def search(mutant, suits, rules, logs):
    run = runner_of(mutant, logs)
    for plan in seeds(suits):
        result = run.play(plan.seed, [step.number for step in plan.acts[0].steps])
        print(run.report(result))
        if rules & set(result.rules()):
            return
    pytest.fail(f"none of {SEEDS_MAX} seeds broke one of the rules {rules}")


@pytest.mark.parametrize("mutant", MUTANTS)
def test_a_mutant_is_found(mutant, tmp_path):
    search(mutant, *MUTANTS[mutant], tmp_path)


@pytest.mark.parametrize("rule", COVERED)
def test_a_fault_of_one_replica_is_found(rule, tmp_path):
    search(*COVERED[rule], {rule}, tmp_path)


def test_a_false_probe_is_found_beside_a_link_that_works_one_way(tmp_path: pathlib.Path) -> None:
    result = runner_of("READY_WHILE_DEMOTED", tmp_path).play(next(seeds(lone("oneway"))).seed, [1])
    assert result.rules() == ["truth"] and "/readyz of no harmed node" in result.findings[0][1]


def test_a_finding_is_shortened_to_its_cause_and_its_command_replays_it(tmp_path):
    def is_cause(step):
        return step.kind == "clock" and step.choice < 1 / 3 and step.lasts_s > 2

    plan = next(seeds(lambda plan: plan.nodes == 3 and len(steps := plan.acts[0].steps) == 3
                      and plan.acts[0].name == "storm" and is_cause(steps[0])))
    run = runner_of("OWN_CLOCK_REFUSES", tmp_path)
    shortened = run.shorten(run.play(plan.seed, None))
    assert shortened.only == [1] and shortened.rules() == ["error-code"]
    options = runner.parse([*shlex.split(run.command(shortened))[1:], f"--logs={tmp_path}"])
    assert runner.Runner(options).judge(*options.seeds) == shortened
