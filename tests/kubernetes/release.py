"""A cluster in a namespace of Kubernetes, and a producer that numbers its records."""
import base64
import contextlib
import json
import threading
import time

from confluent_kafka import Producer

from control_plane import CHART, attempt, make_namespace, run, until

TOPIC, PARTITIONS = "numbers", 6


class Release:
    def __init__(self, namespace, folder, record, release="millrace", name="millrace"):
        """`record` takes a step's name and its figures. `folder` gets the files of clients."""
        self.namespace, self.dir, self.record = namespace, folder, record
        self.release, self.name = release, name
        self.bootstrap = f"{name}.{namespace}.svc:9092"
        self.values = {"separateMachines": False,
                       "topics": [{"name": TOPIC, "partitions": PARTITIONS}]}
        self.sent = 0
        make_namespace(namespace)

    def kubectl(self, *words, how=run, **options):
        return how("kubectl", "-n", self.namespace, *words, **options)

    def helm(self, verb, *words, how=run, **options):
        return how("helm", "-n", self.namespace, verb, self.release, *words, **options)

    def get(self, *words):
        return json.loads(self.kubectl("get", "-ojson", *words))

    def secret(self, name):
        return {key: base64.b64decode(text).decode()
                for key, text in self.get("secret", name)["data"].items()}

    def pods(self):
        found = self.get("pods", f"-lapp.kubernetes.io/name={self.name}")["items"]
        return {int(pod["metadata"]["name"].rpartition("-")[2]): pod for pod in found}

    def containers(self):
        """By pod. The ids change with any restart."""
        return {number: [c.get("containerID") for c in pod["status"].get("containerStatuses", [])]
                for number, pod in self.pods().items()}

    def host(self, pod):
        return f"{self.name}-{pod}.{self.name}-nodes.{self.namespace}.svc"

    def log(self, pod):
        return self.kubectl("logs", f"{self.name}-{pod}", how=attempt).stdout

    def shell(self, pod, command, **options):
        return self.kubectl("exec", "-i", f"{self.name}-{pod}", "--", "sh", "-ec", command,
                            **options)

    def millrace(self, *words, how=run):
        return how("millrace", *words, "-b", self.bootstrap, "-F", self.dir / "admin.properties",
                   "--ca", self.dir / "authority.pem")

    def change(self, how=run, **values):
        self.values |= values
        return self.helm("upgrade", CHART, "--install", "-f-", stdin=json.dumps(self.values),
                         how=how)

    def fetch_login(self):
        for name, text in self.secret(f"{self.name}-admin").items():
            (self.dir / name).write_text(text)

    def install(self, **values):
        self.change(**values)
        self.fetch_login()
        self.settle()

    def is_rolled_out(self):
        found = self.get("statefulset", self.name)
        if found["status"].get("observedGeneration") != found["metadata"]["generation"]:
            return False
        pods = self.pods().values()
        return len(pods) == found["spec"]["replicas"] and all(
            pod["metadata"]["labels"]["controller-revision-hash"] ==
            found["status"]["updateRevision"] and is_ready(pod) for pod in pods)

    def settle(self):
        until("all pods are new and ready", self.is_rolled_out, 480)
        for number, pod in self.pods().items():
            until("DNS has the pod's address", lambda: pod["status"]["podIP"] in
                  attempt("getent", "ahosts", self.host(number)).stdout.split())
        until("the cluster is well",
              lambda: self.millrace("cluster", "status", "--full", how=attempt).returncode == 0)

    def client_settings(self):
        return {"bootstrap.servers": self.bootstrap, "security.protocol": "SASL_SSL",
                "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "admin", "log_level": 0,
                "sasl.password": (self.dir / "admin.password").read_text().strip(),
                "ssl.ca.location": str(self.dir / "authority.pem")}

    def holders(self):
        """The brokers that have replicas."""
        found = Producer(self.client_settings()).list_topics(TOPIC, 60).topics[TOPIC]
        return {broker for p in found.partitions.values() for broker in p.replicas}

    def assert_records(self):
        numbers = [*map(int, self.millrace("consume", TOPIC, "--exit").split())]
        for partition in range(PARTITIONS):
            assert [n for n in numbers if n % PARTITIONS == partition] == \
                [*range(partition, self.sent, PARTITIONS)]

    @contextlib.contextmanager
    def step(self, name):
        """Writes during the block, and until the cluster has settled. Then reads everything."""
        writer = Writer(self)
        try:
            writer.await_progress()
            writer.gap_s = 0
            began = time.monotonic()
            yield writer
            self.settle()
            writer.await_progress()
        finally:
            writer.stopped.set()
            writer.thread.join()
        assert writer.producer.flush(300) == 0 and not writer.errors
        figures = f"longest gap {writer.gap_s:5.1f} s, in {time.monotonic() - began:3.0f} s"
        self.assert_records()
        print(name, figures)
        self.record(name, figures)

    def describe(self):
        print(self.kubectl("get", "pods,events")[-4000:])
        for pod in self.kubectl("get", "pods", "-oname").split():
            logs = self.kubectl("logs", pod, "--all-containers", "--tail=30", how=attempt)
            print(pod, logs.stdout)


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))


class Writer:
    """Five records a second to each partition. A gap is one partition's time without an answer."""

    def __init__(self, release):
        self.release, self.errors, self.gap_s = release, [], 0
        self.answered = {}  # by partition: when, and which number
        self.producer = Producer({**release.client_settings(), "enable.idempotence": True,
                                  "message.timeout.ms": 0})
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.write)
        self.thread.start()

    def write(self):
        while not self.stopped.wait(0.2):
            for partition in range(PARTITIONS):
                self.producer.produce(TOPIC, str(self.release.sent), partition=partition,
                                      on_delivery=self.delivered)
                self.release.sent += 1
            self.producer.poll(0)

    def delivered(self, error, record):
        now = time.monotonic()
        if error:
            self.errors.append(error)
        self.gap_s = max(self.gap_s, now - self.answered.get(record.partition(), [now])[0])
        self.answered[record.partition()] = now, int(record.value())

    def await_progress(self, rounds=1):
        goal = self.release.sent + rounds * PARTITIONS
        until("all partitions take writes", lambda: all(
            self.answered.get(partition, (0, -1))[1] >= goal for partition in range(PARTITIONS)))
