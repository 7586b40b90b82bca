"""millrace topic, group, config, produce and consume, beside kcat."""
import json
import os
import pathlib
import random
import shutil
import socket
import subprocess
import time

import pytest
from confluent_kafka import Producer

from raw import groups
from scenario import CODECS
from target import until

BINARY = os.environ.get("MILLRACE") or pathlib.Path(__file__).parents[2] / "build/gcc/millrace"
DONE, REFUSED, USAGE, UNREACHED = 0, 1, 2, 3
needs_kcat = pytest.mark.skipif(not shutil.which("kcat"), reason="kcat is not installed")


@pytest.fixture(name="cli")
def command_line(bootstrap):
    def run(*words, stdin=b"", status=DONE, timeout=60):
        done = subprocess.run([BINARY, *map(str, words), "-b", bootstrap], input=stdin,
                              timeout=timeout, capture_output=True, check=False)
        assert done.returncode == status, (done.returncode, done.stdout, done.stderr)
        return done.stdout if status == DONE else done.stderr.decode()
    return run


@pytest.fixture
def kcat(bootstrap):
    def run(*words, stdin=b""):
        return subprocess.run(["kcat", "-b", bootstrap, *words], input=stdin, timeout=60,
                              capture_output=True, check=True).stdout
    return run


def objects(out):
    return [json.loads(line) for line in out.splitlines()]


# ---- topics and settings -----------------------------------------------------------------------


def test_a_topic_from_its_creation_to_its_end(cli, target):
    name = target.unique("cli")
    cli("topic", "create", name, "-p", 2, "-r", 3, "-c", "retention.ms=3600000", "--dry-run")
    assert name not in [t["topic"] for t in objects(cli("topic", "--json"))]
    cli("topic", "create", name, "-p", 2, "-r", 3, "-c", "retention.ms=3600000")

    def listed():
        return [t for t in objects(cli("topic", "list", name, "--json")) if t["behind"] == 0]
    topic, = target.at_once(listed)
    assert (topic["partitions"], topic["replicas"], topic["offline"]) == (2, 3, 0)
    assert "TOPIC_ALREADY_EXISTS" in cli("topic", "create", name, status=REFUSED)
    cli("topic", "create", name, "--if-not-exists")
    cli("topic", "grow", name, 3)
    assert "INVALID_PARTITIONS" in cli("topic", "grow", name, 2, status=REFUSED)
    target.at_once(lambda: objects(cli("topic", "list", name, "--json"))[0]["partitions"] == 3)
    assert "--yes" in cli("topic", "delete", name, status=USAGE)
    cli("topic", "delete", name, "--yes")
    target.at_once(lambda: not cli("topic", "list", name, "--json"))
    assert "UNKNOWN_TOPIC" in cli("topic", "describe", name, status=REFUSED)


def test_a_topic_is_emptied_when_it_is_said(cli, target):
    topic = target.new_topic("emptied", 3)
    cli("produce", topic, "-K:", stdin=b"".join(b"%d:x\n" % i for i in range(30)))
    assert "--yes" in cli("topic", "empty", topic, status=USAGE)
    assert cli("topic", "empty", topic, "--dry-run") == b"would delete 30 records\n"
    assert objects(cli("topic", "empty", topic, "-y", "--json"))[0]["records"] == 30
    cli("produce", topic, stdin=b"new\n")
    assert cli("consume", topic, "-e") == b"new\n"
    compacted = target.new_topic("compacted", cleanup_policy="compact")
    assert "is compacted" in cli("topic", "empty", compacted, "-y", status=REFUSED)


def test_the_status_has_every_broker(bootstrap, topic):
    told, = objects(subprocess.run([BINARY, "cluster", "status", "--json", "-b", bootstrap],
                                   capture_output=True, check=False, timeout=60).stdout)
    assert {b["address"] for b in told["brokers"]} == set(bootstrap.split(","))
    assert sum(b["leaders"] for b in told["brokers"]) == told["partitions"]["total"] > 0


def test_only_millrace_has_events(cli, kind, topic):
    if kind == "kafka":
        assert "is not Millrace" in cli("events", status=REFUSED)
    else:
        assert b"it was created" in cli("events", "--topic", topic)


def test_a_log_level_is_set_and_goes_back(cli):
    logger = next(it["key"] for it in objects(cli("config", "get", "logger", 2, "--json"))
                  if "." in it["key"])

    def level():
        return [it["value"] for it in objects(cli("config", "get", "logger", 2, logger, "--json"))]
    before = level()
    cli("config", "set", "logger", 2, f"{logger}=ERROR")
    assert level() == ["ERROR"] != before
    cli("config", "unset", "logger", 2, logger)
    assert level() == before


def test_settings_are_set_and_go_back(cli, target, topic):
    def own():
        found = objects(cli("config", "get", "topic", topic, "--json"))
        return {s["key"]: s["value"] for s in found if s["source"] == 1}
    assert own() == {}
    cli("topic", "set", topic, "retention.ms=5000", "cleanup.policy=compact")
    target.at_once(lambda: own() == {"retention.ms": "5000", "cleanup.policy": "compact"})
    cli("topic", "set", topic, "cleanup.policy=")
    cli("config", "set", "topic", topic, "max.message.bytes=2000", "--dry-run")
    target.at_once(lambda: own() == {"retention.ms": "5000"})
    cli("config", "unset", "topic", topic, "retention.ms")
    target.at_once(lambda: own() == {})
    assert "INVALID_CONFIG" in cli("topic", "set", topic, "retention.ms=soon", status=REFUSED)


def test_a_broker_tells_its_own_settings(cli):
    nodes = {objects(cli("config", "get", "broker", node, "node.id", "--json"))[0]["value"]
             for node in (1, 2, 3)}
    assert nodes == {"1", "2", "3"}


# ---- records -----------------------------------------------------------------------------------


def test_lines_go_and_come(cli, topic):
    lines = [b"line %d" % i for i in range(5000)]
    cli("produce", topic, stdin=b"\n".join(lines))
    assert cli("consume", topic, "-e").splitlines() == lines
    assert cli("consume", topic, "-c", 3).splitlines() == lines[:3]
    assert cli("consume", topic, "-e", "-o", "-2").splitlines() == lines[-2:]
    assert cli("consume", topic, "-e", "-o", 4998).splitlines() == lines[-2:]
    assert cli("consume", topic, "-o", "@-1h:end").splitlines() == lines
    assert cli("consume", topic, "-e", "-o", "end") == b""


def test_consume_ends_when_its_reader_has_gone(cli, topic, bootstrap):
    cli("produce", topic, stdin=b"a\n")
    with subprocess.Popen([BINARY, "consume", topic, "-b", bootstrap],
                          stdout=subprocess.PIPE) as consumer:
        assert consumer.stdout.readline() == b"a\n"
        consumer.stdout.close()
        assert consumer.wait(30) == DONE


def test_consume_ends_when_nothing_comes(cli, topic, group):
    cli("produce", topic, stdin=b"a\n")
    assert cli("consume", topic, "--timeout", 2000) == b"a\n"
    # A group member needs time to get its partitions.
    assert cli("consume", topic, "--timeout", 5000, "-g", group, "-o", "beginning") == b"a\n"


@pytest.mark.parametrize("codec", CODECS)
def test_a_copy_has_every_byte(cli, target, topic, codec):
    rng, now_ms = random.Random(codec), int(time.time() * 1000)
    texts = [None, "", "é €\x1b[1m\0", {"base64": "AP/+"}]
    records = [{"key": rng.choice(texts), "value": rng.choice(texts),
                "headers": [["h", rng.choice(texts)] for _ in range(rng.randrange(3))],
                "timestamp": now_ms + i} for i in range(200)]
    text = "\r\n \n".join(map(json.dumps, records)).encode()  # as an editor may leave it
    cli("produce", topic, "--json", "-z", codec, "-p", 0, stdin=text)
    printed = cli("consume", topic, "-e", "--json")
    assert [{k: r[k] for k in records[0]} for r in objects(printed)] == records
    copy = target.new_topic("copy")
    cli("produce", copy, "--json", stdin=printed)
    assert cli("consume", copy, "-e", "--json") == printed.replace(topic.encode(), copy.encode())


@needs_kcat
def test_kcat_reads_what_was_produced(cli, kcat, topic):
    cli("produce", topic, "-K:", "-Z", "-H", "a=1", "-H", "b", stdin=b"k1:v1\n:v2\nk3:\n\xff:\xfe")
    found = kcat("-C", "-t", topic, "-e", "-q", "-f", "%K %k|%S %s|%h\n")
    assert found == b"2 k1|2 v1|a=1,b=NULL\n-1 |2 v2|a=1,b=NULL\n2 k3|-1 |a=1,b=NULL\n" \
                    b"1 \xff|1 \xfe|a=1,b=NULL\n"


@needs_kcat
@pytest.mark.parametrize("words", [["-J"], ["-K:"], ["-K\\t", "-D;\\x0a"], ["-Z", "-K:"],
                                   ["-f", "%t %p %o %T %k %K %s %S %R %h%%\\n"]])
def test_consume_prints_what_kcat_prints(cli, kcat, topic, words):
    kcat("-P", "-t", topic, "-p", "0", "-K:", "-Z", "-H", "a=1",
         stdin=b"k1:v1\n:v2\nk3:\nno key\n\xc3\xa9:\x01\"\\\n")
    kcat("-P", "-t", topic, "-p", "0", stdin=b"without headers")
    assert cli("consume", topic, "-e", *words) == kcat("-C", "-t", topic, "-e", "-q", *words)


@needs_kcat
@pytest.mark.parametrize("partitioner, theirs", [
    ("consistent_random", "consistent_random"), ("default", "murmur2_random")])
def test_a_key_has_the_same_partition_as_elsewhere(cli, kcat, target, partitioner, theirs):
    topic = target.new_topic("keys", partitions=7)
    lines = b"".join(b"%s:x\n" % (b"key" * (i % 4) + b"%d" % i) for i in range(100))
    cli("produce", topic, "-K:", "-X", f"partitioner={partitioner}", stdin=lines)
    kcat("-P", "-t", topic, "-K:", "-X", f"topic.partitioner={theirs}", stdin=lines)
    found = cli("consume", topic, "-e", "-f", "%k %p\n").splitlines()
    assert len(found) == 200 and len(set(found)) == 100


def test_batches_shrink_to_what_the_topic_takes(cli, target):
    topic = target.new_topic("small", max_message_bytes="2000")
    lines = [b"%05d" % i + b"x" * 100 for i in range(3000)]
    cli("produce", topic, stdin=b"\n".join(lines))
    assert cli("consume", topic, "-e").splitlines() == lines
    error = cli("produce", topic, stdin=b"before\n" + b"y" * 5000 + b"\nafter", status=REFUSED)
    assert "MESSAGE_TOO_LARGE" in error and "1 of 3 records" in error
    assert cli("consume", topic, "-e", "-o", 3000).splitlines() == [b"before", b"after"]


def test_aborted_transactions_are_left_out(cli, target, topic, bootstrap):
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": target.unique("txn")})
    producer.init_transactions(30)
    for value, end in [("a", producer.commit_transaction), ("b", producer.abort_transaction),
                       ("c", producer.commit_transaction), ("d", producer.abort_transaction)]:
        producer.begin_transaction()
        producer.produce(topic, value, partition=0)
        producer.flush(30)
        end(30)
    assert cli("consume", topic, "-e") == b"a\nc\n"
    assert cli("consume", topic, "-e", "-X", "isolation.level=read_uncommitted") == b"a\nb\nc\nd\n"


# ---- groups ------------------------------------------------------------------------------------


def test_a_group_goes_on_where_it_stopped(cli, target, topic, group):
    cli("produce", topic, stdin=b"a\nb\nc\nd\n")
    assert cli("consume", topic, "-g", group, "-o", "beginning", "-c", 3) == b"a\nb\nc\n"
    assert cli("consume", topic, "-g", group, "-e") == b"d\n"
    found, = objects(cli("group", "describe", group, "--json"))
    part, = found["partitions"]
    assert (part["committed"], part["end"], part["lag"]) == (4, 4, 0)
    assert group in [g["group"] for g in objects(cli("group", "--json"))]


def test_two_members_share_the_partitions(cli, target, group, bootstrap):
    topic = target.new_topic("shared", partitions=4)
    command = [BINARY, "consume", topic, "-g", group, "-o", "beginning", "-b", bootstrap]
    members = [subprocess.Popen(command, stdout=subprocess.PIPE) for _ in range(2)]
    try:
        def shared():
            found, = objects(cli("group", "describe", group, "--json"))
            owners = [p["member"] for p in found["partitions"] if p["member"]]
            return len(owners) == 4 and len(set(owners)) == 2
        until(lambda: group in cli("group", "list", group).decode())
        until(shared)
        for part in range(4):
            cli("produce", topic, "-p", part, stdin=b"%d" % part)
        until(lambda: [p["lag"] for p in objects(
            cli("group", "describe", group, "--json"))[0]["partitions"]] == [0] * 4)
    finally:
        for member in members:
            member.terminate()
    lines = [line for member in members for line in member.communicate(timeout=30)[0].split()]
    assert sorted(lines) == [b"0", b"1", b"2", b"3"]


def test_offsets_move_when_it_is_said(cli, topic, group):
    cli("produce", topic, stdin=b"a\nb\nc\nd\n")

    def committed():
        found, = objects(cli("group", "describe", group, "--json"))
        return found["partitions"][0]["committed"]
    cli("group", "reset", group, "-t", f"{topic}:0", "--to", "end", "--yes")
    assert committed() == 4
    plan = objects(cli("group", "reset", group, "--shift", -3, "--dry-run", "--json"))
    assert (plan[0]["committed"], plan[0]["new"]) == (4, 1)
    assert "--yes" in cli("group", "reset", group, "--to", "beginning", status=USAGE)
    assert committed() == 4
    cli("group", "reset", group, "--to", "@-1h", "--yes")
    assert committed() == 0
    cli("group", "delete", group, "--yes")
    assert "GROUP_ID_NOT_FOUND" in cli("group", "describe", group, status=REFUSED)


# ---- the exit status ---------------------------------------------------------------------------


def test_the_exit_status_says_what_is_wrong(cli, bootstrap):
    assert "no-such" in cli("consume", "no-such", "-e", status=REFUSED)
    assert "--colour" in cli("topic", "--colour", status=USAGE)
    assert "%x" in cli("consume", "t", "-f", "%x", status=USAGE)
    cli("group", "reset", status=USAGE)
    # A bound socket that does not listen refuses connections, and no other process gets its port.
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        done = subprocess.run([BINARY, "topic", "-b", f"127.0.0.1:{closed.getsockname()[1]}"],
                              capture_output=True, check=False, timeout=30)
    assert done.returncode == UNREACHED and b"refused" in done.stderr


# ---- help for people ---------------------------------------------------------------------------


def test_doctor_finds_a_topic_with_too_few_replicas(cli, bootstrap, target):
    healthy = target.new_topic("healthy")
    strict = target.new_topic("0-strict", min_insync_replicas="4")  # doctor names only the first

    def findings():
        done = subprocess.run([BINARY, "doctor", "--json", "-b", bootstrap], capture_output=True,
                              check=False, timeout=60)
        assert done.returncode == REFUSED, done.stderr
        return objects(done.stdout)
    found = until(lambda: [f for f in findings() if strict in f["text"]] and findings())
    good = [f["check"] for f in found if f["finding"] == "ok"]
    assert (good.count("bootstrap"), good.count("advertised"), good.count("clock")) == (3, 3, 1)
    assert [f["check"] for f in found if strict in f["text"]] == ["replicas"]
    assert not [f for f in found if f["finding"] == "bad" and healthy in f["text"]]
    cli("produce", strict, stdin=b"taken all the same\n")


def bad_findings(bootstrap, check, *front):
    done = subprocess.run([*front, BINARY, "doctor", "--json", "-b", bootstrap], check=False,
                          capture_output=True, timeout=60)
    return [f["text"] for f in objects(done.stdout) if (f["finding"], f["check"]) == ("bad", check)]


def test_doctor_finds_clocks_that_are_apart(bootstrap):
    found = bad_findings(bootstrap, "clock", "faketime", "-f", "+1h")
    assert len(found) == 3 and all("s earlier than here" in text for text in found)


def test_doctor_finds_a_group_that_never_ends_its_rebalance(bootstrap, target, group):
    with target.coordinator(group) as conn:
        member = until(lambda: groups.join_group(conn, group, "").member)
        assert groups.join_group(conn, group, member, session_ms=90000,
                                 rebalance_ms=90000).error == 0  # no SyncGroup follows
        found = bad_findings(bootstrap, "group")
        groups.leave_group(conn, group, member)
    assert len(found) == 1 and group in found[0]


@pytest.mark.parametrize("line, wanted", [
    ("millrace top", ["topic"]), ("millrace topic de", ["describe", "delete"]),
    ("millrace acl allow bob w", ["write"]), ("millrace events -k le", ["leader"]),
    ("millrace cluster s", ["status", "sql", "snapshot"]), ("millrace why d", ["drain"]),
    ("millrace produce t --compression z", ["zstd"]), ("millrace consume --env", ["--envelope"])])
def test_tab_knows_the_commands(line, wanted):
    done = subprocess.run([BINARY, "__complete", line], capture_output=True, check=True, timeout=30)
    assert done.stdout.decode().split() == wanted


def offered(*command):
    """Completion offers nothing after half a second. A user then presses Tab again."""
    return until(lambda: subprocess.run(command, capture_output=True, check=True,
                                        timeout=30).stdout.decode().strip()).splitlines()


def test_tab_in_bash_knows_the_topics(bootstrap, topic):
    line = f"millrace consume -b {bootstrap} {topic[:-1]}"
    script = """
        PATH=$(dirname "$1"):$PATH
        eval "$(millrace completion bash)"
        COMP_LINE=$2 COMP_POINT=${#2} _millrace
        printf '%s\\n' "${COMPREPLY[@]}" """
    assert topic in offered("bash", "-c", script, "bash", BINARY, line)


def test_tab_offers_nothing_that_a_shell_would_run(cli, topic, group, bootstrap):
    for name in (group, f"{group}$(reboot)", f"{group} *", f"{group};x"):
        cli("group", "reset", name, "-t", topic, "--to", "end", "--yes")
    line = f"millrace group describe -b {bootstrap} {group}"
    assert offered(BINARY, "__complete", line) == [group]


def test_tab_does_not_wait_for_a_silent_broker():
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.listen()
        line = f"millrace consume -b 127.0.0.1:{silent.getsockname()[1]} t"
        done = subprocess.run([BINARY, "__complete", line], capture_output=True, check=True,
                              timeout=9)  # less than the connection timeout of 10 s
    assert done.stdout == b""
