"""What Kafka clients do and see while the browser is open."""
import contextlib
from collections.abc import Iterator

from confluent_kafka import Consumer, TopicPartition
from millrace_cluster import Cluster, until
from raw import api
from raw.records import batch


def write(cluster: Cluster, topic: str, values: list[bytes | None], partition: int = 0,
          **fields: object) -> None:
    """`fields`: keys, headers and timestamps, as `batch` takes them."""
    with cluster.connect(cluster.leader(topic, partition)) as conn:
        assert api.produce(conn, topic, batch(values, **fields), partition=partition).error == 0


def consumer(cluster: Cluster, group: str, client_id: str = "reader") -> contextlib.closing:
    return contextlib.closing(Consumer({
        "bootstrap.servers": cluster.bootstrap(), "group.id": group, "client.id": client_id,
        "enable.auto.commit": False, "auto.offset.reset": "earliest", "log_level": 0}))


def committed(cluster: Cluster, group: str, topic: str) -> int:
    with consumer(cluster, group) as client:
        return client.committed([TopicPartition(topic, 0)], timeout=20)[0].offset


def read(cluster: Cluster, topic: str, offset: int) -> tuple:
    """Key, value and headers of one record of partition 0."""
    with consumer(cluster, "unused") as client:
        client.assign([TopicPartition(topic, 0, offset)])
        (record,) = until(lambda: client.consume(1, 0.2), what="a record")
        return record.key(), record.value(), record.headers()


@contextlib.contextmanager
def member(cluster: Cluster, group: str, topic: str, client_id: str) -> Iterator[Consumer]:
    """A consumer that has joined its group."""
    with consumer(cluster, group, client_id) as client:
        def joined() -> list:
            client.poll(0.05)
            return client.assignment()
        client.subscribe([topic])
        until(joined, what="an assignment")
        yield client
