"""A client names a replica in its request. A client library that forgets the field sends 0."""
import pytest

from messages import ask
from raw import api
from raw.records import batch

LATEST = -1


@pytest.fixture
def ahead(cluster):
    """Returns a leader with two records, and its follower, which has only the first one."""
    leader, follower = sorted(set(cluster.ids()) - {cluster.controller()})
    cluster.create_on("t", [leader, follower], min_insync_replicas="2")
    cluster.write("t", [b"committed"])
    cluster.pause(follower)
    with cluster.connect(leader) as conn:
        assert api.produce(conn, "t", batch([b"not yet"]), acks=1).error == 0
        yield conn, follower


def end(conn, replica):
    answer = ask(conn, "ListOffsets", 5, replica_id=replica, topics=[
        {"name": "t", "partitions": [{"partition_index": 0, "timestamp": LATEST}]}])
    return answer["topics"][0]["partitions"][0]["offset"]


def test_list_offsets_tells_nobody_of_uncommitted_records(ahead):
    conn, follower = ahead
    assert [end(conn, replica) for replica in (-1, 0, follower)] == [1, 1, 1]


def test_a_fetch_that_no_follower_would_send_commits_nothing(ahead):
    conn, follower = ahead
    ask(conn, "Fetch", 12, replica_id=follower, max_bytes=1000, topics=[
        {"topic": "t", "partitions": [
            {"partition": 0, "fetch_offset": 2, "partition_max_bytes": 1000}]}])
    assert end(conn, -1) == 1
