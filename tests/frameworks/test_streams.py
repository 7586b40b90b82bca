"""Kafka Streams counts words exactly once while brokers or the application are killed."""
import collections
import contextlib

import pytest

import txn
from frameworks import SETTINGS, Program
from load import Load
from millrace_cluster import until

LINES = 1500  # at 200 a second: the application keeps up on a busy machine, too


class Lines(Load):
    @staticmethod
    def text(number):
        return f"w{number % 7} w{number % 11} w{number % 100}"


def counts(cluster):
    """{word: every count that was committed, in order}"""
    out = collections.defaultdict(list)
    for messages in txn.read_messages(cluster, "counts", 4).values():
        for message in messages:
            out[message.key().decode()].append(int.from_bytes(message.value(), "big"))
    return out


def expect_exact_counts(cluster, load, app):
    """Checks that a word's count grew by one for each occurrence in an acknowledged line."""
    assert not load.failures
    words = collections.Counter(w for ack in load.acks for w in load.text(ack.number).split())

    def all_counted():
        app.check()
        return sum(map(len, counts(cluster).values())) >= words.total()

    until(all_counted, 60, "the last counts")
    assert counts(cluster) == {w: list(range(1, n + 1)) for w, n in words.items()}


@pytest.fixture
def cluster(make_cluster):
    made = make_cluster(3, **SETTINGS)
    made.create_topic("lines", 4)
    made.create_topic("counts", 4)
    return made


@pytest.fixture
def start(cluster, tmp_path):
    """start(name) starts the application with its own state folder, and waits until it runs."""
    with contextlib.ExitStack() as stack:
        def begin(name):
            app = stack.enter_context(Program(tmp_path, name, "WordCount", cluster.bootstrap(),
                                              "word-count", "lines", "counts", tmp_path / name))
            until(lambda: app.has_said("STATE RUNNING"), 120, "a running application")
            return app
        yield begin


def test_word_count_survives_a_killed_broker_with_exact_counts(cluster, start):
    app = start("app")
    with Lines(cluster.bootstrap(), "lines", 4, rate=200) as load:
        until(lambda: counts(cluster), 30, "the first counts")
        cluster.kill(cluster.coordinator("word-count"))
        load.await_acks()
        until(lambda: load.sent > LINES, 30, "all lines")
    expect_exact_counts(cluster, load, app)


@pytest.mark.nightly
def test_counts_stay_exact_when_the_application_is_killed_and_begins_anew_elsewhere(cluster, start):
    """The state is restored from the changelog, and the open transaction is aborted."""
    first = start("first")
    with Lines(cluster.bootstrap(), "lines", 4, rate=200) as load:
        until(lambda: counts(cluster), 30, "the first counts")
        first.process.kill()
        second = start("second")
        for node in cluster.ids():
            cluster.kill(node)
            load.await_acks()
            cluster.start(node)
            cluster.await_isr("lines", 3)
        until(lambda: load.sent > 4 * LINES, 120, "all lines")
    expect_exact_counts(cluster, load, second)
