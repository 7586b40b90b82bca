"""A broker has not learned that it has lost its roles, because it is cut off or cannot store the
metadata. Clients that stay with the first broker that answers must be sent to the others.

newcomers.py and last_machine.py in tests/harms have the clients themselves.
"""
import subprocess
import time

import pytest

from millrace_cluster import until
from model import MODEL
from raw import api, groups
from raw.records import batch
from raw.wire import Closed

LEADER_NOT_AVAILABLE, NOT_LEADER = 5, 6
SESSION_S, STEP_S = 1.5, 0.1
BATCHES = 20
OLD, NEWS = b"written before", b"written afterwards"


def cut_off(cluster, node, on):
    for other in set(cluster.ids()) - {node}:
        MODEL.links[node][other].is_cut = MODEL.links[other][node].is_cut = on


def fill(cluster, node, on):
    cluster.disk(node).capacity_bytes = 1 if on else cluster.disk(node % 3 + 1).capacity_bytes


@pytest.fixture
def settings():
    return {"auto_create_topics_enable": "true"}


@pytest.fixture(params=[cut_off, fill])
def harm(request):
    return request.param


def leave_behind(cluster, harm):
    node, other = sorted(set(cluster.ids()) - {cluster.controller()})
    cluster.create_on("t", [node, other], min_insync_replicas="1")
    cluster.write("t", [OLD])
    harm(cluster, node, True)
    until(lambda: "clients reason=no_lease" in cluster.log(node), what="its fence")
    with cluster.connect(other) as conn:
        until(lambda: api.produce(conn, "t", batch([NEWS])).error == 0, what="another leader")
    return node


@pytest.fixture
def behind(cluster, harm):
    return leave_behind(cluster, harm)


def closed_after_s(conn, ask):
    began_at = time.monotonic()
    with pytest.raises(Closed):
        for _ in range(100):
            ask(conn)
            time.sleep(STEP_S)
    return time.monotonic() - began_at


@pytest.mark.parametrize("ask, sessions", [
    pytest.param(lambda conn: api.produce(conn, "t", batch([b"refused"])), 1, id="produce"),
    pytest.param(lambda conn: api.fetch(conn, [("t", 0, 1)]), 1, id="fetch"),
    pytest.param(lambda conn: api.list_offsets(conn, "t", -1), 1, id="offsets"),
    pytest.param(lambda conn: groups.find_coordinator(conn, "group"), 1, id="coordinator"),
    pytest.param(lambda conn: api.delete_records(conn, "t", 0), 1, id="change"),
    pytest.param(lambda conn: api.metadata(conn, ["t"]), 2, id="metadata"),
    pytest.param(lambda conn: api.describe_topic(conn, "t"), 2, id="description"),
    pytest.param(api.init_producer_id, 0, id="producer_id")])
def test_it_closes_a_connection_that_depends_on_its_metadata(cluster, behind, ask, sessions):
    with cluster.connect(behind) as conn:
        assert closed_after_s(conn, ask) == pytest.approx(sessions * SESSION_S, abs=2 * STEP_S)


def test_it_leaves_an_unknown_topic_to_the_others(cluster, behind):
    with cluster.connect(behind) as conn:
        answer = api.metadata(conn, ["new"], auto_create=True)
        described = api.describe_topic(conn, "new")
    assert [topic.error for topic in (*answer.topics, described)] == [LEADER_NOT_AVAILABLE] * 2


def test_it_keeps_connections_again_when_it_is_back(cluster, harm, behind):
    with cluster.connect(behind) as conn:
        harm(cluster, behind, False)
        cluster.await_isr("t", 2)
        time.sleep(2 * SESSION_S)
        assert api.metadata(conn, ["t"]).topics[0].error == 0
        assert api.init_producer_id(conn).error == 0


def test_a_consumer_that_has_got_records_keeps_its_connection(cluster):
    with cluster.connect(leave_behind(cluster, cut_off)) as conn:
        assert OLD in api.fetch(conn, [("t", 0, 0)]).partitions[0].records
        for _ in range(3):
            time.sleep(2 * SESSION_S)
            assert api.fetch(conn, [("t", 0, 1)]).partitions[0].error == NOT_LEADER


def test_javas_consumer_is_sent_away_even_then(cluster):
    with cluster.connect(leave_behind(cluster, cut_off)) as conn:
        api.api_versions(conn, 3, name="apache-kafka-java")
        assert closed_after_s(conn, lambda conn: api.fetch(conn, [("t", 0, 0)])) < 2 * SESSION_S


def test_commands_read_from_the_last_machine_without_waiting_for_the_others(cluster):
    """One partition is at its end, so `consume` looks for a newer leader all the time."""
    def run(*words):
        began_at = time.monotonic()
        done = subprocess.run([cluster.binary, *words, "-b", cluster.address(1)],
                              capture_output=True, check=False)
        return done, time.monotonic() - began_at

    cluster.create_on("t", [1, 2, 3], [1, 2, 3])
    for _ in range(BATCHES):
        cluster.write("t", [b"x" * 900_000])
    for node in 2, 3:
        MODEL.hosts[node].is_off = True
    until(lambda: "clients reason=no_lease" in cluster.log(1), what="the end of its lease")
    done, took_s = run("consume", "t", "--format", "%o\n", "--timeout", "300")
    assert len(done.stdout.split()) == BATCHES and took_s < 2
    done, took_s = run("consume", "mistyped")
    assert b"its metadata may be old" in done.stderr and took_s < 1


@pytest.mark.parametrize("heartbeat_ms", [250, 2000])
def test_a_broker_whose_peers_have_ended_closes_nothing(make_cluster, heartbeat_ms):
    cluster = make_cluster(3, broker_heartbeat_interval_ms=heartbeat_ms)
    cluster.create_on("t", [1, 2, 3])
    for node in 2, 3:
        cluster.kill(node)
    with cluster.connect(1) as conn:
        time.sleep(5 * SESSION_S)
        assert api.produce(conn, "t", batch([b"refused"])).error == NOT_LEADER
        assert api.metadata(conn, ["t"]).topics[0].error == 0
        assert api.list_offsets(conn, "t", -2).error == 0


def test_a_broker_that_was_paused_closes_nothing_before_it_has_asked_the_controller(cluster):
    node = min(set(cluster.ids()) - {cluster.controller()})
    cluster.create_on("t", [1, 2, 3])
    with cluster.connect(node) as conn:
        for _ in range(3):
            time.sleep(SESSION_S)
            cluster.pause(node)
            time.sleep(3 * SESSION_S)
            cluster.resume(node)
            cluster.await_isr("t", 3)
            assert api.metadata(conn, ["t"]).topics[0].error == 0


def test_a_broker_whose_peers_stand_still_closes_nothing_even_if_it_seldom_pings_them(cluster):
    """It does so every 10 s while the cluster has no topic."""
    time.sleep(12)
    with cluster.connect(1) as conn:
        assert api.metadata(conn, []).topics == []
        for node in 2, 3:
            cluster.pause(node)
        time.sleep(5 * SESSION_S)
        assert api.metadata(conn, []).topics == []
    for node in 2, 3:
        cluster.resume(node)


def test_commands_reach_it_but_read_and_write_through_the_others(cluster, behind, tmp_path):
    def output(*words):
        return subprocess.run([cluster.binary, *words, "-b", cluster.address(behind)], check=True,
                              stdout=subprocess.PIPE, timeout=10).stdout

    assert output("config", "get", "broker", str(behind))
    (tmp_path / "record").write_text("a line")
    output("produce", "t", str(tmp_path / "record"))
    assert output("consume", "t", "--exit").splitlines() == [OLD, NEWS, b"a line"]


def test_a_command_that_reads_there_goes_on_with_the_next_leader(cluster):
    node, other = 1, 2  # after a lost connection, a command tries the lowest id first
    cluster.create_on("t", [node, other], min_insync_replicas="1")
    with subprocess.Popen([cluster.binary, "consume", "t", "--count", "1", "--timeout", "15000",
                           "-b", cluster.address(node)], stdout=subprocess.PIPE) as reader:
        time.sleep(SESSION_S)
        cut_off(cluster, node, True)
        with cluster.connect(other) as conn:
            until(lambda: api.produce(conn, "t", batch([NEWS])).error == 0, what="another leader")
        assert reader.communicate()[0].splitlines() == [NEWS]
