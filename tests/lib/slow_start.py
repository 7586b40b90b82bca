"""Keeps a node loading its logs for as long as a test needs.

The partition.metadata of one folder is a named pipe without a writer, which acts as an infinitely
slow disk.
"""
import contextlib
import os

from millrace_cluster import until


@contextlib.contextmanager
def held_up(cluster, node):
    """Makes the stopped node block in log loading, from its next start until the context ends."""
    pipe = cluster.data(node) / "held-up-0" / "partition.metadata"
    pipe.parent.mkdir()
    os.mkfifo(pipe)
    try:
        yield
    finally:
        until(lambda: release(pipe), what="the loader at the pipe")


def release(pipe):
    """Gives the pipe's reader an end of file. Returns False if there is no reader."""
    try:
        os.close(os.open(pipe, os.O_WRONLY | os.O_NONBLOCK))
    except OSError:  # the pipe has no reader yet
        return False
    return True
