"""What can be wrong with a node that still runs. Each harm lasts as long as its `with` block.

Syncs that hang or are slow are `waiting` and `slow` of a SlowDisk.
"""
import contextlib
import itertools
import os
import subprocess
import sys
import threading

from disks import run
from name_server import NameServer
from network import HOME, Network
from nodes import name_of

# Under this prefix a program of root can change only its own files, like that of any other user.
UNPRIVILEGED = ["setpriv", "--bounding-set=-all,+dac_read_search", "--inh-caps=-all"]
STRANGER = 65534
TABLES = itertools.count()


# ---- disks

@contextlib.contextmanager
def frozen(disk):
    """Each change of a file waits, also a write to the page cache."""
    assert disk.mount_point.is_mount()
    try:
        run("fsfreeze", "--freeze", disk.mount_point)
        yield
    finally:
        run("fsfreeze", "--unfreeze", disk.mount_point)


@contextlib.contextmanager
def full(disk):
    assert disk.mount_point.is_mount()
    disk.fill(left_bytes=0)
    try:
        yield
    finally:
        disk.make_room()


@contextlib.contextmanager
def read_only(disk, stop_node):
    """The file system gives up, as after an error. It can only be repaired without the node."""
    run("mount", "-o", "remount,abort", disk.mount_point)
    yield
    stop_node()
    disk.unmount()
    disk.repair()
    disk.mount()


@contextlib.contextmanager
def wrong_owner(folder):
    """The node must run UNPRIVILEGED."""
    def give(owner):
        # chown fails for a file that the node deletes meanwhile.
        subprocess.run(["chown", "-Rf", f"{owner}:{owner}", folder], check=False)
        assert folder.stat().st_uid == owner
    give(STRANGER)
    try:
        yield
    finally:
        give(0)


# ---- links, each a pair of (sender, receiver)

def links_to(node, nodes):
    return [(other, node) for other in nodes if other != node]


def links_from(node, nodes):
    return [(node, other) for other in nodes if other != node]


@contextlib.contextmanager
def dropped(links, which=""):
    """The receiver drops the packets, so that the sender sees no error. `which` is for nft."""
    with contextlib.ExitStack() as tables:
        for sender, receiver in links:
            table = f"ip harm{next(TABLES)}"
            run(*Network.command(
                receiver, "nft", f"add table {table}; "
                f"add chain {table} in {{ type filter hook input priority 0; }}; "
                f"add rule {table} in ip saddr {Network.address(sender)} {which} drop"))
            tables.callback(run, *Network.command(receiver, "nft", f"delete table {table}"))
        yield


def port_cut(links, port):
    """Connections that the receiver opened to the sender go on."""
    return dropped(links, f"tcp dport {port}")


def lossy(node, nodes, percent=20):
    return dropped(links_to(node, nodes) + links_from(node, nodes),
                   f"numgen random mod 100 < {percent}")


# ---- names

@contextlib.contextmanager
def names_served(folder, nodes):
    """Yields a name server, which this process and its children ask for the nodes' names."""
    assert os.path.realpath("/proc/1/exe") == os.path.realpath(sys.executable), \
        "only own_network keeps the mount from the rest of the machine"
    names = {name_of(node): Network.address(node) for node in nodes}
    with NameServer(folder, Network.address(HOME), names) as server:
        run("mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf")
        try:
            yield server
        finally:
            run("umount", "/etc/resolv.conf")


@contextlib.contextmanager
def bad_names(name_server, nodes, **how):
    """Only the nodes get late or no answers. `how` is for NameServer.harm."""
    for node in nodes:
        name_server.harm(client=Network.address(node), **how)
    try:
        yield
    finally:
        name_server.mend()


# ---- any harm

@contextlib.contextmanager
def on_and_off(harm, on_s, off_s):
    """harm() returns one of the above."""
    ended, failures = threading.Event(), []

    def switch():
        try:
            while not ended.is_set():
                with harm():
                    ended.wait(on_s)
                ended.wait(off_s)
        except Exception as e:  # it would only end this thread
            failures.append(e)
    thread = threading.Thread(target=switch)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
    assert not failures, failures
