"""A name server that can be slow, fail, or give an old answer. It needs tests/lib/own_network.

    with NameServer(folder, network.address(HOME), {"node1.test": "10.77.0.1"}) as dns:
        nodes = Nodes(folder, network, binary, under=lambda node: dns.command())
        dns.harm(delay_s=2)
        dns.harm(fails=True, client=network.address(2))
        dns.mend()
"""
import contextlib
import pathlib
import socket
import socketserver
import struct
import threading

TYPE_A, SERVFAIL, NXDOMAIN = 1, 2, 3
HEADER_SIZE = 12


class NameServer(socketserver.ThreadingUDPServer):
    def __init__(self, folder: pathlib.Path, address: str, names: dict[str, str]):
        super().__init__((address, 53), socketserver.BaseRequestHandler)
        self.names = dict(names)
        self.cached: dict[str, dict[str, str]] = {}  # other answers, by the client's address
        self._harms: dict[str | None, tuple[float, bool]] = {}
        self._ended = threading.Event()
        self._settings = pathlib.Path(folder) / "resolv.conf"
        self._settings.write_text(f"nameserver {address}\nsearch .\n")
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self.shutdown()
        self.server_close()

    def command(self, *words: object) -> list[str]:
        """Returns the command line of a program that asks this server. Only that program sees
        another /etc/resolv.conf."""
        return ["unshare", "--mount", "--propagation", "private", "sh", "-c",
                'mount --bind "$0" /etc/resolv.conf && exec "$@"', str(self._settings),
                *map(str, words)]

    def harm(self, delay_s: float = 0, fails: bool = False, client: str | None = None) -> None:
        """Answers late, or with SERVFAIL: to the client with this address, or to all."""
        self._harms[client] = (delay_s, fails)

    def mend(self) -> None:
        self._harms.clear()

    def finish_request(self, request: tuple[bytes, socket.socket],
                       client_address: tuple[str, int]) -> None:
        client = client_address[0]
        delay_s, fails = self._harms.get(client) or self._harms.get(None, (0, False))
        self._ended.wait(delay_s)
        names = {**self.names, **self.cached.get(client, {})}
        with contextlib.suppress(OSError):  # the test may have cut the link
            request[1].sendto(answer(request[0], names, fails), client_address)


def answer(query: bytes, names: dict[str, str], fails: bool) -> bytes:
    labels, at = [], HEADER_SIZE
    while query[at]:
        labels.append(query[at + 1:at + 1 + query[at]].decode().lower())
        at += 1 + query[at]
    address = names.get(".".join(labels))
    code = SERVFAIL if fails else 0 if address else NXDOMAIN
    record = b""
    if code == 0 and struct.unpack_from(">H", query, at + 1) == (TYPE_A,):
        # The record's name is a pointer to the name in the question.
        record = struct.pack(">HHHIH4s", 0xC000 | HEADER_SIZE, TYPE_A, 1, 0, 4,
                             socket.inet_aton(address))
    header = query[:2] + struct.pack(">5H", 0x8180 | code, 1, bool(record), 0, 0)
    return header + query[HEADER_SIZE:at + 5] + record
