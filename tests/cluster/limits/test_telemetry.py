"""Metrics that clients push (KIP-714): asked for by subscriptions, bounded, and shown."""
import gzip
import time
import urllib.request
import uuid

import confluent_kafka
import pytest

from messages import APIS, ask, encode
from millrace_cluster import until

CLIENT_METRICS, SET, DELETE = 16, 0, 1
UNSUPPORTED, INVALID, CODEC, INVALID_RECORD = 35, 42, 76, 87
THROTTLED, UNKNOWN_SUBSCRIPTION, TOO_LARGE = 89, 117, 118
INTERVAL_S = 0.3


@pytest.fixture(scope="module")
def settings():
    return {"client_telemetry_enable": "true"}


@pytest.fixture
def subscription(shared):
    """Yields a function that creates a subscription. They are deleted after the test."""
    made = []

    def alter(name, operation, **configs):
        with shared.connect(1) as conn:
            answer = ask(conn, "IncrementalAlterConfigs", 1, resources=[
                {"resource_type": CLIENT_METRICS, "resource_name": name, "configs": [
                    {"name": key.replace("_", "."), "config_operation": operation, "value": value}
                    for key, value in configs.items()]}])
        assert answer["responses"][0]["error_code"] == 0, answer

    def make(name, **configs):
        alter(name, SET, **configs)
        made.append((name, configs))

    yield make
    for name, configs in made:
        alter(name, DELETE, **configs)


def shown(cluster, node):
    url = f"http://127.0.0.1:{cluster.port + 500 + node - 1}/clients"
    with urllib.request.urlopen(url, timeout=10) as answer:
        return answer.read().decode()


class Client:
    """A client that sends exactly what the test asks for."""

    def __init__(self, conn):
        self.conn = conn
        ask(conn, "ApiVersions", 3, client_software_name="raw", client_software_version="1.2")
        self.id = uuid.UUID(int=0)

    def subscribe(self):
        answer = ask(self.conn, "GetTelemetrySubscriptions", 0, client_instance_id=self.id)
        if answer["error_code"] == 0:
            self.id, self.subscription = answer["client_instance_id"], answer["subscription_id"]
        return answer

    def push(self, metrics=b"", wait=True, **more):
        if wait:
            time.sleep(INTERVAL_S * 1.05)
        values = {"client_instance_id": self.id, "subscription_id": self.subscription, **more}
        return ask(self.conn, "PushTelemetry", 0, metrics=metrics, **values)["error_code"]


def at_once(ask_it):
    """Returns the response to the second of two requests sent within the push interval."""
    while True:
        began = time.monotonic()
        ask_it()
        answer = ask_it()
        if time.monotonic() - began < INTERVAL_S:
            return answer


@pytest.fixture
def client(shared):
    with shared.connect(1, client_id="web-7") as conn:
        yield Client(conn)


def test_a_real_clients_metrics_are_shown(shared, subscription):
    subscription("all", metrics="*", interval_ms="100")
    topic = shared.create_topic("measured")
    producer = confluent_kafka.Producer({"bootstrap.servers": shared.bootstrap(),
                                         "client.id": "measured"})
    producer.produce(topic, b"x")
    assert producer.flush(20) == 0

    def numbers():
        lines = [line for node in shared.ids() for line in shown(shared, node).splitlines()]
        return [line for line in lines if 'client_id="measured"' in line and
                line.startswith("kafka_client_producer_")]
    assert until(numbers, what="what the producer measured")


def test_subscriptions_choose_their_clients(client, subscription):
    assert client.subscribe()["requested_metrics"] == []
    subscription("mine", metrics="a.,b.", interval_ms="2000",
                 match="client_id=web-.*,client_software_name=raw")
    subscription("more", metrics="b.,c.", interval_ms="1000", match="client_software_version=1.*")
    subscription("others", metrics="d.", interval_ms="100", match="client_id=web")
    answer = client.subscribe()
    assert answer["requested_metrics"] == ["a.", "b.", "c."], "what is new is told at once"
    assert answer["push_interval_ms"] == 1000
    subscription("all", metrics="*")
    assert client.subscribe()["requested_metrics"] == ["*"]


def test_who_comes_too_early_or_with_nonsense_is_refused(client, subscription):
    """The errors are those of Apache Kafka 4.4 with a telemetry receiver."""
    subscription("mine", metrics="*", interval_ms=str(int(INTERVAL_S * 1000)))
    assert at_once(lambda: client.subscribe()["error_code"]) == THROTTLED
    assert client.push(wait=False) == 0, "the first one may come at any time"
    assert at_once(lambda: client.push(wait=False)) == THROTTLED
    assert client.push(subscription_id=client.subscription + 1) == UNKNOWN_SUBSCRIPTION
    assert client.subscribe()["error_code"] == 0, "it was told to ask again"
    assert client.push(compression_type=9) == CODEC
    assert client.push(b"garbage", compression_type=1) == INVALID_RECORD
    assert client.push(bytes(1 << 20) + b"x") == TOO_LARGE
    assert client.push(client_instance_id=uuid.UUID(int=0), wait=False) == INVALID
    assert client.push(terminating=True, compression_type=9) == CODEC, "so it is not the last one"
    assert client.push(terminating=True, wait=False) == 0, "the last one, too"
    assert client.push() == INVALID


def test_few_bytes_that_become_many_are_refused(client, subscription):
    """A small request must not take 50 MB of the node's memory when it is decompressed."""
    subscription("mine", metrics="*", interval_ms=str(int(INTERVAL_S * 1000)))
    client.subscribe()
    assert client.push(gzip.compress(bytes(50 << 20)), compression_type=1) == INVALID_RECORD


def field(number, data):
    """A short field of protobuf that has bytes."""
    return bytes([number << 3 | 2, len(data)]) + data


def test_a_label_that_a_point_has_twice_is_shown_once(shared, client):
    labels = b"".join(field(7, field(1, key) + field(2, field(1, value)))
                      for key, value in ((b"a.b", b"1"), (b"a_b", b"2"), (b"c", b"3")))
    client.subscribe()
    metric = field(1, b"twice") + field(5, field(1, labels))
    assert client.push(field(1, field(2, field(2, metric))), wait=False) == 0
    line, = (line for line in shown(shared, 1).splitlines() if "kafka_client_twice" in line)
    assert line.endswith(',a_b="1",c="3"} 0')


def test_long_client_ids_are_cut_and_all_clients_are_shown(shared):
    key, body = APIS["GetTelemetrySubscriptions"].key, encode("GetTelemetrySubscriptions", 0, {})
    with shared.connect(2, client_id="l" * 32767) as conn:
        for _ in range(500):
            conn.call(key, 0, body)
    lines = [line for line in shown(shared, 2).splitlines() if "llll" in line]
    assert len(set(lines)) == len(lines) == 500, "the page has several pieces"
    assert max(map(len, lines)) < 500


def test_a_node_without_telemetry_refuses_it_and_keeps_nothing(make_cluster):
    cluster = make_cluster(1)
    with cluster.connect(1) as conn:
        assert Client(conn).subscribe()["error_code"] == UNSUPPORTED
        assert ask(conn, "PushTelemetry", 0,
                   client_instance_id=uuid.uuid4())["error_code"] == UNSUPPORTED
    assert shown(cluster, 1) == ""
