"""Apache Kafka 3.0 with one ZooKeeper: the oldest source of a mirror."""
import subprocess

from kafka_cluster import HERE, QUICK_START, KafkaCluster


class OldKafka(KafkaCluster):
    """ZooKeeper is a child of this process, and ends with down()."""

    ARTIFACTS = HERE / "old-pom.xml", "old-kafka"
    zookeeper = None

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
