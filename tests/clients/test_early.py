"""Every client and tool starts before the cluster serves, and ends as it does afterwards.

All run at once against one cluster: when it is new, and when all its nodes load their logs after a
crash. Those that wait for a closed port start before the first node. The others start as soon as
its port is open, because a refused connection is no answer of a broker.
"""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys

import pytest

import jvm
import programs
from conftest import SETTINGS
from millrace_cluster import ROOT, SLOWER, Cluster, until
from registries import Registry, with_registry
from slow_start import held_up

sys.path.append(str(ROOT / "tests" / "tools"))
import tools  # noqa: E402

BINARY = pathlib.Path(os.environ.get("MILLRACE") or ROOT / "build/gcc/millrace").resolve()
SCENARIO = "records_come_back_exactly_as_sent_none"
CREATE = "--create --if-not-exists --topic {own} --partitions 3"

# The name of each client: what it runs, and what it has to print. {own} is a name of its own, and
# the topic `listed` is in create.topics.
BEFORE_THE_NODES = {
    "spring": ("spring", "GOT"),
    "java_topics": (f"java kafka-topics {CREATE} --replication-factor 1", "Created topic"),
    "java_groups": ("java kafka-consumer-groups --list --timeout 60000", ""),
    "java_offsets": ("java kafka-get-offsets --topic listed", "listed:4:"),
    "topics_one": (f"kafka-topics {CREATE} --replication-factor 1", "Created topic"),
    "topics_three": (f"kafka-topics {CREATE} --replication-factor 3", "Created topic"),
    "topics_default": (f"kafka-topics {CREATE}", "Created topic"),
    "topics_list": ("kafka-topics --list", "listed"),
    "topics_describe": ("kafka-topics --describe --topic listed", "PartitionCount: 5"),
    "configs": ("kafka-configs --alter --topic listed --add-config retention.ms=86400000", ""),
    "groups": ("kafka-consumer-groups --list", ""),
    "offsets": ("kafka-get-offsets --topic listed", "listed:4:"),
    "versions": ("kafka-broker-api-versions", "Produce"),
    "console_producer": ("kafka-console-producer --topic listed", ""),
    "console_consumer": ("kafka-console-consumer --topic listed --from-beginning "
                         "--max-messages 1", "early"),
}
AFTER_THE_PORT = {
    "java": ("scenario java", "PASS"),
    "kafkajs": ("scenario node", "PASS"),
    "confluent": ("python confluent", "read early"),
    "kafka_python": ("python kafka_python", "read early"),
    "aiokafka": ("python aiokafka", "read early"),
    "registry": ("registry", "read early"),
    "franz": ("scenario go/franz", "PASS"),
    "sarama": ("scenario go/sarama", "PASS"),
    "kafkago": ("scenario go/kafkago", "PASS"),
    "rskafka": ("scenario rust", "PASS"),
    "kcat_producer": ("kcat -P -t {own} -m 60", ""),
    "kcat_group": ("kcat -G {own} -X auto.offset.reset=earliest -c 1 -m 60 listed", "early"),
    "create": ("millrace topic create {own} --partitions 3", ""),
    "describe": ("millrace topic describe listed", "listed"),
    "produce": ("millrace produce listed", ""),
    "consume": ("millrace consume listed --count 1", "early"),
    "consume_in_group": ("millrace consume listed --group {own} -o beginning --count 1", "early"),
    "group_list": ("millrace group list", ""),
}
CLIENTS = BEFORE_THE_NODES | AFTER_THE_PORT


def scenario(name, address):
    if name == "java":
        return jvm.command("java", "millrace.clients.Scenarios", address, SCENARIO)
    built = programs.prepare(name)
    if name == "node":
        return ["env", f"NODE_PATH={built}/node_modules", "node",
                jvm.HERE / "node" / "scenarios.js", address, SCENARIO]
    if name == "rust":
        return [built / "debug" / "scenarios", address, SCENARIO]
    return [built / "program", address, SCENARIO]


def command_of(line, own, cluster):
    """Builds the client if that is needed."""
    kind, *words = line.format(own=own).split()
    address = cluster.address(1)
    if kind.startswith("kafka-"):
        link = cluster.dir.with_name(kind)
        if not link.exists():
            link.symlink_to(BINARY)
        return [link, "--bootstrap-server", address, *words]
    return {
        "scenario": lambda: scenario(words[0], address),
        "spring": lambda: jvm.command("spring", "millrace.spring.Application", f"--topic={own}",
                                      f"--group={own}",
                                      "--spring.kafka.producer.properties[max.block.ms]=120000",
                                      f"--spring.kafka.bootstrap-servers={address}"),
        "java": lambda: ["java", *jvm.FLAGS, "-cp", tools.kafka_cluster.class_path(),
                         tools.CLASSES[words[0]], "--bootstrap-server", address, *words[1:]],
        "python": lambda: [sys.executable, jvm.HERE / "early.py", *words, address, own],
        "kcat": lambda: ["kcat", "-b", address, *words],
        "millrace": lambda: [BINARY, *words, "-b", address],
        "registry": lambda: [sys.executable, jvm.HERE / "early.py", kind, Registry(cluster).url,
                             own],
    }[kind]()


class Client:
    def __init__(self, command, output, expected):
        self.output, self.expected = output, expected
        self.lasts = "millrace.spring.Application" in command  # until its input ends
        with open(output, "w", encoding="utf-8") as out:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=out)
        with contextlib.suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), b"send key early\n")
        if not self.lasts:
            self.process.stdin.close()

    def has_asked(self):
        """Whether it has a connection, or has ended."""
        if self.process.poll() is not None:
            return True
        rows = [line.split() for name in ("tcp", "tcp6")
                for path in pathlib.Path("/proc/net").glob(name)
                for line in path.read_text().splitlines()]
        established = {f"socket:[{row[9]}]" for row in rows if row[3] == "01"}
        return any(os.readlink(fd) in established
                   for fd in pathlib.Path(f"/proc/{self.process.pid}/fd").iterdir())

    def has_ended(self):
        if self.lasts and re.search(f"{self.expected}|REFUSED", self.output.read_text()):
            self.process.stdin.close()
        return self.process.poll() is not None


def run_all(cluster, start, begin):
    """`begin` opens the port of node 1, and lets the cluster serve when it ends. Returns the status
    and the output of each client, or the reason why it is skipped."""
    commands, clients, results, asked = {}, {}, {}, set()
    for name, (line, _) in CLIENTS.items():
        try:
            commands[name] = command_of(line, f"{start}-{name}".replace("_", "-"), cluster)
        except pytest.skip.Exception as reason:
            results[name] = reason

    def launch(names):
        for name in filter(commands.__contains__, names):
            clients[name] = Client(commands[name], cluster.dir.with_name(f"{start}-{name}.out"),
                                   CLIENTS[name][1])

    try:
        launch(["spring"])  # it is so slow to start that the others might time out meanwhile
        until(lambda: "READY" in clients["spring"].output.read_text(), 120, "Spring")
        launch(list(BEFORE_THE_NODES)[1:])
        with begin():
            # The programs that are slow to start come first, so that no other one times out.
            for names in [], list(AFTER_THE_PORT)[:6], list(AFTER_THE_PORT)[6:]:
                launch(names)
                for name, client in clients.items():
                    if name not in asked:
                        until(client.has_asked, 120, f"a connection of {name}")
                        asked.add(name)
        with contextlib.suppress(AssertionError):  # the test of such a client shows its output
            until(lambda: all([client.has_ended() for client in clients.values()]), 120)
    finally:
        for name, client in clients.items():
            client.process.kill()
            client.process.stdin.close()
            results[name] = client.process.wait(30 * SLOWER), client.output.read_text()
    return results


@pytest.fixture(scope="module")
def own_cluster(request, kind, tmp_path_factory):
    if kind != "millrace" or request.config.getoption("--bootstrap"):
        pytest.skip("these tests start their own Millrace nodes")
    folder = tmp_path_factory.mktemp("early") / "cluster"
    with with_registry(lambda _, **more: Cluster(folder, **more), 0, create_topics="listed:5:3",
                       **SETTINGS) as cluster:
        yield cluster
        assert not cluster.faults()


@pytest.fixture(scope="module")
def new(own_cluster):
    @contextlib.contextmanager
    def begin():
        own_cluster.dir.mkdir()
        (own_cluster.dir / "cluster.json").write_text(json.dumps(
            {"port": own_cluster.port, "voters": [1, 2, 3], "nodes": [1, 2, 3]}))
        own_cluster.start_only(1)
        until(lambda: "serving the schema registry" in own_cluster.log(1), 60, "its ports")
        yield
        own_cluster.up(3)
    return run_all(own_cluster, "new", begin)


@pytest.fixture(scope="module")
def again(own_cluster, new):
    for step in own_cluster.pause, own_cluster.kill:
        for node in own_cluster.ids():
            step(node)

    @contextlib.contextmanager
    def begin():
        with contextlib.ExitStack() as loading:
            said = len(own_cluster.log(1))
            for node in own_cluster.ids():
                loading.enter_context(held_up(own_cluster, node))
                own_cluster.start_only(node)
            until(lambda: "answering clients" in own_cluster.log(1)[said:], 60, "its port")
            yield
    return run_all(own_cluster, "again", begin)


@pytest.mark.parametrize("name", CLIENTS)
@pytest.mark.parametrize("start", ["new", "again"])
def test_client_that_starts_first_succeeds(request, start, name):
    result = request.getfixturevalue(start)[name]
    if isinstance(result, pytest.skip.Exception):
        raise result
    status, output = result
    assert status == 0 and CLIENTS[name][1] in output, output


def test_topics_of_a_new_cluster_have_their_shape_and_use_all_brokers(own_cluster, new):
    for topic, partitions, replicas in (("listed", 5, 3), ("new-topics-one", 3, 1),
                                        ("new-topics-default", 3, 3), ("new-kcat-producer", 4, 3)):
        found = own_cluster.seen_by(1, topic).values()
        assert [len(p.replicas) for p in found] == [replicas] * partitions, topic
        assert {p.replicas[0] for p in found} == {1, 2, 3}, topic
