"""A server with typical configuration files: its messages when it cannot work, and how it stops."""
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess

import pytest

from commands import BINARY
from millrace_cluster import until
from ports import port_block
from raw import api
from raw.records import batch
from raw.wire import Connection

# The server.properties that ships with Apache Kafka 4, except for the ports, the folder, and
# listening on loopback only.
KAFKAS_OWN = """
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:{quorum}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{quorum}
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:{port},CONTROLLER://localhost:{quorum}
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
num.partitions=1
offsets.topic.replication.factor=1
log.dirs={folder}
"""
# The same for its controller.properties, and for its broker.properties without the controllers.
IN_BOTH = """
controller.listener.names=CONTROLLER
log.dirs={folder}
num.io.threads=8
num.recovery.threads.per.data.dir=2
log.retention.hours=168
share.coordinator.state.topic.replication.factor=1
transaction.state.log.min.isr=1
"""
KAFKAS_CONTROLLER = IN_BOTH + """
node.id=1
process.roles=controller
listeners=CONTROLLER://127.0.0.1:{quorum}
advertised.listeners=CONTROLLER://localhost:{quorum}
controller.quorum.bootstrap.servers=localhost:{quorum}
"""
KAFKAS_BROKER = IN_BOTH + """
node.id=2
process.roles=broker
listeners=PLAINTEXT://localhost:{port}
advertised.listeners=PLAINTEXT://localhost:{port}
inter.broker.listener.name=PLAINTEXT
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT
"""


class Server:
    def __init__(self, folder, text, before=(), after=(), **fields):
        self.port = port_block()
        self.quorum = fields.pop("quorum", self.port + 1000)
        folder.mkdir()
        file, self.path = folder / "server.properties", folder / "log"
        file.write_text(text.format(port=self.port, quorum=self.quorum, folder=folder / "data",
                                    **fields))
        with open(self.path, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([*before, BINARY, "server", file, *after], stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(ProcessLookupError):
            self.process.kill()
        self.process.wait()
        print(self.log())

    def log(self):
        return self.path.read_text(errors="replace")

    def await_word(self, word):
        until(lambda: word in self.log() or self.process.poll() is not None, what=word)
        assert word in self.log()

    def connect(self):
        return Connection(f"127.0.0.1:{self.port}")

    def ends(self):
        """Waits for the process and returns its exit status."""
        return self.process.wait(timeout=60)


def test_file_that_kafka_is_delivered_with_serves(tmp_path):
    for number in 1, 2:
        with Server(tmp_path / str(number), KAFKAS_OWN) as server:
            server.await_word(" started ")
            with server.connect() as conn:
                answer = api.create_topics(conn, [api.topic_spec("first", 1, 1)])["first"]
                assert answer.error == 0
                until(lambda c=conn: api.produce(c, "first", batch([b"x"])).error == 0,
                      what="its leader")


def test_announced_line_comes_when_clients_are_served(tmp_path):
    with Server(tmp_path / "1", KAFKAS_OWN, after=["--announce", "it serves"]) as server:
        server.await_word("it serves\n")
        with server.connect() as conn:
            assert api.metadata(conn, None).controller == 1


def test_log_for_programs_has_one_object_a_line(tmp_path):
    with Server(tmp_path / "1", KAFKAS_OWN + "log.format=json\nno.such.key=1\n") as server:
        server.await_word('"event":"started"')
        server.process.terminate()
        assert server.ends() == 0
        lines = [json.loads(line) for line in server.log().splitlines()]
        assert lines[-1]["event"] == "stopped" and lines[-1]["node_id"] == 1
        assert "no.such.key" in [line.get("key") for line in lines]


def test_new_disk_may_come_first(tmp_path):
    """The new disk is first in log.dirs, and the metadata is on the second."""
    data = tmp_path / "1" / "data"
    with Server(tmp_path / "1", KAFKAS_OWN) as server:
        server.await_word(" started ")
        with server.connect() as conn:
            assert api.create_topics(conn, [api.topic_spec("old", 1, 1)])["old"].error == 0
        server.process.terminate()
        assert server.ends() == 0
    text = KAFKAS_OWN.replace("log.dirs={folder}", f"log.dirs={tmp_path}/new,{data}")
    with Server(tmp_path / "2", text) as server:
        server.await_word(" started ")
        with server.connect() as conn:
            assert "old" in {t.name for t in api.metadata(conn, None).topics}


def test_further_node_with_the_same_bootstrap_server_joins(tmp_path):
    further = KAFKAS_OWN.replace("node.id=1", "node.id=2").replace(
        "bootstrap.servers=localhost:{quorum}", "bootstrap.servers=localhost:{first}")
    with Server(tmp_path / "1", KAFKAS_OWN) as one:
        with Server(tmp_path / "2", further, first=one.quorum) as two:
            two.await_word(" started ")
            with one.connect() as conn:
                assert set(api.describe_cluster(conn).brokers) == {1, 2}


@pytest.mark.parametrize("line,said", [
    ("", "no node of the quorum is named"),
    ("controller.quorum.voters=7@127.0.0.1:{quorum}", "the address of the only voter")])
def test_quorum_that_cannot_come_stops_the_start(tmp_path, line, said):
    own = "controller.quorum.bootstrap.servers=localhost:{quorum}"
    with Server(tmp_path / "1", KAFKAS_OWN.replace(own, line)) as server:
        assert server.ends() == 1
        assert said in server.log()


def test_warning_names_the_voters_that_are_missing(tmp_path):
    own = "controller.quorum.bootstrap.servers=localhost:{quorum}"
    nameless = f"3@{'x' * 64}:9"  # too long for DNS, so the resolver asks nobody
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        refusing = f"2@127.0.0.1:{deaf.getsockname()[1]}"
        voters = f"controller.quorum.voters=1@127.0.0.1:{{quorum}},{refusing},{nameless}"
        with Server(tmp_path / "1", KAFKAS_OWN.replace(own, voters)) as server:
            server.await_word("waiting for the quorum")
            line, = [x for x in server.log().splitlines() if "waiting for the quorum" in x][:1]
    assert " WARN " in line and f"{refusing} (connection refused)" in line
    assert f"{nameless} (" in line and "1@127" not in line


def test_closed_terminal_stops_it_in_order(tmp_path):
    with Server(tmp_path / "1", KAFKAS_OWN) as server:
        server.await_word(" started ")
        server.process.send_signal(signal.SIGHUP)
        assert server.ends() == 0
        assert "stopping, handing leaderships over" in server.log()
        assert (tmp_path / "1" / "data" / ".kafka_cleanshutdown").exists()


def test_closed_terminal_is_nothing_to_one_that_runs_with_nohup(tmp_path):
    with Server(tmp_path / "1", KAFKAS_OWN, before=["nohup"]) as server:
        server.await_word(" started ")
        status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
        masks = {key: int(value, 16) for key, value in (
            line.split(":\t") for line in status.splitlines() if line.startswith("Sig"))
            if key in ("SigIgn", "SigBlk")}
        hangup = 1 << (signal.SIGHUP - 1)
        assert masks["SigIgn"] & hangup and not masks["SigBlk"] & hangup
        os.kill(server.process.pid, signal.SIGTERM)
        assert server.ends() == 0


def topics(server):
    with server.connect() as conn:
        return {t.name: len(t.partitions) for t in api.metadata(conn, None).topics}


def test_first_topics_are_there_for_the_first_client_and_do_not_come_back(tmp_path):
    first = KAFKAS_OWN + "create.topics=orders:6:1,events:2:1:compact\n"
    with Server(tmp_path / "1", first) as server:
        server.await_word(" started ")
        assert topics(server) == {"orders": 6, "events": 2}
        with server.connect() as conn:
            events = api.describe_configs(conn, 2, "events").configs
            assert events["cleanup.policy"].value == "compact"
            # The metadata records these topics shortly after they are created.
            until(lambda: api.describe_configs(conn, 4, "", ["create.topics.made"]).configs,
                  what="what was made")
            assert api.delete_topics(conn, ["orders"])["orders"] == 0
        server.process.terminate()
        assert server.ends() == 0
    again = first.replace("compact", "compact,later").replace("{folder}", f"{tmp_path}/1/data")
    with Server(tmp_path / "2", again) as server:
        server.await_word(" started ")
        assert topics(server) == {"events": 2, "later": 1}


@pytest.mark.parametrize("quorum", ["controller.quorum.bootstrap.servers=localhost:{first}",
                                    "controller.quorum.voters=1@localhost:{first}"])
def test_controller_without_replicas_leads_a_broker_without_vote(tmp_path, quorum):
    with Server(tmp_path / "1", KAFKAS_CONTROLLER) as controller:
        with Server(tmp_path / "2", KAFKAS_BROKER + quorum, first=controller.quorum) as server:
            server.await_word(f"listens for the quorum listener=CONTROLLER host=localhost "
                              f"port={server.port + 1000} ")
            server.await_word(" started ")
            controller.await_word(" started ")
            with server.connect() as conn:
                assert api.create_topics(conn, [api.topic_spec("t", 3, 1)])["t"].error == 0
                until(lambda: api.produce(conn, "t", batch([b"x"])).error == 0, what="its leader")
                assert set(api.describe_cluster(conn).brokers) == {2}
                assert api.metadata(conn, None).controller == 2
            status = [BINARY, "cluster", "status", tmp_path / "1" / "server.properties"]
            until(lambda: subprocess.run(status, capture_output=True, check=False).returncode == 0,
                  what="a status that is well")
            for node in "12":
                file = tmp_path / node / "server.properties"
                subprocess.run([BINARY, "config", file], capture_output=True, check=True)
                assert b"voters 1 (no broker), standing by 2" in subprocess.check_output(
                    [BINARY, "cluster", "status", file])
            server.process.terminate()
            assert server.ends() == 0
        controller.process.terminate()
        assert controller.ends() == 0
