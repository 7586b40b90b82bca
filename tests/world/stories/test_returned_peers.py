"""A machine that loses power closes no connection. The others must not ask it on an old one."""
import time

from messages import ask
from model import MODEL


def silent_voters(conn):
    answer = ask(conn, "DescribeQuorum", 1, topics=[
        {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}])
    partition = answer["topics"][0]["partitions"][0]
    assert partition["error_code"] == 0
    return [it["replica_id"] for it in partition["current_voters"] if it["log_end_offset"] < 0]


def test_the_first_question_reaches_a_node_that_is_back(cluster):
    node, other = sorted(set(cluster.ids()) - {cluster.controller()})
    with cluster.connect(other) as conn:  # each network thread has its own connections to peers
        assert not silent_voters(conn)
        MODEL.hosts[node].is_off = True
        cluster.kill(node)
        time.sleep(3)
        MODEL.hosts[node].is_off = False
        cluster.start(node)
        time.sleep(3)
        assert not silent_voters(conn)
