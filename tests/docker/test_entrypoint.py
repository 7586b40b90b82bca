#!/usr/bin/env python3
"""deploy/docker-entrypoint and deploy/docker-healthcheck without a container engine.

A stub stands for the binary where only the configuration matters; $MILLRACE is the real one.
"""
import contextlib
import os
import pathlib
import socket
import stat
import subprocess
import sys
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(f"{ROOT}/tests/lib")
from ports import port_block  # noqa: E402
from waiting import until  # noqa: E402

ENTRYPOINT = os.path.join(ROOT, "deploy", "docker-entrypoint")
HEALTHCHECK = os.path.join(ROOT, "deploy", "docker-healthcheck")
BINARY = os.environ.get("MILLRACE", "")
STUB = '#!/bin/sh\necho "run: $*"\nif [ "$1" = server ]; then cat "$2"; fi\n'
CLUSTER = {"KAFKA_NODE_ID": "2", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:1,2@b:1,3@c:1"}


class Container(unittest.TestCase):
    """A folder that stands for the container: a stub millrace, configuration, data."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.dir = folder.name
        self.stub = os.path.join(self.dir, "millrace")
        self.write("millrace", STUB)
        os.chmod(self.stub, stat.S_IRWXU)
        self.environment = {
            "PATH": self.dir + ":/usr/local/bin:/usr/bin:/bin",
            "MILLRACE_CONFIG": os.path.join(self.dir, "run", "server.properties"),
            "MILLRACE_BASE_CONFIG": os.path.join(self.dir, "base.properties"),
            "KAFKA_LOG_DIRS": os.path.join(self.dir, "data"),
        }

    def write(self, name, text):
        with open(os.path.join(self.dir, name), "w", encoding="utf-8") as f:
            f.write(text)

    def run_entrypoint(self, *args, **environment):
        return subprocess.run([ENTRYPOINT, *args], env={**self.environment, **environment},
                              capture_output=True, text=True, timeout=30)

    def settings(self, *args, **environment):
        """Returns the settings that the server would read. The last line for a key wins."""
        done = self.run_entrypoint(*args, **environment)
        self.assertEqual(done.returncode, 0, done.stderr)
        lines = [line for line in done.stdout.splitlines() if "=" in line and line[0] != "#"]
        return dict(line.split("=", 1) for line in lines if not line.startswith("run:"))

    def health(self):
        return subprocess.run([HEALTHCHECK], env=self.environment, capture_output=True, text=True,
                              timeout=30, check=False)

    def use_the_real_program(self):
        os.unlink(self.stub)
        os.symlink(os.path.abspath(BINARY), self.stub)
        self.port = port_block()
        self.quorum_port = self.port + 1

    @contextlib.contextmanager
    def node(self, ready=lambda health: health.returncode == 0, **environment):
        """Runs the server until the block ends. It has to stop in order then."""
        log = pathlib.Path(self.dir, "log")
        with log.open("w") as out:
            node = subprocess.Popen([ENTRYPOINT], env={**self.environment, **environment},
                                    stdout=out, stderr=out)
        try:
            until(lambda: node.poll() is not None or ready(self.health()), 60, pause_s=0.1)
            self.assertIsNone(node.poll(), log.read_text())
            yield
        finally:
            node.terminate()
            node.wait(60)
        self.assertEqual(node.returncode, 0, log.read_text())

    def refusal(self, *args, **environment):
        done = self.run_entrypoint(*args, **environment)
        self.assertNotEqual(done.returncode, 0)
        self.assertNotIn("run:", done.stdout)
        return done.stderr


class Settings(Container):
    def test_variables_become_keys(self):
        found = self.settings(**CLUSTER, KAFKA_A_B__C___D="x = y  z", KAFKA_NUM_PARTITIONS="6",
                              KAFKA_EMPTY="")
        self.assertEqual(found["a.b_c-d"], "x = y  z")
        self.assertEqual(found["num.partitions"], "6")
        self.assertEqual(found["node.id"], "2")
        self.assertEqual(found["empty"], "")

    def test_a_mounted_file_from_windows(self):
        self.write("base.properties", "\ufeffnode.id=2\r\ncontroller.quorum.voters=2@b:7\r\n"
                                      "listeners=PLAINTEXT://:9092\r\n")
        self.assertEqual(self.settings()["listeners"], "PLAINTEXT://:9092,CONTROLLER://:7")

    def test_names_of_another_image_are_understood(self):
        found = self.settings(**{name.replace("KAFKA_", "KAFKA_CFG_"): value
                                 for name, value in CLUSTER.items()},
                              KAFKA_KRAFT_CLUSTER_ID="abc", KAFKA_CFG_BROKER_RACK="a",
                              KAFKA_BROKER_RACK="b")
        self.assertEqual((found["node.id"], found["cluster.id"], found["broker.rack"]),
                         ("2", "abc", "b"))
        self.assertIn("1@a:1", found["controller.quorum.voters"])

    def test_lines_and_backslashes_of_a_value_stay_in_it(self):
        found = self.settings(**CLUSTER, KAFKA_X="a\nnode.id=9", KAFKA_Y="a\\wb", KAFKA_Z="a\\")
        self.assertEqual([found[key] for key in "xyz"], ["a\\nnode.id=9", "a\\\\wb", "a\\\\"])
        self.assertEqual(found["node.id"], "2")

    def test_a_value_may_go_on_in_the_next_line(self):
        wanted = "A://:1,CONTROLLER://:2"
        found = self.settings(KAFKA_LISTENERS="A://:1,\\\n  CONTROLLER://:2\n")
        self.assertEqual((found["listeners"], found["controller.quorum.voters"]),
                         (wanted, "1@127.0.0.1:2"))
        self.write("base.properties", "# a\\\nlisteners=A\\://\\:1,\\\r\n  CONTROLLER\\://\\:2 \n")
        self.assertEqual(self.settings()["controller.quorum.voters"], "1@127.0.0.1:2")

    def test_cluster_id_has_a_variable_of_its_own(self):
        self.assertEqual(self.settings(**CLUSTER, CLUSTER_ID="abc")["cluster.id"], "abc")

    def test_the_registry_is_off_unless_it_is_asked_for(self):
        for switch, more, url in (
                ("", {}, None), ("off", {}, None), ("on", {}, "http://:8081"),
                ("on", {"KAFKA_SSL_KEYSTORE_LOCATION": "node.pem"}, "https://:8081"),
                ("on", {"KAFKA_SCHEMA_REGISTRY_LISTENER": "http://:1"}, "http://:1"),
                ("on", {**CLUSTER, "KAFKA_PROCESS_ROLES": "controller"}, None)):
            found = self.settings(MILLRACE_REGISTRY=switch, **more)
            self.assertEqual(found.get("schema.registry.listener"), url)
        self.assertIn("on or off", self.refusal(MILLRACE_REGISTRY="yes"))

    def test_settings_of_a_jvm_are_left_out(self):
        found = self.settings(**CLUSTER, KAFKA_HEAP_OPTS="-Xmx1g", KAFKA_OPTS="x",
                              KAFKA_JMX_PORT="1", KAFKA_LOG4J_LOGGERS="a=INFO")
        self.assertFalse({"heap.opts", "opts", "jmx.port", "log4j.loggers"} & set(found))

    def test_environment_wins_over_the_mounted_file(self):
        self.write("base.properties", "# mine\nnum.partitions=3\nnode.id=7\n"
                   "controller.quorum.voters=7@h:1\nlog.retention.ms=5")
        found = self.settings(KAFKA_NUM_PARTITIONS="6")
        self.assertEqual((found["num.partitions"], found["node.id"]), ("6", "7"))
        self.assertEqual(found["log.retention.ms"], "5")

    def test_without_anything_it_is_one_node(self):
        found = self.settings()
        self.assertEqual(found["node.id"], "1")
        self.assertEqual(found["controller.quorum.voters"], "1@127.0.0.1:10092")

    def test_listeners_have_a_default_in_a_cluster(self):
        self.assertEqual(self.settings(**CLUSTER)["listeners"],
                         "PLAINTEXT://:9092,CONTROLLER://:10092")

    def test_a_broker_without_vote_names_bootstrap_servers(self):
        found = self.settings(KAFKA_NODE_ID="4",
                              KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS="a:1,b:1")
        self.assertNotIn("controller.quorum.voters", found)

    def test_the_first_controllers_of_a_dynamic_quorum_are_the_voters(self):
        first = "1@a:9093:1kAEUiavFNA51a9ULJXkYg,2@b:9093:PXGwIzzud543yD-NPVRZhw"
        for given in ({"KAFKA_INITIAL_CONTROLLERS": first},
                      {"STORAGE_FORMAT_ARGS": f"--initial-controllers {first} -g"},
                      {"STORAGE_FORMAT_ARGS": f"--initial-controllers={first}"}):
            found = self.settings(KAFKA_NODE_ID="2", **given,
                                  KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS="a:9093,b:9093")
            self.assertEqual(found.get("controller.quorum.voters"), "1@a:9093,2@b:9093")

    def test_kafkas_broker_without_a_listener_for_the_quorum_gets_one(self):
        found = self.settings(KAFKA_NODE_ID="4", KAFKA_PROCESS_ROLES="broker", KAFKA_LISTENERS=
                              "PLAINTEXT://:19092,PLAINTEXT_HOST://:9092",
                              KAFKA_CONTROLLER_QUORUM_VOTERS="1@a:9093")
        self.assertEqual(found["listeners"],
                         "PLAINTEXT://:19092,PLAINTEXT_HOST://:9092,CONTROLLER://:10092")

    def test_kafkas_controller_has_no_other_listener(self):
        found = self.settings(KAFKA_NODE_ID="1", KAFKA_PROCESS_ROLES="controller",
                              KAFKA_CONTROLLER_QUORUM_VOTERS="1@a:9093,2@b:9093")
        self.assertEqual(found["listeners"], "CONTROLLER://:9093")

    def test_listeners_are_those_that_are_advertised(self):
        found = self.settings(**CLUSTER, KAFKA_ADVERTISED_LISTENERS=
                              "INSIDE://broker-1:19092, OUTSIDE://[::1]:29092,")
        self.assertEqual(found["listeners"],
                         "INSIDE://:19092,OUTSIDE://:29092,CONTROLLER://:1")

    def test_broker_of_a_zookeeper_becomes_a_node_of_its_own(self):
        found = self.settings(KAFKA_BROKER_ID="0", KAFKA_ZOOKEEPER_CONNECT="zookeeper:2181",
                              KAFKA_LISTENERS="A://:9092,CONTROLLER://:9093")
        self.assertEqual(found["controller.quorum.voters"], "0@127.0.0.1:9093")
        self.assertNotIn("node.id", found)
        self.assertIn("no ZooKeeper here", self.run_entrypoint(
            KAFKA_ZOOKEEPER_CONNECT="zookeeper:2181").stderr)

    def test_passwords_come_from_files_as_in_confluents_image(self):
        done = self.run_entrypoint(KAFKA_SSL_KEYSTORE_CREDENTIALS="no-such-file")
        self.assertIn("/etc/kafka/secrets/no-such-file", done.stderr)
        self.assertNotEqual(done.returncode, 0)
        found = self.settings(KAFKA_SSL_KEYSTORE_FILENAME="node.p12")
        self.assertEqual(found["ssl.keystore.location"], "/etc/kafka/secrets/node.p12")


class Refusals(Container):
    def test_several_brokers_of_a_zookeeper(self):
        for line in ({"KAFKA_BROKER_ID": "2"}, {"KAFKA_DEFAULT_REPLICATION_FACTOR": "3"}):
            self.assertIn("KAFKA_CONTROLLER_QUORUM_VOTERS",
                          self.refusal(KAFKA_ZOOKEEPER_CONNECT="zookeeper:2181", **line))

    def test_a_node_of_no_cluster(self):
        self.assertIn("KAFKA_CONTROLLER_QUORUM_VOTERS", self.refusal(KAFKA_NODE_ID="2"))

    def test_a_cluster_without_a_node(self):
        self.assertIn("KAFKA_NODE_ID", self.refusal(KAFKA_CONTROLLER_QUORUM_VOTERS="1@a:1"))

    def test_a_mounted_file_that_is_utf_16(self):
        with open(os.path.join(self.dir, "base.properties"), "w", encoding="utf-16") as f:
            f.write("node.id=7\n")
        self.assertIn("save it as UTF-8", self.refusal())

    def test_a_folder_that_cannot_be_written(self):
        self.assertIn("cannot write to /proc/data",
                      self.refusal(**CLUSTER, KAFKA_LOG_DIRS="/proc/data"))


class Arguments(Container):
    def test_words_of_millrace_go_to_millrace(self):
        for word in ("version", "--help", "dev", "config", "cluster", "topic"):
            self.assertEqual(self.run_entrypoint(word).stdout, f"run: {word}\n")

    def test_other_commands_are_run(self):
        self.assertEqual(self.run_entrypoint("echo", "hi").stdout, "hi\n")

    def test_a_dash_stands_for_the_file_of_the_node(self):
        for command in ("cluster status", "tier verify", "config", "backup", "restore"):
            self.assertEqual(self.run_entrypoint(*command.split(), "-").stdout,
                             f"run: {command} {self.environment['MILLRACE_CONFIG']}\n")

    def test_settings_are_handed_on(self):
        for args in (("--set", "a=b"), ("server", "--set", "a=b")):
            first = self.run_entrypoint(*args, **CLUSTER).stdout.splitlines()[0]
            self.assertTrue(first.startswith(f"run: server {self.environment['MILLRACE_CONFIG']} "))
            self.assertTrue(first.endswith(" --set a=b"))

    def test_a_file_of_the_users_own_is_taken_as_it_is(self):
        self.write("own", "")
        own = os.path.join(self.dir, "own")
        self.assertEqual(self.run_entrypoint("server", own).stdout, f"run: server {own}\n")


@unittest.skipUnless(BINARY, "MILLRACE names no binary")
class Health(Container):
    def test_healthy_while_it_serves_and_not_after(self):
        self.use_the_real_program()
        self.environment.update({
            "KAFKA_NODE_ID": "1",
            "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@127.0.0.1:{self.quorum_port}",
            "KAFKA_LISTENERS": f"RAFT://127.0.0.1:{self.quorum_port}, "
                               f"INSIDE://localhost:{self.port}",
            "KAFKA_CONTROLLER_LISTENER_NAMES": "RAFT",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "RAFT:PLAINTEXT,INSIDE:PLAINTEXT"})
        self.assertNotEqual(self.health().returncode, 0)
        with self.node():
            self.assertEqual(self.health().returncode, 0)
        self.assertNotEqual(self.health().returncode, 0)

    def start(self, running, node):
        """Nodes 1 to 3 only vote, and node 4 is a broker."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        listeners = f"CONTROLLER://127.0.0.1:{self.port + node}"
        environment = self.environment | {
            "MILLRACE_CONFIG": f"{folder}/server.properties", "KAFKA_LOG_DIRS": f"{folder}/data",
            "KAFKA_NODE_ID": str(node),
            "KAFKA_PROCESS_ROLES": "broker" if node == 4 else "controller",
            "KAFKA_LISTENERS": listeners + f",PLAINTEXT://127.0.0.1:{self.port}" * (node == 4),
            "KAFKA_CONTROLLER_QUORUM_VOTERS":
                ",".join(f"{n}@127.0.0.1:{self.port + n}" for n in (1, 2, 3))}
        log = pathlib.Path(folder, "log")
        with log.open("w") as out:
            process = subprocess.Popen([ENTRYPOINT], env=environment, stdout=out, stderr=out)
        running.callback(process.wait)
        running.callback(process.kill)
        until(lambda: socket.create_connection(("127.0.0.1", self.port + node)), 60,
              passing=OSError).close()
        return process, environment, log

    def healthy(self, nodes, timeout_s):
        """Checks all at once. An engine, too, ends a check that takes too long."""
        checks = {node: subprocess.Popen(["timeout", str(timeout_s), HEALTHCHECK], env=environment,
                                         stderr=subprocess.DEVNULL)
                  for node, (_, environment, _) in nodes.items()}
        found = {node for node, check in checks.items() if check.wait() == 0}
        for process, _, log in nodes.values():
            if process.poll() is not None:
                raise RuntimeError(log.read_text())
        return found

    def test_the_checks_end_no_node_in_whichever_order_they_start(self):
        self.use_the_real_program()
        for place in range(4):
            order, nodes = [1, 2, 3], {}
            order.insert(place, 4)
            with self.subTest(order), contextlib.ExitStack() as running:
                for node in order:
                    nodes[node] = self.start(running, node)
                    self.healthy(nodes, 0.3)
                    if {1, 2, 3} <= nodes.keys():
                        until(lambda: self.healthy(nodes, 4) == nodes.keys(), 60, pause_s=0.1)

    def test_kafkas_tool_finds_controllers_that_have_no_broker_yet(self):
        self.use_the_real_program()
        tool = os.path.join(self.dir, "kafka-cluster.sh")
        os.symlink(self.stub, tool)
        with contextlib.ExitStack() as running:
            for node in 1, 2, 3:
                self.start(running, node)

            def rows(action):
                done = subprocess.run(
                    [tool, action, "--bootstrap-controller", f"127.0.0.1:{self.port + 2}"],
                    capture_output=True, text=True, timeout=90, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)
                return [line.split() for line in done.stdout.splitlines()]

            self.assertEqual(rows("list-endpoints"), [
                ["ID", "HOST", "PORT", "RACK", "ENDPOINT_TYPE"],
                *([str(n), "127.0.0.1", str(self.port + n), "null", "controller"]
                  for n in (1, 2, 3))])
            self.assertEqual(len(rows("cluster-id")[0][2]), 22)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "-v"])
