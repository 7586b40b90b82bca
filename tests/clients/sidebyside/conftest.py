"""Three Millrace nodes for the session. Kafka's answers come from recordings or a live cluster."""
import pytest

import recorded
from side import Side
from test_sidebyside import answers


def pytest_addoption(parser):
    parser.addoption("--every-version", action="store_true")
    parser.addoption("--kafka", action="store_true", help="ask a real one, started from Maven")
    parser.addoption("--record", action="store_true", help="and write down what it answers")


@pytest.fixture(scope="session")
def ours(tmp_path_factory):
    side = Side("deploy/cluster", tmp_path_factory.mktemp("ours"), False)
    try:
        side.start()
        yield side
    finally:
        side.stop()


@pytest.fixture(scope="session")
def kafka(request, tmp_path_factory):
    """Yields a function that returns Apache Kafka's answers for a case and a version."""
    record = request.config.getoption("--record")
    if not record and not request.config.getoption("--kafka"):
        yield of_record
        return
    side = Side("tests/lib/kafka/cluster", tmp_path_factory.mktemp("theirs"), True)
    made = {}

    def ask(case, version):
        found = made.setdefault(case.__name__, {})
        found[version] = answers(side, case, version)
        if record:
            recorded.save(case.__name__, found)
        return found[version]

    try:
        side.start()
        yield ask
    finally:
        side.stop()


def of_record(case, version):
    found = recorded.load(case.__name__, version)
    assert found is not None, f"{case.__name__} {version} was never recorded: run --record"
    return found
