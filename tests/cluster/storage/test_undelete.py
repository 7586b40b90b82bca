"""A deleted topic comes back whole, or not at all."""
import json
import shutil

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

import manual
from backups import millrace
from millrace_cluster import until
from queue_member import ACCEPT, Queue
from raw import api
from raw.records import batch
from raw.wire import Closed
from tiers import Tier, tier_settings

KEPT = {"deleted_topic_retention_ms": 3600000, "auto_create_topics_enable": "false"}


@pytest.fixture(scope="module")
def settings():
    return KEPT


def run(cluster, line, status=0):
    node = cluster.live()[0]
    line = line.strip().removeprefix("millrace ")
    return manual.run(f"millrace {line} -b {cluster.address(node)}", cluster, node, status=status)


def rows(cluster, line):
    return [json.loads(row) for row in run(cluster, f"{line} --json").splitlines() if row[0] == "{"]


def write(cluster, topic, *values, partition=0):
    def attempt(value):
        with cluster.connect(cluster.leader(topic, partition)) as conn:
            return api.produce(conn, topic, batch([value.encode()]), partition=partition).error == 0
    for value in values:
        until(lambda value=value: attempt(value))


def read(cluster, topic):
    found = rows(cluster, f"consume {topic} -e -o beginning -X isolation.level=read_committed")
    return sorted((r["partition"], r["offset"], r["value"]) for r in found)


def values(cluster, topic):
    return [value for _, _, value in read(cluster, topic)]


def committed(cluster, group, topic):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": group})
    try:
        return consumer.committed([TopicPartition(topic, 0)], 60)[0].offset
    finally:
        consumer.close()


def delete(cluster, topic):
    with cluster.connect(cluster.live()[0]) as conn:
        assert api.delete_topics(conn, [topic]) == {topic: 0}


def kept(cluster, node, topic):
    return until(lambda: next(cluster.data(node).glob(f"{topic}-0.*-deleted"), None))


def restart(cluster, end):
    for node in cluster.live():
        end(node)
    cluster.up_again()


def test_the_commands_of_the_manual(shared):
    def page(heading, block=0):
        return "".join(run(shared, line) for line in manual.blocks("backup.md", heading)[block])

    shared.create_topic("orders", 3, retention_ms="123456789")
    write(shared, "orders", "a", "b", "c")
    write(shared, "orders", "d", partition=2)
    with shared.connect(shared.leader("orders")) as conn:
        assert api.delete_records(conn, "orders", 1) == (1, 0)
    run(shared, "group reset billing -t orders:0 --to 2 -y")
    old = [(0, 1, "b"), (0, 2, "c"), (2, 0, "d")]
    delete(shared, "orders")
    assert '"topic":"orders"' in manual.run(
        f"millrace dump --json {kept(shared, 1, 'orders')}", shared, 1)
    assert "is kept until" in run(shared, "why topic orders", 1)
    assert "undeleted orders" in page("Undeleting a topic")
    assert (read(shared, "orders"), committed(shared, "billing", "orders")) == (old, 2)
    assert "123456789" in run(shared, "topic describe orders")

    delete(shared, "orders")
    write(shared, shared.create_topic("orders"), "new")
    assert committed(shared, "billing", "orders") < 0
    run(shared, "group reset billing -t orders --to 1 -y")
    assert "--as NAME" in run(shared, "topic undelete orders", 1)
    page("If the name is taken again", 1)
    page("If the name is taken again", 0)
    assert (read(shared, "orders"), committed(shared, "billing", "orders")) == (old, 2)
    assert values(shared, "orders-old") == ["new"]
    assert committed(shared, "billing", "orders-old") == 1
    assert "as=orders-old" in run(shared, "events -t orders")

    page("Forbidding deletion")
    page("How long it is kept", 0)
    delete(shared, "orders-old")
    for line in "topic delete orders -y", "topic undelete orders-old --as orders --replace":
        assert "delete.topic.enable=false" in run(shared, line, 1)
    run(shared, "topic set orders delete.topic.enable=")
    delete(shared, "orders")
    delete(shared, shared.create_topic("orders"))
    last, first, _ = rows(shared, "topic list --deleted orders")
    assert first["until_ms"] - first["deleted_ms"] == 259200000
    for option, wanted in ("", last), (f"--id={first['id']}", first):
        assert rows(shared, f"topic undelete orders --dry-run {option}")[0]["id"] == wanted["id"]
    page("How long it is kept", 1)
    assert "No deleted topic" in run(shared, "topic undelete orders", 1)
    until(lambda: not list(shared.dir.glob("node-*/data/orders-[0-9]*")))


def test_transactions_end_in_it_as_they_did_elsewhere(shared):
    topic, producers = shared.create_topic("ledger"), {}
    for name in "commits", "aborts", "later":
        common = {"bootstrap.servers": shared.bootstrap()}
        producer = producers[name] = Producer(
            {**common, "transactional.id": name, "transaction.timeout.ms": 600000})
        group = Consumer({**common, "group.id": name})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce(topic, name)
        producer.send_offsets_to_transaction([TopicPartition(topic, 0, 1)],
                                             group.consumer_group_metadata(), 60)
        assert producer.flush(60) == 0
        group.close()
    delete(shared, topic)
    producers["commits"].commit_transaction(60)
    producers["aborts"].abort_transaction(60)
    run(shared, "topic undelete ledger")
    until(lambda: values(shared, topic) == ["commits"])
    producers["later"].commit_transaction(60)
    assert [committed(shared, name, topic) == 1 for name in producers] == [True, False, True]

    producers["commits"].begin_transaction()  # the old outcome is not meant for this one
    producers["commits"].produce(topic, "second")
    assert producers["commits"].flush(60) == 0
    delete(shared, topic)
    producers["commits"].abort_transaction(60)
    run(shared, "topic undelete ledger --as ledger-2")
    write(shared, "ledger-2", "end")
    assert values(shared, "ledger-2") == ["commits", "later", "end"]


def test_a_producer_that_cached_the_id_does_not_write_to_the_other_name(shared):
    topic = shared.create_topic("cached", 1, 1)
    cached = shared.metadata(1, [topic], 12).topics[0].id
    with shared.connect(shared.leader(topic)) as conn:
        assert api.produce(conn, cached, batch([b"a"]), 13).error == 0
        delete(shared, topic)
        run(shared, "topic undelete cached")
        assert api.produce(conn, cached, batch([b"b"]), 13).base_offset == 1
        delete(shared, topic)
        run(shared, "topic undelete cached --as other")
        with pytest.raises(Closed):
            api.produce(conn, cached, batch([b"astray"]), 13)
    with shared.connect(shared.leader("other")) as conn:
        assert api.produce(conn, cached, batch([b"c"]), 13).base_offset == 2


def test_one_whole_replica_is_enough_and_none_changes_nothing(shared):
    for topic in "enough", "lost":
        write(shared, shared.create_topic(topic, 2), "a", "b")
        delete(shared, topic)
        shutil.rmtree(kept(shared, 1, topic))
        next(kept(shared, 2, topic).glob("*.log")).write_bytes(b"")
    next(kept(shared, 3, "lost").glob("*.log")).unlink()
    assert "all records of partition 0" in run(shared, "topic undelete lost", 1)
    assert "all records of partition 0" in run(shared, "topic list --deleted lost")
    assert not shared.seen_by(1, "lost")
    run(shared, "topic undelete enough")
    assert values(shared, "enough") == ["a", "b"]
    shared.await_isr("enough", 3)


def test_nodes_that_crashed_were_down_or_lost_their_disk(make_cluster):
    cluster = make_cluster(3, **KEPT, log_journal_after_flushes=0)
    with cluster.connect(1) as conn:
        api.create_topics(conn, [api.topic_spec("alone", -1, -1, assignments=[(0, [3])])])
    for topic in cluster.create_topic("renamed"), cluster.create_topic("waits"), "alone":
        write(cluster, topic, "a", "b", "c")
    cluster.kill(3)
    cluster.await_isr("waits", 2)
    write(cluster, "waits", "d")
    for topic in "renamed", "waits", "alone":
        delete(cluster, topic)
    run(cluster, "topic create renamed -p 1 -r 3")
    write(cluster, "renamed", "new")
    run(cluster, "topic undelete renamed --as former")
    assert "needs broker 3" in run(cluster, "topic undelete alone", 1)

    restart(cluster, cluster.kill)
    for topic in "renamed", "former":
        cluster.await_isr(topic, 3)
    cluster.kill(2)
    shutil.rmtree(cluster.data(2))
    cluster.start(2)
    until(lambda: not any(row["problem"] for row in rows(cluster, "topic list --deleted")))
    for topic in "waits", "alone":
        run(cluster, f"topic undelete {topic}")
    for topic, wanted in ("waits", "abcd"), ("alone", "abc"), ("former", "abc"), ("renamed", "new"):
        assert "".join(values(cluster, topic)) == wanted
    cluster.await_isr("waits", 3)
    assert not list(cluster.dir.glob("node-*/data/*-0.*"))


def test_its_queue_and_its_tier_wait_for_it_until_the_purge(make_cluster, tmp_path):
    cluster = make_cluster(1, **tier_settings(tmp_path / "store"), **KEPT)
    tier = Tier(cluster, tmp_path / "store")
    objects = {}
    for topic in "jobs", "purged":
        tier.fill(tier.create_topic(topic, replicas=1), 20)
        tier.await_only_in_store(topic, 20)
        objects[topic] = tier.keys(topic)
    queue = Queue(cluster, "workers", topic="jobs")
    with queue.member() as member:
        member.take()
        assert member.ack((0, 1, ACCEPT), (3, 3, ACCEPT)) == 0
    before = read(cluster, "jobs")
    for topic in objects:
        delete(cluster, topic)
    restart(cluster, cluster.stop)
    run(cluster, "topic purge purged -y")
    until(lambda: not any(path.exists() for path in objects["purged"]), what="a sweep")

    run(cluster, "topic undelete jobs --as back")
    assert read(cluster, "back") == before
    queue.topic = "back"
    with queue.member() as member:
        assert member.take().offsets[:2] == [2, 4]
    delete(cluster, "back")
    run(cluster, "topic undelete back")
    tier.fill("back", 20)
    tier.await_only_in_store("back", 40)
    assert len(read(cluster, "back")) == 40


def test_a_store_with_its_records_is_not_given_up(make_cluster, tmp_path):
    store = tmp_path / "store"
    cluster = make_cluster(1, **tier_settings(store), **KEPT)
    tier = Tier(cluster, store)
    tier.fill(tier.create_topic("far", replicas=1), 20)
    tier.await_only_in_store("far", 20)
    delete(cluster, "far")
    cluster.stop(1)
    store.rename(tmp_path / "unmounted")
    store.mkdir()
    cluster.start(1)
    until(lambda: "not mounted" in cluster.log(1))
    assert "No topic has records there" not in cluster.log(1)


def test_a_queue_comes_back_although_its_group_was_deleted(shared):
    queue = Queue(shared, "orphan")
    queue.produce(5)
    with queue.member() as member:
        member.take()
        assert member.ack((0, 1, ACCEPT)) == 0
    delete(shared, "orphan")
    run(shared, "group delete orphan --yes")
    run(shared, "topic undelete orphan")
    with Queue(shared, "orphan", start=None, topic="orphan").member() as member:
        assert member.take().offsets == [2, 3, 4]


def test_a_disk_that_runs_short_gives_up_what_helps(make_cluster, tmp_path):
    cluster = make_cluster(1, **KEPT, **tier_settings(tmp_path / "store"))
    tier = Tier(cluster, None)
    write(cluster, tier.create_topic("tiered", replicas=1), "a")
    tier.await_only_in_store("tiered", 1)
    delete(cluster, "tiered")
    for topic in "stays", "goes":
        write(cluster, cluster.create_topic(topic, 1, 1), "a")
    delete(cluster, "goes")
    cluster.stop(1)
    (cluster.data(1) / ".millrace-reserve").unlink()
    cluster.start(1, env={"KAFKA_LOG_DIR_RESERVE_BYTES": str(1 << 60)})
    until(lambda: "the disk runs short" in run(cluster, "events -t goes"))
    assert not list(cluster.data(1).glob("goes-*"))
    assert "nothing was changed" in run(cluster, "topic undelete goes", 1)
    run(cluster, "topic undelete tiered")
    assert values(cluster, "stays") == values(cluster, "tiered") == ["a"]


def test_a_backup_has_undeleted_topics_and_no_deleted_ones(make_cluster, tmp_path):
    cluster = make_cluster(1, **KEPT)
    for topic in "back", "gone":
        write(cluster, cluster.create_topic(topic, 1, 1), "a")
        delete(cluster, topic)
    run(cluster, "topic undelete back --as again")
    millrace("backup", cluster, 1, tmp_path / "backup")
    cluster.kill(1)
    shutil.rmtree(cluster.data(1))
    millrace("restore", cluster, 1, tmp_path / "backup")
    cluster.start(1)
    assert values(cluster, "again") == ["a"]
    assert rows(cluster, "topic list --deleted") == []
