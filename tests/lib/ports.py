"""Ports for a test's servers. They are free now, and reserved until this process ends."""
import os
import socket

BLOCK = 20
PARTS = (0, 500, 1000, 1500)  # where a cluster's clients, metrics, quorum and logins begin
LOCKS = []  # held until the process ends


def _reserve(base):
    """The lock is an abstract socket name, which the kernel releases when the process ends."""
    lock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        lock.bind(f"\0millrace-test-ports-{base}")
    except OSError:
        lock.close()
        return None
    return lock


def is_free(port):
    with socket.socket() as sock:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            sock.bind(("127.0.0.1", port))
            sock.listen(1)
        except OSError:
            return False
    return True


def port_of(base, offset):
    """Returns a port of the block at `base`. Any other may belong to a test that runs beside."""
    assert any(0 <= offset - part < BLOCK for part in PARTS), f"{offset} is outside the block"
    return base + offset


def port_block():
    """Returns the first port of a free block. All blocks are below the ephemeral port range."""
    bases = [even + block for even in range(10000, 30000, 2000) for block in range(0, 500, BLOCK)]
    first = os.getpid() % len(bases)
    for base in bases[first:] + bases[:first]:
        lock = _reserve(base)
        if lock is None:
            continue
        ports = range(base, base + BLOCK)
        if all(is_free(p + part) for p in ports for part in PARTS):
            LOCKS.append(lock)
            return base
        lock.close()
    raise RuntimeError("no free ports")
