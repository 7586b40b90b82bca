"""The fixtures of a story. They have the names of those in tests/lib/cluster_fixtures.py."""
import contextlib
import os
from pathlib import Path

import pytest

import simulated
from cluster_fixtures import show_logs
from hardware import HARDWARE
from model import MODEL
from nodes import Programs
from play import Play

TICK_NS, PREEMPTS_ONE_IN = 100, 64


def pytest_addoption(parser):
    parser.addoption("--binary", type=Path)


def pytest_configure(config):
    os.environ["MILLRACE"] = str(config.option.binary)
    simulated.begin()


@pytest.fixture
def make_cluster(request):
    """make_cluster(count, **settings) returns the running cluster, on quick disks and links."""
    MODEL.tick_ns, MODEL.preempts_one_in = TICK_NS, PREEMPTS_ONE_IN
    simulated.apply(HARDWARE["nvme"])
    cluster = simulated.Simulated(request.config.option.binary)

    def make(count=3, **settings):
        assert not cluster.ids(), "a world has room for one cluster"
        cluster.settings = {key.replace("_", "."): value for key, value in settings.items()}
        return cluster.up(count) if count else cluster

    yield make
    faults = cluster.faults()
    if faults or request.session.testsfailed:
        show_logs(cluster)
    assert not faults, "\n".join(faults)


@pytest.fixture
def settings():
    """A file whose `cluster` needs some overrides this fixture."""
    return {}


@pytest.fixture
def cluster(make_cluster, settings):
    return make_cluster(3, **settings)


@pytest.fixture
def playing(request):
    """The block is the only act of a seed with this plan."""
    @contextlib.contextmanager
    def act(plan):
        binary = request.config.option.binary
        play = Play(plan, Programs(binary, binary, {}, lambda node, pid: None))
        assert play.begin() and play.await_whole(), play.story.findings
        yield play
        play.finish(play.await_whole())
        assert not play.story.findings
    return act
