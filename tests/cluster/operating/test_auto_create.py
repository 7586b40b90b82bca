"""Metadata requests that create their topic."""
import time
from concurrent.futures import ThreadPoolExecutor

from raw import api
from raw.api import topic_spec

HELD_S_MAX = 2


def test_a_topic_whose_logs_are_being_made_is_not_unknown(make_cluster):
    """librdkafka asks on several connections. It gives up its records if it reads "unknown" on one
    after it has read the partitions on another."""
    cluster = make_cluster(1)
    with cluster.connect(1) as admin, cluster.connect(1) as conn, ThreadPoolExecutor() as pool:
        for name in "abcde":
            creating = pool.submit(api.create_topics, admin, [topic_spec(name, 50, 1)])
            while api.describe_configs(conn, 2, name).error != 0 and not creating.done():
                pass  # it answers from the newest metadata, before the logs are there
            asked = time.monotonic()
            topic = api.metadata(conn, [name], 4, auto_create=True).topics[0]
            assert len(topic.partitions) == 50 or time.monotonic() - asked >= HELD_S_MAX
            assert creating.result()[name].error == 0
