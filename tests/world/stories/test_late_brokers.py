"""Topics are asked for while brokers of a new cluster are still missing."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from millrace_cluster import until
from raw import api

LEADER_NOT_AVAILABLE, INVALID_REPLICATION_FACTOR = 5, 38


def shape(cluster, topic):
    found = cluster.seen_by(1, topic)
    return found and (len(found), len(found[0].replicas))


def test_a_name_in_create_topics_never_gets_the_defaults(make_cluster):
    cluster = make_cluster(1, create_topics="orders:5:2,mine:3:2")
    with cluster.connect(1) as conn:
        for creates in True, False:
            asked = api.metadata(conn, ["orders"], 4, auto_create=creates).topics[0]
            assert asked.error == LEADER_NOT_AVAILABLE
        assert api.create_topics(conn, [api.topic_spec("mine", 2, 1)])["mine"].error == 0
        until(lambda: "exists in another shape, and stays as it is topic=mine partitions=2 "
              "replication_factor=1" in cluster.log(1), what="the warning")
        cluster.run("add")
        assert until(lambda: shape(cluster, "orders"), what="the topic") == (5, 2)
        until(lambda: "orders" in api.describe_configs(conn, 4, "", ["create.topics.made"])
              .configs["create.topics.made"].value, what="the note that it was made")
        for create in (lambda: api.metadata(conn, ["orders"], 4, auto_create=True),
                       lambda: api.create_topics(conn, [api.topic_spec("orders", -1, -1)])):
            assert api.delete_topics(conn, ["orders"])["orders"] == 0
            create()
            assert until(lambda: shape(cluster, "orders"), what="the new topic") == (5, 2)


@pytest.mark.parametrize("present", [1, 2])
def test_topics_wait_for_the_brokers_that_the_defaults_expect(make_cluster, present):
    cluster = make_cluster(present, default_replication_factor=3)

    def create(name, replicas, timeout_ms=60000):
        with cluster.connect(1, timeout_s=90) as conn:
            spec = api.topic_spec(name, 1, replicas)
            return api.create_topics(conn, [spec], timeout_ms=timeout_ms)[name].error

    with ThreadPoolExecutor() as pool, cluster.connect(1) as conn:
        waiting = [pool.submit(create, "three", 3), pool.submit(create, "default", -1)]
        automatic = api.metadata(conn, ["automatic"], 4, auto_create=True).topics[0]
        assert automatic.error == LEADER_NOT_AVAILABLE
        assert create("one", 1) == 0
        assert create("four", 4) == create("hurried", 3, 500) == INVALID_REPLICATION_FACTOR
        for _ in range(3 - present):
            cluster.run("add")
        assert [one.result() for one in waiting] == [0, 0]
        api.metadata(conn, ["automatic"], 4, auto_create=True)
    for topic in "three", "default", "automatic":
        assert until(lambda t=topic: shape(cluster, t), what=topic) == (1, 3)
