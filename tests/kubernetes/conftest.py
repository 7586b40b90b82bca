import pytest

from control_plane import ControlPlane, assert_fenced


@pytest.fixture(scope="session")
def plane(tmp_path_factory):
    made = ControlPlane(tmp_path_factory.mktemp("kubernetes"))
    try:
        made.up()
        yield made
        assert_fenced()
    finally:
        made.down()


def pytest_terminal_summary(terminalreporter):
    for report in terminalreporter.getreports("passed"):
        for step, figures in report.user_properties:
            terminalreporter.line(f"{step:48} {figures}")


def pytest_runtest_logreport(report):
    if report.failed:  # The whole run is too long to wait for its summary.
        print(report.longreprtext[-1500:], flush=True)
