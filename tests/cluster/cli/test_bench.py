"""millrace bench at tiny rates: what it counts and what it leaves behind, never how fast it is."""
import json
import signal
import subprocess

import pytest

from commands import BINARY
from millrace_cluster import SLOWER, until

OTHER = "millrace-bench-0123456789abcdef"  # as if another run had made it
SMALL = ["--partitions", "3", "--record-size", "100", "--disk", "50", "--json",
         "-X", "delivery.timeout.ms=120000"]


@pytest.fixture(scope="module")
def node(make_shared):
    cluster = make_shared(1)
    cluster.create_topic(OTHER, replicas=1)
    return cluster


def run(node, *words, status=0):
    done = subprocess.run([BINARY, *words, "-b", node.bootstrap()], capture_output=True, text=True,
                          timeout=300 * SLOWER, check=False)
    assert done.returncode == status, done
    return done


def topics(node):
    return run(node, "topic", "list", "--names").stdout.split()


def await_removal(node):
    until(lambda: topics(node) == [OTHER], 60, "that only the other topic is left")


def test_each_record_is_counted_and_the_topic_is_removed(node):
    out = run(node, "bench", *SMALL, "--rates", "0.01,0.02", "--seconds", "1").stdout
    plan, *steps, end = map(json.loads, out.splitlines())
    assert (plan["replicas"], plan["bytes_per_second"]) == (1, [10000, 20000])
    assert len(steps) == (1 if steps[0]["limit"] else 2)  # a busy machine may fall behind
    for step, count in zip(steps, (100, 200)):
        assert step["measured"] == count and step["acknowledged"] == step["records"] == 2 * count
        assert 0 < step["p50_us"] <= step["p99_us"] <= step["max_us"]
    assert end["ok"] and end["removed"] and end["limit"] == steps[-1]["limit"]
    await_removal(node)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_the_topic_is_removed_after_a_signal(node, number):
    words = [BINARY, "bench", *SMALL, "--rates", "0.001", "--seconds", "3600"]
    with subprocess.Popen([*words, "-b", node.bootstrap()], stdout=subprocess.PIPE) as bench:
        try:
            topic = json.loads(bench.stdout.readline())["topic"]
            until(lambda: topic in topics(node), 60, "the topic")
            bench.send_signal(number)
            assert bench.wait(120 * SLOWER) == 128 + number
        finally:
            bench.kill()
    await_removal(node)


def test_the_topic_is_removed_after_an_error(node):
    done = run(node, "bench", *SMALL, "--rates", "0.01", "-c", "max.message.bytes=99", status=1)
    assert "MESSAGE_TOO_LARGE" in done.stderr
    await_removal(node)


@pytest.mark.parametrize("words, status, said", [
    ("--dry-run --disk 30", 0, "5 MB/s would write more than 30.0 MB"),
    ("--rates 1,100 --disk 30", 2, "nothing was done"),
    ("--rates 2,1", 2, "rates that rise"),
    ("--rates 0.001 --record-size 9000", 2, "no record of 9000 bytes is due"),
    ("--acks 0", 2, "nothing to measure"),
    ("--replicas 2", 1, "INVALID_REPLICATION_FACTOR")])
def test_checks_come_before_the_topic(node, words, status, said):
    assert said in run(node, "bench", *words.split(), status=status).stderr
    assert topics(node) == [OTHER]
