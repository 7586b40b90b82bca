"""The metrics on a broker's HTTP port. Silent clients must not block the port."""
import gzip
import re
import socket
import time
import urllib.request

from metrics import scrape, url, value
from millrace_cluster import ROOT, until
from raw import api, groups


def of_group(metrics, name, group, **labels):
    wanted = frozenset({"consumergroup": group, **labels}.items())
    return metrics.get((f"kafka_consumergroup_{name}", wanted))


def produce(cluster, topic, partitions, records, time_ms=None):
    for partition in range(partitions):
        cluster.write(topic, [b"x"] * records, partition,
                      timestamps=time_ms and [time_ms] * records)


def test_c59_every_broker_tells_the_lag_of_every_group_with_members_and_without(shared):
    topic = shared.create_topic("lagging", partitions=3)
    produce(shared, topic, 3, 10)
    left, alive = 'left "quoted"', "alive"
    with shared.connect(shared.coordinator(left)) as conn:
        for partition in range(3):
            assert groups.offset_commit(conn, left, topic, 4 + partition, partition=partition) == 0
    with shared.connect(shared.coordinator(alive)) as conn:
        member = groups.join_fully(conn, alive)
        groups.sync_group(conn, alive, member.generation, member.member,
                          [(member.member, b"all")])
        for node in shared.ids():
            def told(node=node):
                found = scrape(shared, node)
                lags = [of_group(found, "lag", left.replace('"', '\\"'), topic=topic,
                                 partition=str(p)) for p in range(3)]
                return lags == [6, 5, 4] and of_group(found, "members", alive) == 1
            until(told, what=f"the lag at node {node}")


def test_an_offset_that_names_no_record_has_no_lag(shared):
    """kafkajs commits -2 for "from the beginning"."""
    topic, group = shared.create_topic("begun", partitions=2), "beginner"
    with shared.connect(shared.coordinator(group)) as conn:
        for partition, offset in enumerate((-2, 0)):
            assert groups.offset_commit(conn, group, topic, offset, partition=partition) == 0

    def rows(name):
        found = scrape(shared, shared.ids()[0])
        return [of_group(found, name, group, topic=topic, partition=str(p)) for p in range(2)]

    until(lambda: rows("lag")[1] == 0)
    assert rows("lag") == rows("current_offset") == [None, 0]


def test_what_brokers_tell_of_their_own_partitions_adds_up(shared):
    topic = shared.create_topic("counted", partitions=6)
    produce(shared, topic, 6, 7)
    with shared.connect(shared.coordinator("summed")) as conn:
        for partition in range(6):
            assert groups.offset_commit(conn, "summed", topic, 2, partition=partition) == 0

    def total(name):
        return sum(value for node in shared.ids()
                   for (n, labels), value in scrape(shared, node, "?groups=led").items()
                   if n == name and ("topic", topic) in labels)

    until(lambda: total("kafka_topic_partition_current_offset") == 42)
    until(lambda: total("kafka_consumergroup_lag") == 30)
    active = "kafka_controller_kafkacontroller_activecontrollercount"
    assert sum(scrape(shared, n)[(active, frozenset())] for n in shared.ids()) == 1


def test_topics_have_series_of_their_own_beside_the_sum(shared):
    names = ("messagesin", "bytesin", "totalproducerequests")
    topic = shared.create_topic("labelled", partitions=6)
    produce(shared, topic, 6, 5)

    def of_all(name, **labels):
        return sum(value(scrape(shared, node), f"kafka_server_brokertopicmetrics_{name}_total",
                         **labels) or 0 for node in shared.ids())

    assert of_all("messagesin", topic=topic) == 30
    assert of_all("totalproducerequests", topic=topic) == 6
    for name in names:
        assert of_all(name) >= of_all(name, topic=topic) > 0
    until(lambda: of_all("replicationbytesout") >= 2 * of_all("bytesin", topic=topic))
    assert of_all("bytesout", topic=topic) == 0
    with shared.connect(shared.leader(topic, 0)) as conn:
        api.fetch(conn, [(topic, 0, 0)])
    assert of_all("bytesout", topic=topic) == of_all("bytesin", topic=topic) / 6


def test_connections_are_told_by_listener(shared):
    node = shared.ids()[0]

    def count():
        return value(scrape(shared, node), "kafka_server_socket_server_metrics_connection_count",
                     listener="PLAINTEXT")

    before = until(lambda: count() if count() == count() else None)
    with shared.connect(node) as conn:
        api.api_versions(conn)
        assert count() == before + 1
    until(lambda: count() == before)


def test_every_replica_tells_its_size_and_only_the_leader_tells_the_rest(shared):
    topic = shared.create_topic("sized")
    produce(shared, topic, 1, 5)
    labels = {"topic": topic, "partition": "0"}

    def told(name):
        return [value(scrape(shared, node), name, **labels) for node in shared.ids()]

    until(lambda: len(set(told("kafka_log_log_size"))) == 1 and told("kafka_log_log_size")[0] > 0)
    assert sorted(told("kafka_cluster_partition_replicascount"), key=str) == [3, None, None]
    until(lambda: told("kafka_log_log_logendoffset") == [5, 5, 5])
    assert told("kafka_log_log_logstartoffset") == [0, 0, 0]
    assert value(scrape(shared, 1), "kafka_server_kafkaserver_brokerstate") == 3
    shared.stop(3)
    until(lambda: 1 in [value(scrape(shared, node), "kafka_cluster_partition_underreplicated",
                              **labels) for node in (1, 2)])
    shared.start(3)
    until(lambda: not any(told("kafka_cluster_partition_underreplicated")))


def test_one_broker_tells_all_partitions_and_groups_of_the_cluster(shared):
    topic, group = shared.create_topic("everywhere", partitions=6), "watched"
    written_ms = int(time.time() * 1000) - 100_000
    produce(shared, topic, 6, 7, time_ms=written_ms)
    with shared.connect(shared.coordinator(group)) as conn:
        for partition, offset in enumerate((2, 7, 0)):
            assert groups.offset_commit(conn, group, topic, offset, partition=partition) == 0
    for node in shared.ids():
        def found(node=node):
            all_of_it = scrape(shared, node, path="/metrics/cluster")
            lag = value(all_of_it, "kafka_consumergroup_lag_sum", consumergroup=group, topic=topic)
            return all_of_it if lag == 12 else None
        told = until(found, what=f"the lag at node {node}")
        assert value(told, "kafka_topic_partitions", topic=topic) == 6
        for partition in range(6):
            of_it = {"topic": topic, "partition": str(partition)}
            assert value(told, "kafka_topic_partition_current_offset", **of_it) == 7
            assert value(told, "kafka_topic_partition_oldest_offset", **of_it) == 0
            assert value(told, "kafka_topic_partition_leader", **of_it) in shared.ids()
        assert value(told, "kafka_consumergroup_current_offset_sum", consumergroup=group,
                     topic=topic) == 9
        ages = [value(told, "kafka_consumergroup_lag_seconds", consumergroup=group, topic=topic,
                      partition=str(p)) for p in range(3)]
        assert ages[1] == 0
        assert 100 <= ages[0] < 400 and 100 <= ages[2] < 400


def test_the_manual_lists_each_metric_that_a_node_serves(shared):
    """The page is generated from the source text, so this shows that the generator misses none."""
    listed = re.findall(r"^\| `(\w+)` \| (\w+) \|", (ROOT / "docs/metrics.md").read_text(), re.M)
    produce(shared, shared.create_topic("listed"), 1, 1)
    for path in "/metrics", "/metrics/cluster":
        with urllib.request.urlopen(url(shared, shared.ids()[0], path), timeout=10) as answer:
            served = re.findall(r"^# TYPE (\w+) (\w+)$", answer.read().decode(), re.M)
        assert served and set(served) - set(listed) == set()


def test_series_of_partitions_can_be_left_out(make_cluster):
    cluster = make_cluster(1, metrics_partitions="false")
    topic = cluster.create_topic("many", partitions=2, replicas=1)
    produce(cluster, topic, 2, 5)
    with cluster.connect(1) as conn:
        assert groups.offset_commit(conn, "reader", topic, 2) == 0
    for path in "/metrics", "/metrics/cluster":
        def lag(path=path):
            found = scrape(cluster, 1, path=path)
            return found if value(found, "kafka_consumergroup_lag_sum", consumergroup="reader",
                                  topic=topic) == 3 else None
        told = until(lag, what="the group's lag")
        assert not [name for name, labels in told if "partition" in dict(labels)]
    assert value(scrape(cluster, 1), "kafka_server_brokertopicmetrics_messagesin_total",
                 topic=topic) == 10


def test_a_scrape_can_ask_for_some_families_for_gzip_and_for_openmetrics(shared):
    node = shared.ids()[0]
    names = {name for name, _ in scrape(shared, node, "?collect=kafka_brokers,process_open")}
    assert names == {"kafka_brokers", "process_open_fds"}
    request = urllib.request.Request(url(shared, node), headers={
        "Accept": "application/openmetrics-text;version=1.0.0,text/plain;q=0.5",
        "Accept-Encoding": "gzip"})
    with urllib.request.urlopen(request, timeout=10) as answer:
        assert answer.headers["Content-Type"].startswith("application/openmetrics-text")
        text = gzip.decompress(answer.read()).decode()
    assert text.endswith("\n# EOF\n")
    assert "# TYPE process_cpu_seconds counter\nprocess_cpu_seconds_total " in text


def test_clients_that_say_nothing_do_not_keep_prometheus_out_for_long(shared):
    node = shared.ids()[0]
    address = ("127.0.0.1", shared.port + 500 + node - 1)
    silent = []
    try:
        for _ in range(100):
            sock = socket.socket()
            sock.setblocking(False)
            sock.connect_ex(address)
            silent.append(sock)
        assert until(lambda: scrape(shared, node), timeout_s=30)
        with shared.connect(node) as conn:
            assert api.api_versions(conn).error == 0
    finally:
        for sock in silent:
            sock.close()
