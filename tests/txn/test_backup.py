"""Transactions go on between the backups of the nodes."""
import contextlib

from backups import millrace, restore
from millrace_cluster import until
from txn import Raw, is_settled, producer, read_all, send


def transact(raw, value):
    """Writes to all partitions, with transactions of version 2."""
    for partition in range(3):
        until(lambda: raw.produce("new", value, partition, version=12).error == 0)


def begin(client, value):
    client.begin_transaction()
    for partition in range(3):
        send(client, "old", [value], partition)


def await_settled(cluster):
    until(lambda: all(is_settled(cluster, topic, p) for topic in ("old", "new") for p in range(3)),
          what="the end of all transactions")


def test_restored_transactions_are_whole_or_absent_and_their_producers_go_on(cluster, tmp_path):
    backups = {node: tmp_path / f"backup-{node}" for node in (1, 2, 3)}
    cluster.create_topic("old", 3, 1)
    cluster.create_topic("new", 3, 1)
    client = producer(cluster, "version-1")
    with Raw(cluster, "version-2") as raw:
        for value in b"before", b"during", b"after", b"open":
            begin(client, value)
            transact(raw, value)
            if value == b"during":
                millrace("backup", cluster, 1, backups[1])
            if value != b"open":
                client.commit_transaction(30)
                assert raw.end(True, version=5) == 0
    del client
    for node in 2, 3:
        millrace("backup", cluster, node, backups[node])
    assert "began before" in millrace("restore", cluster, 1, backups[1], "--first", backups[2],
                                      status=1)
    restore(cluster, backups)
    client = producer(cluster, "version-1")
    begin(client, b"again")
    client.commit_transaction(30)

    def new_producer():
        with contextlib.suppress(AssertionError):  # its open transaction is being aborted
            return Raw(cluster, "version-2")

    with until(new_producer) as raw:
        transact(raw, b"again")
        assert raw.end(True, version=5) == 0
    await_settled(cluster)
    for topic in "old", "new":
        assert read_all(cluster, topic, 3) == {p: ["before", "again"] for p in range(3)}
