"""When a connection that has sent a large request returns to the threads of the other clients."""
import pathlib
import time

from messages import APIS, encode

DESCRIBE_CONFIGS = APIS["DescribeConfigs"].key
SIDE_S = 5  # so long after its last large request


def turns_of(cluster, thread):
    """How often it has gone to sleep."""
    task, = (task for task in pathlib.Path(f"/proc/{cluster.pid(1)}/task").iterdir()
             if (task / "comm").read_text() == f"{thread}\n")
    return int((task / "status").read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0])


def test_a_large_answer_that_is_read_late_is_not_sent_by_the_shared_thread(make_cluster):
    cluster = make_cluster(1, num_network_threads=1)
    topic = cluster.create_topic("described", 1, 1)
    with cluster.connect(1) as conn:
        asked = conn.send(DESCRIBE_CONFIGS, 1, encode("DescribeConfigs", 1, {"resources": [
            {"resource_type": 2, "resource_name": topic, "configuration_keys": None}] * 20_000}))
        time.sleep(3 * SIDE_S)
        before = turns_of(cluster, "net-1")
        assert len(conn.receive(DESCRIBE_CONFIGS, 1, asked).data) > 20_000_000
        assert turns_of(cluster, "net-1") - before <= 1  # its timer may be due
