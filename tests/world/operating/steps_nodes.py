"""Machines come and go. No promise changes."""
import time

from .compare import compare, doctor_names, records
from .hazards import HAZARDS, endure
from .sites import eventually, expect
from .steps import step, when

ALL_NODES = {1, 2, 3, 4}


def nodes(least, *variants):
    return lambda w: [(n, *rest) for n in w.site.nodes if len(w.site.nodes) >= least
                      for rest in [(v,) for v in variants] or [()]]


def harm(w, kind, node):
    w.site.await_spare(node)
    return w.site.harms.doing(kind, w.site.node(node), choice=w.rng.random())


def named(node):
    return rf"(?i)\b(broker|node) {node}\b"


@step("nodes", nodes(3, "kill", "power"))
def lose(w, node, how):
    with harm(w, how, node):
        compare(w.site, w.promises)
        doctor_names(w.site, named(node))


@step("nodes", when(lambda w: True, "kill", "power"), 0.5)
def lose_all(w, how):
    w.site.end(cuts_power=how == "power")
    w.site.start(*w.site.nodes)


@step("nodes", nodes(1), 0.5)
def restart(w, node):
    with harm(w, "stop", node):
        pass


@step("nodes", nodes(3, "wipe", "rot"), 3)
def damage(w, node, how):
    with harm(w, how, node):
        time.sleep(w.rng.random())


@step("nodes", lambda w: nodes(1)(w) if w.topics else [])
def fill(w, node):
    with harm(w, "full", node):
        doctor_names(w.site, named(node))


@step("nodes", when(lambda w: len(w.site.nodes) == 3))
def add(w):
    w.site.nodes = sorted(ALL_NODES)
    w.site.start(*w.site.nodes)


@step("nodes", nodes(4, *HAZARDS[:2]))
def drain(w, node, hazard):
    def is_gone():
        return all(broker["id"] != node for broker in w.site.do("cluster", "status")[0]["brokers"])

    endure(w, hazard, lambda limit_s: w.site.ask("cluster", "drain", node, limit_s=limit_s),
           is_gone)
    w.site.node(node).kill()
    w.site.nodes.remove(node)
    w.site.wipe(node)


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
