"""Sources that lack a request, answer in another order, or delete records while they are read."""
import contextlib
import re
import socket
import socketserver
import struct
import threading

import pytest

import moves
from millrace_cluster import until
from raw import api

FETCH, API_VERSIONS, LOG_DIRS, QUOTAS, SCRAM_USERS = 1, 18, 35, 48, 50


def frame(stream):
    size = stream.read(4)
    return size + stream.read(int.from_bytes(size, "big"))


class Relay(socketserver.StreamRequestHandler):
    """Stands before a broker, and leaves the API `server.hidden` out of its versions. Like Kafka
    for a user without rights, it gives no answer to a null list of SCRAM users."""

    def handle(self):
        with (contextlib.suppress(OSError), socket.create_connection(self.server.broker) as broker,
              broker.makefile("rb") as answers):
            while request := frame(self.rfile):
                key, version = struct.unpack_from(">hh", request, 4)
                if key == SCRAM_USERS and request.endswith(b"\0\0"):
                    continue
                if key == FETCH and b"millrace-mirror" not in request:
                    self.server.before_fetch()
                broker.sendall(request)
                answer = bytearray(frame(answers))
                if key == API_VERSIONS:
                    first, size, count = (11, 7, answer[10] - 1) if version >= 3 else (
                        14, 6, answer[13])
                    for at in range(first, first + size * count, size):
                        if struct.unpack_from(">h", answer, at)[0] == self.server.hidden:
                            struct.pack_into(">h", answer, at, 9999)
                self.wfile.write(self.server.fetched(answer) if key == FETCH else answer)


@pytest.fixture
def relay():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        server.daemon_threads, server.before_fetch = True, lambda: None
        server.fetched = lambda answer: answer
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield server
        server.shutdown()


@pytest.fixture
def sides(make_cluster, relay):
    address = f"127.0.0.1:{relay.server_address[1]}"
    nodes = make_cluster(0, advertised_listeners=f"PLAINTEXT://{address}")
    relay.broker, relay.hidden = ("127.0.0.1", nodes.port), None
    source, here = moves.Side(nodes.up(1)), moves.Side(make_cluster(1))
    nodes.create_topic("orders", replicas=1)
    return source, here, address


@pytest.mark.parametrize("hidden, note", [
    (SCRAM_USERS, "does not name its SCRAM users"), (LOG_DIRS, "does not name the size"),
    (None, "lack a password here (1): ann")], ids=["users", "sizes", "null-list"])
def test_a_question_that_only_informs_stops_no_move(sides, make_cluster, relay, hidden, note):
    source, here, address = sides
    source.set_password("ann", "hers")
    assert source.send("orders", ["a"]) == []
    relay.hidden = hidden
    assert note in here.run("mirror", "check", "old", "--source", address)
    guarded = moves.Side(make_cluster(1, **moves.GUARDED))
    for side in here, guarded:
        side.run("mirror", "create", "old", "--source", address)
        until(lambda side=side: side.partitions("orders") and side.values("orders") == ["a"])
    assert "has no logins or ACLs: users" in here.run("mirror", "verify", "old")
    name = "users:unseen" if hidden == SCRAM_USERS else "users:ann"
    assert name in guarded.run("mirror", "verify", "old", status=1)
    guarded.run("mirror", "verify", "old", "--accept", name)


def test_check_names_the_step_that_needs_a_missing_request(sides, relay):
    _, here, address = sides
    relay.hidden = QUOTAS
    check = "mirror", "check", "old", "--source", address
    assert "cannot copy quotas. Add --without quotas" in here.run(*check, status=1)
    here.run(*check, "--without", "quotas")


def test_verify_goes_on_where_retention_has_moved_the_start(sides, relay):
    source, here, address = sides
    source.send("orders", range(9), **{"batch.num.messages": 1})
    here.run("mirror", "create", "old", "--source", address)

    def delete_below(offset):
        with source.cluster.connect(1) as conn:
            api.delete_records(conn, "orders", offset)
    here.await_no_lag("old")
    relay.before_fetch = lambda: (delete_below(3), until(lambda: here.values("orders")[0] == "3"))
    assert "1 of 1 partitions are equal" in here.run("mirror", "verify", "old")
    here.run("mirror", "pause", "old")
    relay.before_fetch = lambda: delete_below(6)
    assert " 0 B were" not in here.run("mirror", "verify", "old")


def test_verify_names_old_records_that_it_puts_down_to_retention(sides):
    source, here, address = sides
    source.cluster.create_topic("sized", replicas=1, retention_bytes=str(1 << 40))
    source.send("sized", range(9), **{"batch.num.messages": 1})
    here.run("mirror", "create", "old", "--source", address)
    here.await_no_lag("old")
    assert "only the source" not in here.run("mirror", "verify", "old")
    here.run("mirror", "promote", "old", "--yes")
    here.run("topic", "empty", "sized", "--before", "3", "--yes")
    assert "sized, partition 0: only the source has records below offset 3." in here.run(
        "mirror", "verify", "old")
    assert '"expired_to":3' in here.run("mirror", "verify", "old", "--json")


def test_aborted_transactions_may_come_in_the_order_of_their_ends(sides, relay):
    source, _, _ = sides
    first, second = source.transactional("a"), source.transactional("b")
    moves.begin(first, "orders", "aborted-a")
    moves.begin(second, "orders", "aborted-b")
    second.abort_transaction(30)
    first.abort_transaction(30)
    moves.begin(first, "orders", "committed")
    first.commit_transaction(30)
    until(lambda: source.values("orders") == ["committed"])
    swaps = []

    def as_kafka(answer):
        """A list of two producers with their first offsets, 0 and 1."""
        answer, count = re.subn(rb"(?s)\x03(.{8}\0{8}\0)(.{8}\0{7}\x01\0)", b"\x03\\2\\1", answer)
        swaps.append(count)
        return answer
    relay.fetched = as_kafka
    assert source.run("consume", "orders", "--exit").split() == ["committed"]
    assert any(swaps)
