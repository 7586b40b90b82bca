"""Sockets on the stepped clock: the links between nodes, and the connections of clients."""
import collections
import select
import socket
import ssl
import struct
from collections.abc import Callable
from typing import NamedTuple

from clock import Clock, Failed
from raw import wire

WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
BUFFER = memoryview(bytearray(1 << 20))


class Stream:
    """A socket that never blocks. `on_bytes` gets what arrives, and no bytes at the end."""

    def __init__(self, clock: Clock, sock: socket.socket,
                 on_bytes: Callable[[bytes], None]) -> None:
        self.clock, self.sock, self.on_bytes = clock, sock, on_bytes
        self.unsent: collections.deque[memoryview] = collections.deque()
        self.is_open = True
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")  # see detour.c
        clock.on_ready[sock.fileno()] = self._on_ready
        clock.sockets.register(sock, select.EPOLLIN | select.EPOLLOUT | select.EPOLLET)

    def send(self, data: bytes) -> None:
        """No bytes close the socket, after all that was sent before."""
        self.unsent.append(memoryview(data))
        self._write()

    def close(self) -> None:
        if self.is_open:
            self.is_open = False
            del self.clock.on_ready[self.sock.fileno()]
            self.sock.close()

    def _write(self) -> None:
        try:
            while self.is_open and self.unsent:
                if not self.unsent[0]:
                    self.close()
                elif rest := self.unsent[0][self.sock.send(self.unsent[0]):]:
                    self.unsent[0] = rest
                else:
                    self.unsent.popleft()
        except WOULD_BLOCK:
            pass
        except OSError:
            self.unsent.clear()  # the next read reports the end

    def _on_ready(self) -> None:
        self._write()
        while self.is_open:
            try:
                size = self.sock.recv_into(BUFFER)
            except WOULD_BLOCK:
                break
            except OSError:
                size = 0
            if size == 0:
                self.close()
            self.on_bytes(bytes(BUFFER[:size]))
        self._write()  # TLS may have waited for what was just read


class Links:
    """Passes bytes between nodes, half a round trip late."""

    def __init__(self, clock: Clock) -> None:
        self.clock, self.trip_ns = clock, 0
        self.opened: list[socket.socket | Stream] = []

    def listen(self, port: int, target: int) -> None:
        listener = socket.create_server(("127.0.0.1", port))
        self.opened.append(listener)
        self.clock.on_ready[listener.fileno()] = lambda: self._join(listener.accept()[0], target)
        self.clock.sockets.register(listener, select.EPOLLIN)

    def close(self) -> None:
        for each in self.opened:
            each.close()

    def _join(self, accepted: socket.socket, target: int) -> None:
        try:
            onward = socket.create_connection(("127.0.0.1", target))
        except ConnectionRefusedError:
            accepted.close()
            return
        near = Stream(self.clock, accepted, lambda data: self._delay(far, data))
        far = Stream(self.clock, onward, lambda data: self._delay(near, data))
        self.opened += [near, far]

    def _delay(self, to: Stream, data: bytes) -> None:
        self.clock.at(self.clock.now + self.trip_ns // 2, lambda: to.send(data))


def fail_on_loss() -> None:
    raise Failed("a node closed a client's connection")


class Request(NamedTuple):
    is_flexible: bool
    on_answer: Callable[[wire.Reader], None]
    on_loss: Callable[[], None]


class Connection:
    """A client's connection, without a delay. The functions of raw.api can use it. If the node
    closes it, the next request opens it again."""

    def __init__(self, clock: Clock, port: int, tls: ssl.SSLContext | None) -> None:
        self.clock, self.port, self.tls = clock, port, tls
        self.out: collections.deque[Request] = collections.deque()
        self._open()

    def _open(self) -> None:
        sock = socket.create_connection(("127.0.0.1", self.port))
        if self.tls:
            sock = self.tls.wrap_socket(sock, server_hostname="127.0.0.1",
                                        do_handshake_on_connect=False)
        self.stream, self.received = Stream(self.clock, sock, self._on_bytes), bytearray()

    def close(self) -> None:
        self.stream.close()

    def send(self, key: int, version: int, body: bytes, on_answer: Callable[[wire.Reader], None],
             on_loss: Callable[[], None] = fail_on_loss) -> None:
        if not self.stream.is_open:
            self._open()
        head = wire.request_frame(key, version, 0, "stepped", b"")
        self.out.append(Request(wire.is_flexible(key, version), on_answer, on_loss))
        self.stream.send(struct.pack(">i", len(head) + len(body)) + head + body)

    def call(self, key: int, version: int, body: bytes) -> wire.Reader:
        """Runs the clock until the answer is there. So no callback may use it."""
        answers: list[wire.Reader] = []
        self.send(key, version, body, answers.append)
        self.clock.run_until(lambda: answers, f"the answer to a request with key {key}")
        return answers[0]

    def _on_bytes(self, data: bytes) -> None:
        if not data:
            lost, self.out = self.out, collections.deque()
            for request in lost:
                request.on_loss()
            return
        self.received += data
        while len(self.received) >= (end := 4 + int.from_bytes(self.received[:4], "big")):
            request = self.out.popleft()
            answer = wire.Reader(bytes(self.received[8:end]), request.is_flexible)
            del self.received[:end]
            answer.tags()
            request.on_answer(answer)
