"""All tests share one cluster of three nodes and one JVM. Each test has its own topics."""
import itertools
import json
import os
import pathlib
import subprocess

import pytest

import waiting
from calm import CALM
from ports import port_block
from tools import Tools

ROOT = pathlib.Path(__file__).resolve().parents[2]
SETTINGS = {
    "num.partitions": "1",
    "default.replication.factor": "3",
    "min.insync.replicas": "1",
    "auto.create.topics.enable": "false",
    "group.initial.rebalance.delay.ms": "0",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.heartbeat.interval.ms": "200",
    "group.share.assignment.interval.ms": "0",
    "group.streams.initial.rebalance.delay.ms": "0",
    "group.streams.assignment.interval.ms": "0",
}
NUMBERS = itertools.count(1)


class Cluster:
    """A cluster of Millrace or Kafka. Both scripts take the same commands."""

    def __init__(self, script, folder, **more):
        settings, self.folder = {**CALM, **SETTINGS, **more}, folder
        sets = [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
        self.command = [str(script), "--dir", str(folder), "--port", str(port_block()), *sets]

    def run(self, *words):
        done = subprocess.run([*self.command, *map(str, words)], capture_output=True, text=True,
                              timeout=180, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.strip()


@pytest.fixture(scope="session")
def is_kafka():
    return os.environ.get("MILLRACE_TEST_TARGET") == "kafka"


@pytest.fixture(scope="session")
def cluster(is_kafka, tmp_path_factory):
    script = ROOT / ("tests/lib/kafka/cluster" if is_kafka else "deploy/cluster")
    # Relative to each node's folder. Kafka's script formats a single log folder for each node.
    more = {} if is_kafka else {"log.dirs": "first,second"}
    it = Cluster(script, tmp_path_factory.mktemp("cluster") / "state", **more)
    try:
        it.run("up", 3)
        yield it
    finally:
        subprocess.run([*it.command, "down", "--wipe"], check=False, timeout=60)


@pytest.fixture(scope="session")
def tools(cluster, is_kafka):
    with Tools(cluster.run("bootstrap"), 0.5 if is_kafka else 0) as it:
        yield it


@pytest.fixture
def topic(tools):
    """A topic of three partitions and replicas."""
    name = f"topic-{next(NUMBERS)}"
    done = tools.run("kafka-topics", "--create", "--topic", name, "--partitions", 3,
                     "--replication-factor", 3)
    assert done.status == 0, done
    return name


@pytest.fixture
def json_file(tmp_path):
    """Returns a function that writes a JSON file for a tool and returns its path."""
    def write(content):
        path = tmp_path / f"{next(NUMBERS)}.json"
        path.write_text(json.dumps(content))
        return path
    return write


@pytest.fixture(scope="session")
def until():
    """until(run, good) calls `run` until `good` accepts the result, and returns that result."""
    def wait(run, good, timeout_s=30):
        def attempt():
            done = run()
            assert good(done), done
            return [done]
        return waiting.until(attempt, timeout_s, passing=AssertionError, pause_s=0.1)[0]
    return wait
