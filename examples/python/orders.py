"""Publishes or subscribes to numbered orders, until Ctrl-C: python orders.py publish|subscribe"""
import contextlib
import itertools
import os
import sys
import time

from confluent_kafka import Consumer, KafkaError, Message, Producer

TOPIC = "orders-python"
GROUP = "billing-python"


def connection() -> dict[str, str]:
    servers = os.environ.get("KAFKA_SERVERS", "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094")
    if "KAFKA_USER" not in os.environ:
        return {"bootstrap.servers": servers}
    return {
        "bootstrap.servers": servers,
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": os.environ["KAFKA_CA_FILE"],
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": os.environ["KAFKA_USER"],
        "sasl.password": os.environ["KAFKA_PASSWORD"],
    }


def show(verb: str, record: Message) -> None:
    order = (record.value() or b"").decode()
    print(f"{verb} {order}: partition {record.partition()}, offset {record.offset()}", flush=True)


def on_delivery(error: KafkaError | None, record: Message) -> None:
    if error:
        print(f"could not send {record.value()!r}: {error}", file=sys.stderr)
    else:
        show("sent", record)


def publish() -> None:
    producer = Producer({
        **connection(),
        "acks": "all",  # Wait until the record is on the disks of all in-sync replicas.
        "enable.idempotence": True,  # A retry then makes no duplicate, and keeps the order.
        "delivery.timeout.ms": 3_600_000,  # Retry through an outage of up to an hour.
    })
    try:
        for number in itertools.count(1):
            # Records with the same key go to the same partition, and so stay in order.
            producer.produce(TOPIC, key=f"customer-{number % 20}", value=f"order-{number}",
                             on_delivery=on_delivery)
            producer.poll(0)  # This calls on_delivery.
            time.sleep(0.2)
    finally:
        producer.flush()


def subscribe() -> None:
    consumer = Consumer({
        **connection(),
        "group.id": GROUP,  # The members of a group share the partitions.
        "auto.offset.reset": "earliest",  # A new group begins with the oldest record.
        "enable.auto.offset.store": False,  # Commit only what store_offsets() has marked.
    })
    consumer.subscribe([TOPIC])
    with contextlib.closing(consumer):
        while True:
            record = consumer.poll(1)
            if record is None:
                continue
            if record.error():
                print(f"could not receive: {record.error()}", file=sys.stderr)
                continue
            show("received", record)
            consumer.store_offsets(record)


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        match sys.argv[1:]:
            case ["publish"]:
                publish()
            case ["subscribe"]:
                subscribe()
            case _:
                sys.exit(__doc__)
