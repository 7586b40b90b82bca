"""A backup with tiered topics is restored on a spare node, while its cluster runs."""
import contextlib
import select
import socket
import subprocess

import pytest

import backups
import manual
from certificates import Authority
from commands import set_topic
from load import read_messages
from millrace_cluster import SLOWER, until
from ports import port_block
from raw import records
from tiers import Tier, tier_settings

SETTINGS, (RESTORE, _), _ = manual.blocks("backup.md", "One topic from a node's backup")


class Spare:
    """The node of the manual. It gets a backup of `real` as that is now."""

    def __init__(self, real, folder):
        self.real, self.folder, self.file = real, folder, folder / "spare.properties"
        port = port_block()
        self.address = f"127.0.0.1:{port}"
        self.file.write_text("\n".join(SETTINGS).replace(":19092", f":{port}")
                             .replace(":19093", f":{port + 1}").replace("/srv", str(folder)))
        backups.millrace("backup", real, 1, folder / "backup")

    def add_store(self):
        self.file.write_text(self.file.read_text() + "".join(
            f"\n{key}={value}" for key, value in self.real.settings.items()
            if key.startswith("remote.")))

    def restore(self, read_only, status=0):
        return manual.run(RESTORE if read_only else RESTORE.replace("--read-only", ""), self.real,
                          1, {"spare.properties": self.file,
                              "/backup/monday": self.folder / "backup"}, status)

    @contextlib.contextmanager
    def running(self):
        log = self.folder / "log"
        with log.open("w") as out, started("server", self.file, stderr=out):
            until(lambda: "node: started" in log.read_text(), what="the spare node")
            yield


@contextlib.contextmanager
def started(*words, **streams):
    with subprocess.Popen([backups.BINARY, *words], **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def values_at(address):
    return [message.value() for message in read_messages(address, "orders", 1)]


@pytest.fixture
def tier(make_cluster, tmp_path):
    return Tier(make_cluster(1, **tier_settings(tmp_path / "store")), tmp_path / "store")


def test_the_spare_node_reads_records_that_have_expired_by_the_backups_retention(tier, tmp_path):
    real = tier.nodes
    values = tier.fill(tier.create_topic("orders", replicas=1), 100, records.now_ms() - 3600000)
    tier.await_only_in_store("orders", 100)
    real.stop(1)
    real.start(1, env={"KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS": "86400000"})
    assert values_at(real.bootstrap()) == values
    set_topic(real.bootstrap(), "orders", "retention.ms", "60000")
    spare = Spare(real, tmp_path)
    set_topic(real.bootstrap(), "orders", "retention.ms", "-1")
    spare.add_store()
    spare.restore(read_only=True)
    with spare.running():
        assert values_at(spare.address) == values
    assert values_at(real.bootstrap()) == values
    assert not list(tier.store.glob("*/generations/*"))


def test_a_spare_node_without_the_store_says_so_and_does_not_take_it_later(tier, tmp_path):
    values = tier.fill(tier.create_topic("orders", replicas=1), 100)
    tier.await_only_in_store("orders", 100)
    spare = Spare(tier.nodes, tmp_path)
    assert "remote.* settings" in spare.restore(read_only=False)
    with spare.running(), started("consume", "orders", "--exit", "-b", spare.address,
                                  stderr=subprocess.PIPE) as consumer:
        assert select.select([consumer.stderr], [], [], 30 * SLOWER)[0]
        assert b"cannot read offset 0" in consumer.stderr.readline()
    spare.add_store()
    with spare.running():
        assert values_at(spare.address) == values
    assert not list(tier.store.glob("*/generations/*"))


@pytest.mark.parametrize("protocol", ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"])
def test_the_store_is_taken_only_from_a_cluster_that_is_gone(make_cluster, tmp_path, protocol):
    authority = Authority(tmp_path / "authority")
    real = make_cluster(0, **tier_settings(tmp_path / "store"), ssl_client_auth="required",
                        ssl_keystore_location=authority.sign("server"),
                        ssl_truststore_location=authority.file,
                        sasl_enabled_mechanisms="SCRAM-SHA-512")
    with socket.socket() as closed:  # the plain listener, which the test needs, is advertised there
        closed.bind(("127.0.0.1", 0))
        own = f"OWN://127.0.0.1:{real.port + 10}"
        real.settings.update({
            "listeners": f"PLAINTEXT://127.0.0.1:{real.port},{own},"
                         f"CONTROLLER://127.0.0.1:{real.port + 1000}",
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{closed.getsockname()[1]},{own}",
            "listener.security.protocol.map": f"OWN:{protocol}"})
        spare = Spare(real.up(1), tmp_path)
        spare.add_store()
        assert f"answers at 127.0.0.1:{real.port + 10}" in spare.restore(False, status=1)
        real.kill(1)
        assert "takes the store over" in spare.restore(False)


def test_another_cluster_at_the_former_address_stops_no_restore(tier, tmp_path):
    spare = Spare(tier.nodes, tmp_path)
    spare.add_store()
    backups.lose_everything(tier.nodes)
    tier.nodes.start(1, env={"KAFKA_CLUSTER_ID": "another-one"})
    spare.restore(read_only=False)
