"""Writes the numbers from 0 on to all partitions in turn: numbering.py TOPIC [KEY=VALUE …]

For each line of input, it waits until every partition has acknowledged a later record. It then
prints the longest time in ms between two acknowledgements of one partition, since the last line.
At the end of the input, it prints the number of records.
"""
import select
import sys
import time

from confluent_kafka import Producer

PAUSE_S = 0.01
TIMEOUT_S = 300  # it outlasts a step in which the cluster has no majority


def main(topic, *settings):
    producer = Producer({"bootstrap.servers": "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094",
                         "enable.idempotence": True, "message.timeout.ms": TIMEOUT_S * 1000,
                         "log_level": 2, **dict(one.split("=", 1) for one in settings)})
    deadline = time.monotonic() + TIMEOUT_S
    while not (width := len(producer.list_topics(topic, TIMEOUT_S).topics[topic].partitions)):
        assert time.monotonic() < deadline, "the topic was not created"
        time.sleep(PAUSE_S)
    newest, times = [-1] * width, [time.monotonic()] * width
    count, asked_at, gap_s = 0, None, 0

    def delivered(error, record):
        nonlocal gap_s
        assert error is None, error
        now, index = time.monotonic(), record.partition()
        gap_s = max(gap_s, now - times[index])
        newest[index], times[index] = int(record.value()), now

    while True:
        producer.produce(topic, str(count), partition=count % width, on_delivery=delivered)
        count += 1
        producer.poll(0)
        if asked_at is not None and min(newest) >= asked_at:
            print(round(gap_s * 1000), flush=True)
            asked_at, gap_s = None, 0
        if select.select([sys.stdin], [], [], PAUSE_S)[0]:
            if not sys.stdin.readline():
                break
            asked_at = count
    assert producer.flush(TIMEOUT_S) == 0
    print(count, flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
