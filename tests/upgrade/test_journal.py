"""A release without the journal must not open a folder that relies on one. The others replay it.
"""
import time

import pytest
from load import Load, check_history, read_all
from millrace_cluster import ScriptFailed, until
from releases import RELEASES, THIRD, server, short, since

PARTITIONS = 4


def logs_of(cluster):
    return {path: path.read_bytes() for path in cluster.data(1).glob("orders-*/*")}


@pytest.mark.parametrize("release", RELEASES, ids=short)
def test_going_back_after_a_crash_loses_nothing(make_cluster, release):
    before = {"MILLRACE": server(release)}
    cluster = make_cluster(0)
    cluster.run("up", 1, env=before)
    topic = cluster.create_topic("orders", PARTITIONS, replicas=1)
    cluster.stop(1)
    cluster.start(1)
    with Load(cluster.bootstrap(), topic, PARTITIONS, rate=2000) as load:
        until(lambda: len(list(cluster.data(1).glob("orders-*/*.journaled"))) == PARTITIONS, 60,
              "a journal")
        load.await_acks(time.monotonic())
        load.finish()
    cluster.kill(1)
    if release not in since(THIRD):
        logs = logs_of(cluster)
        with pytest.raises(ScriptFailed):
            cluster.start(1, env=before)
        assert "start the newer version, and stop it cleanly" in cluster.log(1)
        assert logs_of(cluster) == logs
        cluster.start(1)
        cluster.stop(1)
    cluster.start(1, env=before)
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))
