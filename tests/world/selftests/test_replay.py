"""What the runner gives somebody who has a finding."""
import itertools
import pathlib
import re
import shutil
import subprocess
import sys
import types

import pytest

import runner
from plan import draw

ROOT = pathlib.Path(__file__).parents[3]


def run(*words):
    ended = subprocess.run(words, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                           stdin=subprocess.DEVNULL, text=True, timeout=900)
    if ended.returncode == 77:
        pytest.skip(ended.stdout)
    return ended.stdout


def trace(output):
    return re.search(r"trace ([0-9a-f]{32})", output)[1]


def first_seed(is_wanted):
    return next(str(seed) for seed in itertools.count(1)
                if not (plan := draw(seed)).released and not plan.controllers and is_wanted(plan))


@pytest.mark.skipif(not shutil.which("gdb"), reason="gdb is not installed")
def test_a_seed_takes_the_same_course_under_gdb(tmp_path):
    words = ["tests/world/run", first_seed(lambda plan: plan.acts[0].steps[0].kind == "slow"),
             "--only=1", f"--logs={tmp_path}"]
    stopped = run(*words, "--gdb=1",
                  "--gdb-options=-batch -ex 'tbreak produce_begin' -ex continue -ex 'bt 1'")
    assert re.search(r"#0 .*produce_begin", stopped), stopped
    assert trace(stopped) == trace(run(*words))


@pytest.mark.parametrize("words, said", [
    ("5-3", "5-3"), ("1,5-3", "5-3"), ("1-2-3", "1-2-3"), (",", "no seed"),
    ("--fresh 0", "no seed"), ("--hours 0", "no seed"), ("1 --only 1,99", "no step 99"),
    ("1 --variable x", "NAME=VALUE")])
def test_what_would_run_something_else_is_refused(words, said, capsys):
    with pytest.raises(SystemExit):
        runner.parse([*words.split(), "--binary", sys.executable])
    assert said in capsys.readouterr().err.splitlines()[-1]


def test_hours_runs_fresh_seeds_until_the_time_is_over(
        monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    """No seed is really played: a fresh one could have a finding, and CI must be repeatable."""
    played: list[int] = []

    def play(_: runner.Runner, seed: int, only: list[int] | None) -> runner.Result:
        played.append(seed)
        return runner.Result(seed, only, [])

    def now_s() -> int:
        return 10**9 + 25 * 60 * len(played)

    monkeypatch.setattr(runner.Runner, "play", play)
    monkeypatch.setattr(runner, "time", types.SimpleNamespace(time=now_s, monotonic=now_s))
    monkeypatch.setattr(sys, "argv", ["run", "--hours=2", "--jobs=1", "--binary", sys.executable])
    for _ in range(2):
        assert runner.main() == 0
        assert "seeds: 5; with findings: none" in capsys.readouterr().out
    assert len(set(played)) == 10
