"""The log, cluster status, why, doctor and the console all tell the true cause of a fault."""
import json
import re
import signal
import socket
import subprocess
import urllib.error
import urllib.request

import pytest
from commands import BINARY, command, run_program
from console_api import Api
from metrics import scrape, url, value
from millrace_cluster import until
from ports import port_block

pytestmark = pytest.mark.production  # nodes are demoted


def run(address, *words, **more):
    return run_program(*words, "-b", address, **more)


def told(address, words, text):
    """Waits until the command prints the text, and returns its result."""
    def look():
        done = run(address, *words)
        return done if text.lower() in done.stdout.lower() else None
    return until(look, 40, f"{text!r} from {words}")


def probe(cluster, node, name):
    try:
        with urllib.request.urlopen(url(cluster, node, f"/{name}"), timeout=10) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


def advertise(cluster, node, address):
    cluster.stop(node)
    cluster.start_only(node, env={"KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://{address}"})


def test_a_shared_address_is_named_everywhere_until_it_is_corrected(cluster):
    first, third = cluster.address(1), cluster.address(3)
    cluster.create_topic("orders", 3)
    advertise(cluster, 2, first)
    cause = f"brokers 2 and 1 both advertise {first}; each needs its own address in " \
            "advertised.listeners"
    for words in "cluster status", "cluster status --json", "why broker 2", "why topic orders":
        assert told(third, words.split(), cause).returncode == 1  # node 3 has only heard of it
    report = command(cluster, "status", through=3)
    assert report.returncode == 1 and cause in report.stdout
    told(first, ["cluster", "status"], cause)  # doctor may take the word of node 1 for it
    doctor = told(third, ["doctor"], f"broker 2 is advertised as {first}, but broker 1 answers")
    assert doctor.returncode == 1 and doctor.stdout.count(cause) == 1
    assert "broker 2 answers" not in doctor.stdout and "broker 2 has" not in doctor.stdout
    assert cause in cluster.log(2)
    told(third, ["cluster", "status"], "broker 2 is demoted: ")
    overview = Api(cluster, 3).get("cluster")
    assert any(cause in problem["sentence"] for problem in overview["problems"])
    until(lambda: value(scrape(cluster, 1), "millrace_troubles", kind="cluster") == 1)
    told(third, ["events", "-k", "health"], f"Broker 1: it has trouble with {first}")

    advertise(cluster, 2, cluster.address(2))
    until(lambda: run(cluster.bootstrap(), "doctor").returncode == 0, 40)
    assert "a trouble ended kind=cluster" in cluster.log(1)


def test_a_demotion_is_shown_everywhere_with_one_cause(cluster):
    first = cluster.address(1)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        cluster.create_topic("orders", 3)
        advertise(cluster, 2, address)
        status = told(first, ["cluster", "status"], "broker 2 is demoted: ")
        cause = re.search("broker 2 is demoted: (.*)", status.stdout)[1]
        for words in "doctor", "why broker 2", "why topic orders":
            assert told(first, words.split(), cause).returncode == 1
        told(first, ["cluster", "status"], f"cannot reach the broker port of node 2 at {address}")
        overview = Api(cluster).get("cluster")
        assert [broker["id"] for broker in overview["brokers"] if broker["demoted"]] == [2]
        assert "broker 2 is demoted" in overview["health"]["sentence"].lower()
        until(lambda: value(scrape(cluster, cluster.controller(), "?collect=millrace_broker"),
                            "millrace_broker_demoted", broker="2") == 1)


def test_doctor_checks_the_others_while_its_first_broker_hangs(cluster):
    cluster.pause(1)
    doctor = told(cluster.bootstrap(), ["doctor", "--json"], "broker 1 is fenced, and ")
    found = [json.loads(line) for line in doctor.stdout.splitlines()]
    assert doctor.returncode == 1
    assert [f["node"] for f in found if f["check"] == "fenced"] == [1]
    assert sum(f["check"] == "disk" for f in found) == 2
    cluster.pause(2)
    told(cluster.address(3), ["doctor"], "BAD   node 3 has lost the majority")


@pytest.mark.parametrize("leads, at_once", [(True, True), (False, True), (True, False)])
def test_a_lost_majority_is_named_first_and_nothing_is_promised(cluster, leads, at_once):
    cluster.create_topic("orders", 3)
    left = next(n for n in (1, 2, 3) if (n == cluster.controller()) == leads)
    first, second = sorted({1, 2, 3} - {left})
    address, api = cluster.address(left), Api(cluster, left)
    cluster.kill(first)
    if not at_once:
        told(address, ["cluster", "status"], f"{first}  down")
    cluster.kill(second)
    lost = f"ode {left} has lost the majority: it reaches 1 of 3 voters, and nodes {first} and " \
           f"{second} do not answer"

    def check():
        status = json.loads(run(address, "cluster", "status", "--json").stdout)
        overview = api.get("cluster")
        assert lost in status["problems"][0]["text"] and not status["current"]
        assert lost in overview["problems"][0]["sentence"] and overview["controller"] is None
        assert overview["health"]["state"] == "bad" and "still work" not in json.dumps(overview)
        for report in status, overview:
            assert [b["id"] for b in report["brokers"] if b["state"] == "up"] == [left]
        for words in ("cluster status", "cluster status --full", "why topic orders",
                      f"why broker {second}", "doctor"):
            done = run(cluster.bootstrap(), *words.split())
            assert done.returncode == 1 and lost in done.stdout.splitlines()[0], done.stdout
            assert not re.search(rf"are in sync|: in sync|0 offline|\b({first}|{second}) +(is )?up",
                                 done.stdout), done.stdout
        listed = run(address, "topic", "list")
        assert lost in listed.stderr and re.search(r"orders +3 +3 +unknown", listed.stdout), listed
    check()  # The node may still have its lease, and may still lead the quorum.
    until(lambda: "majority" in probe(cluster, left, "readyz")[1])
    assert [probe(cluster, left, path)[0] for path in ("readyz", "livez")] == [503, 200]
    assert api.get("topics/orders")["state"] == "unknown"
    check()


def test_a_node_that_only_votes_shows_the_troubles_of_others(tmp_path):
    port, nodes = port_block(), []
    voters = ",".join(f"{n}@127.0.0.1:{port + 1000 + n}" for n in (1, 2, 3))

    def status(node):
        return run_program("cluster", "status", tmp_path / f"{node}.properties").stdout
    try:
        for node in 1, 2, 3, 4, 5:
            clients = f"PLAINTEXT://127.0.0.1:{port + node}," * (node > 3)
            (tmp_path / f"{node}.properties").write_text(
                f"node.id={node}\nprocess.roles={'broker' if clients else 'controller'}\n"
                f"listeners={clients}CONTROLLER://127.0.0.1:{port + 1000 + node}\n"
                f"controller.quorum.voters={voters}\nlog.dirs={tmp_path}/{node}\n"
                + f"advertised.listeners=PLAINTEXT://127.0.0.1:{port + 4}\n" * (node > 3))
            nodes.append(subprocess.Popen([BINARY, "server", tmp_path / f"{node}.properties"]))
        for node in 1, 2, 3:
            until(lambda: "brokers 5 and 4 both advertise" in status(node))
        until(lambda: re.findall(r"^broker (\d)", status(1), re.M) == ["4", "5"])
        nodes[4].send_signal(signal.SIGKILL)
        for node in 1, 2, 3:
            until(lambda: "topics" in (text := status(node)) and "both advertise" not in text)
    finally:
        for process in nodes:
            process.kill()
            process.wait()


def test_sync_times_are_a_histogram(make_cluster):
    cluster = make_cluster(1)
    cluster.create_topic("orders", 1, 1)
    name, folder = "millrace_log_dir_sync_seconds", str(cluster.data(1))
    before = value(scrape(cluster, 1), f"{name}_count", dir=folder)
    assert run(cluster.address(1), "produce", "orders", input="a\n").returncode == 0
    found = scrape(cluster, 1)
    count = value(found, f"{name}_count", dir=folder)
    assert value(found, f"{name}_bucket", dir=folder, le="+Inf") == count > before
    assert value(found, "millrace_broker_demoted", broker="1") == 0


def test_a_bundle_has_no_secrets_and_no_records(make_cluster, tmp_path):
    cluster = make_cluster(0)
    cluster.settings.update({
        "create.users": "SCRAM-SHA-512=[name=alice,password=planted-1]",
        "delegation.token.secret.key": "planted-2-planted-2-planted-2-planted-2",
        "ssl.key.password": "planted-3", "my.plugin.token": "planted-4",
        "sasl.oauthbearer.expected.issuer": f"https://me:planted/5@{cluster.address(1)}/a?planted"})
    address, bundle = cluster.up(1).address(1), tmp_path / "bundle.txt"
    cluster.create_topic("orders", 1, 1, retention_ms="123456")
    assert run(address, "produce", "orders", input="planted-6\n").returncode == 0
    done = run(address, "doctor", "--bundle", bundle, "-X", "sasl.password=planted-7")
    text = bundle.read_text()
    assert "wrote" in done.stderr and "planted" not in text and "missing:" not in text
    for part in ("ok    broker 1 answers", "software  millrace ", "quorum    leader 1",
                 "ssl.key.password=[hidden]", f"https://[hidden]@{address}/a?[hidden]",
                 "orders-0 leader=1", "orders: retention.ms=123456", "its process has started"):
        assert part in text
    assert bundle.stat().st_mode & 0o077 == 0
    again = run(address, "doctor", "--bundle", bundle)
    assert again.returncode == 1 and "File exists" in again.stderr and bundle.read_text() == text
    cluster.stop(1)
    assert run(address, "doctor", "--bundle", tmp_path / "down").returncode == 3
    assert "Connection refused" in (tmp_path / "down").read_text()


def test_causes_need_the_right_to_describe_the_cluster(make_cluster, tmp_path, monkeypatch):
    cluster = make_cluster(0, create_users="SCRAM-SHA-512=[name=alice,password=secret]")
    cluster.up(3, secure=True)
    admin = ["-F", next(cluster.dir.rglob("admin.properties"))]
    alice = ["--user", "alice", "--ca", next(cluster.dir.rglob("authority.pem"))]
    monkeypatch.setenv("MILLRACE_PASSWORD", "secret")
    for words in ("topic create orders -r 3", "topic create payroll",
                  "acl allow alice describe --topic orders"):
        done = run(cluster.address(1), *words.split(), *admin)
        assert done.returncode == 0, done.stderr
    cluster.kill(3)
    told(cluster.address(1), ["why", "topic", "orders", *admin], " node 3 at ")
    address, bundle = f"127.0.0.1:{cluster.port + 1500}", tmp_path / "bundle.txt"
    for words in ["why", "topic", "orders"], ["cluster", "status"], ["doctor", "--bundle", bundle]:
        shown = run(address, *words, *alice).stdout
        assert shown and " node 3 at " not in shown
    text = bundle.read_text()
    assert "orders-0" in text and "missing: status: CLUSTER_AUTHORIZATION_FAILED" in text
    assert not re.search(f"payroll| node 3 at |{re.escape(str(cluster.dir))}", text)
