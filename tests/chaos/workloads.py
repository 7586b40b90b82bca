"""Topics of several kinds, each with its producer, its tailing consumer and its invariants."""
import checker
from load import Load, read_all
from raw import api
from watch import LATEST, Tail

PARTITIONS = 6
RATE = 100
PATIENT = {"delivery_timeout_ms": 120000, "socket_timeout_ms": 3000,
           "topic_metadata_refresh_interval_ms": 1000}


def padded(number):
    """Returns the number, padded with leading zeros to up to a thousand digits."""
    return str(number).zfill(number * 7919 % 1000)


class Written:
    """acks=all with idempotence: every record stays at its acknowledged offset."""
    topic, configs, settings, reset = "all", {}, {}, "error"

    def __init__(self, cluster, producer=None):
        self.cluster = cluster
        cluster.create_topic(self.topic, PARTITIONS, **self.configs)
        bootstrap = cluster.bootstrap()
        self.load = Load(bootstrap, self.topic, PARTITIONS, RATE, producer and producer(
            bootstrap, self.topic), **{**PATIENT, **self.settings})
        self.tail = Tail(bootstrap, self.topic, PARTITIONS, self.reset)

    def read(self):
        return read_all(self.cluster.bootstrap(), self.topic, PARTITIONS, reset=self.reset)

    def check(self, records):
        load = self.load
        wrong = [*checker.one_value_per_offset(records, load.acks, self.tail.seen),
                 *self.check_kept(records),
                 *checker.no_phantom(records, load.numbers), *checker.no_duplicate(records),
                 *checker.producer_order(records), *checker.real_time_order(load.acks)]
        if load.fatal or load.failures:
            wrong.append(f"acks=all could not be sent: {load.fatal} {load.failures[:3]}")
        return [f"{self.topic}: {w}" for w in wrong]

    def check_kept(self, records):
        return [*checker.acknowledged_kept(self.load.acks, records),
                *checker.all_still_there(self.tail.seen, records)]


class Newest(Written):
    """A topic that is compacted continuously: overwritten records may or may not be gone."""
    topic, configs = "newest", {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": "0"}

    def __init__(self, cluster):
        super().__init__(cluster)
        self.load.text = padded

    def check_kept(self, records):
        return checker.newest_kept(self.load.acks, records)


class Short(Written):
    """A topic with a retention of seconds: only the oldest records are deleted. The others keep
    their offsets, and offsets continue after a partition has been empty."""
    topic, configs, reset = "short", {"retention_ms": "15000"}, "earliest"

    def check_kept(self, records):
        ends = {}
        for partition in range(PARTITIONS):
            with self.cluster.connect(self.cluster.leader(self.topic, partition)) as conn:
                ends[partition] = api.list_offsets(conn, self.topic, LATEST,
                                                   partition=partition).offset
        return checker.oldest_gone(self.load.acks, records, ends)


class Single(Written):
    """acks=1, no idempotence, large batches: records that only the leader had may be lost."""
    topic, configs = "one", {"min_insync_replicas": "1"}
    settings = {"enable_idempotence": False, "acks": "1", "compression_type": "zstd",
                "linger_ms": 20}
    lost = 0

    def check_around(self, records, is_near_a_fault, takeovers):
        self.lost, late = checker.lost_only_around_faults(self.load.acks, records, is_near_a_fault,
                                                          takeovers)
        return [*checker.one_value_per_offset(records, self.tail.seen),
                *checker.all_still_there(self.tail.seen, records),
                *checker.no_phantom(records, self.load.numbers), *late]
