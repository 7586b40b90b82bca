"""Ports for a test's servers. They are free now, and reserved until this process ends."""
import os
import socket

BLOCK = 20  # a cluster's clients use base.., metrics base+500.., the quorum base+1000..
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


def port_block():
    """Returns the first port of a free block. All blocks are below the ephemeral port range."""
    bases = [even + block for even in range(10000, 30000, 2000) for block in range(0, 500, BLOCK)]
    first = os.getpid() % len(bases)
    for base in bases[first:] + bases[:first]:
        lock = _reserve(base)
        if lock is None:
            continue
        ports = range(base, base + BLOCK)
        if all(is_free(p + part) for p in ports for part in (0, 500, 1000)):
            LOCKS.append(lock)
            return base
        lock.close()
    raise RuntimeError("no free ports")
