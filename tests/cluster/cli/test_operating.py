"""The operator's commands from another machine, under ACLs, and on a terminal."""
import json
import os
import pty
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from confluent_kafka import Producer

import manual
from commands import BINARY, await_voters, command, run_program
from guarded import PASSWORDS, acl, create_acls, guarded_node
from millrace_cluster import SLOWER, until

REFUSED, USAGE, DENIED = 1, 2, 4
ERASE = "\r\x1b[K"


def run(*words, status=0, stdin=""):
    """Returns standard output, or standard error if the command is expected to fail."""
    done = run_program(*words, input=stdin)
    assert done.returncode == status, done.stdout + done.stderr
    assert "\x1b" not in done.stdout + done.stderr, "a pipe gets no progress"
    return done.stdout + done.stderr if status else done.stdout


def client(cluster, node=1):
    return lambda *words, **more: run(*words, "-b", cluster.address(node), **more)


def on_terminal(*words, status=0):
    """Returns the lines of progress, and what stays on the screen."""
    ours, theirs = pty.openpty()
    seen = b""
    with subprocess.Popen([BINARY, *map(str, words)], stdin=subprocess.DEVNULL, stdout=theirs,
                          stderr=theirs, env={**os.environ, "TERM": "xterm"}) as process:
        os.close(theirs)
        try:
            while more := os.read(ours, 4096):
                seen += more
        except OSError:  # the command has closed the terminal
            pass
        os.close(ours)
    text = seen.decode()
    assert process.returncode == status, text
    bar = re.escape(ERASE) + r"(\[[# ]{20}\] +\d+% [^\r\n]*)"
    assert not re.search(bar + r"(\r\n|\Z)", text), "a line of progress was not erased"
    return re.findall(bar, text), re.sub(bar, "", text).replace(ERASE, "").splitlines()


# ---- with -b


def test_both_forms_say_the_same(shared):
    millrace = client(shared)
    shared.create_topic("same", 2)
    until(lambda: command(shared, "status").returncode == 0)  # a slow start leaves troubles
    assert millrace("cluster", "status").startswith("BROKER")
    assert re.search(r"^quorum .* voters ", millrace("cluster", "status", "--full"), re.M)
    assert millrace("cluster", "restart-check", 2, "--wait").endswith(
        command(shared, "restart-check", 2, "--wait").stdout)
    query = """-- a comment
        SELECT name, topic_id, NULL n, '' e, 1 << 60 large, 7 / 2 'a"b' FROM topics"""
    for more in [], ["--json"]:
        assert millrace("cluster", "sql", query, *more) == command(shared, "sql", query,
                                                                   *more).stdout != ""
    file = shared.dir / "node-1/server.properties"
    for words in ("--json", "sql", file), ("sql", "--json", file):
        assert run("cluster", *words, "SELECT 1 a") == '{"a":1}\n'


@pytest.mark.parametrize("words, status, said", [
    (("drain", "one"), USAGE, '"one" is not a valid broker id'),
    (("drain", 9), REFUSED, "BROKER_ID_NOT_REGISTERED"),
    (("voters", 2), USAGE, "must be odd"),
    (("restart-check",), USAGE, "BROKER"),
    (("sql", "SELECT", "name"), USAGE, "unexpected argument name"),
    (("sql", "SELECT(topics.none)"), REFUSED, "no such column"),
    (("sql", "DELETE FROM topics"), REFUSED, "Only SELECT"),
    (("sql", "WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n) SELECT i FROM n"), REFUSED,
     "cut after 1000 rows")])
def test_what_is_wrong_is_named(shared, words, status, said):
    assert said in client(shared)("cluster", *words, status=status)


def test_restart_check_waits_while_the_asked_broker_is_away(shared):
    shared.create_topic("needed", 1, min_insync_replicas="2")
    shared.stop(3)
    until(lambda: "needed" in command(shared, "restart-check", 2).stdout)
    assert "needed" in client(shared)("cluster", "restart-check", 2, status=REFUSED)
    with subprocess.Popen([BINARY, "cluster", "restart-check", "2", "--wait", "--json", "-b",
                           shared.address(1)], stdout=subprocess.PIPE, text=True) as waiting:
        try:
            assert json.loads(waiting.stdout.readline())["ok"] is False
            shared.kill(1)
            shared.run("up")
            assert json.loads(waiting.communicate(timeout=60 * SLOWER)[0].splitlines()[-1])["ok"]
        finally:
            waiting.kill()
    assert waiting.returncode == 0


def test_a_query_does_not_hold_up_groups(shared):
    """The query's process is paused, so it takes as long as the test wants."""
    def children():
        return [int(pid) for file in Path(f"/proc/{shared.pid(1)}/task").glob("*/children")
                for pid in file.read_text().split()]
    endless = "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"
    with subprocess.Popen([BINARY, "cluster", "sql", endless, "-b", shared.address(1)],
                          stderr=subprocess.PIPE, text=True) as query:
        child, = until(children)
        os.kill(child, signal.SIGSTOP)
        try:
            client(shared)("group", "list")
        finally:
            os.kill(child, signal.SIGCONT)
        assert "stopped after 2 s" in query.communicate(timeout=60 * SLOWER)[1]


def test_a_move_shows_progress_on_a_terminal(shared):
    millrace = client(shared)
    shared.create_topic("slow", 1, 1, min_insync_replicas="1")
    millrace("produce", "slow", stdin=("x" * 500_000 + "\n") * 40)
    start = ("move", "start", "slow", "--to", shared.leader("slow") % 3 + 1, "--throttle", 1000)
    assert "--timeout" in millrace(*start, "-y", "--wait", "--timeout", "1m", status=USAGE)
    assert millrace("move", "list", "slow") == "no partitions are moving\n"
    millrace(*start, "-y")
    bars, stays = on_terminal("move", "wait", "slow", "--timeout", 1000 * SLOWER, "-b",
                              shared.address(1), status=REFUSED)
    assert "0% 1 partition moving" in bars[0]
    assert len(stays) == 1 and "1 partition is still moving" in stays[0]
    millrace("move", "cancel", "slow", "-y")
    millrace("topic", "delete", "slow", "-y")


def test_an_unclean_election(shared):
    millrace = client(shared)
    shared.create_topic("risky", 1, 2, min_insync_replicas="1")
    millrace("move", "start", "risky", "--to", "2,3", "-y", "--wait")
    shared.stop(3)
    shared.await_isr("risky", 1)
    shared.stop(2)
    shared.start(3)
    until(lambda: shared.seen_by(1, "risky")[0].leader < 0)
    assert "NOT_AVAILABLE" in millrace("leader", "elect", "risky", status=REFUSED)
    assert millrace("leader", "elect", "risky:0", "--unclean", "-y") == (
        "elected a leader for risky-0\n")
    assert shared.leader("risky") == 3
    shared.start(2)


def test_a_drain_and_a_comparison_show_progress_on_a_terminal(cluster):
    millrace, where = client(cluster), ("-b", cluster.address(1))
    cluster.create_topic("orders", 6, 2)
    millrace("produce", "orders", "-K:", stdin="".join(f"{i}:x\n" for i in range(60)))
    bars, stays = on_terminal("cluster", "verify", *where)
    assert "partition 1 of 6" in bars[0] and len(stays) == 1 and "6 equal" in stays[0]
    assert "6 equal" in millrace("cluster", "verify")
    millrace("cluster", "voters", 1)
    await_voters(cluster, 1)
    bars, stays = on_terminal("cluster", "drain", 3, *where)
    assert "broker 3: 4 replicas left" in bars[0] and len(stays) == 1 and "unregistered" in stays[0]
    cluster.stop(3)
    assert "not drained any more" in millrace("cluster", "drain", 3, "--cancel")


# ---- under ACLs


@pytest.fixture(name="guarded", scope="module")
def guarded_fixture(request):
    yield from guarded_node(request)


def profile(guarded, user, folder, monkeypatch):
    (folder / "millrace").mkdir(exist_ok=True)
    (folder / f"millrace/{user}.properties").write_text(
        f"bootstrap.servers={guarded.address('SASL_PLAINTEXT')}\nsecurity.protocol=SASL_PLAINTEXT\n"
        f"sasl.username={user}\nsasl.password={PASSWORDS[user]}\n")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(folder))
    return lambda *words, **more: run(*words, "--profile", user, **more)


def test_each_command_needs_its_acl(guarded, tmp_path, monkeypatch):
    alice = profile(guarded, "alice", tmp_path, monkeypatch)
    steps = [("DESCRIBE", [("status", "--full"), ("restart-check", 1)]),
             ("ALTER", [("sql", "SELECT 1"), ("drain", 1, "--cancel")]),
             ("ALTER_CONFIGS", [("voters", 1)])]
    for operation, commands in steps:
        for words in commands:
            assert "CLUSTER_AUTHORIZATION_FAILED" in alice("cluster", *words, status=DENIED)
        with guarded.as_user("admin") as admin:
            create_acls(admin, acl("alice", operation, "CLUSTER", "kafka-cluster"))
        for words in commands:
            alice("cluster", *words)
    bob = profile(guarded, "bob", tmp_path, monkeypatch)
    bob("cluster", "restart-check", 1, "--wait", status=DENIED)


def test_sql_shows_no_secrets(guarded, tmp_path, monkeypatch):
    admin = profile(guarded, "admin", tmp_path, monkeypatch)
    assert admin("cluster", "sql", "SELECT * FROM users").split()[:3] == [
        "name", "mechanism", "iterations"]
    for query in ("SELECT stored_key FROM users", "SELECT stored_key FROM main.users",
                  "SELECT salt FROM (SELECT 1 salt) FULL JOIN main.users USING (salt)"):
        assert "INVALID_REQUEST" in admin("cluster", "sql", query, status=REFUSED)


def test_a_transaction_that_acls_hide_is_not_aborted(guarded, tmp_path, monkeypatch):
    admin, bob = (profile(guarded, user, tmp_path, monkeypatch) for user in ("admin", "bob"))
    admin("topic", "create", "orders", "-p", 1, "-c", "retention.ms=-1")
    admin("acl", "allow", "ANONYMOUS", "cluster_action", "--cluster")  # the node's own markers
    producer = Producer({
        "bootstrap.servers": guarded.address("SASL_PLAINTEXT"), "transactional.id": "pay-1",
        "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256", "log_level": 0,
        "sasl.username": "admin", "sasl.password": PASSWORDS["admin"],
        "transaction.timeout.ms": 600_000})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("orders", b"kept", timestamp=1)  # it looks old, as a replayed record does
    assert producer.flush(60) == 0
    hanging = ("transaction", "hanging", "orders", "--abort", "-y")
    admin("acl", "allow", "bob", "read", "--topic", "orders")
    assert "CLUSTER_AUTHORIZATION_FAILED" in bob(*hanging, status=DENIED)
    admin("acl", "allow", "bob", "alter", "--cluster")
    assert "all transactional ids" in bob(*hanging, status=DENIED)
    admin("acl", "allow", "bob", "describe", "--transactional-id", "*")
    for hidden in ("pay-1",), ("pay", "--prefix"):
        assert bob(*hanging) == "no hanging transactions found\n"
        admin("acl", "deny", "bob", "describe", "--transactional-id", *hidden)
        assert "all transactional ids" in bob(*hanging, status=DENIED)
        admin("acl", "remove", "bob", "--transactional-id", *hidden, "-y")
    producer.commit_transaction(60)
    until(lambda: admin("consume", "orders", "-e") == "kept\n")


# ---- one node


def test_a_backup_and_a_restore_show_progress_on_a_terminal(make_cluster, tmp_path):
    cluster = make_cluster(1)
    file = cluster.dir / "node-1/server.properties"
    client(cluster)("produce", cluster.create_topic("orders", 1, 1), stdin="one\n")
    said = run("backup", file, tmp_path / "piped").replace("piped", "shown")
    bars, stays = on_terminal("backup", file, tmp_path / "shown",
                              "--link-dest", tmp_path / "piped")
    assert "orders-0" in bars[0] and stays == said.splitlines()
    bars, stays = on_terminal("backup", "verify", tmp_path / "shown")
    assert "orders-0" in bars[0]
    assert stays == run("backup", "verify", tmp_path / "shown").splitlines()
    cluster.stop(1)
    shutil.rmtree(cluster.data(1))
    bars, stays = on_terminal("restore", file, tmp_path / "shown")
    assert "orders-0" in bars[0] and len(stays) == 1 and "is restored" in stays[0]


def test_a_hanging_transaction_is_found_and_aborted(make_cluster, tmp_path):
    """The metadata goes back to a snapshot that does not know the transaction."""
    cluster = make_cluster(1)
    millrace = client(cluster)
    cluster.create_topic("orders", 1, 1)
    assert command(cluster, "snapshot", tmp_path / "before").returncode == 0
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "lost",
                         "log_level": 0})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("orders", b"never")
    assert producer.flush(60) == 0
    millrace("produce", "orders", stdin="after\n")
    cluster.kill(1)
    shutil.rmtree(cluster.data(1) / "quorum")
    assert command(cluster, "restore", tmp_path / "before").returncode == 0
    cluster.start(1)
    cluster.await_leader("orders")
    assert millrace("consume", "orders", "-e") == ""
    assert millrace("transaction", "hanging") == "no hanging transactions found\n"
    hanging = ("transaction", "hanging", "--older-than", 0)
    assert json.loads(millrace(*hanging, "--json"))["start_offset"] == 0
    assert "--yes" in millrace(*hanging, "--abort", status=USAGE)
    assert "aborted 1 transaction\n" in millrace(*hanging, "--abort", "-y")
    assert millrace("consume", "orders", "-e") == "after\n"


def test_a_plan_moves_a_replica_to_another_disk(make_cluster, tmp_path):
    disks = [tmp_path / "one", tmp_path / "two"]
    cluster = make_cluster(1, log_dirs=",".join(map(str, disks)))
    cluster.create_topic("orders", 1, 1)
    other, = [disk for disk in disks if not (disk / "orders-0").exists()]
    for folder, status in (tmp_path, REFUSED), (other, 0):
        (tmp_path / "plan").write_text(json.dumps({"partitions": [
            {"topic": "orders", "partition": 0, "replicas": [1], "log_dirs": [str(folder)]}]}))
        client(cluster)("move", "start", "--plan", tmp_path / "plan", "-y", status=status)
    until((other / "orders-0").exists)


# ---- the manual


def test_the_commands_of_the_manual(cluster, tmp_path, monkeypatch):
    (tmp_path / "millrace").mkdir()
    (tmp_path / "millrace/test.properties").write_text(f"bootstrap.servers={cluster.bootstrap()}")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("MILLRACE_PROFILE", "test")
    asks = ("group reset", "topic empty", "move start", "transaction abort")
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "payments-1",
                         "log_level": 0})
    elsewhere = {"Quotas": "acls.md", "Moving a whole topic": "operations.md"}
    for heading in ("First steps", "Records", "Topics and groups", *elsewhere, "Transactions",
                    "Operating a cluster"):
        if heading == "Transactions":
            producer.init_transactions(60)
            producer.begin_transaction()
            producer.produce("orders", b"never")
            assert producer.flush(60) == 0
        commands, = manual.blocks(elsewhere.get(heading, "cli.md"), heading)
        for line in commands:
            if "restart-check" in line:  # a topic with two replicas needs both of them
                run("topic", "set", "orders", "min.insync.replicas=1")
            manual.run(line, cluster, 1, {words: f"{words} --yes" for words in asks})
