"""Kafka Streams counts words exactly once while brokers or the application are killed."""
import collections
import contextlib

import confluent_kafka
import pytest

import txn
from frameworks import SETTINGS, Program
from load import Load
from messages import ask
from millrace_cluster import until

LINES = 1500  # at 200 a second: the application keeps up on a busy machine, too
STREAMS_GROUPS = {
    "group_streams_min_session_timeout_ms": "6000", "group_streams_session_timeout_ms": "10000",
    "group_streams_min_heartbeat_interval_ms": "500", "group_streams_heartbeat_interval_ms": "500",
    "group_streams_initial_rebalance_delay_ms": "0", "group_streams_num_standby_replicas": "1"}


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
    made = make_cluster(3, **SETTINGS, **STREAMS_GROUPS)
    made.create_topic("lines", 4)
    made.create_topic("counts", 4)
    return made


@pytest.fixture
def start(cluster, tmp_path):
    """start(name) starts the application with its own state folder, and waits until it runs."""
    with contextlib.ExitStack() as stack:
        def begin(name, *more):
            app = stack.enter_context(Program(tmp_path, name, "WordCount", cluster.bootstrap(),
                                              "word-count", "lines", "counts", tmp_path / name,
                                              *more))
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


@pytest.fixture
def labels(cluster):
    """A table that is narrower than the lines, so the broker has to fit the repartition topic."""
    cluster.create_topic("labels", 3)
    cluster.create_topic("labelled", 4)
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap(),
                                         "partitioner": "murmur2"})  # that of Java
    for number in range(100):
        producer.produce("labels", key=f"w{number}", value=f"W{number}:")
    assert producer.flush(30) == 0
    return "labels"


def tasks(cluster):
    """Returns the numbers of active and standby tasks of each process, if the group is stable."""
    with cluster.connect(cluster.coordinator("word-count")) as conn:
        group = ask(conn, "StreamsGroupDescribe", 1, group_ids=["word-count"])["groups"][0]
    found = collections.defaultdict(lambda: [0, 0])
    for member in group["members"] if group["group_state"] == "Stable" else ():
        for at, role in enumerate(("active_tasks", "standby_tasks")):
            found[member["process_id"]][at] += sum(
                len(ids["partitions"]) for ids in member["assignment"][role])
    return list(found.values())


def expect_exact_joins(cluster):
    wanted = sorted(f"W{word[1:]}:{n}" for word, seen in counts(cluster).items() for n in seen)

    def joined():
        return sorted(message.value().decode() for messages
                      in txn.read_messages(cluster, "labelled", 4).values() for message in messages)

    until(lambda: len(joined()) >= len(wanted), 30, "the last joins")
    assert joined() == wanted


def test_a_streams_group_counts_and_joins_exactly_although_its_coordinator_is_killed(
        cluster, start, labels):
    app = start("app", labels)
    until(lambda: app.check() or len(tasks(cluster)) == 2, 60, "tasks for both instances")
    with Lines(cluster.bootstrap(), "lines", 4, rate=200) as load:
        until(lambda: counts(cluster), 30, "the first counts")
        cluster.kill(cluster.coordinator("word-count"))
        load.await_acks()
        until(lambda: load.sent > LINES, 30, "all lines")
    expect_exact_counts(cluster, load, app)
    expect_exact_joins(cluster)
    assert [sum(column) for column in zip(*until(lambda: tasks(cluster)))] == [4 + 3, 3]


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["classic", "streams"])
def test_counts_stay_exact_when_the_application_is_killed_and_begins_anew_elsewhere(
        cluster, start, labels, protocol):
    """The state is restored from the changelog, and the open transaction is aborted."""
    more = [labels] if protocol == "streams" else []
    first = start("first", *more)
    with Lines(cluster.bootstrap(), "lines", 4, rate=200) as load:
        until(lambda: counts(cluster), 30, "the first counts")
        first.process.kill()
        second = start("second", *more)
        for node in cluster.ids():
            cluster.kill(node)
            load.await_acks()
            cluster.start(node)
            cluster.await_isr("lines", 3)
        until(lambda: load.sent > 4 * LINES, 120, "all lines")
    expect_exact_counts(cluster, load, second)
