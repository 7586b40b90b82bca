"""A single node needs no certificate and no password for its requests to itself."""
import pytest
from confluent_kafka import Producer

from guarded import Guarded
from messages import ask
from millrace_cluster import SLOWER, until

TOPIC = "orders"


@pytest.mark.parametrize("own", [{}, {"inter_broker_listener_name": "SASL_PLAINTEXT",
                                      "authorizer_class_name": "", "super_users": ""}])
def test_transactions_end_on_a_single_node_without_certificates(make_cluster, own):
    node = Guarded(make_cluster(0, **own))
    settings = {"bootstrap.servers": node.address("SASL_PLAINTEXT"), "sasl.mechanism": "PLAIN",
                "security.protocol": "SASL_PLAINTEXT", "sasl.username": "admin",
                "sasl.password": node.secret("admin", "PLAIN")}
    producer = Producer({**settings, "transactional.id": "mine"})
    producer.init_transactions(30 * SLOWER)
    producer.begin_transaction()
    producer.produce(TOPIC, b"x", partition=0)
    producer.commit_transaction(30 * SLOWER)
    with node.as_user("admin") as conn:
        until(lambda: ask(conn, "ListOffsets", 2, replica_id=-1, isolation_level=1, topics=[
            {"name": TOPIC, "partitions": [{"timestamp": -1}]}])["topics"][0]["partitions"][0]
            ["offset"] == 2, what="the marker")
