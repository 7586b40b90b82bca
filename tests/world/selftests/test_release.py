"""The world finds the harm that the demotion of release 864b952 does, and today's does none.

As with the mutants, each harm meets the seeds whose first act suits it, until one finds it.
"""
import os
import subprocess

import pytest

import runner
from test_mutants import SEEDS_MAX, lone, seeds


def steps_of(plan, act):
    return plan.acts[0].steps if plan.acts[0].name == act else ()


def kinds_of(plan, act):
    return [step.kind for step in steps_of(plan, act)]


def restart_beside_a_slow_disk(plan):
    return (kinds_of(plan, "work") == ["slow", "restart"] and plan.hardware == "nvme"
            and [step.role for step in steps_of(plan, "work")] == [0, 1]
            and (plan.nodes, plan.clients.replicas, plan.clients.min_isr) == (3, 3, 2))


def leader_dies_after_three_hangs(plan):
    return (kinds_of(plan, "relapse") == ["hang", "hang", "hang", "kill"]
            and steps_of(plan, "relapse")[-1].at_s > 32
            and (plan.nodes, plan.disks) == (3, 1)
            and (plan.clients.replicas, plan.clients.min_isr) == (2, 1))


def follower_of_an_unreached_node_pauses(plan):
    return (kinds_of(plan, "meanwhile") == ["unreached", "pause"] and plan.nodes == 4
            and steps_of(plan, "meanwhile")[-1].lasts_s > 2.5
            and (plan.clients.replicas, plan.clients.min_isr) == (2, 2))


def leader_becomes_slow(plan):
    return lone("slow", hardware="cloud125")(plan) and plan.nodes == 3


HARMS = {restart_beside_a_slow_disk: "work", leader_dies_after_three_hangs: "stall",
         follower_of_an_unreached_node_pauses: "stall", leader_becomes_slow: "needless-loss"}


@pytest.fixture(scope="module")
def release():
    built = subprocess.run([runner.HERE.parent / "upgrade" / "build", "864b9524aae9"],
                           stdout=subprocess.PIPE, text=True)
    if built.returncode == runner.SKIPPED:
        pytest.skip("this tree has no history")
    built.check_returncode()
    return built.stdout.strip()


@pytest.mark.parametrize("suits", HARMS)
def test_a_harm_is_found_in_the_release_and_not_today(suits, release, tmp_path):
    today = os.environ["MILLRACE"]
    old, new = (runner.Runner(runner.parse(["1", f"--binary={binary}", f"--commands={today}",
                                            f"--logs={tmp_path}"])) for binary in (release, today))
    for plan in seeds(suits):
        steps = [step.number for step in plan.acts[0].steps]
        print(old.report(found := old.play(plan.seed, steps)))
        if HARMS[suits] in found.rules():
            result = new.play(plan.seed, steps)
            assert not result.findings, new.report(result)
            return
    pytest.fail(f"none of {SEEDS_MAX} seeds broke the rule {HARMS[suits]}")
