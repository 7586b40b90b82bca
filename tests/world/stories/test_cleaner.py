"""A log that the cleaner has no room for."""
import random
import time

from commands import run_at, told
from millrace_cluster import until

MIB = 1 << 20
COMPACTED = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": "0.01"}


def test_a_log_without_room_keeps_no_other_waiting_and_refuses_no_write(make_cluster):
    cluster = make_cluster(1, log_dir_reserve_bytes=MIB, log_cleaner_backoff_ms=1000)
    address, value = cluster.address(1), random.Random(1).randbytes(500_000)

    def values(topic):
        return run_at(address, "consume", topic, "--exit").stdout.split()

    def close_segment(topic):
        time.sleep(2)
        cluster.write(topic, [b"last"], keys=[b"last"])

    small = cluster.create_topic("small", 1, 1, segment_ms="1000", **COMPACTED)
    cluster.write(small, [b"clean", b"clean"], keys=[b"same", b"same"])
    close_segment(small)
    until(lambda: values(small).count("clean") == 1, what="a log that is partly clean")
    cluster.create_topic("large", 1, 1, segment_bytes=str(12 * MIB))
    for key in range(26):
        cluster.write("large", [value], keys=[b"%d" % max(key, 1)])
    disk = cluster.disk(1)
    disk.capacity_bytes = disk.used_bytes + 6 * MIB
    assert run_at(address, "topic", "set", "large", "cleanup.policy=compact").returncode == 0

    cluster.write(small, [b"secret", None], keys=[b"deleted", b"deleted"])
    close_segment(small)
    for _ in range(500):
        cluster.write(small, [bytes(2000)], keys=[b"busy"])
        time.sleep(0.01)
    until(lambda: "secret" not in values(small), what="the compaction of the other log")
    assert "is full" not in cluster.log(1)
    assert told(address, ["doctor"], "large-0 waits, because the disk has too little").returncode

    cluster.fill(1, False)
    until(lambda: "large-0" not in run_at(address, "doctor").stdout, what="the end of the trouble")
    assert "compacted topic=large" in cluster.log(1)
