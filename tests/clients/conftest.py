"""One cluster for the whole session, shared by all tests; topics and groups have unique names.

The first of these that applies chooses the cluster:
  --bootstrap / BOOTSTRAP         a cluster that already runs (host:port,...)
  MILLRACE_TEST_TARGET=kafka      a real Apache Kafka, to check the tests themselves
  else                            three Millrace nodes by deploy/cluster
"""
import os
import pathlib
import subprocess

import pytest

from calm import CALM
from ports import port_block
from target import Target

ROOT = pathlib.Path(__file__).resolve().parents[2]
SETTINGS = {
    "group.initial.rebalance.delay.ms": "0",
    "group.min.session.timeout.ms": "1000",
    "group.consumer.min.heartbeat.interval.ms": "100",
    "group.consumer.heartbeat.interval.ms": "300",
    "group.consumer.min.session.timeout.ms": "1000",
    "group.consumer.session.timeout.ms": "6000",
    "group.consumer.assignment.interval.ms": "0",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.heartbeat.interval.ms": "300",
    "group.share.assignment.interval.ms": "0",
    "group.share.min.record.lock.duration.ms": "1000",
    "num.partitions": "4",
    "default.replication.factor": "3",
    "min.insync.replicas": "2",
    **CALM,
    "log.retention.check.interval.ms": "3600000",  # many records have timestamps of 1970
}
NODE_PIDS = []  # of the cluster that this session started
LOG_ENDS = {}  # the end of each node's log, filled after a failure


def pytest_addoption(parser):
    parser.addoption("--bootstrap", default=os.environ.get("BOOTSTRAP"))


@pytest.fixture(scope="session")
def kind():
    return os.environ.get("MILLRACE_TEST_TARGET", "millrace")


@pytest.fixture(scope="session")
def bootstrap(request, kind, tmp_path_factory):
    given = request.config.getoption("--bootstrap")
    if given:
        yield given
        return
    script = ROOT / ("tests/lib/kafka/cluster" if kind == "kafka" else "deploy/cluster")
    folder = tmp_path_factory.mktemp("cluster")
    command = [str(script), "--dir", str(folder / "state"), "--port", str(port_block())]
    sets = [word for key, value in SETTINGS.items() for word in ("--set", f"{key}={value}")]
    try:
        ask(*command, *sets, "up", "3")
        NODE_PIDS[:] = [ask(*command, "pid", node) for node in "123"]
        yield ask(*command, "bootstrap")
        if ended_nodes() or request.session.testsfailed:
            LOG_ENDS.update({node: ask(*command, "logs", node)[-3000:] for node in "123"})
    finally:
        subprocess.run([*command, "down", "--wipe"], check=False, timeout=60)


def pytest_terminal_summary(terminalreporter):
    """Prints the logs after the failures, so that truncated output still shows the failures."""
    for node, end in LOG_ENDS.items():
        terminalreporter.write_line(f"\n---- the end of node {node}'s log\n{end}")


def ended_nodes():
    return [pid for pid in NODE_PIDS if not is_running(pid)]


def is_running(pid):
    try:
        stat = pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False
    return stat.rsplit(")", 1)[1].split()[0] != "Z"


def pytest_sessionfinish(session, exitstatus):
    """Tells ctest that all tests were skipped. pytest's status is 5 if whole files were skipped."""
    stats = session.config.pluginmanager.get_plugin("terminalreporter").stats
    if exitstatus in (0, 5) and "skipped" in stats and "passed" not in stats:
        session.exitstatus = 77


@pytest.fixture(autouse=True)
def nodes_live():
    """Stops the session when a node has died, because later results would mean nothing."""
    yield
    if ended_nodes():
        pytest.exit("a node ended during this test", returncode=1)


def ask(*command):
    """Returns the output of a cluster command. If it fails, the session ends with that output."""
    done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
    if done.returncode:
        pytest.exit(f"{' '.join(command)} failed:\n{done.stdout}{done.stderr}", returncode=1)
    return done.stdout.strip()


@pytest.fixture(scope="session")
def target(bootstrap, kind):
    with Target(bootstrap, kind) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def shared_topic(target):
    """A topic of one partition and three replicas that any test may append to."""
    return target.new_topic("shared")


@pytest.fixture
def topic(target):
    return target.new_topic("topic")


@pytest.fixture
def group(target):
    return target.unique("group")


@pytest.fixture
def admin(target):
    """A connection to some broker, for this test alone."""
    with target.connect() as conn:
        yield conn
