"""Cluster fixtures. The nodes end with the test, and a fault inside a node fails the test.

The nodes are calm (calm.py). A test or a file whose subject is a timer, a disk or the balancer has
the mark `production`, and gets production's settings and a real disk.
"""
import pathlib
import shutil

import pytest

from calm import calm_folder
from millrace_cluster import Cluster, Production

LOG_SHOWN = 4000


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    item.stash.setdefault(FAILED, False)
    if outcome.get_result().failed:
        item.stash[FAILED] = True


FAILED = pytest.StashKey()


def pytest_configure(config):
    config.addinivalue_line("markers", "production: production's timers and a real disk")


def is_production(request):
    return request.node.get_closest_marker("production") is not None


def clusters(folder, has_failed, production=False):
    """The body of a fixture: yields make(count, **settings), then fails if a node had a fault."""
    made, faults = [], []
    kind, memory = (Production, None) if production else (Cluster, calm_folder())

    def make(count=3, **settings):
        cluster = kind(pathlib.Path(memory or folder) / f"cluster-{len(made)}", **settings)
        made.append(cluster)
        return cluster.up(count) if count else cluster

    try:
        yield make
        for cluster in made:
            found = cluster.faults()
            faults += found
            if found or has_failed():
                show_logs(cluster)
    finally:
        for cluster in made:
            cluster.end()
        if memory:
            shutil.rmtree(memory, ignore_errors=True)
    assert not faults, "\n".join(faults)


@pytest.fixture
def make_cluster(request, tmp_path):
    """make_cluster(count, **settings) returns a running cluster. A test may make several."""
    yield from clusters(tmp_path, lambda: request.node.stash.get(FAILED, False),
                        is_production(request))


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(3)


@pytest.fixture(scope="module")
def settings():
    """Settings of a file's shared nodes. A file that needs some overrides this fixture."""
    return {}


@pytest.fixture(scope="module")
def make_shared(request, tmp_path_factory):
    """Like make_cluster, for clusters that live as long as the tests of a file."""
    yield from clusters(tmp_path_factory.mktemp("shared"), lambda: request.session.testsfailed,
                        is_production(request))


@pytest.fixture(scope="session")
def make_lasting(request, tmp_path_factory):
    """The same for all files of a run. These nodes are always calm."""
    yield from clusters(tmp_path_factory.mktemp("lasting"), lambda: request.session.testsfailed)


@pytest.fixture(scope="module")
def shared_nodes(make_shared, settings):
    return make_shared(3, **settings)


@pytest.fixture
def shared(shared_nodes):
    """Three nodes that the tests of a file share. Each test must leave all of them running. A
    failed test may not have, so the nodes are brought up again before the next one. It begins
    with nodes that agree, and reads their logs from there on."""
    if any(shared_nodes.state(node) != "running" for node in shared_nodes.ids()):
        for node in shared_nodes.ids():
            if shared_nodes.state(node) == "paused":
                shared_nodes.resume(node)
        shared_nodes.up_again()
    shared_nodes.wanted_down.clear()
    shared_nodes.settle_if_known()
    shared_nodes.mark()
    return shared_nodes


def show_logs(cluster):
    for node in cluster.ids():
        print(f"\n---- the end of node {node}'s log\n{cluster.whole_log(node)[-LOG_SHOWN:]}")
