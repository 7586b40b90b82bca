"""A broker cannot store the metadata, so it has not learned that it has lost its roles. Clients
that stay with the first broker that answers, as Java's do, must be sent to the others."""
import subprocess

import pytest

from millrace_cluster import until
from raw import api
from raw.wire import Closed

LEADER_NOT_AVAILABLE = 5


@pytest.fixture
def settings():
    return {"auto_create_topics_enable": "true"}


@pytest.fixture
def stale(cluster):
    node = min(set(cluster.ids()) - {cluster.controller()})
    cluster.create_on("t", [node, cluster.controller()], min_insync_replicas="1")
    cluster.write("t", [b"a record"])
    cluster.disk(node).capacity_bytes = 1
    until(lambda: "clients reason=no_lease" in cluster.log(node), what="its fence")
    return node


def listed(cluster, node):
    with cluster.connect(node) as conn:
        return set(api.metadata(conn, []).brokers)


def test_it_lists_only_the_others_until_it_has_room(cluster, stale):
    assert listed(cluster, stale) == set(cluster.ids()) - {stale}
    cluster.disk(stale).capacity_bytes = cluster.disk(cluster.controller()).capacity_bytes
    until(lambda: listed(cluster, stale) == set(cluster.ids()), what="its return")
    with cluster.connect(stale) as conn:
        assert api.init_producer_id(conn).error == 0


def test_it_closes_the_connection_of_a_new_producer(cluster, stale):
    with cluster.connect(stale) as conn, pytest.raises(Closed):
        api.init_producer_id(conn)


def test_it_leaves_an_unknown_topic_to_the_others(cluster, stale):
    with cluster.connect(stale) as conn:
        answer = api.metadata(conn, ["new"], auto_create=True)
    assert [topic.error for topic in answer.topics] == [LEADER_NOT_AVAILABLE]


def test_it_names_no_leader_that_it_does_not_list(cluster, stale):
    with cluster.connect(stale) as conn:
        partition = api.metadata(conn, ["t"]).topics[0].partitions[0]
    assert (partition.leader, partition.error) == (-1, LEADER_NOT_AVAILABLE)


def test_commands_still_reach_it_and_claim_no_false_success(cluster, stale):
    def status(*words):
        return subprocess.run([cluster.binary, *words, "-b", cluster.address(stale)]).returncode

    assert status("config", "get", "broker", str(stale)) == 0
    assert status("topic", "empty", "t", "--yes") == 1
