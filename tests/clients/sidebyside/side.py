"""One of the two clusters, asked by raw requests."""
import itertools
import pathlib
import subprocess
import time

from messages import ask
from calm import CALM
from ports import port_block
from raw.wire import Closed, Connection
from waiting import until

ROOT = pathlib.Path(__file__).resolve().parents[3]
SETTINGS = {"default.replication.factor": "3", "num.partitions": "1", "min.insync.replicas": "1",
            "auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": "0",
            "num.network.threads": "3", **CALM}
GROUP, TRANSACTION = 0, 1  # key types of FindCoordinator
COORDINATOR_MOVES = {14, 15, 16}
SETTLE_S = 0.2  # Apache Kafka answers before all brokers know of a change


def codes(answer):
    """Returns all error codes in an answer, sorted, because brokers list them in any order."""
    if isinstance(answer, dict):
        here = [value for key, value in answer.items() if key.endswith("error_code")]
        return sorted(here + [code for value in answer.values() for code in codes(value)])
    return sorted(code for item in answer for code in codes(item)) if isinstance(answer, list) \
        else []


def succeeded(answer):
    """Returns whether any part succeeded. If so, there is a change that must reach all brokers."""
    if isinstance(answer, dict):
        return answer.get("error_code") == 0 or any(map(succeeded, answer.values()))
    return isinstance(answer, list) and any(map(succeeded, answer))


class Side:
    def __init__(self, script, folder, is_kafka):
        sets = [word for key, value in SETTINGS.items() for word in ("--set", f"{key}={value}")]
        self.is_kafka = is_kafka
        self.command = [str(ROOT / script), "--dir", str(folder), "--port", str(port_block()),
                        *sets, *(["--heap", "700m"] if is_kafka else [])]
        self.connections = {}
        self.begin("before", 0)

    def begin(self, case, version):
        """Starts a case. Names derive from case and version, so they are equal on both sides."""
        self.prefix = f"{case}-{version}"
        self.numbers = itertools.count(1)

    def name(self, what):
        return f"{self.prefix}-{what}{next(self.numbers)}"

    def start(self):
        self._script("up", 3)
        self.addresses = self._script("bootstrap").split(",")

    def stop(self):
        for conn in self.connections.values():
            conn.close()
        subprocess.run([*self.command, "down", "--wipe"], check=False, timeout=60)

    def _script(self, *words):
        done = subprocess.run([*self.command, *map(str, words)], capture_output=True, text=True,
                              timeout=180, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.strip()

    def call(self, node, name, version, **values):
        """Returns the answer as a dict, or "closed" (disconnect) or "silence" (timeout)."""
        if node not in self.connections:
            self.connections[node] = Connection(self.addresses[node - 1])
        try:
            return ask(self.connections[node], name, version, **values)
        except (Closed, TimeoutError) as err:
            self.connections.pop(node).close()
            return "closed" if isinstance(err, Closed) else "silence"

    def at_coordinator(self, key, name, version, key_type=GROUP, **values):
        """Calls the coordinator of a group or transactional id. Retries until it is ready."""
        def attempt():
            answer = self.call(self.coordinator(key, key_type), name, version, **values)
            return not set(codes(answer)) & COORDINATOR_MOVES and [answer]
        return until(attempt, what=f"an answer to {name} from a coordinator")[0]

    def coordinator(self, key, key_type=GROUP):
        """Returns the coordinator's node id. It does not change once that node has answered."""
        def attempt():
            found = self.call(1, "FindCoordinator", 4, key_type=key_type,
                              coordinator_keys=[key])["coordinators"][0]
            return found["error_code"] == 0 and found["node_id"]
        return until(attempt, what=f"a coordinator of {key}")

    def change(self, node, name, version, **values):
        """Sends a request, and waits until every broker knows the change."""
        answer = self.call(node, name, version, **values)
        if succeeded(answer) and not values.get("validate_only"):
            self.settle()
        return answer

    def settle(self):
        """Waits until every Kafka node has the current metadata log, and has had time to apply it.
        Millrace needs no wait, because it answers only after that."""
        if not self.is_kafka:
            return

        def quorum():
            return self.call(1, "DescribeQuorum", 1, topics=[
                {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}
            ])["topics"][0]["partitions"][0]
        goal = quorum()["high_watermark"]
        until(lambda: all(v["log_end_offset"] >= goal for v in quorum()["current_voters"]))
        time.sleep(SETTLE_S)

    def topic(self, partitions=1, replicas=((1, 2, 3), (2, 3, 1), (3, 1, 2)), configs=()):
        """A new topic whose partition p is led by the first of replicas[p]."""
        name = self.name("t")
        answer = self.change(1, "CreateTopics", 5, timeout_ms=10000, topics=[{
            "name": name, "num_partitions": -1, "replication_factor": -1,
            "assignments": [{"partition_index": p, "broker_ids": list(replicas[p % 3])}
                            for p in range(partitions)],
            "configs": [{"name": k, "value": v} for k, v in dict(configs).items()]}])
        assert answer["topics"][0]["error_code"] == 0, answer
        return name
