"""Machines come and go. No promise changes."""
import shutil

from compare import compare, records
from sites import Site, eventually, expect
from steps import step, when

ALL_NODES = {1, 2, 3, 4}


def nodes(least):
    return lambda w: [(n,) for n in w.site.nodes if len(w.site.nodes) >= least]


@step("always", when(lambda w: not w.site, 1, 3))
def begin(w, size):
    w.site = Site(w.folder, "east", size)
    w.site.start(*w.site.nodes)


@step("nodes", nodes(3))
def kill(w, node):
    w.site.await_spare(node)
    w.site.kill(node)
    compare(w.site, w.promises)
    w.site.start(node)


@step("nodes", when(lambda w: True), 0.5)
def kill_all(w):
    w.site.end()
    w.site.start(*w.site.nodes)


@step("nodes", nodes(1), 0.5)
def restart(w, node):
    w.site.await_spare(node)
    w.site.stop(node)
    w.site.start(node)


@step("nodes", nodes(3), 2)
def replace_disk(w, node):
    w.site.await_spare(node)
    w.site.kill(node)
    shutil.rmtree(w.site.data(node))
    w.site.start(node)


@step("nodes", when(lambda w: len(w.site.nodes) == 3))
def add(w):
    w.site.nodes = sorted(ALL_NODES)
    w.site.start(*w.site.nodes)


@step("nodes", nodes(4))
def drain(w, node):
    w.site.do("cluster", "drain", node)
    w.site.kill(node)
    w.site.nodes.remove(node)
    shutil.rmtree(w.site.data(node))


@step("nodes", lambda w: [(name, *node) for name in w.topics for node in nodes(3)(w)])
def elect(w, name, node):
    """The node gets a replica of each partition, and leads it."""
    def attempt():
        others = [p for p in w.site.partitions(name) if p["leader"] != node]
        for p in others:
            order = [node, *(n for n in p["replicas"] if n != node)][:len(p["replicas"])]
            w.site.ask("move", "start", f"{name}:{p['partition']}",
                       "--to", ",".join(map(str, order)), "--wait", "-y")
        w.site.ask("leader", "elect", name)
        expect(not others, "stuck", f"node {node} does not lead {others}")
    eventually(attempt)


def try_each_leader(w):
    """Clients see only the leader, so a replica could lack records unnoticed."""
    for name, topic in w.topics.items():
        for node in w.site.nodes:
            elect(w, name, node)
            eventually(lambda: records(w.site, name, topic))
