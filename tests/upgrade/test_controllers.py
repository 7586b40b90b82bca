"""An upgrade with nodes that only vote. They exit at a level that they do not know."""
import subprocess

import pytest

from commands import BINARY, run_at
from millrace_cluster import until
from ports import port_block
from releases import LAST, OLDER, server

VOTERS, BROKER = (1, 2, 3), 4


class Nodes:
    def __init__(self, folder):
        self.folder, self.port, self.processes = folder, port_block(), {}

    def stop(self, node):
        if process := self.processes.pop(node, None):
            process.terminate()
            process.wait()

    def start(self, node, program):
        self.stop(node)
        voters = ",".join(f"{n}@127.0.0.1:{self.port + 1000 + n}" for n in VOTERS)
        clients = f"PLAINTEXT://127.0.0.1:{self.port}," * (node == BROKER)
        file = self.folder / f"{node}.properties"
        file.write_text(f"node.id={node}\nprocess.roles={'broker' if clients else 'controller'}\n"
                        f"listeners={clients}CONTROLLER://127.0.0.1:{self.port + 1000 + node}\n"
                        f"controller.quorum.voters={voters}\nlog.dirs={self.folder}/{node}\n")
        with open(self.folder / f"{node}.log", "w", encoding="utf-8") as log:
            self.processes[node] = subprocess.Popen([program, "server", file], stderr=log)

    def log(self, node):
        return (self.folder / f"{node}.log").read_text()

    def cluster(self, *words):
        return run_at(f"127.0.0.1:{self.port}", "cluster", *words)

    def await_all(self):
        until(lambda: self.cluster("status").returncode == 0 and all(
            self.cluster("restart-check", str(node)).returncode == 0 for node in VOTERS))


@pytest.fixture
def nodes(tmp_path):
    yield (made := Nodes(tmp_path))
    for process in made.processes.values():
        process.kill()
        process.wait()


def test_the_level_is_not_raised_beside_an_old_controller(nodes):
    for node in VOTERS:
        nodes.start(node, server(LAST))
    nodes.start(BROKER, BINARY)
    for node in 1, 2:
        nodes.await_all()
        nodes.start(node, BINARY)
    nodes.await_all()
    refused = nodes.cluster("upgrade", "--yes")
    assert refused.returncode == 1 and "Node 3 knows the levels only up to" in refused.stderr
    nodes.start(3, BINARY)
    nodes.await_all()
    assert "raised millrace.version" in nodes.cluster("upgrade", "--yes").stdout


def test_the_floor_is_not_reached_beside_an_older_controller(nodes):
    for node in *VOTERS, BROKER:
        nodes.start(node, server(OLDER[0]))
    until(lambda: " started " in nodes.log(BROKER), what="the old broker")
    for node in 1, 2:
        nodes.start(node, BINARY)
    until(lambda: "not serving until" in nodes.log(1), what="a warning of the old broker")
    nodes.start(BROKER, BINARY)
    for node in 1, BROKER:
        until(lambda node=node: "Node 3 knows the levels only up to" in nodes.log(node))
        assert " started " not in nodes.log(node)
    assert nodes.processes[3].poll() is None
    nodes.start(3, BINARY)
    nodes.await_all()
