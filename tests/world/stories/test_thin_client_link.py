"""A command whose link from its broker has little bandwidth."""
import subprocess

import pytest

from millrace_cluster import until
from model import MODEL
from simulated import OPERATOR_HOST

PARTITIONS, VALUE_BYTES = 24, 1_000_000
LINK = MODEL.links[1][OPERATOR_HOST]


@pytest.fixture
def cluster(make_cluster):
    """One answer has all records, and takes 96 s."""
    running = make_cluster(1)
    running.create_topic("bulk", PARTITIONS, replicas=1)
    for partition in range(PARTITIONS):
        running.write("bulk", [bytes(VALUE_BYTES)], partition)
    LINK.bytes_per_s = 250_000
    return running


def consume(cluster):
    return subprocess.Popen([cluster.binary, "consume", "bulk", "--exit", "-b", cluster.address(1)])


def test_consume_waits_for_an_answer_while_its_bytes_arrive(cluster):
    with consume(cluster) as command:
        records, errors = command.communicate(timeout=120)
        assert command.returncode == 0, errors
    assert records.count(b"\n") == PARTITIONS


def test_consume_ends_when_they_stop(cluster):
    with consume(cluster) as command:
        until(lambda: LINK.bytes > VALUE_BYTES)
        LINK.is_cut = True
        assert b"no broker has answered for 60 s" in command.communicate(timeout=90)[1]
