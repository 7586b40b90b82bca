"""deploy/cluster: every command does what its help says, keeps its timeout, and reports errors."""
import json
import pathlib
import re
import subprocess
import time

import pytest

from certificates import openssl
from millrace_cluster import SCRIPT, ScriptFailed, until
from raw import api

pytestmark = pytest.mark.production  # the script as people run it


@pytest.fixture
def empty(make_cluster):
    """A cluster that is not up yet."""
    return make_cluster(0)


def running(pid):
    try:
        stat = pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False
    return stat.rsplit(")", 1)[1].split()[0] not in "ZX"


def test_help_names_every_command():
    text = subprocess.run([SCRIPT, "--help"], capture_output=True, text=True, check=True).stdout
    for command in ("up", "down", "status", "kill", "stop", "start", "pause", "resume", "add",
                    "remove", "bootstrap", "pid", "logs", "--wipe", "--set", "--dir", "--port"):
        assert command in text, command


def test_up_returns_when_clients_can_be_served(empty):
    said = empty.run("up")
    assert empty.ids() == [1, 2, 3], "three nodes unless told otherwise"
    assert empty.bootstrap() in said and empty.run("bootstrap") == empty.bootstrap()
    for node in empty.ids():
        assert set(empty.metadata(node).brokers) == {1, 2, 3}
    with empty.connect(2) as conn:
        assert api.create_topics(conn, [api.topic_spec("at-once", 3, 3)])["at-once"].error == 0


def test_up_again_is_harmless_and_starts_what_is_down(shared):
    pids = [shared.pid(node) for node in shared.ids()]
    shared.run("kill", 2)
    shared.run("up")
    after = [shared.pid(node) for node in shared.ids()]
    assert (after[0], after[2]) == (pids[0], pids[2])
    assert after[1] not in (None, pids[1])
    with pytest.raises(ScriptFailed, match="has 3 nodes.*add"):
        shared.run("up", 4)


def test_up_tells_the_last_log_lines_of_a_node_that_ends(empty):
    empty.wanted_down = {1, 2, 3}
    with pytest.raises(ScriptFailed) as failed:
        empty.run("--set", "log.level=LOUD", "up")
    assert "a node ended while it was starting" in str(failed.value)
    assert 'key=log.level value="LOUD"' in str(failed.value)


def test_a_cluster_on_the_ports_of_another_starts_no_node(shared, tmp_path):
    def second(*words):
        return subprocess.run([SCRIPT, "--dir", tmp_path, "--port", str(shared.port), *words],
                              capture_output=True, text=True, check=False)

    def refused(*words):
        assert f"cannot listen on port {shared.port}" in second(*words).stderr
        assert not list(tmp_path.glob("node-*")), "a fourth node would join the first cluster"

    try:
        refused("up", "4")
        (tmp_path / "cluster.json").write_text(
            json.dumps({"port": shared.port, "voters": [1, 2, 3], "nodes": [1, 2, 3, 4]}))
        refused("start", "4")
        refused("add")
    finally:
        second("down", "--wipe")


def test_up_gives_up_after_its_timeout_and_says_who(shared):
    shared.stop(1)
    shared.stop(2)
    shared.pause(3)  # the two others cannot see all three
    begin = time.monotonic()
    with pytest.raises(ScriptFailed, match=r"not ready after 2 s[\s\S]*node 3 \(paused\)"):
        shared.run("--timeout", 2, "up")
    assert time.monotonic() - begin < 60, "it waited as long as without --timeout"
    shared.resume(3)
    shared.up_again()


def test_status_tells_what_runs_and_fails_when_not_all_is_well(shared):
    shared.create_topic("told", 4)
    said = shared.run("status")
    assert len(re.findall(r"^node \d  running  voter", said, re.M)) == 3
    assert re.search(r"controller [123]  registered \[1, 2, 3\]  topics \d+  partitions \d+", said)
    assert "without leader 0  under-replicated 0" in said
    shared.kill(2)
    shared.pause(3)
    with pytest.raises(ScriptFailed) as failed:
        shared.run("status")
    assert re.search(r"^node 2  stopped", str(failed.value), re.M)
    assert re.search(r"^node 3  paused", str(failed.value), re.M)
    shared.resume(3)
    shared.start(2)
    shared.await_isr("told", 3)


def test_kill_stop_and_start_do_it_to_that_node_alone(shared):
    pids = {node: shared.pid(node) for node in shared.ids()}
    shared.kill(1)
    assert not running(pids[1]) and running(pids[2]) and running(pids[3])
    with pytest.raises(ScriptFailed, match="node 1 is not running"):
        shared.run("kill", 1)
    shared.start(1)
    assert 1 in shared.metadata(1).brokers, "start returns when it is registered"
    with pytest.raises(ScriptFailed, match="node 1 is running already"):
        shared.run("start", 1)
    shared.stop(2)
    assert not running(pids[2]) and "stopped node_id=2" in shared.log(2)
    shared.run("stop", 2)  # stopping a stopped node is no error
    with pytest.raises(ScriptFailed, match="no node 7"):
        shared.run("kill", 7)
    shared.start(2)


def test_logs_and_pid_print_what_they_name(shared):
    assert "started node_id=3" in shared.run("logs", 3)
    command = pathlib.Path(f"/proc/{shared.run('pid', 3)}/cmdline").read_bytes().split(b"\0")
    assert command[1] == b"server"


def test_set_reaches_every_node_and_is_kept_for_later_starts(make_cluster):
    cluster = make_cluster(3, num_partitions="7")
    cluster.settings.clear()
    cluster.kill(1)
    cluster.start(1)
    for node in cluster.ids():
        name = f"auto-{node}"
        with cluster.connect(node) as conn:
            api.metadata(conn, [name], 4, auto_create=True)
        assert until(lambda n=name: len(cluster.seen_by(1, n)) == 7)


def test_removed_node_gives_everything_away_and_is_gone(make_cluster):
    cluster = make_cluster(4)
    topic = cluster.create_topic("moves", 8)
    cluster.wanted_down.add(2)  # it is also a voter
    assert "unregistered" in cluster.run("remove", 2)
    assert cluster.ids() == [1, 3, 4]
    cluster.await_isr(topic, 3)
    assert "registered [1, 3, 4]" in cluster.run("status")
    with pytest.raises(ScriptFailed, match="there are only 2 brokers for them"):
        cluster.run("remove", 4)
    cluster.run("down")
    cluster.run("up")
    assert cluster.run("add") == "5", "an id that went does not come back"
    cluster.await_isr(topic, 3)


def test_down_ends_all_and_up_brings_the_same_cluster_back(shared):
    topic = shared.create_topic("kept")
    shared.write(topic, [b"kept"])
    identity = shared.metadata(1).cluster_id
    pids = [shared.pid(node) for node in shared.ids()]
    shared.run("down")
    assert not any(map(running, pids))
    shared.run("down")  # harmless
    shared.run("up")
    assert shared.metadata(2).cluster_id == identity
    with shared.connect(shared.leader(topic)) as conn:
        until(lambda: api.list_offsets(conn, topic, -1).offset == 1, what="the record")


def test_down_wipe_leaves_nothing_of_the_cluster(shared):
    identity = shared.metadata(1).cluster_id
    shared.run("down", "--wipe")
    assert shared.ids() == []
    shared.run("up")
    assert shared.metadata(1).cluster_id != identity


def test_signals_only_what_it_started(shared):
    """If a pid file names another process, that process gets no signal."""
    other = subprocess.Popen(["sleep", "60"])
    try:
        shared.kill(1)
        (shared.dir / "node-1" / "pid").write_text(f"{other.pid} 1\n")
        with pytest.raises(ScriptFailed, match="node 1 is not running"):
            shared.run("kill", 1)
        shared.run("down")
        assert other.poll() is None
    finally:
        other.kill()
        other.wait()
    shared.up_again()


def test_state_stays_in_the_folder_it_was_given(shared):
    assert {p.name for p in shared.dir.iterdir()} == {
        "cluster.json", "lock", "node-1", "node-2", "node-3"}


def test_two_clusters_do_not_disturb_each_other(make_cluster):
    first, second = make_cluster(1), make_cluster(1)
    assert first.metadata(1).cluster_id != second.metadata(1).cluster_id
    first.run("down")
    first.wanted_down.add(1)
    assert running(second.pid(1)) and second.metadata(1).brokers


def test_the_certificates_pass_the_strict_checks_of_python(empty):
    folder = empty.up(1, secure=True).dir / "certificates"
    openssl("verify", "-x509_strict", "-CAfile", folder / "authority.pem", folder / "node-1.pem")


def test_an_authority_that_names_no_key_usage_still_serves(empty):
    """Former releases have made such ones."""
    folder = empty.dir / "certificates"
    folder.mkdir(parents=True)
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-subj", "/CN=authority", "-keyout", folder / "authority.key",
            "-out", folder / "authority.pem")
    before = (folder / "authority.pem").read_text()
    empty.run("--secure", "up", 1)
    assert (folder / "authority.pem").read_text() == before
