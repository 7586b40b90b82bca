"""`millrace events` and `millrace why`, on a cluster with changes and failures."""
import json
import re
import signal
import subprocess

import pytest
from confluent_kafka import Producer

from acl_requests import codes
from commands import BINARY, command, run_program
from messages import ask
from millrace_cluster import ROOT, until
from ports import port_block
from raw import groups, wire


@pytest.fixture(scope="module")
def settings():
    return {"group.initial.rebalance.delay.ms": 0, "group.min.session.timeout.ms": 100,
            "auto.balance": "false"}


def run(cluster, *words, node=None, stdin=None):
    address = cluster.address(node or cluster.live()[0])
    return run_program(*words, "-b", address, input=stdin)


def events(cluster, *words, node=None):
    done = run(cluster, "events", "--json", *words, node=node)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def says(cluster, words, *parts):
    """Waits until the output of `why` contains all `parts`. Returns the exit status."""
    seen = []

    def look():
        seen.append(run(cluster, "why", *words.split()))
        return all(part in seen[-1].stdout for part in parts)
    try:
        until(look)
    finally:
        print(seen[-1].stdout, seen[-1].stderr)
    return seen[-1].returncode


def call(cluster, node, name, version, **values):
    with cluster.connect(node) as conn:
        answer = ask(conn, name, version, **values)
    assert codes(answer) == {0}, answer
    return answer


def move(cluster, topic, replicas):
    call(cluster, cluster.live()[0], "AlterPartitionReassignments", 0, topics=[
        {"name": topic, "partitions": [{"partition_index": 0, "replicas": replicas}]}])


def test_the_log_lines_that_become_events_exist():
    source = "".join(path.read_text() for folder in ("broker", "coord", "proto", "replication")
                     for path in (ROOT / folder).rglob("*.c"))
    rules = re.findall(r"struct log_rule \w+\[\] = \{.*?^\};", source, re.M | re.S)
    assert len(rules) > 1 and all(table.endswith("{0},\n};") for table in rules)
    found = re.findall(r'^    \{("[^"]+"),(.*?)\},$', "".join(rules), re.M | re.S)
    assert len(found) > 15
    for words, texts in found:
        reason = "".join(re.findall(r'if_reason = "(\w+)"', texts))
        lines = re.findall(rf"LOG_\w+\(\s*{re.escape(words)},.*?;", source, re.S)
        lines = [line for line in lines if reason in line]
        keys = re.findall(r"\{(\w+)\}", texts)
        assert lines and all(f"{key}=" in line for line in lines for key in keys), words


@pytest.mark.parametrize("is_journal", [True, False])
def test_only_the_journal_gets_priorities(tmp_path, is_journal):
    (tmp_path / "wrong.properties").write_text("node.id=one\n")
    with open(tmp_path / "log", "w", encoding="utf-8") as log:
        file = (tmp_path / "log" if is_journal else tmp_path).stat()
        subprocess.run([BINARY, "server", tmp_path / "wrong.properties"], stderr=log, check=False,
                       env={"JOURNAL_STREAM": f"{file.st_dev}:{file.st_ino}"}, timeout=60)
    assert re.search(rf"^{'<3>' * is_journal}\d\S+ ERROR", (tmp_path / "log").read_text(), re.M)


def test_any_broker_tells_who_changed_a_setting_and_what_it_was(shared):
    run(shared, "topic", "create", "set", "-c", "retention.ms=1000", node=1)
    run(shared, "topic", "set", "set", "retention.ms=2000", node=2)
    found = events(shared, "-t", "set", "-k", "config", node=3)
    assert [(e["node"], e["text"]) for e in found] == [
        (2, "Topic set: settings were changed by User:ANONYMOUS from 127.0.0.1: retention.ms=2000 "
            "(before: retention.ms=1000).")]
    rows = command(shared, "sql", "SELECT new FROM events WHERE subject = 'set'", through=2)
    assert rows.stdout == "new\nretention.ms=2000\n"
    assert command(shared, "sql", "DELETE FROM events").returncode == 1
    run(shared, "topic", "delete", "set", "-y")
    assert says(shared, "topic set", "not exist any more", "deleted by User:ANONYMOUS") == 1


def test_pages_and_news_miss_nothing_and_repeat_nothing(shared):
    shared.create_topic("paged")
    only = {"subject": "paged", "kinds": "config", "limit": 2}
    start = call(shared, 1, "ListEvents", 0, **only)["newer"]
    changes = [f"retention.ms={i}" for i in range(1, 10)]
    for i, change in enumerate(changes):
        run(shared, "topic", "set", "paged", change, node=1 + i // 2 % 3)
    for cursor, onwards, wanted in ("", "older", changes[::-1]), (start, "newer", changes):
        got = []
        for i in range(5):
            page = call(shared, 1 + i % 3, "ListEvents", 0, cursor=cursor, **only)
            got += [e["new_value"] for e in page["events"]]
            cursor = page[onwards]
        assert got == wanted and not page["older"]


@pytest.mark.parametrize("words, status, said", [
    ("events -k leaders", 2, "isr,leader"), ("events --since yesterday", 2, "is not a time"),
    ("events --since 10m -n 1", 0, " ago "), ("events -t a -g b", 2, "only one"),
    ("events -t never", 0, "No such event"), ("why topic never", 1, "UNKNOWN_TOPIC"),
    ("why group never", 1, "GROUP_ID_NOT_FOUND"), ("why broker 9", 1, "NOT_REGISTERED"),
    ("why broker one", 2, "id of a broker"), ("why drain 1", 0, "not being drained")])
def test_a_question_is_answered_or_its_fault_is_named(shared, words, status, said):
    done = run(shared, *words.split())
    assert done.returncode == status and said in done.stdout + done.stderr


def test_a_rebalance_names_the_member_that_holds_it_up(shared):
    node, long = shared.coordinator("held"), {"session_ms": 600000, "rebalance_ms": 600000}
    with (shared.connect(node, client_id="pod-busy") as busy,
          shared.connect(node, client_id="pod-new") as new):
        first = until(lambda: (j := groups.join_fully(busy, "held", **long)).error == 0 and j)
        says(shared, "group held", "sends the assignment", " s for pod-busy at 127.0.0.1")
        assert groups.sync_group(busy, "held", first.generation, first.member).error == 0
        new.send(wire.JOIN_GROUP, 3, groups.join_body("held", version=3, **long))
        says(shared, "group held", "joined again")
        for through in shared.live():
            told = run(shared, "why", "group", "held", node=through).stdout
            assert re.search(r"waited \d+ s for pod-busy at 127.0.0.1, and removes it in \d+ min",
                             told) and "for pod-new" not in told
        described = run(shared, "group", "describe", "held").stdout
        assert re.findall(r" (pod-\w+) +/127.0.0.1", described) == ["pod-busy", "pod-new"]
        assert groups.leave_group(busy, "held", first.member) == 0
    member, = json.loads(run(shared, "group", "describe", "held", "--json").stdout)["members"]
    with shared.connect(node) as conn:
        assert groups.leave_group(conn, "held", member["member"]) == 0


def test_a_classic_group_tells_who_left_and_why(shared):
    node = shared.coordinator("classic")

    def join(session_ms=60000, rebalance_ms=60000):
        return call(shared, node, "JoinGroup", 3, group_id="classic", protocol_type="x",
                    session_timeout_ms=session_ms, rebalance_timeout_ms=rebalance_ms,
                    protocols=[{"name": "x"}])["member_id"]
    for _ in range(8):
        member = join()
        call(shared, node, "LeaveGroup", 5, group_id="classic", members=[
            {"member_id": member, "reason": "poll timeout\x1b[2J"}])
    assert events(shared, "-g", "classic")[-2]["old"] == member
    join(session_ms=100)
    says(shared, "group classic", "removed, because it sent no heartbeat for 100 ms")
    join(rebalance_ms=100)
    assert says(shared, "group classic", "! It rebalanced 20 times", "8 members left",
                'at 127.0.0.1 left, because "poll timeout?[2J"', "assignment within 100 ms") == 1
    assert "repeatedly in the last 10 minutes: classic" in run(shared, "doctor").stdout


def test_a_consumer_group_tells_of_its_rebalances_and_its_lag(shared):
    shared.create_topic("lags", 2)
    run(shared, "group", "reset", "new", "-t", "lags", "--to", "0", "-y")
    run(shared, "produce", "lags", "-p", 1, stdin="x\n" * 200)
    says(shared, "group new", "200 records behind, in 1 of 2 partitions, and has no member")

    def beat(epoch, **more):
        return call(shared, shared.coordinator("new"), "ConsumerGroupHeartbeat", 1, group_id="new",
                    member_id="m", member_epoch=epoch, **more)["member_epoch"]
    epoch = beat(0, subscribed_topic_names=["lags"], rebalance_timeout_ms=9000, topic_partitions=[])
    run(shared, "topic", "grow", "lags", 3)
    beat(epoch)
    says(shared, "group new", "has 1 member,", "more members would not help", "partitions changed")
    beat(-1)
    assert [e["new"] for e in events(shared, "-g", "new", "-k", "group")] == [
        "joined", "rebalanced", "rebalanced", "left", "rebalanced"]
    call(shared, shared.leader("lags", 1), "DeleteRecords", 2, timeout_ms=9000, topics=[
        {"name": "lags", "partitions": [{"partition_index": 1, "offset": 50}]}])
    assert says(shared, "group new", "the records below 50 are deleted") == 1


def test_a_topic_tells_of_an_open_transaction_and_of_its_retention(shared):
    shared.create_topic("held", retention_ms="60000", retention_bytes="1")
    run(shared, "group", "reset", "waits", "-t", "held", "--to", "0", "-y")
    producer = Producer({"bootstrap.servers": shared.bootstrap(), "transactional.id": "slow"})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce("held", b"old", timestamp=1000)
    producer.produce("held", b"new")
    assert producer.flush(30) == 0
    assert says(shared, "topic held", "cannot read held-0 beyond offset 0",
                "although retention.ms is 60 s", "although retention.bytes is 1.") == 1
    says(shared, "group waits", "cannot read held-0 beyond offset 0")
    producer.commit_transaction(30)
    until(lambda: "beyond" not in run(shared, "why", "topic", "held").stdout)
    assert not events(shared, "-k", "transaction")  # a coordinator's markers are not admin actions


def test_a_broker_tells_which_client_it_throttles(shared):
    shared.create_topic("quick")
    call(shared, 1, "AlterClientQuotas", 1, entries=[{
        "entity": [{"entity_type": "client-id", "entity_name": "greedy"}],
        "ops": [{"key": "producer_byte_rate", "value": 1000}]}])
    producer = Producer({"bootstrap.servers": shared.bootstrap(), "client.id": "greedy"})
    producer.produce("quick", b"x" * 50000)
    says(shared, f"broker {shared.leader('quick')}", "greedy", "producer_byte_rate of 1000")


def test_a_failover_is_explained_while_the_old_controller_is_dead_and_after(shared):
    dead = shared.controller()
    other = dead % 3 + 1
    call(shared, other, "CreateTopics", 6, topics=[
        {"name": name, "num_partitions": -1, "replication_factor": -1,
         "configs": [{"name": "min.insync.replicas", "value": "2"}],
         "assignments": [{"partition_index": 0, "broker_ids": replicas}]}
        for name, replicas in (("two", [dead, other]), ("one", [other]))])
    says(shared, "topic one", "exceeds the replication factor")
    move(shared, "one", [dead])
    moved = f"a move from broker {other} to broker {dead} was completed"
    says(shared, "topic one", moved)
    follow = ["timeout", "60", BINARY, "events", "-f", "-t", "two", "-b", shared.address(dead)]
    with subprocess.Popen(follow, stdout=subprocess.PIPE, text=True) as follower:
        try:
            assert "it was created" in follower.stdout.readline()
            shared.kill(dead)
            assert any(f"went from broker {dead} to broker {other}, because broker {dead} went down"
                       in line for line in follower.stdout)
        finally:
            follower.terminate()
    assert says(shared, f"broker {dead}", f"! Broker {dead} is down", "fences it, because") == 1
    says(shared, "topic one", "has no leader", f"waits for broker {dead}", moved, "did not answer")
    says(shared, "topic two", f"{dead} is not in sync in 1 partition", "acks=all", "left the ISR")
    status = run(shared, "cluster", "status")
    assert status.returncode == 1 and f"{dead}  down" in status.stdout
    shared.start(dead)
    shared.await_isr("two", 2)
    says(shared, f"broker {dead}", "without a controlled shutdown")
    for node in shared.ids():
        texts = [e["details"] for e in events(shared, "-t", "one", node=node)]
        assert texts.count(moved) == 1 and "no leader is left" in texts
    call(shared, other, "ElectLeaders", 2, topic_partitions=[{"topic": "two", "partitions": [0]}])
    says(shared, "topic two -p 0", "is the preferred leader", "elected by User:ANONYMOUS")


def test_a_drain_tells_what_stops_it(shared):
    shared.run("add")
    says(shared, "broker 4", "added to the quorum, without a vote", "begins to copy the metadata")
    call(shared, 1, "CreateTopics", 6, topics=[
        {"name": "stuck", "num_partitions": -1, "replication_factor": -1,
         "assignments": [{"partition_index": 0, "broker_ids": [4]}]}])
    shared.stop(3)
    move(shared, "stuck", [3])
    says(shared, "topic stuck", "! The move of stuck-0 stands still. Broker 3 is down")
    says(shared, "broker 3", "controlled shutdown", "was being stopped")
    call(shared, 1, "DrainBroker", 0, broker_id=4)
    assert says(shared, "drain 4", "has 1 replica left", "stands still", "requested by User:") == 1
    shared.start(3)
    assert command(shared, "drain", 4).returncode == 0
    assert says(shared, "drain 4", "is drained and unregistered") == 0
    changes = re.findall(r'change made operation=DrainBroker .* change="(.*)"', shared.log(1))
    assert (changes[0], changes[-1]) == ("drain=true", "registered=false")


def test_nodes_with_certificates_and_acls_share_their_events(make_cluster):
    cluster = make_cluster(0)
    cluster.up(3, secure=True)
    admin = ["-F", next(cluster.dir.rglob("admin.properties"))]
    assert run(cluster, "topic", "create", "closed", *admin, node=2).returncode == 0
    assert [e["principal"] for e in events(cluster, "-k", "topic", *admin, node=1)] == [
        "User:CN=admin"]


def test_a_controller_that_is_no_broker_tells_why_it_fenced_one(tmp_path):
    port, nodes = port_block(), []

    def told():
        return run_program("why", "broker", "3", "-b", f"127.0.0.1:{port + 2}").stdout
    try:
        for node in 1, 2, 3:
            clients = f"PLAINTEXT://127.0.0.1:{port + node}," * (node > 1)
            (tmp_path / f"{node}.properties").write_text(
                f"node.id={node}\nprocess.roles={'broker' if clients else 'controller'}\n"
                f"listeners={clients}CONTROLLER://127.0.0.1:{port + 1000 + node}\n"
                f"controller.quorum.voters=1@127.0.0.1:{port + 1001}\n"
                f"log.dirs={tmp_path}/{node}\n")
            nodes.append(subprocess.Popen([BINARY, "server", tmp_path / f"{node}.properties"]))
        until(lambda: "Broker 3 is up" in told())
        nodes[2].send_signal(signal.SIGSTOP)
        until(lambda: "fences it, because it sent no heartbeat for" in told())
    finally:
        for process in nodes:
            process.kill()
            process.wait()
