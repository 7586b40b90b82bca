"""Testcontainers for Python, with ZooKeeper's settings and with KRaft's."""
import subprocess

from testcontainers.community.kafka import KafkaContainer

for name, container in (("python", KafkaContainer("millrace")),
                        ("python, kraft", KafkaContainer("millrace:8.0.0").with_kraft())):
    with container:
        subprocess.run(["./round-trip", name, container.get_bootstrap_server()], check=True)
