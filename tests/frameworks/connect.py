"""A worker of Kafka Connect in distributed mode, and its REST port."""
import json
import urllib.error
import urllib.request

from frameworks import Program
from millrace_cluster import until
from ports import port_block

TOPICS = {"config": "connect-configs", "offset": "connect-offsets", "status": "connect-status"}


class Worker(Program):
    def __init__(self, folder, bootstrap, group="connect", **settings):
        self.port = port_block()
        config = {
            "bootstrap.servers": bootstrap,
            "group.id": group,
            "listeners": f"http://127.0.0.1:{self.port}",
            "key.converter": "org.apache.kafka.connect.storage.StringConverter",
            "value.converter": "org.apache.kafka.connect.storage.StringConverter",
            **{f"{kind}.storage.topic": topic for kind, topic in TOPICS.items()},
            "offset.storage.partitions": 3,
            "offset.storage.replication.factor": -1,  # the cluster's default
            "exactly.once.source.support": "enabled",
            "consumer.isolation.level": "read_committed",
            "plugin.discovery": "service_load",
            "offset.flush.interval.ms": 1000,
            "scheduled.rebalance.max.delay.ms": 0,
            "session.timeout.ms": 6000,
            "heartbeat.interval.ms": 500,
            "consumer.session.timeout.ms": 6000,
            "consumer.heartbeat.interval.ms": 500,
            **{key.replace("_", "."): value for key, value in settings.items()},
        }
        path = folder / f"{group}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in config.items()))
        super().__init__(folder, group, "org.apache.kafka.connect.cli.ConnectDistributed", path,
                         classes="connect")

    def ask(self, method, path, body=None, timeout_s=30):
        """Returns the REST response, or None while the worker is not ready."""
        self.check()
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port}{path}", method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=timeout_s) as answer:
                return json.loads(answer.read() or b"true")
        except urllib.error.HTTPError as err:
            text = err.read().decode()
            assert err.code in (404, 409, 500, 503), f"{method} {path}: {err.code} {text}"
            return None

    def await_up(self):
        until(lambda: self.ask("GET", "/connectors") is not None, 120, "Connect's REST port")

    def create(self, name, kind, **config):
        """Creates a connector, and waits until its only task runs."""
        made = {"connector.class": kind, "tasks.max": "1", **config}
        until(lambda: self.ask("PUT", f"/connectors/{name}/config", made), 30, f"{name} taken")
        until(lambda: self.runs(name), 30, f"{name} running")

    def status(self, name):
        status = self.ask("GET", f"/connectors/{name}/status")
        assert "FAILED" not in str(status), status
        return status

    def runs(self, name):
        status = self.status(name)
        return status and [task["state"] for task in status["tasks"]] == ["RUNNING"]
