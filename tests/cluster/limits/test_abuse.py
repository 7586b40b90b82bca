"""Whatever one connection does, the node survives and other connections are not affected."""
import contextlib
import pathlib
import socket
import struct
import threading
import time

import pytest

from load import Load, check_history, read_all
from messages import APIS, encode
from millrace_cluster import SLOWER, until
from raw import api, groups, wire
from raw.records import batch

PARTITIONS = 3
MEMORY_MAX_KB = 400 * 1024
REQUEST_MAX = 100 * 1024 * 1024  # socket.request.max.bytes


@pytest.fixture(scope="module")
def working(shared_nodes):
    """A producer and a Witness that run during all tests of this file, on their own connections."""
    topic = shared_nodes.create_topic("unharmed", PARTITIONS, min_insync_replicas="2")
    with Load(shared_nodes.bootstrap(), topic, PARTITIONS, rate=100) as load, \
            Witness(shared_nodes) as witness:
        load.await_acks()
        yield load
    assert load.fatal is None and not load.failures
    assert not witness.errors, witness.errors
    check_history(load.acks, read_all(shared_nodes.bootstrap(), topic, PARTITIONS))
    print(f"the slowest of {witness.calls} answers to the witness: {witness.slowest_s:.2f} s")


class Witness(threading.Thread):
    """Sends requests on one connection all the time. Every request must be answered."""

    def __init__(self, cluster):
        super().__init__(name="witness", daemon=True)
        self.conn = cluster.connect(1, timeout_s=20 * SLOWER)
        self.stopping = threading.Event()
        self.errors, self.calls, self.slowest_s = [], 0, 0

    def run(self):
        while not self.stopping.wait(0.02):
            begin = time.monotonic()
            try:
                assert api.api_versions(self.conn, 3).error == 0
            except Exception as err:  # pylint: disable=broad-except
                self.errors.append(repr(err))
                return
            self.slowest_s = max(self.slowest_s, time.monotonic() - begin)
            self.calls += 1

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join()
        self.conn.close()


@pytest.fixture
def target(shared, working):
    """After the test, node 1 must be the same process, be within its memory bound, and serve."""
    pid = shared.pid(1)
    yield shared
    assert shared.pid(1) == pid
    with shared.connect(1) as conn:
        assert api.api_versions(conn, 3).error == 0
    assert peak_memory_kb(pid) < MEMORY_MAX_KB * SLOWER
    before = time.monotonic()
    working.await_acks(before)


def peak_memory_kb(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0])


def descriptors(pid):
    return len(list(pathlib.Path(f"/proc/{pid}/fd").iterdir()))


def closes(cluster, data, timeout_s=5):
    """Returns True if the node closes the connection on these bytes without a response."""
    with cluster.connect(1, timeout_s=timeout_s * SLOWER) as conn:
        conn.send_bytes(data)
        return conn.is_closed()


def frame(key, version, body=b"", client=b"\x00\x04abus", correlation=7):
    data = struct.pack(">hhi", key, version, correlation) + client + body
    return struct.pack(">i", len(data)) + data


# ---- frames


@pytest.mark.parametrize("size", [-1, -(1 << 31), 0, 1, 7, REQUEST_MAX + 1, (1 << 31) - 1])
def test_wrong_length_closes_the_connection(target, size):
    assert closes(target, struct.pack(">i", size) + bytes(max(0, min(size, 64))))


@pytest.mark.parametrize("data", [
    b"GET / HTTP/1.1\r\nHost: x\r\n\r\n",
    b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + bytes(300),
    b"\xff" * 1000], ids=["http", "tls", "ones"])
def test_other_protocols_are_hung_up_on(target, data):
    assert closes(target, data)


def test_closed_connection_leaves_one_line_with_the_reason(target):
    before = target.log(1).count("connection closed")
    assert closes(target, frame(999, 0))
    lines = target.log(1).count("connection closed") - before
    assert lines == 1 and 'reason="' in target.log(1).rpartition("connection closed")[2]


@pytest.mark.parametrize("key", [-1, 999, 4, 5, 7, 32767])
def test_unknown_key_closes_the_connection(target, key):
    assert closes(target, frame(key, 0))


def test_unserved_version_of_every_key_closes_the_connection(target):
    with target.connect(1) as conn:
        served = api.api_versions(conn, 3).keys
    for key, (_, high) in served.items():
        for version in (high + 1, 32767, -1):
            if key == wire.API_VERSIONS:
                continue
            assert closes(target, frame(key, version)), (key, version)


def test_body_cut_anywhere_closes_the_connection(target):
    one = batch([b"value"])
    for key, version, body in (
            (wire.PRODUCE, 7, api.produce_body("unharmed", one, 7)),
            (wire.PRODUCE, 9, api.produce_body("unharmed", one, 9)),
            (wire.FETCH, 12, api.fetch_body([("unharmed", 0, 0)], 12)),
            (wire.JOIN_GROUP, 9, groups.join_body("cut", version=9))):
        client = b"\x00\x04abus" + (b"\x00" if wire.is_flexible(key, version) else b"")
        for cut in range(0, len(body) - 1, 5):
            assert closes(target, frame(key, version, body[:cut], client)), (key, version, cut)


def metadata_frame(version, body):
    flexible = wire.is_flexible(wire.METADATA, version)
    return frame(wire.METADATA, version, body, b"\x00\x04abus" + (b"\x00" if flexible else b""))


AMPLIFIED = {
    "array_of_2_billion": metadata_frame(4, struct.pack(">i", (1 << 31) - 1)),
    "array_of_minus_2": metadata_frame(4, struct.pack(">i", -2) + b"\x01"),
    "compact_array_of_4_billion": metadata_frame(9, b"\xff\xff\xff\xff\x0f"),
    "varint_without_an_end": metadata_frame(9, b"\xff" * 20),
    "string_of_32767": metadata_frame(4, struct.pack(">ih", 1, 32767) + b"x"),
    "string_of_minus_2": metadata_frame(4, struct.pack(">ih", 1, -2) + b"\x01"),
    "a_billion_tags": metadata_frame(9, b"\x01\x01\x00\x00" + b"\xff\xff\xff\xff\x07"),
    "one_tag_of_2_gigabytes": metadata_frame(9, b"\x01\x01\x00\x00\x01\x05\xff\xff\xff\xff\x07"),
    "client_id_beyond_the_frame": frame(wire.METADATA, 4, b"", struct.pack(">h", 32767)),
    "client_id_of_minus_5": frame(wire.METADATA, 4, b"\xff\xff\xff\xff\x01",
                                  struct.pack(">h", -5)),
}


@pytest.mark.parametrize("name", AMPLIFIED)
def test_count_that_the_frame_cannot_hold_closes_the_connection(target, name):
    assert closes(target, AMPLIFIED[name])


def test_a_megabyte_of_empty_topics_is_answered_or_refused_without_growing(target):
    """Each entry takes two bytes here and many times that once decoded."""
    body = struct.pack(">i", 500_000) + b"\x00\x00" * 500_000 + b"\x00"
    with target.connect(1, timeout_s=20 * SLOWER) as conn:
        conn.send_bytes(metadata_frame(4, body))
        with contextlib.suppress(wire.Closed):
            conn.receive_frame()


def test_as_many_empty_topics_as_a_request_can_hold_are_refused(target):
    """Decoded, they would take gigabytes, and the response even more."""
    count = (REQUEST_MAX - 100) // 2
    with target.connect(1, timeout_s=20 * SLOWER) as conn:
        conn.send_bytes(metadata_frame(4, struct.pack(">i", count) + bytes(2 * count) + b"\x00"))
        assert conn.is_closed()


# ---- connections


def test_bytes_one_at_a_time_make_a_request(target):
    with target.connect(1) as conn:
        for byte in frame(wire.API_VERSIONS, 0, correlation=9):
            conn.send_bytes(bytes([byte]))
        assert wire.Reader(conn.receive_frame()).i32() == 9


def test_half_closed_connection_still_gets_its_answer(target):
    with target.connect(1) as conn:
        conn.send_bytes(frame(wire.API_VERSIONS, 0, correlation=11))
        conn.sock.shutdown(socket.SHUT_WR)
        assert wire.Reader(conn.receive_frame()).i32() == 11
        assert conn.is_closed()


def test_five_hundred_connections_come_and_go(target):
    pid = target.pid(1)
    before = descriptors(pid)
    conns = [target.connect(1) for _ in range(500)]
    for index, conn in enumerate(conns):
        conn.send_bytes((b"", b"\x00", b"\x00\x00\x00\x20half", b"\xff\xff\xff\xff")[index % 4])
    with target.connect(1) as conn:
        assert api.api_versions(conn, 3).error == 0
    for index, conn in enumerate(conns):
        if index % 3 == 0:  # RST instead of FIN
            conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        conn.close()
    until(lambda: descriptors(pid) <= before + 20, 10, "the release of their descriptors")


def test_large_frames_that_never_end_take_no_memory_until_they_come(target):
    before = peak_memory_kb(target.pid(1))
    conns = [target.connect(1) for _ in range(40)]
    for conn in conns:
        conn.send_bytes(struct.pack(">i", REQUEST_MAX - 1) + bytes(1000))
    with target.connect(1) as conn:
        assert api.api_versions(conn, 3).error == 0
    for conn in conns:
        conn.close()
    assert peak_memory_kb(target.pid(1)) - before < 100 * 1024


def test_requests_that_never_end_keep_the_memory_from_nobody_for_long(target):
    """Together the connections reserve all of queued.max.request.bytes, then stop sending."""
    target.create_on("starved", [1, 2, 3])
    sizes = [REQUEST_MAX - 1] * 5 + [1 << shift for shift in range(23, 8, -1)]
    conns = [target.connect(1) for _ in sizes]
    for conn, size in zip(conns, sizes):
        conn.send_bytes(struct.pack(">i", size) + bytes(100))
    begin = time.monotonic()
    with target.connect(1, timeout_s=20 * SLOWER) as conn:
        while time.monotonic() < begin + 3:  # we cannot tell when the node reads them
            assert api.produce(conn, "starved", batch([bytes(100_000)])).error == 0
    for conn in conns:
        conn.close()


def test_a_request_whose_client_left_gives_its_memory_back(make_cluster):
    """The topics are unknown, so the node asks for newer metadata, but the request's timeout is
    0."""
    cluster = make_cluster(1, queued_max_request_bytes=1 << 20)
    names = [f"missing-{number:0100}" for number in range(2000)]
    body = encode("DeleteTopics", 1, {"topic_names": names, "timeout_ms": 0})
    for _ in range(40):
        with cluster.connect(1) as conn:
            conn.send(APIS["DeleteTopics"].key, 1, body)
    with cluster.connect(1) as conn:
        assert api.metadata(conn, names).brokers


def test_requests_without_end_whose_answers_nobody_reads_are_held_back(target):
    """10,000 requests for all topics: reading stops, memory does not grow."""
    with target.connect(1, timeout_s=2) as conn:
        request = metadata_frame(4, struct.pack(">i", -1) + b"\x00")
        conn.sock.settimeout(1)
        with contextlib.suppress(TimeoutError, OSError):
            for _ in range(100):
                conn.sock.sendall(request * 100)
        with target.connect(1) as other:
            assert api.api_versions(other, 3).error == 0


def test_broker_to_broker_calls_from_a_stranger_do_no_harm(target):
    """Internal API keys can reach the client port, too. The node refuses invalid requests."""
    for key in range(20000, 20004):
        for body in (b"", bytes(40), b"\xff" * 40):
            with target.connect(1, timeout_s=2) as conn:
                conn.send_bytes(frame(key, 0, b"\x00" + body))
                with contextlib.suppress(wire.Closed, TimeoutError):
                    conn.receive_frame()
    assert set(target.metadata(1).brokers) == {1, 2, 3}


def test_a_stranger_cannot_say_hello_in_the_place_of_a_broker(target):
    """Sends a hello for node 1, as another process without listeners, to every client port."""
    hello = struct.pack(">i16s4sqcqc", 1, b"another process!", b"\0\1\0\0", -1, b"\1", -1, b"\0")
    for node in target.ids():
        with target.connect(node) as conn:
            conn.send_bytes(frame(20001, 0, b"\x00" + hello))
            _, broker_epoch = struct.unpack_from(">hq", conn.receive_frame(), 5)
            assert broker_epoch == -1
    assert set(target.metadata(1).brokers) == {1, 2, 3}


def test_quorum_port_hangs_up_on_strangers(target):
    """Sends HTTP, zeros, ones and a client request to the CONTROLLER port."""
    for data in (b"GET / HTTP/1.1\r\n\r\n", bytes(4096), b"\xff" * 4096,
                 frame(wire.API_VERSIONS, 3), struct.pack(">i", (1 << 31) - 1) + bytes(64)):
        with socket.create_connection(("127.0.0.1", target.port + 1000), 5) as sock:
            sock.settimeout(30)
            with contextlib.suppress(ConnectionError):
                sock.sendall(data)
                while sock.recv(1 << 16):
                    pass
    assert target.controller() in (1, 2, 3)
