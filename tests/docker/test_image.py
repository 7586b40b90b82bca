#!/usr/bin/env python3
"""Uses the image in the way that Apache Kafka's and Confluent's are used, without an engine.

Testcontainers' Kafka modules start a shell that waits for a script, copy that script into the
container, and wait for a line of the log. Here the same steps run as the image's user, in a root
file system with the image's files (`container`). Needs root and new namespaces, else it skips.
"""
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(f"{HERE}/../lib")
import pidfds  # noqa: E402
import waiting  # noqa: E402

BINARY = os.path.abspath(os.environ.get("MILLRACE", "millrace"))
SKIPPED = 77
USER = "10092:10092"
ANYBODY = "123456:0"
ENTRYPOINT = ["docker-entrypoint"]
# A test that is killed leaves nothing behind: each process ends with its parent.
NAMESPACES = ["setpriv", "--pdeathsig=KILL", "unshare", "--mount", "--uts", "--pid",
              "--fork", "--kill-child"]
WAIT_S = 30

RUNNING = r"Transitioning from RECOVERY to RUNNING"
STARTED = r"\[KafkaServer id=\d+\] started"

FACTORS = {"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
           "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
           "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1",
           "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
           "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": "9223372036854775807",
           "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0"}
ZOOKEEPER = {**FACTORS, "KAFKA_BROKER_ID": "1", "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER",
             "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
             "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092"}
KRAFT = {**FACTORS, "KAFKA_NODE_ID": "1", "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER",
         "KAFKA_PROCESS_ROLES": "broker,controller",
         "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
         "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
         "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP":
             "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"}
KRAFT_9092 = {**KRAFT, "CLUSTER_ID": "4L6g3nShT-eMCtK--X86sw",
              "KAFKA_LISTENERS": "PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094"}
KRAFT_9093 = {**KRAFT, "KAFKA_BROKER_ID": "1", "KAFKA_LISTENERS":
              "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094"}
WITH_ZOOKEEPER = """echo 'clientPort=2181' > zookeeper.properties
echo 'dataDir=/var/lib/zookeeper/data' >> zookeeper.properties
zookeeper-server-start zookeeper.properties &
"""


class Container:
    def __init__(self, command, environment=None, user=USER, read_only=False, network=None):
        """`network` names a network namespace. Without it, there is only a loopback."""
        net = ["nsenter", f"--net=/run/netns/{network}"] if network else ["unshare", "--net"]
        self.folder = tempfile.mkdtemp(prefix="millrace-image-")
        self.out = open(os.path.join(self.folder, "stdout"), "w+b")
        self.err = open(os.path.join(self.folder, "stderr"), "w+b")
        root = os.path.join(self.folder, "root")
        os.mkdir(root)
        self.environment = {"PATH": "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin",
                            **(environment or {})}
        self.process = subprocess.Popen(
            [*net, *NAMESPACES, os.path.join(HERE, "container"), root, BINARY, user, *command],
            env={**self.environment, **({"READ_ONLY": "1"} if read_only else {})},
            stdin=subprocess.DEVNULL, stdout=self.out, stderr=self.err)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        first = self.pid
        if first:
            os.kill(first, signal.SIGKILL) # all processes of its namespace end with it
        self.process.wait(WAIT_S)
        self.out.close()
        self.err.close()
        shutil.rmtree(self.folder, ignore_errors=True)

    def log(self):
        found = []
        for file in self.out, self.err:
            with open(file.name, "rb") as own:  # the container writes at the position of `file`
                found.append(own.read().decode(errors="replace"))
        return found

    def until(self, what, attempt):
        def look():
            found = attempt()
            assert found or self.process.poll() is None, f"the container ended before {what} came"
            return found
        try:
            waiting.until(look, WAIT_S, what, pause_s=0.005)
        except AssertionError as error:
            raise AssertionError("\n".join([str(error), *self.log()])) from None

    @property
    def pid(self):
        """The pid of the container's first process, or 0 if there is none."""
        path = f"/proc/{self.process.pid}/task/{self.process.pid}/children"
        if self.process.poll() is not None:
            return 0
        with open(path, encoding="ascii") as file:
            return int((file.read().split() or ["0"])[0])

    def runs(self):
        """Returns whether the first process has entered the container's root file system."""
        root = f"/proc/{self.pid}/root"
        try:
            return os.readlink(root).endswith("/root") and \
                os.path.exists(f"{root}/etc/confluent/docker/run")
        except OSError:
            return False

    def copy(self, path, text):
        """Copies a file in as an engine does: atomically, owned by root, readable by all users."""
        target = f"/proc/{self.pid}/root{path}"
        with open(target + ".new", "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(target + ".new", 0o777)
        os.rename(target + ".new", target)

    def run(self, *command, user=USER, **options):
        """What `docker exec` does."""
        uid, gid = user.split(":")
        return subprocess.run(
            ["nsenter", "--target", str(self.pid), "--all", "--root", "--wd", f"--setuid={uid}",
             f"--setgid={gid}", *command], env=self.environment, capture_output=True, text=True,
            timeout=WAIT_S, check=False, **options)

    def await_line(self, pattern, only_out=False):
        self.until(pattern, lambda: re.search(pattern, self.log()[0] if only_out
                                              else "\n".join(self.log())))

    def kcat(self, *words, **options):
        done = subprocess.run(["nsenter", f"--net=/proc/{self.pid}/ns/net", "kcat", *words],
                              capture_output=True, text=True, timeout=WAIT_S, check=False,
                              **options)
        assert done.returncode == 0, done.stderr + "\n".join(self.log())
        return done.stdout


class Testcontainers(unittest.TestCase):
    """Repeats the steps that each module takes after it has created its container."""

    def module(self, environment, script, path, pattern, port, shell="sh", call=None, entry=(),
               only_out=False):
        waits = f"while [ ! -f {path} ]; do sleep 0.1; done; {call or path}"
        with Container([*entry, shell, "-c", waits], environment) as container:
            container.until("the waiting shell", container.runs)
            began = time.monotonic()
            container.copy(path, script)
            container.await_line(pattern, only_out)
            container.kcat("-b", f"localhost:{port}", "-t", "first", "-P", "-X", "acks=all",
                           input="a record\n")
            took_ms = (time.monotonic() - began) * 1000
            print(f"{self.id().split('.')[-1]}: first record acknowledged after {took_ms:.0f} ms",
                  flush=True)
            found = container.kcat("-b", f"localhost:{port}", "-t", "first", "-C", "-e", "-q")
            self.assertEqual(found, "a record\n")

    def test_java(self):
        for run in "/etc/kafka/docker/run", "/etc/confluent/docker/run":
            self.module(KRAFT_9092, "#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS="
                        f"PLAINTEXT://localhost:9092,BROKER://localhost:9093\n{run} \n",
                        "/tmp/testcontainers_start.sh", RUNNING, 9092, entry=ENTRYPOINT)

    def test_java_with_zookeeper(self):
        self.module({**ZOOKEEPER, "KAFKA_ZOOKEEPER_CONNECT": "localhost:2181"},
                    "#!/bin/bash\n" + WITH_ZOOKEEPER + "export KAFKA_ADVERTISED_LISTENERS="
                    "PLAINTEXT://localhost:9093,BROKER://localhost:9092\n"
                    "echo '' > /etc/confluent/docker/ensure \n/etc/confluent/docker/run \n",
                    "/tmp/testcontainers_start.sh", STARTED, 9093, entry=ENTRYPOINT)

    def test_go(self):
        self.module(KRAFT_9093, """#!/bin/bash
source /etc/confluent/docker/bash-config
export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9093,BROKER://localhost:9092
echo Starting Kafka KRaft mode
sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure
echo 'kafka-storage format --ignore-formatted -t "$(kafka-storage random-uuid)" """
                    """-c /etc/kafka/kafka.properties' >> /etc/confluent/docker/configure
echo '' > /etc/confluent/docker/ensure
/etc/confluent/docker/configure
/etc/confluent/docker/launch""", "/usr/sbin/testcontainers_start.sh", RUNNING, 9093,
                    call="bash /usr/sbin/testcontainers_start.sh")

    def test_python_with_zookeeper(self):
        self.module(ZOOKEEPER, "#!/bin/bash\n" + WITH_ZOOKEEPER +
                    "export KAFKA_ZOOKEEPER_CONNECT='localhost:2181'\n"
                    "export KAFKA_ADVERTISED_LISTENERS="
                    "PLAINTEXT://localhost:9093,BROKER://$(hostname):9092\n"
                    ". /etc/confluent/docker/bash-config\n/etc/confluent/docker/configure\n"
                    "/etc/confluent/docker/launch\n", "/tc-start.sh", STARTED, 9093,
                    call="sh /tc-start.sh", entry=ENTRYPOINT)

    def test_python_with_a_cluster_id_that_is_no_canonical_base64(self):
        self.module({**KRAFT_9093, "CLUSTER_ID": "MkU3OEVBNTcwNTJENDM2Qk"},
                    "#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS="
                    "PLAINTEXT://localhost:9093,BROKER://$(hostname):9092\n"
                    ". /etc/confluent/docker/bash-config\n/etc/confluent/docker/configure\n"
                    "/etc/confluent/docker/launch\n", "/tc-start.sh", "Kafka Server started", 9093,
                    call="sh /tc-start.sh", entry=ENTRYPOINT)

    def test_node(self):
        for path in "/testcontainers_start.sh", "/tmp/testcontainers_start.sh":  # 11 and 12
            self.module({**KRAFT_9093, "CLUSTER_ID": "4L6g3nShT-eMCtK--X86sw",
                         "KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE": "false"},
                        "#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS="
                        "BROKER://localhost:9092,PLAINTEXT://localhost:9093\n"
                        "/etc/confluent/docker/run \n", path, RUNNING, 9093)

    def test_dotnet_with_a_comma_at_the_end(self):
        self.module({**KRAFT_9092, "KAFKA_BROKER_ID": "1"},
                    "\n#!/bin/bash\n\nexport KAFKA_ADVERTISED_LISTENERS="
                    "PLAINTEXT://localhost:9092,BROKER://localhost:9093,\n"
                    "exec /etc/kafka/docker/run\n", "/testcontainers.sh", STARTED, 9092)

    def test_rust_writes_its_script_as_the_images_user(self):
        path = "/opt/kafka/testcontainers_start.sh"
        waits = f"while [ ! -f {path}  ]; do sleep 0.1; done; chmod 755 {path} && {path}"
        with Container(["bash", "-c", waits], KRAFT_9092) as container:
            container.until("the waiting shell", container.runs)
            written = container.run("sh", "-c", "echo '#!/usr/bin/env bash\nexport "
                                    "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,"
                                    "BROKER://localhost:9093\n/etc/kafka/docker/run \n' > " + path)
            self.assertEqual(written.returncode, 0, written.stderr)
            container.await_line("Kafka Server started", only_out=True)


class Image(unittest.TestCase):
    def serves(self, container, port=9092):
        container.await_line(RUNNING, only_out=True)
        container.kcat("-b", f"localhost:{port}", "-t", "t", "-P", "-X", "acks=all", input="x\n")

    def test_any_user_starts_it_and_a_signal_stops_it_in_order(self):
        with Container(ENTRYPOINT, {"KAFKA_CREATE_TOPICS": "orders:6:1"}, ANYBODY) as container:
            self.serves(container)
            self.assertIn('"orders" with 6 partitions', container.kcat("-b", "localhost", "-L"))
            listed = container.run("bin/kafka-topics.sh", "--bootstrap-server", "localhost:9092",
                                   "--list", user=ANYBODY)
            self.assertEqual(sorted(listed.stdout.split()), ["orders", "t"], listed.stderr)
            health = container.run("docker-healthcheck", user=ANYBODY)
            self.assertEqual(health.returncode, 0, health.stderr)
            os.kill(container.pid, signal.SIGTERM)
            self.assertEqual(container.process.wait(WAIT_S), 0)
            self.assertIn("stopping, handing leaderships over", container.log()[1])

    def test_root_file_system_may_be_read_only(self):
        with Container(ENTRYPOINT, read_only=True) as container:
            self.serves(container)
            self.assertNotEqual(container.run("touch", "/opt/kafka/x").returncode, 0)
            health = container.run("docker-healthcheck")
            self.assertEqual(health.returncode, 0, health.stderr)

    def test_user_that_a_script_adds_to_the_format_step_logs_in(self):
        script = """echo 'kafka-storage format --ignore-formatted -c /etc/kafka/kafka.properties \
            --add-scram "SCRAM-SHA-512=[name=app,password=pw]"' >>/etc/confluent/docker/configure
            /etc/confluent/docker/run"""
        with Container(["sh", "-c", script], {
                "KAFKA_LISTENERS": "SASL_PLAINTEXT://localhost:9092",
                "KAFKA_SASL_ENABLED_MECHANISMS": "SCRAM-SHA-512"}) as container:
            container.await_line(RUNNING)
            self.assertIn("1 brokers", container.kcat(
                "-b", "localhost", "-L", "-Xsecurity.protocol=SASL_PLAINTEXT",
                "-Xsasl.mechanism=SCRAM-SHA-512", "-Xsasl.username=app", "-Xsasl.password=pw"))
            health = container.run("docker-healthcheck")
            self.assertEqual(health.returncode, 0, health.stderr)

    def test_scripts_find_the_tools_of_bitnami_and_confluent(self):
        script = """cd /opt/bitnami/kafka; echo log.dirs=/bitnami/kafka/data >config/mine
            /entrypoint.sh bin/kafka-server-start.sh config/mine --override create.topics=a:1:1 \\
                --override=num.partitions=2"""
        with Container(["sh", "-ec", script]) as container:
            container.await_line(RUNNING)
            done = container.run("sh", "-ec", """cub kafka-ready -b localhost:9092 1 20
                kafka-topics.sh -list --bootstrap-server localhost:9092
                /usr/bin/kafka-cluster cluster-id --bootstrap-server :9092 >/dev/null
                cub kafka-ready -b localhost:9092 2 0""")
            self.assertEqual((done.stdout, done.returncode), ("a\n", 1), done.stderr)

    def test_the_arguments_of_run_are_variables(self):
        for run in "/etc/kafka/docker/run", "/etc/confluent/docker/run":
            with Container([run, "KAFKA_CREATE_TOPICS=orders:6:1"]) as container:
                container.await_line(RUNNING)
                self.assertIn('"orders" with 6', container.kcat("-b", "localhost", "-L"))

    def test_probes_that_call_a_missing_tool_learn_what_to_use(self):
        with Container(ENTRYPOINT) as container:
            container.await_line(RUNNING)
            for tool in "/opt/kafka/bin/kafka-metadata-quorum.sh", "kafka-run-class":
                done = container.run(tool, "describe", "--status")
                self.assertEqual(done.returncode, 1)
                self.assertIn("docker-healthcheck", done.stderr)

    def test_files_in_the_config_folder_of_bitnami_are_read(self):
        script = """mkdir /bitnami/kafka/config; cd /bitnami/kafka/config
            printf '%s\\n' listeners=SASL_PLAINTEXT://localhost:9092 \\
                sasl.enabled.mechanisms=PLAIN >server.properties
            echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule
                required user_app="pw"; };' >kafka_jaas.conf
            exec /entrypoint.sh /run.sh"""
        with Container(["sh", "-ec", script]) as container:
            container.await_line(RUNNING)
            self.assertIn("1 brokers", container.kcat(
                "-b", "localhost", "-L", "-Xsecurity.protocol=SASL_PLAINTEXT",
                "-Xsasl.mechanism=PLAIN", "-Xsasl.username=app", "-Xsasl.password=pw"))
            health = container.run("docker-healthcheck")
            self.assertEqual(health.returncode, 0, health.stdout + health.stderr)

    def test_a_file_of_bitnami_does_not_lead_a_node_away_from_its_data(self):
        script = """mkdir /bitnami/kafka/config /var/lib/millrace/quorum
            echo log.dirs=/tmp/kafka-logs >/bitnami/kafka/config/server.properties
            docker-entrypoint configure
            echo "last: $(grep log.dirs /run/millrace/server.properties | tail -n 1)"
            exec sleep 60"""
        with Container(["sh", "-ec", script]) as container:
            container.await_line("last: ")
            self.assertIn("last: log.dirs=/var/lib/millrace", container.log()[0])

    def test_users_in_a_file_that_is_not_read_stop_the_start(self):
        script = """cd /opt/bitnami/kafka/config
            echo 'listener.name.a.plain.sasl.jaas.config=X required user_a="b";' >server.properties
            docker-entrypoint configure 2>&1 || echo refused
            echo ended; exec sleep 60"""
        with Container(["sh", "-ec", script]) as container:
            container.await_line("ended")
            self.assertIn("at /bitnami/kafka/config/server.properties\nrefused", container.log()[0])

    def test_the_password_of_the_metrics_is_the_generated_one_unless_one_is_set(self):
        script = """mkdir /etc/millrace/secrets; echo made >/etc/millrace/secrets/metrics.password
            for more in A=a KAFKA_METRICS_PASSWORD=own; do
                env $more docker-entrypoint configure
                grep metrics.password /run/millrace/server.properties
            done"""
        with Container(["sh", "-ec", script], user="0:0") as container:
            container.process.wait(WAIT_S)
            self.assertEqual(container.log(), ["metrics.password=made\nmetrics.password=own\n", ""])

    def test_backup_and_restore_find_the_settings_of_the_node(self):
        script = """docker-entrypoint &
            echo $! >/tmp/pid; wait
            find /var/lib/millrace /run/millrace -mindepth 1 -delete
            docker-entrypoint restore - /tmp/backup
            exec docker-entrypoint"""
        with Container(["sh", "-ec", script],
                       {"KAFKA_LISTENERS": "PLAINTEXT://:9092"}) as container:
            self.serves(container)
            done = container.run("sh", "-ec",
                                 "docker-entrypoint backup - /tmp/backup; kill $(cat /tmp/pid)")
            self.assertEqual(done.returncode, 0, done.stderr)
            container.await_line("is restored.*\n.*" + RUNNING, only_out=True)
            self.assertEqual(container.kcat("-b", "localhost", "-t", "t", "-C", "-e", "-q"), "x\n")

    def test_listeners_are_those_that_are_advertised(self):
        told = "INSIDE://localhost:29092,OUTSIDE://localhost:9092"
        with Container(ENTRYPOINT, {
                "KAFKA_ADVERTISED_LISTENERS": told, "KAFKA_INTER_BROKER_LISTENER_NAME": "INSIDE",
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT"}) as c:
            self.serves(c)
            self.serves(c, 29092)

    def test_port_9092_may_be_published_under_another_one(self):
        with Container(ENTRYPOINT, {
                "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:19092"}) as container:
            self.serves(container)
            self.serves(container, 19092)
            self.assertIn("localhost:19092", container.kcat("-b", "localhost:9092", "-L"))


class Killed(unittest.TestCase):
    def test_nothing_is_left_of_a_test_that_is_killed(self):
        script = ("import sys, test_image as t; c = t.Container(['sleep', '1000']); "
                  "c.until('it', c.runs); print(c.pid, c.folder, flush=True); sys.stdin.read()")
        with subprocess.Popen([sys.executable, "-B", "-c", script], cwd=HERE, text=True,
                              env={**os.environ, "MILLRACE": BINARY},
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as test:
            pid, folder = test.stdout.readline().split()
            self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
            left = pidfds.of(int(pid))
            test.kill()
        ended, _, _ = select.select([left], [], [], WAIT_S)
        os.close(left)
        self.assertTrue(ended)


def why_not():
    if os.geteuid() != 0:
        return "a root file system of its own needs root"
    missing = [name for name in ("kcat", "nsenter", "unshare", "ip") if shutil.which(name) is None]
    if missing:
        return f"not installed: {' '.join(missing)}"
    with Container(["true"]) as probe:
        status = probe.process.wait(WAIT_S)
        return f"no overlay in new namespaces: {probe.log()[1].strip()}" if status != 0 else ""


if __name__ == "__main__":
    reason = why_not()
    if reason:
        print(f"skipped: {reason}")
        sys.exit(SKIPPED)
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[1:]])
