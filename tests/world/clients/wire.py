"""Kafka's encodings, and a connection. Names with `compact` are for flexible versions."""
import select
import socket
import struct
from collections.abc import Callable, Iterable, Iterator
from struct import pack
from typing import Any, NamedTuple

CONNECT_S = 1.0
SILENCE_S = 0.3  # how often a client that waits for a broker decides whether to go on waiting
NO_TAGS = NULL = b"\0"

Address = tuple[str, int]


class Api(NamedTuple):
    name: str
    key: int
    version: int
    is_flexible: bool = False


class Lost(Exception):
    """A request has no answer. The broker may still carry it out, also much later."""


def unsigned(number: int) -> bytes:
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    out.append(number)
    return bytes(out)


def string(text: str) -> bytes:
    return pack(">h", len(text)) + text.encode()


def blob(data: bytes) -> bytes:
    return pack(">i", len(data)) + data


def array(items: Iterable[bytes]) -> bytes:
    parts = list(items)
    return pack(">i", len(parts)) + b"".join(parts)


def numbers(items: Iterable[int]) -> bytes:
    return array(pack(">i", item) for item in items)


def compact_blob(data: bytes) -> bytes:
    return unsigned(len(data) + 1) + data


def compact_string(text: str) -> bytes:
    return compact_blob(text.encode())


def compact_array(items: Iterable[bytes], end: bytes = NO_TAGS) -> bytes:
    """`end` follows each item. Structures end with their tags, and plain values with nothing."""
    parts = [item + end for item in items]
    return unsigned(len(parts) + 1) + b"".join(parts)


def compact_numbers(items: Iterable[int]) -> bytes:
    return compact_array((pack(">i", item) for item in items), b"")


class Reader:
    def __init__(self, data: bytes, is_flexible: bool = False, at: int = 0) -> None:
        self.data, self.is_flexible, self.at = data, is_flexible, at

    def take(self, form: str) -> tuple[Any, ...]:
        values = struct.unpack_from(form, self.data, self.at)
        self.at += struct.calcsize(form)
        return values

    def number(self, form: str) -> int:
        return int(self.take(form)[0])

    def unsigned(self) -> int:
        number = shift = 0
        while True:
            byte = self.data[self.at]
            self.at += 1
            number |= (byte & 127) << shift
            if byte < 128:
                return number
            shift += 7

    def signed(self) -> int:
        number = self.unsigned()
        return number >> 1 ^ -(number & 1)

    def raw(self, size: int) -> bytes:
        start, self.at = self.at, self.at + max(size, 0)
        return self.data[start:self.at]

    def size(self, form: str = ">i") -> int:
        return self.unsigned() - 1 if self.is_flexible else self.number(form)

    def string(self) -> str:
        return self.raw(self.size(">h")).decode()

    def blob(self) -> bytes:
        return self.raw(self.size())

    def numbers(self) -> list[int]:
        return list(self.take(f">{max(self.size(), 0)}i"))

    def tags(self) -> None:
        for _ in range(self.unsigned() if self.is_flexible else 0):
            self.unsigned()
            self.raw(self.unsigned())

    def structures(self) -> Iterator[None]:
        """Goes through an array. The loop's body reads the fields of each structure."""
        for _ in range(self.size()):
            yield
            self.tags()


class Connection:
    """Calls `on_silence` while the broker does nothing, which raises Lost to give up."""

    def __init__(self, address: Address, client_id: str) -> None:
        self.client_id, self.sent, self.answered = string(client_id), 0, 0
        self.received = bytearray()
        self.socket = socket.socket()
        try:
            self.socket.settimeout(CONNECT_S)
            self.socket.connect(address)
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.socket.settimeout(SILENCE_S)
        except OSError as error:
            self.close()
            raise Lost() from error

    def close(self) -> None:
        self.socket.close()

    def has_ended(self) -> bool:
        """Whether the broker has closed it. No answer may be outstanding."""
        watch = select.poll()
        watch.register(self.socket, select.POLLIN)
        return bool(watch.poll(0))

    def send(self, api: Api, body: bytes, on_silence: Callable[[], None]) -> None:
        self.sent += 1
        header = pack(">hhi", api.key, api.version, self.sent) + self.client_id
        rest = memoryview(blob(header + NO_TAGS + body + NO_TAGS if api.is_flexible
                               else header + body))
        while rest:
            try:
                rest = rest[self.socket.send(rest):]
            except TimeoutError:
                on_silence()
            except OSError as error:
                raise Lost() from error

    def receive(self, api: Api, on_silence: Callable[[], None]) -> Reader:
        self._fill(4, on_silence)
        end = 4 + int.from_bytes(self.received[:4], "big")
        self._fill(end, on_silence)
        answer = Reader(bytes(self.received[:end]), api.is_flexible, 4)
        del self.received[:end]
        self.answered += 1
        if (number := answer.number(">i")) != self.answered:
            raise ValueError(f"answer {number} came in the place of answer {self.answered}")
        answer.tags()
        return answer

    def _fill(self, size: int, on_silence: Callable[[], None]) -> None:
        while len(self.received) < size:
            try:
                data = self.socket.recv(1 << 16)
            except TimeoutError:
                on_silence()
                continue
            except OSError as error:
                raise Lost() from error
            if not data:
                raise Lost()
            self.received += data
