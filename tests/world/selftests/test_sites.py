"""The play of two sites finds losses that were put in, as test_mutants.py does for one cluster."""
import itertools
import os

import pytest

import runner
from sites.plan import COPY, TRIMMED, draw
from test_mutants import NUMBERS, SEEDS_MAX


def trimmed_while_away(plan):
    """Returns the steps that matter, or None if the seed does not suit."""
    act = plan.acts[0]
    trims = [step for step in act.steps if step.kind == "trim" and step.where == COPY]
    return act.of("change") + trims if trims and TRIMMED not in plan.tiered else None


def slow_reversal(plan):
    act = plan.acts[0]
    slow = [step for step in act.of("during") if step.kind == "slow" and step.lasts_s > 4]
    return act.of("change") + slow if slow and "transactions" in plan.work else None


MUTANTS = {"STARTS_UNCOMPARED": (trimmed_while_away, "silent-loss"),
           "OPENS_IN_A_COPY": (slow_reversal, "given-up")}


@pytest.mark.parametrize("mutant", MUTANTS)
def test_a_loss_is_found(mutant, tmp_path):
    steps_of, rule = MUTANTS[mutant]
    run = runner.Runner(runner.parse([
        "1", "--kind=sites", "--binary", os.environ["MILLRACE_MUTANTS"],
        f"--variable=MUTANT={NUMBERS[mutant]}", f"--logs={tmp_path}"]))
    plans = (plan for plan in map(draw, itertools.count(1))
             if all(site.nodes == 1 for site in plan.sites) and steps_of(plan))
    for plan in itertools.islice(plans, SEEDS_MAX):
        result = run.play(plan.seed, [step.number for step in steps_of(plan)])
        print(run.report(result))
        if {rule, "lost"} & set(result.rules()):
            return
    pytest.fail(f"none of {SEEDS_MAX} seeds broke the rule {rule}")
