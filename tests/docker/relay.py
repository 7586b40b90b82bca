"""Lets a build in the engine's network namespace reach the Debian mirror, and nothing else."""
import contextlib
import ctypes
import socket
import threading
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from engine import mirror

CLONE_NEWNET = 0x40000000


def listen_in(namespace, address):
    """A socket stays in the namespace of the thread that made it."""
    def listen():
        with open(f"/run/netns/{namespace}", "rb") as f:
            if ctypes.CDLL(None, use_errno=True).setns(f.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "setns")
        return socket.create_server(address)

    with ThreadPoolExecutor(1) as thread:
        return thread.submit(listen).result()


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
def relayed_mirror(engine):
    """Yields the entry for the build's extra_hosts."""
    url = urllib.parse.urlsplit(mirror())
    port = url.port or socket.getservbyname(url.scheme)
    bridge = engine.docker("network", "inspect", "bridge", "-f",
                           "{{(index .IPAM.Config 0).Subnet}}")
    gateway = bridge.strip().rpartition(".")[0] + ".1"
    with listen_in(engine.namespace, (gateway, port)) as listener:
        threading.Thread(target=serve, args=(listener, (url.hostname, port)), daemon=True).start()
        try:
            yield f"{url.hostname}:{gateway}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)
