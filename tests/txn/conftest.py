"""One cluster for the tests of a file. A fault inside a node fails the run."""
import itertools
import os
import uuid

import pytest

pytest_plugins = ["cluster_fixtures"]
NUMBERS = itertools.count(1)


@pytest.fixture(scope="module")
def cluster(shared_nodes):
    return shared_nodes


@pytest.fixture
def name():
    """A name that no other test has."""
    return f"txn-{os.getpid()}-{uuid.uuid4().hex[:6]}-{next(NUMBERS)}"


@pytest.fixture
def topic(cluster, name):
    return cluster.create_topic(name, 2, min_insync_replicas="2")
