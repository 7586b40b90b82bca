"""Each example sends and receives its orders while a broker is killed and returns. The commands are
those of the READMEs."""
import contextlib
import os
import re
import signal
import subprocess

import manual
import pytest
from machines import BINARY, machines
from millrace_cluster import ROOT, SLOWER, until

SETTINGS = "default.replication.factor=3\nmin.insync.replicas=2\nnum.partitions=6\n" \
           "group.initial.rebalance.delay.ms=0\n"
PASSWORD = "the-shops-password"


def lines_of(readme):
    return re.findall(r"(?m)^    (.*)", (ROOT / "examples" / readme).read_text())


def as_admin(cluster, script):
    login = f"-F {cluster.secrets}/admin.properties" if cluster.listener == "SASL_SSL" else ""
    alias = f'millrace() {{ "{BINARY}" "$@" -b {cluster.bootstrap()} {login}; }}\n'
    return subprocess.run(["bash", "-ec", alias + script], stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "KAFKA_PASSWORD": PASSWORD}, timeout=120 * SLOWER,
                          check=True).stdout


@contextlib.contextmanager
def three_nodes(folder, listener):
    is_secured = listener == "SASL_SSL"
    security = [line for heading, block in (("A new cluster", 1), ("Passwords", 0))
                for line in manual.blocks("security.md", heading)[block]]
    with machines(folder, listener) as nodes:
        for node in 1, 2, 3:
            nodes.configure(node, SETTINGS + "\n".join(map(str.strip, security * is_secured)))
            nodes.place(node, listener)
        nodes.start(1, 2, 3)
        wanted = r"\bmillrace (topic|user|acl) " if is_secured else r"\bmillrace topic "
        as_admin(nodes, "\n".join(filter(re.compile(wanted).search, lines_of("README.md"))))
        as_admin(nodes, "millrace topic create orders")
        if is_secured:
            as_admin(nodes, "millrace acl allow shop read,write --topic orders --group billing")
        yield nodes


@pytest.fixture(scope="module", params=["PLAINTEXT", "SASL_SSL"])
def cluster(request, tmp_path_factory):
    with three_nodes(tmp_path_factory.mktemp("cluster"), request.param) as nodes:
        yield nodes


def variables_for(cluster):
    """Spring's example reads a file of Java's settings, and the others read variables."""
    file, authority = cluster.dir / "client.properties", cluster.secrets / "authority.pem"
    variables = {"KAFKA_SERVERS": cluster.bootstrap(), "KAFKA_CLIENT_FILE": str(file)}
    settings = f"bootstrap.servers={cluster.bootstrap()}\n"
    if cluster.listener == "SASL_SSL":
        variables |= {"KAFKA_USER": "shop", "KAFKA_PASSWORD": PASSWORD,
                      "KAFKA_CA_FILE": str(authority)}
        settings += (f"security.protocol=SASL_SSL\nssl.truststore.location={authority}\n"
                     "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
                     f'required username="shop" password="{PASSWORD}";\n')
    file.write_text(settings)
    return variables


def command_of(name, verb):
    if name == "spring":
        return ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-jar", "target/orders.jar",
                f"--spring.profiles.active={verb.removesuffix('e')}er"]
    (line,) = (line for line in lines_of(f"{name}/README.md") if line.endswith(verb))
    return line.split()


def built(name):
    done = subprocess.run([ROOT / "tests/examples/prepare", name], capture_output=True, text=True,
                          check=False)
    if done.returncode == 77:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


class Program:
    def __init__(self, name, verb, cluster):
        self.file = cluster.dir / f"{name}-{verb}.log"
        self.interrupted = 128 + signal.SIGINT if name == "spring" else 0
        with open(self.file, "wb") as log:
            self.process = subprocess.Popen(
                command_of(name, verb), cwd=built(name), stdout=log, stderr=log,
                env={**os.environ, **variables_for(cluster)},
                # A shell starts its background jobs with this signal ignored.
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))

    def orders(self):
        """Returns the number, the partition and the offset of each order that it has shown."""
        assert self.process.poll() in (None, self.interrupted)
        return parsed(self.file.read_text(), "(?:sent|received) ")

    def press_ctrl_c(self):
        self.process.send_signal(signal.SIGINT)
        assert self.process.wait(120 * SLOWER) == self.interrupted

    def close(self):
        self.process.kill()
        self.process.wait()
        print(f"---- the end of {self.file.name}\n{self.file.read_text()[-3000:]}")


def parsed(text, verb=""):
    return sorted(tuple(map(int, found)) for found in
                  re.findall(verb + r"order-(\d+): partition (\d+), offset (\d+)\n", text))


def await_new_orders(publisher, subscriber, partition):
    before = set(publisher.orders())
    until(lambda: any(order[1] == partition for order in set(subscriber.orders()) - before), 120,
          f"a new order from partition {partition}")


@pytest.mark.parametrize("name", ["spring", "python", "go", "node"])
def test_each_order_is_stored_once_and_received_while_a_broker_is_killed(cluster, name):
    suffix = "" if name == "spring" else f"-{name}"
    topic = f"orders{suffix}"
    cluster.await_isr(topic, 3)
    with contextlib.closing(Program(name, "publish", cluster)) as publisher:
        # The subscriber comes later, so that it shows where a new group begins.
        partition = until(publisher.orders, 120, "a sent order")[-1][1]
        with contextlib.closing(Program(name, "subscribe", cluster)) as subscriber:
            until(subscriber.orders, 120, "a received order")
            leader = cluster.leader(topic, partition)
            cluster.kill(leader)
            try:
                await_new_orders(publisher, subscriber, partition)
            finally:
                cluster.start(leader)
            publisher.press_ctrl_c()
            sent = publisher.orders()
            until(lambda: set(subscriber.orders()) == set(sent), 120, "all orders")
            subscriber.press_ctrl_c()
    assert [order[0] for order in sent] == list(range(1, len(sent) + 1))
    assert sent == parsed(as_admin(
        cluster, rf"millrace consume {topic} --exit -f '%s: partition %p, offset %o\n'"))


def test_node_goes_on_after_a_failed_login(tmp_path):
    """KafkaJS takes a broker that dies during a login for a refusal, and stops retrying."""
    with three_nodes(tmp_path, "SASL_SSL") as cluster, \
            contextlib.closing(Program("node", "publish", cluster)) as publisher, \
            contextlib.closing(Program("node", "subscribe", cluster)) as subscriber:
        partition = until(subscriber.orders, 120, "a received order")[0][1]
        as_admin(cluster, "millrace user delete shop --yes")
        until(lambda: "trying again" in publisher.file.read_text(), 120, "a failed send")
        until(lambda: re.search("Crash: .*SASL", subscriber.file.read_text()), 120, "a crash")
        as_admin(cluster, f"echo {PASSWORD} | millrace user create shop")
        await_new_orders(publisher, subscriber, partition)
