"""One S3 server for all tests."""
import os

import pytest

from s3 import Server

pytest_plugins = ["cluster_fixtures"]


@pytest.fixture(scope="session")
def server(tmp_path_factory):
    assert "MILLRACE_S3_PROGRAMS" in os.environ, "start these tests with tests/store/run"
    with Server(tmp_path_factory.mktemp("s3"), os.environ["MILLRACE_S3_PROGRAMS"],
                os.environ["MILLRACE_S3"]) as running:
        yield running
