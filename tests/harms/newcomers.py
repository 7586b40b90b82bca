"""New clients that know only a broker which is cut off from the others. It still names itself as
the leader, so each of them has to find another broker. All have their default timeouts."""
import concurrent.futures
import subprocess
import time

from confluent_kafka import Consumer, Producer, TopicPartition

import harms
import jvm
from harms import links_from, links_to
from millrace_cluster import SLOWER, until
from raw import api
from raw.records import batch

TOPIC, NEWS = "t", b"written after the cut"
OLD_END = 1  # where the old leader's log ends
PATIENCE_S = 60 * SLOWER  # without help they stay until their metadata is five minutes old


def java_writes(address, idempotent):
    command = jvm.command("java", "millrace.clients.Sender", TOPIC, address,
                          f"enable.idempotence={idempotent}")
    try:
        done = subprocess.run(command, input="1 0 key value\n", text=True, capture_output=True,
                              timeout=PATIENCE_S, check=False)
    except subprocess.TimeoutExpired:
        return False
    return done.stdout.startswith("1 0 ")


def java_reads(address):
    command = jvm.command("java", "millrace.clients.Reader", TOPIC, address, str(OLD_END), NEWS)
    try:
        return subprocess.run(command, timeout=PATIENCE_S, check=False).returncode == 0
    except subprocess.TimeoutExpired:
        return False


def librdkafka_writes(address, idempotent):
    errors = []
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": idempotent,
                         "log_level": 0})
    producer.produce(TOPIC, b"value", on_delivery=lambda error, _: errors.append(error))
    producer.flush(PATIENCE_S)
    return errors == [None]


def librdkafka_reads(address):
    consumer = Consumer({"bootstrap.servers": address, "group.id": "unused", "log_level": 0,
                         "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, 0, OLD_END)])
    end_s = time.monotonic() + PATIENCE_S
    while time.monotonic() < end_s:
        if any(message.value() == NEWS for message in consumer.consume(10, 0.1)):
            return True
    return False


def stuck(new_rig):
    """Returns the clients that get nowhere."""
    rig = new_rig()
    node, other = rig.plain_brokers()
    rig.create_on(TOPIC, [node, other, rig.controller()])
    rig.write(TOPIC, [b"written before"])

    def news_are_written():
        with rig.connect(rig.await_leader(TOPIC, node=other, other_than=node)) as conn:
            return api.produce(conn, TOPIC, batch([NEWS])).error == 0

    with harms.dropped(links_to(node, rig.ids()) + links_from(node, rig.ids())), \
            concurrent.futures.ThreadPoolExecutor(8) as pool:
        until(news_are_written)
        until(lambda: "clients reason=no_lease" in rig.log(node))
        address = rig.address(node)
        done = {f"{writes.__name__}, idempotent: {idempotent}":
                pool.submit(writes, address, idempotent)
                for writes in (java_writes, librdkafka_writes) for idempotent in ("true", "false")}
        done |= {reads.__name__: pool.submit(reads, address)
                 for reads in (java_reads, librdkafka_reads)}
        found = [name for name, future in done.items() if not future.result()]
    for name in found:
        print(f"  NOT TRUE: {name}", flush=True)
    return found + rig.faults()
