"""The schema registry on disks that are slow or hang."""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import model
from millrace_cluster import until
from model import HANGS_IN_SYNCS, MS
from registries import Registry, avro

AT_ONCE_S = 0.05  # less than any sync below


@pytest.fixture
def nodes(make_cluster):
    """The registry of each node. The subject `known` has the id 1."""
    cluster = make_cluster(0)
    made = {node: Registry(cluster, node, host=model.address(node)) for node in (1, 2, 3)}
    usual = cluster.settings_of
    cluster.settings_of = lambda node: usual(node) | {"schema.registry.listener": made[node].url}
    cluster.up(3)
    assert made[1].register("known", avro("Known")) == 1
    return cluster, made


@contextlib.contextmanager
def quickly():
    begin = time.monotonic()
    yield
    assert time.monotonic() - begin < AT_ONCE_S


def serves_what_it_has(r):
    with quickly():
        assert r.register("known", avro("Known")) == 1
        assert r.get("/schemas/ids/1/schema") == avro("Known")


def post(r, name):
    return r.call("POST", f"/subjects/{name}/versions", {"schema": avro(name)})


def register(r, name):
    """Repeats the request after a server's error, as clients do."""
    def attempt():
        status, answer = post(r, name)
        assert status == 200 or status >= 500, answer
        return answer.get("id")
    return until(attempt, 60)


def chosen(cluster, which):
    controller = cluster.controller()
    return {"controller": [controller], "other": [controller % 3 + 1], "all": [1, 2, 3]}[which]


@pytest.mark.parametrize("which", ["controller", "other", "all"])
def test_on_a_slow_disk_each_new_schema_gets_one_id_and_no_known_one_waits(nodes, which):
    cluster, registries = nodes
    for node in chosen(cluster, which):
        cluster.disk(node).sync_ns = 400 * MS

    def add(number):
        name = f"S{number // 2}"  # two nodes get each schema
        given = register(registries[number % 3 + 1], name)
        assert registries[(number + 1) % 3 + 1].get(f"/schemas/ids/{given}/schema") == avro(name)
        return name, given

    with ThreadPoolExecutor(12) as pool:
        added = [pool.submit(add, number) for number in range(24)]
        while not all(one.done() for one in added):
            for r in registries.values():
                serves_what_it_has(r)
            time.sleep(0.2)
    answered = {one.result() for one in added}
    assert sorted(given for _, given in answered) == list(range(2, 14))
    for node in registries:
        cluster.kill(node)
        cluster.disk(node).sync_ns = MS  # an election on such disks needs a longer timeout
    cluster.up_again()
    for r in registries.values():
        assert {(v["subject"], v["id"]) for v in r.get("/schemas?subjectPrefix=S")} == answered


@pytest.mark.parametrize("which", ["controller", "other"])
def test_a_node_whose_disk_hangs_never_says_that_a_schema_is_missing(nodes, which):
    cluster, registries = nodes
    (hung,) = chosen(cluster, which)
    cluster.disk(hung).hangs = HANGS_IN_SYNCS
    assert register(registries[hung % 3 + 1], "New") == 2
    serves_what_it_has(registries[hung])
    status, answer = registries[hung].call("GET", "/schemas/ids/2/schema")
    assert answer == avro("New") or status == 503
    cluster.disk(hung).hangs = 0
    assert register(registries[hung], "New") == 2


def test_nothing_is_registered_while_a_majority_of_the_disks_hang(nodes):
    cluster, registries = nodes
    controller = cluster.controller()
    for node in set(registries) - {controller}:
        cluster.disk(node).hangs = HANGS_IN_SYNCS
    assert post(registries[controller], "New")[0] >= 500
    for node, r in registries.items():
        serves_what_it_has(r)
        cluster.disk(node).hangs = 0
    assert {register(r, "New") for r in registries.values()} == {2}
    assert registries[controller].get("/subjects/New/versions") == [1]
