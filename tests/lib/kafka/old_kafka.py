"""Apache Kafka with one ZooKeeper, as the source of a mirror."""
import subprocess

from kafka_cluster import HERE, QUICK_START, KafkaCluster

VERSIONS = {"kafka-2.8": "2.8.2", "kafka-3.0": "3.0.2", "kafka-3.4": "3.4.1"}


class OldKafka(KafkaCluster):
    """ZooKeeper is a child of this process, and ends with down()."""

    def __init__(self, folder, settings, name):
        super().__init__(folder, settings)
        version = VERSIONS[name]
        self.ARTIFACTS = HERE / "old-pom.xml", f"kafka-{version}", [f"-Dkafka.version={version}"]
        self.zookeeper = None

    def down(self, wipe=False):
        if self.zookeeper:
            self.zookeeper.kill()
            self.zookeeper.wait()
        super().down(wipe)

    def _membership(self, node):
        return {"broker.id": node,
                "listeners": f"PLAINTEXT://{self.address(node)}",
                "zookeeper.connect": f"127.0.0.1:{self.state['quorum_ports'][0]}",
                "zookeeper.connection.timeout.ms": 120000,
                "transaction.state.log.min.isr": 1}

    def _format_storage(self):
        settings = self.folder / "zookeeper.properties"
        settings.write_text(f"dataDir={self.folder}/zookeeper\nadmin.enableServer=false\n"
                            "clientPortAddress=127.0.0.1\n"
                            f"clientPort={self.state['quorum_ports'][0]}\n")
        with open(self.folder / "zookeeper.log", "ab") as log:
            self.zookeeper = subprocess.Popen(
                ["java", "-Xmx128m", *QUICK_START, "-cp", self.state["class_path"],
                 "org.apache.zookeeper.server.ZooKeeperServerMain", settings],
                stdout=log, stderr=log, stdin=subprocess.DEVNULL)
