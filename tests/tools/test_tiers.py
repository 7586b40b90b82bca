"""Kafka's tools with a tiered topic. Kafka itself comes without a store."""
import subprocess

import pytest

from conftest import ROOT, Cluster
from tiers import tier_settings

RECORDS = 300


@pytest.fixture
def tiered(tools, is_kafka, tmp_path):
    if is_kafka:
        pytest.skip("Kafka has no store")
    settings = {key.replace("_", "."): value
                for key, value in tier_settings(tmp_path / "store").items()}
    cluster = Cluster(ROOT / "deploy/cluster", tmp_path / "state", **settings)
    try:
        cluster.run("up", 1)
        yield tools.at(cluster.run("bootstrap"))
    finally:
        subprocess.run([*cluster.command, "down", "--wipe"], check=False, timeout=60)


def test_the_tools_write_find_read_and_delete_records_in_the_store(tiered, until, json_file):
    def offset(time):
        return tiered.run("kafka-get-offsets", "--topic", "t", "--time", time).out.strip()

    def read(*words):
        return tiered.run("kafka-console-consumer", "--topic", "t", "--partition", 0, "--offset",
                          "earliest", *words).out.splitlines()

    done = tiered.run("kafka-topics", "--create", "--topic", "t", "--replication-factor", 1,
                      "--config", "remote.storage.enable=true", "--config", "local.retention.ms=1")
    assert done.status == 0, done
    lines = [f"{i:0200}" for i in range(RECORDS)]
    done = tiered.run("kafka-console-producer", "--topic", "t", "--compression-codec", "zstd",
                      stdin="".join(f"{line}\n" for line in lines))
    assert done.status == 0, done
    until(lambda: offset("earliest-local"), lambda text: text == f"t:0:{RECORDS}")
    assert offset("earliest") == offset(1) == "t:0:0"
    assert offset("latest-tiered") == f"t:0:{RECORDS - 1}"
    assert read("--max-messages", RECORDS) == lines
    done = tiered.run("kafka-delete-records", "--offset-json-file", json_file(
        {"version": 1, "partitions": [{"topic": "t", "partition": 0, "offset": 123}]}))
    assert "low_watermark: 123" in done.text, done
    assert read("--max-messages", 1) == [lines[123]]
