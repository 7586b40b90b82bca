"""What the engine's network namespace has of the world: a name server, and the Debian mirror."""
import contextlib
import ctypes
import socket
import threading
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

CLONE_NEWNET = 0x40000000
GATEWAY = "172.17.0.1"  # the address of the engine's bridge


def listen_in(namespace, address, kind=socket.SOCK_STREAM):
    """A socket stays in the namespace of the thread that made it."""
    def listen():
        with open(f"/run/netns/{namespace}", "rb") as f:
            if ctypes.CDLL(None, use_errno=True).setns(f.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "setns")
        if kind == socket.SOCK_STREAM:
            return socket.create_server(address)
        bound = socket.socket(type=kind)
        bound.bind(address)
        return bound

    with ThreadPoolExecutor(1) as thread:
        return thread.submit(listen).result()


def deny_names(namespace):
    """Says that no name exists. Docker passes on questions for the names of stopped containers, and
    without an answer each of them takes many seconds."""
    server = listen_in(namespace, (GATEWAY, 53), socket.SOCK_DGRAM)

    def answer():
        while True:
            question, sender = server.recvfrom(512)
            with contextlib.suppress(OSError):  # its network is gone
                server.sendto(question[:2] + b"\x81\x83" + question[4:], sender)

    threading.Thread(target=answer, daemon=True).start()


def pump(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def forward(client, address):
    with client, socket.create_connection(address) as server:
        answers = threading.Thread(target=pump, args=(server, client), daemon=True)
        answers.start()
        pump(client, server)
        answers.join()


def serve(listener, address):
    with contextlib.suppress(OSError):  # the listener was shut down
        while True:
            client, _ = listener.accept()
            threading.Thread(target=forward, args=(client, address), daemon=True).start()


@contextlib.contextmanager
def relayed_mirror(namespace, mirror):
    """Yields the entry for the build's extra_hosts."""
    url = urllib.parse.urlsplit(mirror)
    port = url.port or socket.getservbyname(url.scheme)
    with listen_in(namespace, (GATEWAY, port)) as listener:
        threading.Thread(target=serve, args=(listener, (url.hostname, port)), daemon=True).start()
        try:
            yield f"{url.hostname}:{GATEWAY}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)
