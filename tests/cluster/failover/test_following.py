"""Responses to a follower whose fetches race with changes on the leader."""
import contextlib
import itertools
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import socketserver
import threading
import time

import pytest
from load import Load, check_history, read_all
from messages import ask
from metrics import scrape, value
from millrace_cluster import until
from raw import api, records, wire

VERSION = 12


def is_asleep(pid):
    """Returns True if all threads of the process sleep."""
    return all(stat.read_text().rpartition(")")[2].split()[0] == "S"
               for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"))


def test_follower_keeps_its_session_when_news_and_its_next_request_meet(make_cluster):
    """A follower sends its next fetch while the previous one waits and has just been woken. That
    one must not fail: the follower would back off for 50 ms, and delay acks=all as well."""
    cluster = make_cluster(3, num_network_threads=1)
    topic = cluster.create_topic("following")
    leader = cluster.leader(topic)
    follower = next(n for n in cluster.ids() if n != leader)
    cluster.stop(follower)  # this test acts as that follower
    cluster.await_isr(topic, 2)

    with cluster.connect(leader) as conn, cluster.connect(leader) as producer:
        conn.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

        def ask(partitions, session, max_wait_ms):
            return conn.send(wire.FETCH, VERSION, api.fetch_body(
                partitions, VERSION, replica=follower, session=session, max_wait_ms=max_wait_ms))

        def answer(sent):
            return api.read_fetch(conn.receive(wire.FETCH, VERSION, sent), VERSION)

        session = answer(ask([(topic, 0, 0)], (0, 0), 0)).session
        assert session != 0
        waiting = ask([], (session, 1), 10000)
        api.metadata(producer, [topic])  # there is one thread, so the fetch is waiting by now
        # When the leader resumes, it must see the record first and then the next fetch. It checks
        # the most recently active connection first, so its threads must have gone to sleep.
        until(lambda: is_asleep(cluster.pid(leader)), what="a leader without work")
        os.kill(cluster.pid(leader), signal.SIGSTOP)
        produced = producer.send(wire.PRODUCE, 7, api.produce_body(topic, records.batch([b"a"]), 7,
                                                                   acks=1))
        following = ask([], (session, 2), 0)
        os.kill(cluster.pid(leader), signal.SIGCONT)
        producer.receive(wire.PRODUCE, 7, produced)
        first, second = answer(waiting), answer(following)
    assert (first.error, second.error) == (0, 0)
    assert b"a" in first.partitions[0].records


def test_a_record_that_is_too_small_for_a_follower_does_not_wake_it_again_and_again(make_cluster):
    cluster = make_cluster(3)
    topic = cluster.create_topic("small")
    leader = cluster.leader(topic)
    follower = next(n for n in cluster.ids() if n != leader)
    cluster.stop(follower)  # this test acts as that follower
    cluster.await_isr(topic, 2)
    with cluster.connect(leader) as conn:
        def fetched(**fields):
            part, = api.fetch(conn, [(topic, 0, 0)], VERSION, max_wait_ms=200, **fields).partitions
            assert part.error == 0
            return part.records

        def reads():
            return value(scrape(cluster, leader),
                         "kafka_server_brokertopicmetrics_totalfetchrequests_total")

        assert api.produce(conn, topic, records.batch([b"value"])).error == 0
        assert b"value" in fetched(replica=follower, partition_max_bytes=1)
        assert b"value" in fetched(partition_max_bytes=0)  # a consumer, as in Kafka
        before = reads()
        assert b"value" in fetched(replica=follower, min_bytes=10_000)
        assert reads() - before < 50


def test_empty_replica_begins_where_its_leader_does(make_cluster):
    """The oldest records are deleted everywhere, and a node gets a new disk. The offset that it
    fetches no longer exists, so it must learn the leader's log start offset."""
    cluster = make_cluster(3)
    topic = cluster.create_topic("shortened", min_insync_replicas="2")
    with cluster.connect(cluster.leader(topic)) as conn:
        for _ in range(3):
            assert api.produce(conn, topic, records.batch([b"old", b"new"])).error == 0
        assert api.delete_records(conn, topic, 3) == (3, 0)
    replaced = next(n for n in cluster.ids() if n != cluster.leader(topic))
    cluster.kill(replaced)
    shutil.rmtree(cluster.data(replaced))
    cluster.start(replaced)
    cluster.await_isr(topic, 3)
    assert f"starting over topic={topic}" in cluster.log(replaced)


def test_batches_that_fill_the_request_memory_are_not_in_the_followers_way(make_cluster):
    """The batches wait for the followers, so the leader must still read their fetches. The
    followers are paused until queued.max.request.bytes is used up."""
    cluster = make_cluster(3, queued_max_request_bytes=1 << 20)
    topic = cluster.create_topic("large", min_insync_replicas="2")
    leader = cluster.leader(topic)
    followers = [n for n in cluster.ids() if n != leader]
    for follower in followers:
        cluster.pause(follower)

    def body(size):
        return api.produce_body(topic, records.batch([bytes(size)]), 7)

    around = len(wire.request_frame(wire.PRODUCE, 7, 0, "raw", body(100_000))) - 100_000
    sizes = [150_000 - around] * 6 + [(1 << 20) - 6 * 150_000 - around - 10]
    conns = [cluster.connect(leader) for _ in sizes]
    sent = [conn.send(wire.PRODUCE, 7, body(size)) for conn, size in zip(conns, sizes)]
    time.sleep(1)  # there is no signal for when the last batch was read
    for follower in followers:
        cluster.resume(follower)
    for conn, number in zip(conns, sent):
        assert api.read_produce(conn.receive(wire.PRODUCE, 7, number), 7).error == 0
        conn.close()


def test_a_follower_that_only_its_leader_throttles_catches_up(make_cluster):
    """Its request waits at the leader, although the partition has records for it."""
    cluster = make_cluster(3)
    topic = cluster.create_topic("slow", leader_replication_throttled_replicas="*")
    leader = cluster.leader(topic)
    follower = next(n for n in cluster.ids() if n != leader)
    rate = {"name": "leader.replication.throttled.rate", "config_operation": 0, "value": "1000000"}
    with cluster.connect(leader) as conn:
        answer = ask(conn, "IncrementalAlterConfigs", 1, resources=[
            {"resource_type": 4, "resource_name": str(leader), "configs": [rate]}])
        assert answer["responses"][0]["error_code"] == 0
        cluster.stop(follower)
        for _ in range(8):
            assert api.produce(conn, topic, records.batch([bytes(500_000)])).error == 0
    cluster.start(follower)
    cluster.await_isr(topic, 3)


class Bulk(Load):
    """Large records."""

    @staticmethod
    def text(number):
        return f"{number:20000}"


def test_followers_get_each_record_once(make_cluster):
    """A follower's second request leaves before the answer to its first one has come. If a record
    were left out of both, the follower would wait longer than the test."""
    cluster = make_cluster(3, replica_fetch_wait_max_ms=200_000, replica_lag_time_max_ms=300_000)
    partitions = 60
    topic = cluster.create_topic("once", partitions)

    def counted(name):
        return sum(value(scrape(cluster, node), f"kafka_server_brokertopicmetrics_{name}_total")
                   for node in cluster.ids())

    with Bulk(cluster.bootstrap(), topic, partitions, rate=2000) as load:
        until(lambda: load.sent > 2000, 60, "records")
    assert len(load.acks) == load.sent
    assert counted("replicationbytesout") / counted("bytesin") == pytest.approx(2, abs=0.02)


def test_many_backlogs_lose_nothing_when_their_leader_dies(make_cluster):
    """Node 3 finds many backlogs, and its one thread syncs each by itself."""
    cluster = make_cluster(3, num_flush_threads=1, log_journal_bytes=0)
    partitions = 120
    topic = cluster.create_topic("backlogs", partitions, min_insync_replicas="2")
    cluster.stop(3)
    with Bulk(cluster.bootstrap(), topic, partitions, rate=300, linger_ms=1000) as load:
        until(lambda: len(load.acks) > 4 * partitions, 60, "a backlog")
        cluster.start(3)
        load.await_acks(time.monotonic(), 60)
        cluster.kill(1)
        load.await_acks(time.monotonic(), 60)
    assert len(load.acks) == load.sent
    check_history(load.acks, read_all(cluster.bootstrap(), topic, partitions))


def writing_threads(cluster, node, load):
    """Returns the network threads that write files while 300 more records are acknowledged."""
    def written():
        found = {}
        for task in pathlib.Path(f"/proc/{cluster.pid(node)}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if (task / "comm").read_text().startswith("net-"):
                    found[task.name] = int((task / "io").read_text().split()[3])
        return found

    before, acks = written(), len(load.acks)
    until(lambda: len(load.acks) > acks + 300, 60, "records")
    return [task for task, count in written().items() if count - before[task] > 300_000]


@pytest.mark.skipif(not os.path.exists("/proc/self/io"), reason="this kernel counts no writes")
def test_num_replica_fetchers_spreads_one_leader_over_threads_and_changes_under_load(make_cluster):
    cluster = make_cluster(3, num_network_threads=4)
    partitions = 40
    with cluster.connect(1) as conn:
        spec = api.topic_spec("lanes", -1, -1, [(p, [1, 2, 3]) for p in range(partitions)])
        assert api.create_topics(conn, [spec])["lanes"].error == 0
        with Bulk(cluster.bootstrap(), "lanes", partitions, rate=300) as load:
            for lanes in 2, 1, 2:
                change = {"name": "num.replica.fetchers", "config_operation": 0,
                          "value": str(lanes)}
                answer = ask(conn, "IncrementalAlterConfigs", 1, resources=[
                    {"resource_type": 4, "resource_name": "", "configs": [change]}])
                assert answer["responses"][0]["error_code"] == 0
                until(lambda n=lanes: len(writing_threads(cluster, 3, load)) == n, 20,
                      f"{lanes} threads that write")
    assert len(load.acks) == load.sent
    cluster.await_isr("lanes", 3)
    cluster.kill(1)
    check_history(load.acks, read_all(cluster.bootstrap(), "lanes", partitions))


class LosingRelay(socketserver.BaseRequestHandler):
    """Stands before a broker, and ends each connection whose answer has the word LOST."""
    LOST = b"never-arrives"

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.broker) as broker:
            other = {broker: self.request, self.request: broker}
            while True:
                for end in select.select(list(other), [], [])[0]:
                    data = end.recv(1 << 16)
                    if not data or self.LOST in data:
                        return
                    other[end].sendall(data)


@pytest.fixture
def relay():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), LosingRelay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield server
        server.shutdown()


def test_no_idle_connection_or_new_image_hides_that_one_gets_no_records(make_cluster, relay):
    cluster = make_cluster(3, num_replica_fetchers=2, replica_fetch_wait_max_ms=100)
    relay.broker = "127.0.0.1", cluster.port
    cluster.stop(1)
    cluster.settings["advertised.listeners"] = f"PLAINTEXT://127.0.0.1:{relay.server_address[1]}"
    cluster.start(1)
    with cluster.connect(1) as conn:
        spec = api.topic_spec("lanes", -1, -1, [(p, [1, 2]) for p in range(20)])
        assert api.create_topics(conn, [spec])["lanes"].error == 0
        batch = records.batch([LosingRelay.LOST * 10])
        until(lambda: api.produce(conn, "lanes", batch, acks=1).error == 0)
        numbers = itertools.count(1)

        def is_reported():
            change = {"name": "segment.jitter.ms", "config_operation": 0,
                      "value": str(next(numbers))}
            ask(conn, "IncrementalAlterConfigs", 1, resources=[
                {"resource_type": 2, "resource_name": "lanes", "configs": [change]}])
            return re.search("a trouble lasts.*kind=fetch peer=1", cluster.log(2))
        until(is_reported, 20, "a warning")
