"""Tiered topics on a cluster whose store is a folder, with tiny objects and short intervals."""
import base64
import contextlib
import random

from millrace_cluster import until
from raw import api, records

EARLIEST_LOCAL, FIRST_PENDING = -4, -6


def tier_settings(store):
    return {"remote_log_storage_system_enable": "true", "remote_storage_url": f"file://{store}",
            "remote_storage_object_bytes": 16384, "remote_storage_chunk_bytes": 8192,
            "remote_storage_upload_interval_ms": 200, "remote_storage_delete_delay_ms": 200,
            "remote_storage_sweep_interval_ms": 2000, "remote_log_manager_task_interval_ms": 50,
            "log_retention_check_interval_ms": 100, "log_segment_delete_delay_ms": 0}


class Tier:
    def __init__(self, nodes, store):
        self.nodes, self.store = nodes, store

    def create_topic(self, name, **configs):
        """Its records leave the disks as soon as the store has them."""
        return self.nodes.create_topic(
            name, **{"remote_storage_enable": "true", "local_retention_ms": "1", **configs})

    def fill(self, topic, count, first_ms=None):
        """Writes records of 1000 bytes, five in a batch and a millisecond apart. Returns them."""
        chance = random.Random(count)
        values = [chance.randbytes(1000) for _ in range(count)]
        first_ms = first_ms or records.now_ms() - count
        with self.nodes.connect(self.nodes.leader(topic)) as conn:
            for at in range(0, count, 5):
                batch = records.batch(values[at:at + 5],
                                      timestamps=[first_ms + at + i for i in range(5)])
                assert api.produce(conn, topic, batch).error == 0
        return values

    def offset(self, topic, timestamp, partition=0):
        """The leader's answer to ListOffsets."""
        def ask():
            with self.nodes.connect(self.nodes.leader(topic, partition)) as conn:
                answer = api.list_offsets(conn, topic, timestamp, 11, partition)
            return answer if answer.error == 0 else None
        return until(ask, what="an offset")

    def fetch(self, topic, offset, patient=True, **fields):
        """The leader's answer. A patient client asks until it has records or an error."""
        def ask():
            with self.nodes.connect(self.nodes.leader(topic)) as conn:
                answer = api.fetch(conn, [(topic, 0, offset)], 11, **fields).partitions[0]
            return answer if answer.error or answer.records or not patient else None
        return until(ask, what="records or an error")

    def await_only_in_store(self, topic, end):
        until(lambda: self.offset(topic, EARLIEST_LOCAL).offset == end, 60, "an empty disk")

    def await_uploaded(self, topic, end):
        until(lambda: self.offset(topic, FIRST_PENDING).offset == end, what="the uploads")

    def disk_starts(self, topic):
        """The first segment of partition 0 on each node; None where it has none."""
        return [min((int(path.stem) for path in self.nodes.data(node).glob(f"{topic}-0/*.log")),
                    default=None) for node in self.nodes.ids()]

    def await_empty_disks(self, topic, end):
        """No replica could upload these records again."""
        until(lambda: set(self.disk_starts(topic)) - {None} == {end}, 60, "empty disks")

    def keys(self, topic, suffix=".log", partition="*"):
        """The topic's files in the store, by their first offset."""
        topic_id = self.nodes.metadata(self.nodes.live()[0], [topic], 12).topics[0].id
        folder = base64.urlsafe_b64encode(topic_id.bytes).decode().rstrip("=")
        return sorted(self.store.glob(f"*/{folder}/{partition}/*{suffix}"))

    def ranges(self, topic, partition=0):
        """(first offset, end offset) of each object."""
        return [tuple(map(int, path.name.split("-")[:2]))
                for path in self.keys(topic, partition=partition)]

    @contextlib.contextmanager
    def store_gone(self):
        """As a volume that is not mounted."""
        away = self.store.rename(self.store.with_name("away"))
        try:
            yield
        finally:
            away.rename(self.store)
