"""No request ends a node: every version of every API, on every listener, in every role and in every
phase of a start. Requests that wait stay open, so they also meet the change to the next phase."""
import contextlib
import functools
import resource
import selectors
import socket
import struct
import subprocess
import uuid

import pytest

from calm import CALM
from commands import BINARY
from guarded import AUTHORIZER
from messages import APIS, can_be_null, encode, has
from millrace_cluster import BROKEN, until
from multiplying import USUAL
from ports import port_block
from raw import api
from raw.wire import API_VERSIONS, Connection, request_frame
from slow_start import held_up

NAME = "mine"  # of a topic, a group and everything else
BITS = {"int8": 8, "int16": 16, "int32": 32, "int64": 64}
AT_ONCE, SILENCE_S = 200, 0.05
ACLS = {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}
# A command that reports on the cluster does not wait for its start.
AS_COMMAND = request_frame(API_VERSIONS, 3, 0, "raw", api.api_versions_body(3, "millrace-cli", "1"))


def nulls(struct_, version):
    return {f.name: None for f in struct_.fields if can_be_null(f, version)}


def filled(struct_, version, depth, extreme=0):
    """Each list has one item, and those below `depth` are empty. With an `extreme` of -1 or 1, the
    numbers are the lowest or the highest."""
    def one(field):
        if field.struct:
            return filled(field.struct, version, depth - field.is_array, extreme)
        if field.type in BITS:
            return extreme * 2 ** (BITS[field.type] - 1) - (extreme > 0)
        return {"string": NAME, "bytes": b"", "records": b"", "uuid": uuid.UUID(int=1)}.get(
            field.type, 0)

    def value(field):
        if field.is_array:
            return [one(field)] if depth else []
        usual = USUAL.get(field.name, one(field))
        return one(field) if usual is None and not can_be_null(field, version) else usual
    return {field.name: value(field) for field in struct_.fields if has(field, version)}


@functools.cache
def frames(extremes):
    made = {}
    for name, one in APIS.items():
        root = one.messages["request"].root
        for version in range(one.versions[0], one.versions[1] + 1):
            shapes = [{}, nulls(root, version), *(filled(root, version, d) for d in (0, 1, 9))]
            for values in shapes + [filled(root, version, 9, e) for e in extremes]:
                frame = request_frame(one.key, version, 1, "raw", encode(name, version, values))
                made[b"".join(struct.pack(">i", len(f)) + f for f in (AS_COMMAND, frame))] = None
    return list(made)


def answers_in(data):
    count = at = 0
    while at + 4 <= len(data):
        at += 4 + struct.unpack_from(">i", data, at)[0]
        count += at <= len(data)
    return count


class Nodes:
    """Voters have the ids 1 and 2."""

    def __init__(self, folder):
        self.folder, self.settings, self.port = folder, {}, port_block()
        self.running, self.ports = {}, {}
        self.stack = contextlib.ExitStack()

    def data(self, node):
        (self.folder / f"data-{node}").mkdir(exist_ok=True)
        return self.folder / f"data-{node}"

    def log(self, node):
        return (self.folder / f"log-{node}").read_text(errors="replace")

    def start(self, node, roles, node_id=None):
        self.ports[node] = {"CONTROLLER": self.port + 1000 + node}
        if "broker" in roles:
            self.ports[node]["PLAINTEXT"] = self.port + node
        file = self.folder / f"properties-{node}"
        file.write_text("".join(f"{key}={value}\n" for key, value in {
            "node.id": node_id or node, "process.roles": roles, "log.dirs": self.data(node),
            "listeners": ",".join(f"{k}://127.0.0.1:{v}" for k, v in self.ports[node].items()),
            "controller.listener.names": "CONTROLLER", "num.network.threads": 2,
            "controller.quorum.voters": ",".join(f"{n}@127.0.0.1:{self.port + 1000 + n}"
                                                 for n in (1, 2)),
            **CALM, **self.settings}.items()))
        with open(self.folder / f"log-{node}", "w", encoding="utf-8") as log:
            self.running[node] = process = subprocess.Popen(
                [BINARY, "server", file], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        until(lambda: self.answers(node), what=f"the port of node {node}")

    def kill(self, node):
        process = self.running.pop(node)
        process.kill()
        process.wait()

    def check(self):
        for node, process in self.running.items():
            assert process.poll() is None and not BROKEN.search(self.log(node)), \
                f"node {node}: {self.log(node)[-1500:]}"

    def answers(self, node):
        self.check()
        with Connection(f"127.0.0.1:{self.ports[node]['CONTROLLER']}") as conn:
            return api.api_versions(conn).error == 0

    def awaits(self, node, words):
        until(lambda: self.check() or words in self.log(node), 60, f"{words} at node {node}")

    def send_some(self, port, some):
        with selectors.DefaultSelector() as waiting:
            for frame in some:
                sock = socket.create_connection(("127.0.0.1", port), 30)
                self.stack.callback(sock.close)
                with contextlib.suppress(ConnectionError):
                    sock.sendall(frame)
                waiting.register(sock, selectors.EVENT_READ, bytearray())
            while waiting.get_map() and (ready := waiting.select(SILENCE_S)):
                for key, _ in ready:
                    got = b""
                    with contextlib.suppress(ConnectionError):
                        got = key.fileobj.recv(1 << 20)
                    key.data.extend(got)
                    if not got or answers_in(key.data) == 2:
                        waiting.unregister(key.fileobj)
                        key.fileobj.close()

    def sweep(self, node, accepts_clients=True, extremes=()):
        """A port for clients that accepts none yet gets as many requests as its queue holds."""
        for listener, port in self.ports[node].items():
            chosen = frames(extremes)[::1 if accepts_clients or listener == "CONTROLLER" else 4]
            for at in range(0, len(chosen), AT_ONCE):
                with contextlib.suppress(ConnectionRefusedError):
                    self.send_some(port, chosen[at:at + AT_ONCE])
                until(lambda: self.answers(node), what=f"an answer of node {node}")


@pytest.fixture
def nodes(tmp_path):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    made = Nodes(tmp_path)
    with made.stack:
        yield made
        made.check()


def test_nodes_that_only_vote_and_nodes_that_only_serve(nodes):
    nodes.start(1, "controller")
    nodes.start(3, "broker")
    nodes.sweep(1)  # no quorum
    nodes.sweep(3, accepts_clients=False)
    nodes.kill(3)
    nodes.start(2, "controller")
    for voter in 1, 2:  # no broker; one of the two leads
        nodes.awaits(voter, " started ")
        nodes.sweep(voter)
    with held_up(nodes, 4):
        nodes.start(4, "broker")
        nodes.awaits(4, "answering clients")
        nodes.sweep(4)  # it loads its logs
    nodes.awaits(4, " started ")
    nodes.sweep(4)
    nodes.sweep(1)
    nodes.start(5, "broker", node_id=4)
    nodes.sweep(5, accepts_clients=False)  # it cannot register, because its id is taken


def test_nodes_that_do_both_and_check_acls(nodes):
    nodes.settings = ACLS
    with held_up(nodes, 1), held_up(nodes, 2):
        nodes.start(1, "broker,controller")
        nodes.sweep(1, accepts_clients=False)  # no quorum
        nodes.start(2, "broker,controller")
        nodes.awaits(1, "answering clients")
        nodes.sweep(1)  # no broker serves
    nodes.awaits(1, " started ")
    nodes.sweep(1, extremes=(-1, 1))
    nodes.kill(2)
    nodes.sweep(1)  # the quorum is lost
