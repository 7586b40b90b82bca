"""counting.py BOOTSTRAP NAME: each transaction writes its number to six partitions, and commits it
as an offset.

It is a process, so that it can be killed with its site: without brokers, librdkafka's
send_offsets_to_transaction() may not return, whatever its time limit is.
"""
import itertools
import sys

from confluent_kafka import Consumer, Producer, TopicPartition

bootstrap, name = sys.argv[1:]
common = {"bootstrap.servers": bootstrap, "log_level": 0, "retry.backoff.ms": 20}
producer = Producer({**common, "transactional.id": name, "linger.ms": 0})
group = Consumer({**common, "group.id": name}).consumer_group_metadata()
producer.init_transactions(60)
for number in itertools.count(1):
    producer.begin_transaction()
    for index in range(6):
        producer.produce("whole", f"{name}:{number}", partition=index)
    producer.send_offsets_to_transaction([TopicPartition("whole-in", 0, number)], group, 60)
    producer.commit_transaction(60)
