"""The cluster restores its own safety: copies of a dead broker, and racks that were set later."""
import subprocess

import pytest

from commands import BINARY, verify
from millrace_cluster import until
from raw import api
from raw.records import batch

pytestmark = pytest.mark.production  # the balancer
RACKS = {1: "a", 2: "a", 3: "b", 4: "b"}


def replicas(cluster, topic):
    return [set(p.replicas) for p in cluster.seen_by(1, topic).values()]


def test_replicas_of_a_dead_broker_are_rebuilt_and_it_is_filled_when_it_returns(make_cluster):
    cluster = make_cluster(4, auto_balance_rebuild_after_seconds=2)
    topic = cluster.create_topic("t", 4)
    for partition in range(4):
        with cluster.connect(cluster.leader(topic, partition)) as conn:
            assert api.produce(conn, topic, batch([b"x"]), partition=partition).error == 0
    cluster.kill(4)
    until(lambda: replicas(cluster, topic) == [{1, 2, 3}] * 4, what="three live copies")
    cluster.await_isr(topic, 3)
    assert verify(cluster, topic).returncode == 0
    cluster.start(4)
    until(lambda: sum(4 in r for r in replicas(cluster, topic)) == 3, what="its share")


def place(cluster, topic, *lists):
    with cluster.connect(1) as conn:
        spec = api.topic_spec(topic, -1, -1, assignments=list(enumerate(lists)))
        assert api.create_topics(conn, [spec])[topic].error == 0


def doctor(cluster):
    return subprocess.run([BINARY, "doctor", "-b", cluster.address(1)], capture_output=True,
                          text=True, check=False)


def test_racks_that_are_set_later_are_repaired_and_doctor_agrees(make_cluster):
    cluster = make_cluster(4)
    place(cluster, "early", [1, 2], [2, 1], [3, 4], [4, 3])
    for node, rack in RACKS.items():
        cluster.await_isr("early", 2)
        cluster.stop(node)
        cluster.start(node, env={"KAFKA_BROKER_RACK": rack})
    until(lambda: all(sorted(RACKS[n] for n in r) == ["a", "b"]
                      for r in replicas(cluster, "early")),
          what="separate racks")
    assert "rack" not in doctor(cluster).stdout.replace(str(cluster.dir), "")


def test_doctor_names_replicas_that_share_a_rack(make_cluster):
    cluster = make_cluster(3, auto_balance="false", broker_rack="a")
    cluster.stop(3)
    cluster.start(3, env={"KAFKA_BROKER_RACK": "b"})
    place(cluster, "apart", [1, 3])
    place(cluster, "together", [1, 2])
    cluster.await_isr("together", 2)
    done = doctor(cluster)
    assert done.returncode == 1 and "another rack has none: together\n" in done.stdout
