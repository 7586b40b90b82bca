"""Clients ask different brokers for the same change at the same moment."""
from concurrent.futures import ThreadPoolExecutor

from raw import api

UNKNOWN_TOPIC_OR_PARTITION = 3


def test_who_deletes_a_topic_second_hears_that_its_name_is_unknown(cluster):
    topic = cluster.create_topic("twice")

    def delete(node):
        with cluster.connect(node) as conn:
            return api.delete_topics(conn, [topic])[topic]

    with ThreadPoolExecutor() as pool:
        errors = sorted(pool.map(delete, cluster.ids()))
    assert errors == [0, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_OR_PARTITION]
