"""What a node tells about faults, and to whom. tests/world/stories has more causes."""
import re
import signal
import subprocess

import pytest
from commands import BINARY, run_at, run_program, told
from metrics import scrape, value
from millrace_cluster import until
from ports import port_block

pytestmark = pytest.mark.production  # nodes are demoted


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
    assert run_at(cluster.address(1), "produce", "orders", input="a\n").returncode == 0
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
    assert run_at(address, "produce", "orders", input="planted-6\n").returncode == 0
    done = run_at(address, "doctor", "--bundle", bundle, "-X", "sasl.password=planted-7")
    text = bundle.read_text()
    assert "wrote" in done.stderr and "planted" not in text and "missing:" not in text
    for part in ("ok    broker 1 answers", "software  millrace ", "quorum    leader 1",
                 "ssl.key.password=[hidden]", f"https://[hidden]@{address}/a?[hidden]",
                 "orders-0 leader=1", "orders: retention.ms=123456", "its process has started"):
        assert part in text
    assert bundle.stat().st_mode & 0o077 == 0
    again = run_at(address, "doctor", "--bundle", bundle)
    assert again.returncode == 1 and "File exists" in again.stderr and bundle.read_text() == text
    cluster.stop(1)
    assert run_at(address, "doctor", "--bundle", tmp_path / "down").returncode == 3
    assert "Connection refused" in (tmp_path / "down").read_text()


def test_causes_need_the_right_to_describe_the_cluster(make_cluster, tmp_path, monkeypatch):
    cluster = make_cluster(0, create_users="SCRAM-SHA-512=[name=alice,password=secret]")
    cluster.up(3, secure=True)
    admin = ["-F", next(cluster.dir.rglob("admin.properties"))]
    alice = ["--user", "alice", "--ca", next(cluster.dir.rglob("authority.pem"))]
    monkeypatch.setenv("MILLRACE_PASSWORD", "secret")
    for words in ("topic create orders -r 3", "topic create payroll",
                  "acl allow alice describe --topic orders"):
        done = run_at(cluster.address(1), *words.split(), *admin)
        assert done.returncode == 0, done.stderr
    cluster.kill(3)
    told(cluster.address(1), ["why", "topic", "orders", *admin], " node 3 at ")
    address, bundle = f"127.0.0.1:{cluster.port + 1500}", tmp_path / "bundle.txt"
    for words in ["why", "topic", "orders"], ["cluster", "status"], ["doctor", "--bundle", bundle]:
        shown = run_at(address, *words, *alice).stdout
        assert shown and " node 3 at " not in shown
    text = bundle.read_text()
    assert "orders-0" in text and "missing: status: CLUSTER_AUTHORIZATION_FAILED" in text
    assert not re.search(f"payroll| node 3 at |{re.escape(str(cluster.dir))}", text)
