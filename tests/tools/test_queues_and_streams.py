"""kafka-share-groups, kafka-streams-groups, and the tools that consume in a share group."""
import pytest

from messages import ask
from raw.streams_groups import Members, word_count
from target import Target
from test_topics import produce


def rows(done, group):
    assert done.status == 0, done
    return [line.split() for line in done.lines if line.startswith(f"{group} ")]


@pytest.fixture
def queue(tools, topic):
    """A share group that begins with the first record."""
    name = f"{topic}-queue"
    done = tools.run("kafka-configs", "--alter", "--entity-type", "groups", "--entity-name", name,
                     "--add-config", "share.auto.offset.reset=earliest")
    assert done.status == 0, done
    return name


def take(tools, topic, queue, count, *more):
    done = tools.run("kafka-console-share-consumer", "--topic", topic, "--group", queue,
                     "--max-messages", count, "--timeout-ms", 30000, "--formatter-property",
                     "print.delivery=true", *more)
    assert f"Processed a total of {count} messages" in done.text, done
    return sorted(done.out.splitlines())


def test_a_share_group_is_consumed_described_reset_and_deleted(tools, topic, queue, until):
    def share_groups(*words):
        return tools.run("kafka-share-groups", "--group", queue, *words)

    def await_lag(wanted):
        until(lambda: rows(share_groups("--describe", "--offsets"), queue),
              lambda found: sum(int(row[-1]) for row in found if row[-1] != "-") == wanted)

    assert tools.run("kafka-console-producer", "--topic", topic, stdin="a\n").status == 0
    assert take(tools, topic, queue, 1, "--release") == ["Delivery:1\ta"]
    await_lag(1)
    assert take(tools, topic, queue, 1, "--reject") == ["Delivery:2\ta"]
    await_lag(0)
    assert queue in tools.run("kafka-share-groups", "--list").lines
    assert rows(tools.run("kafka-groups", "--list"), queue) == [[queue, "Share", "share"]]
    assert rows(share_groups("--describe", "--state"), queue)[0][-2:] == ["Empty", "0"]
    assert len(rows(share_groups("--reset-offsets", "--topic", topic, "--to-earliest", "--execute"),
                    queue)) == 3
    await_lag(1)
    assert take(tools, topic, queue, 1) == ["Delivery:1\ta"]
    assert "Successful" in share_groups("--delete-offsets", "--topic", topic).text
    assert "was successful" in share_groups("--delete").text
    assert queue not in tools.run("kafka-share-groups", "--list").lines


def test_share_consumer_perf_test_gets_all_records(tools, topic, queue):
    assert produce(tools, topic, 3000).status == 0
    done = tools.run("kafka-share-consumer-perf-test", "--topic", topic, "--group", queue,
                     "--num-records", 3000, "--threads", 4, "--timeout", 30000)
    assert done.status == 0 and ", 3000, " in done.lines[-1], done


def test_a_streams_group_is_described_reset_and_deleted(tools, topic, is_kafka, until):
    group = f"{topic}-app"

    def streams_groups(*words):
        return tools.run("kafka-streams-groups", "--group", group, *words)

    assert produce(tools, topic, 30).status == 0
    with Target(tools.bootstrap, "kafka" if is_kafka else "millrace") as target, \
            target.coordinator(group) as conn:
        members = Members(lambda **fields: ask(conn, "StreamsGroupHeartbeat", 1, group_id=group,
                                               **fields), word_count(group, topic))
        members.join("m")
        until(lambda: members.beat("m"), lambda _: members.counts("m") == [6, 0])
        assert group in tools.run("kafka-streams-groups", "--list").lines
        assert rows(streams_groups("--describe", "--state"), group)[0][-2:] == ["Stable", "1"]
        assert "ACTIVE: 0:[0,1,2]; 1:[0,1,2];" in streams_groups("--describe", "--members").text
        lags = rows(streams_groups("--describe", "--offsets"), group)
        assert sum(int(row[-1]) for row in lags if row[1] == topic) == 30
        assert "could not be deleted" in streams_groups("--delete").text
        ask(conn, "OffsetCommit", 9, group_id=group, member_id="m",
            generation_id_or_member_epoch=members.epochs["m"], topics=[
                {"name": topic, "partitions": [{"partition_index": p} for p in range(3)]}])
        members.beat("m", -1)
    reset = streams_groups("--reset-offsets", "--input-topic", topic, "--to-latest", "--execute")
    assert sum(int(row[-1]) for row in rows(reset, group)) == 30
    assert "was successful" in streams_groups("--delete", "--delete-all-internal-topics").text
    assert not [name for name in tools.run("kafka-topics", "--list").lines if group in name]
