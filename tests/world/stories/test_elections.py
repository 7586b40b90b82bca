"""Elections that an operator asks for, while other things change."""
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from messages import ask
from raw import api

PAUSE_S = 0.3  # too short for a fence
UNKNOWN_TOPIC_OR_PARTITION = 3


def call(cluster, node, name, version, **values):
    with cluster.connect(node) as conn:
        return ask(conn, name, version, timeout_ms=5000, **values)


@pytest.mark.parametrize("named, errors", [
    (None, []), ([{"topic": "passing", "partitions": [0]}], [UNKNOWN_TOPIC_OR_PARTITION])])
def test_a_topic_that_is_deleted_meanwhile_fails_an_election_only_if_named(cluster, named, errors):
    at = cluster.controller()
    leader, preferred = sorted(set(cluster.ids()) - {at})
    cluster.create_on("passing", [leader, preferred])
    call(cluster, at, "AlterPartitionReassignments", 0, topics=[
        {"name": "passing", "partitions": [{"replicas": [preferred, leader]}]}])
    cluster.pause(leader)
    with ThreadPoolExecutor(1) as pool:
        election = pool.submit(call, cluster, at, "ElectLeaders", 2, topic_partitions=named)
        time.sleep(PAUSE_S)
        assert not election.done()
        with cluster.connect(at) as conn:
            api.delete_topics(conn, ["passing"])
        cluster.resume(leader)
    assert [partition["error_code"] for topic in election.result()["replica_election_results"]
            for partition in topic["partition_result"]] == errors
