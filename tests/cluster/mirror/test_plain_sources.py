"""Sources that do not tell what `mirror check` only reports."""
import contextlib
import socket
import socketserver
import struct
import threading

import pytest

import moves
from millrace_cluster import until

API_VERSIONS, LOG_DIRS, SCRAM_USERS = 18, 35, 50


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
                broker.sendall(request)
                answer = bytearray(frame(answers))
                if key == API_VERSIONS:
                    first, size, count = (11, 7, answer[10] - 1) if version >= 3 else (
                        14, 6, answer[13])
                    for at in range(first, first + size * count, size):
                        if struct.unpack_from(">h", answer, at)[0] == self.server.hidden:
                            struct.pack_into(">h", answer, at, 9999)
                self.wfile.write(answer)


@pytest.fixture
def relay():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize("hidden, note", [
    (SCRAM_USERS, "does not name its SCRAM users"), (LOG_DIRS, "does not name the size"),
    (None, "lack a password here (1): ann")], ids=["users", "sizes", "null-list"])
def test_a_question_that_only_informs_stops_no_move(make_cluster, relay, hidden, note):
    address = f"127.0.0.1:{relay.server_address[1]}"
    nodes = make_cluster(0, advertised_listeners=f"PLAINTEXT://{address}")
    relay.broker, relay.hidden = ("127.0.0.1", nodes.port), None
    source, here = moves.Side(nodes.up(1)), moves.Side(make_cluster(1))
    nodes.create_topic("orders", replicas=1)
    source.set_password("ann", "hers")
    assert source.send("orders", ["a"]) == []
    relay.hidden = hidden
    assert note in here.run("mirror", "check", "old", "--source", address)
    here.run("mirror", "create", "old", "--source", address)
    until(lambda: here.partitions("orders") and here.values("orders") == ["a"])
    here.run("mirror", "verify", "old")
