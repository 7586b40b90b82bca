"""An application of one Python client, for test_early.py: early.py CLIENT BOOTSTRAP TOPIC

It creates a topic, writes a record, reads it in a group, and prints it. Settings are the defaults.
"""
import asyncio
import json
import sys

LIMIT_S = 90


def confluent(bootstrap, topic):
    from confluent_kafka import Consumer, Producer
    from confluent_kafka.admin import AdminClient, NewTopic
    servers = {"bootstrap.servers": bootstrap}
    admin = AdminClient(servers)
    admin.create_topics([NewTopic(topic, 1, 3)])[topic].result()
    producer = Producer(servers | {"transactional.id": topic})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce(topic, b"early")
    producer.commit_transaction()
    consumer = Consumer(servers | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    return consumer.poll(LIMIT_S).value()


def kafka_python(bootstrap, topic):
    from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer
    from kafka.admin import NewTopic
    KafkaAdminClient(bootstrap_servers=bootstrap).create_topics([NewTopic(topic, 1, 3)])
    KafkaProducer(bootstrap_servers=bootstrap).send(topic, b"early").get(LIMIT_S)
    return next(KafkaConsumer(topic, bootstrap_servers=bootstrap, group_id=topic,
                              auto_offset_reset="earliest")).value


def aiokafka(bootstrap, topic):
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer

    async def run():
        async with AIOKafkaProducer(bootstrap_servers=bootstrap) as producer:
            await producer.send_and_wait(topic, b"early")  # this creates the topic
        async with AIOKafkaConsumer(topic, bootstrap_servers=bootstrap, group_id=topic,
                                    auto_offset_reset="earliest") as consumer:
            return (await consumer.getone()).value
    return asyncio.run(run())


def registry(url, subject):
    from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
    schema = Schema('{"type":"fixed","name":"early","size":1}', "AVRO")
    number = SchemaRegistryClient({"url": url}).register_schema(subject, schema)
    stored = SchemaRegistryClient({"url": url}).get_schema(number)
    return json.loads(stored.schema_str)["name"].encode()


if __name__ == "__main__":
    print("read", globals()[sys.argv[1]](*sys.argv[2:]).decode())
