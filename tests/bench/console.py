"""Times the console's API on three nodes with many topics and groups, and searches in one topic."""
import argparse
import json
import statistics
import tempfile
import time
import urllib.request

from confluent_kafka import Producer
from millrace_cluster import Production
from raw import api, groups, wire
from scale import cpu_ms

A_REQUEST = 250
ROUNDS = 5
LISTS = ("cluster", "topics", "topics?filter=99", "topics?sort=-size_bytes", "partitions", "groups",
         "groups?sort=-lag", "groups?topic=t7", "history", "topics/large/messages")
SEARCHES = ("key=none", "text=none", "text=none&from=oldest", "json=.order.id==-1")


def fill(cluster: Production, count: int) -> None:
    with cluster.connect(1, timeout_s=120) as conn:
        for first in range(0, count, A_REQUEST):
            names = [f"t{i}" for i in range(first, min(first + A_REQUEST, count))]
            api.create_topics(conn, [api.topic_spec(name) for name in names], timeout_ms=100000)
            for node in cluster.ids():  # one of them is the coordinator
                with cluster.connect(node, timeout_s=120) as other:
                    sent = [other.send(wire.OFFSET_COMMIT, 2, groups.offset_commit_body(n, n, 0))
                            for n in names]
                    for number in sent:
                        other.receive(wire.OFFSET_COMMIT, 2, number)


def write(cluster: Production, megabytes: int, partitions: int) -> None:
    cluster.create_topic("large", partitions, 1)
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "acks": 1})
    words = " ".join(f"word{i}" for i in range(130))
    for i in range(megabytes * 1000):
        producer.produce("large", f'{{"order": {{"id": {i}}}, "text": "{words}"}}', str(i))
        if i % 20000 == 0:
            producer.flush()
    producer.flush()


def measure(cluster: Production, path: str, rounds: int) -> None:
    times, before = [], cpu_ms(cluster)
    for _ in range(rounds):
        began = time.monotonic()
        with urllib.request.urlopen(f"http://127.0.0.1:{cluster.port + 500}/api/v1/{path}") as got:
            answer = json.load(got)
        times.append((time.monotonic() - began) * 1000)
    print(f"{path:46} {statistics.median(times):6.0f} ms, CPU "
          f"{(cpu_ms(cluster) - before) / rounds:5.0f} ms ",
          answer.get("total", answer.get("read", "")), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=10000, help="of topics, and of groups")
    parser.add_argument("--mb", type=int, default=500, help="of the topic that is searched")
    parser.add_argument("--partitions", type=int, default=12, help="of that topic")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, Production(folder) as cluster:
        cluster.up(3)
        write(cluster, args.mb, args.partitions)
        fill(cluster, args.count)
        for path in LISTS:
            measure(cluster, path, ROUNDS)
        for query in SEARCHES:
            measure(cluster, f"topics/large/messages?{query}", 1)


if __name__ == "__main__":
    main()
