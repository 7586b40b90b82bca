"""A large request moves its connection to a side thread. The client does not notice that."""
import socket
import struct

import pytest

from guarded import acl, create_acls
from messages import APIS, ask, encode
from metrics import scrape, value
from millrace_cluster import until
from raw import api, wire
from raw.records import batch
from watched import watched_node

FETCH = APIS["Fetch"].key
LARGE = api.fetch_body([("quiet", 0, 0)] * 10_000)


@pytest.fixture(scope="module")
def watched(request):
    for made in watched_node(request, num_network_threads=1, queued_max_request_bytes=1 << 20):
        with made.node.as_user("admin") as admin:
            create_acls(admin, acl("alice", "ALL", "TOPIC", "*"))
            ask(admin, "CreateTopics", 7, timeout_ms=30000, topics=[
                {"name": name, "num_partitions": 1, "replication_factor": 1}
                for name in ("quiet", "busy")])
            until(lambda: api.produce(admin, "busy", batch([b"x"])).error == 0)
        yield made


def charged(watched):
    return value(scrape(watched.cluster, 1), "millrace_client_memory_bytes") or 0


def wait_for_records(conn, topic, offset):
    return conn.send(FETCH, 4, api.fetch_body([(topic, 0, offset)], 4, 600000))


@pytest.mark.parametrize("listener", ["SASL_PLAINTEXT", "SASL_SSL"])
def test_it_waits_for_the_requests_before_it_and_those_behind_it_follow(watched, listener):
    with watched.node.as_user("alice", listener) as conn, watched.node.as_user("admin") as other:
        first = api.produce(other, "busy", batch([b"x"])).base_offset
        waiting = wait_for_records(conn, "busy", first + 1)
        large = conn.send(APIS["Produce"].key, 7, encode("Produce", 7, {
            "acks": 1, "timeout_ms": 30000, "topic_data": [{"name": "busy", "partition_data": [
                {"index": n, "records": batch([b"large"])} for n in range(3000)]}]}))
        small = conn.send(APIS["Produce"].key, 7, api.produce_body("busy", batch([b"small"])))
        until(lambda: charged(watched) > 200_000, what="the charge for the waiting frame")
        # It does not hold queued.max.request.bytes meanwhile.
        assert api.produce(other, "busy", batch([bytes(900_000)])).base_offset == first + 1
        conn.receive(FETCH, 4, waiting)
        assert conn.receive(APIS["Produce"].key, 7, large).data
        answer = api.read_produce(conn.receive(APIS["Produce"].key, 7, small), 7)
        assert answer.base_offset == first + 3


@pytest.mark.parametrize("count, size", [(1, 100_000_000), (100, 1_000_000)])
def test_compressed_records_count_by_their_size_after_decompression(watched, count, size):
    small, packed = batch([b"x" * 1000], codec=1), batch([bytes(size)], codec=1)
    with watched.node.as_user("alice") as conn:
        first = api.produce(conn, "busy", small).base_offset
        shared_s, all_s = watched.thread_cpu_s("net-1"), watched.cpu_s()
        answer = ask(conn, "Produce", 7, acks=1, timeout_ms=30000, topic_data=[
            {"name": "busy", "partition_data": [
                {"index": 0, "records": each} for each in [small] + [packed] * count]}])
        assert watched.thread_cpu_s("net-1") - shared_s < (watched.cpu_s() - all_s) / 2
        offsets = [p["base_offset"] for p in answer["responses"][0]["partition_responses"]]
        assert offsets == list(range(first + 1, first + count + 2))


@pytest.mark.parametrize("resets", [False, True])
def test_it_ends_when_its_client_leaves(watched, resets):
    with watched.node.as_user("alice") as conn:
        conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
        wait_for_records(conn, "quiet", 0)
        conn.send(FETCH, 4, LARGE)
        until(lambda: charged(watched) >= len(LARGE))
    until(lambda: charged(watched) == 0)


def test_an_answer_that_is_half_sent_moves_with_the_connection(watched):
    with watched.node.as_user("alice") as conn:
        offsets = [api.produce(conn, "busy", batch([bytes(900_000)])).base_offset for _ in range(7)]
        read = conn.send(FETCH, 4, api.fetch_body([("busy", 0, offsets[0])],
                                                  partition_max_bytes=1 << 26))
        large = conn.send(FETCH, 4, LARGE)
        assert len(conn.receive(FETCH, 4, read).data) > 7 * 900_000
        assert conn.receive(FETCH, 4, large).data


def test_a_user_is_disconnected_on_a_side_thread(watched):
    with watched.node.as_user("bob") as conn, watched.node.as_user("admin") as admin:
        conn.call(FETCH, 4, LARGE)
        assert ask(admin, "DisconnectUser", 0, user="bob")["error_code"] == 0
        assert conn.is_closed()
    with watched.node.as_user("bob") as conn:
        assert conn.call(FETCH, 4, LARGE).data


def test_a_waiting_fetch_is_charged_about_what_it_takes(watched):
    body = api.fetch_body([("quiet", 0, 0)] * 10_000, 4, 600000)
    until(lambda: charged(watched) == 0)
    with watched.node.as_user("alice") as conn, watched.node.as_user("alice") as later:
        with watched.cost() as cost:
            conn.send(FETCH, 4, body)
            until(lambda: charged(watched) > 0)
            later.call(FETCH, 4, api.fetch_body([("quiet", 0, 0)] * 1100))  # on the same thread
        amount = charged(watched)
        print(amount, cost)
        assert watched.sanitized or amount / 2 < cost.lasting < amount * 2


def test_the_buffer_of_tls_is_charged_while_a_large_frame_arrives(watched):
    until(lambda: charged(watched) == 0)
    frame = wire.request_frame(APIS["Produce"].key, 7, 1, "raw",
                                   api.produce_body("busy", batch([bytes(100_000)])))
    with watched.node.as_user("alice", "SASL_SSL") as conn:
        conn.send_bytes(len(frame).to_bytes(4, "big") + frame[:-1])
        until(lambda: charged(watched) == 64 << 10)
        conn.send_bytes(frame[-1:])
        assert conn.receive_frame()
        until(lambda: charged(watched) == 0)


def test_a_partition_that_is_named_again_gets_one_marker(watched):
    with watched.node.as_user("admin") as conn:
        first = api.produce(conn, "busy", batch([b"x"])).base_offset
        answer = ask(conn, "WriteTxnMarkers", 1, markers=[{"producer_id": 5, "topics": [
            {"name": "busy", "partition_indexes": [0, 7] * 2000}]}])
        results = answer["markers"][0]["topics"][0]["partitions"]
        assert [(p["partition_index"], p["error_code"]) for p in results] == [(0, 0), (7, 3)]
        assert api.produce(conn, "busy", batch([b"x"])).base_offset == first + 2
