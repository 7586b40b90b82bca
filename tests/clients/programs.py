"""Client programs of other languages: each runs all its scenarios and prints a line about each."""
import shutil
import subprocess

import pytest

from jvm import HERE, build_dir

# Scenario names that all programs share, as far as their client supports them.
RECORDS = [f"records_come_back_exactly_as_sent_{codec}"
           for codec in ("none", "gzip", "snappy", "lz4", "zstd")]
ACKS = [f"acks_{acks}_delivers" for acks in ("0", "1", "all")]


def need(*tools):
    """Skip the module's tests on a machine without these."""
    for tool in tools:
        if shutil.which(tool) is None:
            pytest.skip(f"this machine has no {tool}", allow_module_level=True)


def prepare(name):
    """Builds the program in the folder `name`, and returns its output folder."""
    done = subprocess.run([HERE / "prepare", build_dir(), name], capture_output=True, text=True,
                          check=False)
    if done.returncode == 77:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stderr
    return build_dir() / f"clients-{name.replace('/', '-')}"


def lines_of(command, env=None, timeout_s=240):
    """Returns the lines that a program prints, even if it times out."""
    try:
        done = subprocess.run(list(map(str, command)), capture_output=True, text=True, env=env,
                              timeout=timeout_s, check=False)
        return (done.stdout + done.stderr).splitlines()
    except subprocess.TimeoutExpired as err:
        return (err.stdout or b"").decode().splitlines() + ["timed out"]


def run_go(name, bootstrap):
    return lines_of([prepare(f"go/{name}") / "program", bootstrap])


def expect_pass(lines, name):
    found = [line for line in lines if line.split(":")[0] in (f"PASS {name}", f"FAIL {name}")]
    assert found, "no result:\n" + "\n".join(lines[-20:])
    assert found[0].startswith("PASS"), found[0]
