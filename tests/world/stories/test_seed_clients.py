"""The clients of a seed must not cause the waits that the judge blames on the cluster."""
import random
import time

from clients.client import Client, Shared
from clients.topics import METADATA
from model import address
from nodes import BROKER_PORT

IDLE_S = 5
NO_TOPICS = b"\1\0\0"


def test_a_broker_that_closed_an_idle_connection_is_not_taken_for_silent(make_cluster):
    cluster = make_cluster(1, connections_max_idle_ms=str(IDLE_S * 1000))
    client = Client(Shared(random.Random(1), {1: (address(1), BROKER_PORT)}), "idle")
    client.call_any(METADATA, NO_TOPICS)
    first = client.connections[1]
    time.sleep(3 * IDLE_S)
    client.call_any(METADATA, NO_TOPICS)
    assert client.connections[1] is not first
    client.disconnect(*cluster.ids())
