"""Tiered storage with a folder as the store: clients see one log, whatever happens."""
import concurrent.futures
import shutil
import time

from confluent_kafka import KafkaException, Producer

import pytest

import metrics
from commands import command, set_topic, verify
from console_api import Api
from load import Load, check_history, read_all, read_messages
from millrace_cluster import until
from moves import millrace
from raw import admin, api, records
from tiers import Tier, tier_settings

OFFSET_OUT_OF_RANGE, INVALID_CONFIG, KAFKA_STORAGE_ERROR = 1, 40, 56
EARLIEST, LATEST, NEWEST, EARLIEST_LOCAL, LATEST_TIERED, FIRST_PENDING = -2, -1, -3, -4, -5, -6
KAFKA = "kafka_server_brokertopicmetrics_remote"


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return tmp_path_factory.mktemp("tier") / "store"


@pytest.fixture(scope="module")
def settings(store):
    return tier_settings(store) | {"log_cleaner_backoff_ms": 50}


@pytest.fixture
def tier(shared, store):
    return Tier(shared, store)


def offsets_read(tier, topic, **options):
    return [m.offset() for m in read_messages(tier.nodes.bootstrap(), topic, 1, **options)]


def test_a_consumer_reads_what_has_left_the_disks_and_the_offsets_say_where_it_is(tier):
    topic = tier.create_topic("long")
    first_ms = records.now_ms() - 100000
    values = tier.fill(topic, 700, first_ms)  # more objects than a head holds
    tier.await_only_in_store(topic, 700)
    assert tier.keys(topic, ".page")
    assert [m.value() for m in read_messages(tier.nodes.bootstrap(), topic, 1)] == values
    found = {when: tier.offset(topic, when) for when in range(-6, 0)}
    assert {when: answer.offset for when, answer in found.items()} == {
        EARLIEST: 0, LATEST: 700, NEWEST: 699, EARLIEST_LOCAL: 700, LATEST_TIERED: 699,
        FIRST_PENDING: 700}
    assert found[NEWEST].timestamp == first_ms + 699
    assert found[EARLIEST].epoch == found[LATEST_TIERED].epoch == 0
    for offset in (0, 1, 333, 699):
        assert tier.offset(topic, first_ms + offset).offset == offset
    assert tier.offset(topic, first_ms + 700).offset == -1
    leader = tier.nodes.leader(topic)
    seen = metrics.scrape(tier.nodes, leader)
    assert metrics.value(seen, KAFKA + "logmetadatacount", topic=topic) == len(tier.keys(topic))
    assert metrics.value(seen, KAFKA + "logsizebytes", topic=topic) > sum(map(len, values))
    assert metrics.value(seen, KAFKA + "fetchbytes_total") > sum(map(len, values))
    assert metrics.value(seen, "millrace_tier_store_failing_seconds") == 0
    assert verify(tier.nodes, topic).returncode == 0


def test_read_committed_hides_an_aborted_transaction_that_spans_objects(tier):
    topic = tier.create_topic("transactions")
    producer = Producer({"bootstrap.servers": tier.nodes.bootstrap(), "transactional.id": "tier",
                         "batch.size": 4096})
    producer.init_transactions(30)
    for word in (b"kept", b"aborted", b"kept too"):
        producer.begin_transaction()
        for _ in range(60):
            producer.produce(topic, word.ljust(1000))
        producer.flush(30)
        if word == b"aborted":
            until(lambda: tier.offset(topic, FIRST_PENDING).offset == 61, what="the first one")
            producer.abort_transaction(30)
        else:
            producer.commit_transaction(30)
    tier.await_only_in_store(topic, 183)
    assert len(tier.keys(topic)) > 6
    assert offsets_read(tier, topic) == [*range(60), *range(122, 182)]
    assert len(offsets_read(tier, topic, isolation_level="read_uncommitted")) == 180
    assert tier.fetch(topic, 100, isolation=1).aborted[0][1] == 61


def test_deleted_records_go_from_the_store_and_stay_deleted(tier):
    topic = tier.create_topic("trimmed")
    tier.fill(topic, 200)
    tier.await_only_in_store(topic, 200)
    with tier.nodes.connect(tier.nodes.leader(topic)) as conn:
        assert api.delete_records(conn, topic, 105) == (105, 0)
        assert api.delete_records(conn, topic, 3) == (105, 0)
    assert tier.fetch(topic, 104).error == OFFSET_OUT_OF_RANGE
    assert offsets_read(tier, topic, reset="earliest") == list(range(105, 200))
    until(lambda: min(end for _, end in tier.ranges(topic)) > 105, what="the objects gone")
    assert tier.ranges(topic)[0][0] <= 105


def test_objects_that_cannot_be_deleted_show_as_a_lag(tier):
    topic = tier.create_topic("undeleted")
    tier.fill(topic, 60)
    tier.await_only_in_store(topic, 60)
    leader, names = tier.nodes.leader(topic), [key.name.split("-") for key in tier.keys(topic)]

    def lag():
        found = metrics.scrape(tier.nodes, leader)
        return [metrics.value(found, f"{KAFKA}deletelag{unit}", topic=topic)
                for unit in ("bytes", "segments")]

    wanted = [sum(int(name[5], 16) for name in names), len(names)]
    until(lambda: metrics.value(metrics.scrape(tier.nodes, leader), KAFKA + "logsizebytes",
                                topic=topic) == wanted[0], what="the size")
    with tier.store_gone():
        with tier.nodes.connect(leader) as conn:
            assert api.delete_records(conn, topic, 60) == (60, 0)
        until(lambda: lag() == wanted, what="a lag")
    until(lambda: lag() == [0, 0] and not tier.keys(topic), what="the deletion")


def test_retention_counts_both_tiers(tier):
    sized = tier.create_topic("sized", retention_bytes="100000", local_retention_bytes="0")
    aged = tier.create_topic("aged")
    tier.fill(sized, 300)
    tier.fill(aged, 100, records.now_ms() - 7200000)
    tier.await_only_in_store(aged, 100)
    tier.fill(aged, 50)
    set_topic(tier.nodes.bootstrap(), aged, "retention.ms", "3600000")
    until(lambda: tier.offset(aged, EARLIEST).offset == 100, what="the old records gone")
    until(lambda: tier.offset(sized, EARLIEST).offset > 170, what="the first records gone")
    tier.await_only_in_store(sized, 300)
    assert 100 <= len(offsets_read(tier, sized, reset="earliest")) < 130
    until(lambda: tier.ranges(aged)[0][0] == 100, what="their objects gone")


def test_a_failing_store_stops_no_write_and_makes_no_consumer_skip(tier):
    topic = tier.create_topic("patient")
    values = tier.fill(topic, 50)
    tier.await_only_in_store(topic, 50)
    leader = tier.nodes.leader(topic)
    with tier.store_gone():
        values += tier.fill(topic, 50)
        until(lambda: tier.fetch(topic, 0, patient=False).error == KAFKA_STORAGE_ERROR)
        until(lambda: metrics.value(metrics.scrape(tier.nodes, leader), KAFKA + "copylagbytes",
                                    topic=topic) > 50000, what="a lag")
        until(lambda: "the store fails" in tier.nodes.log(leader), what="a line in the log")
        where = tier.nodes.bootstrap()
        assert f"the store fails for broker {leader}: " in millrace(where, "doctor", status=1)
        assert f"why broker {leader}." in millrace(where, "why", "topic", topic, status=1)
        until(lambda: "cannot use the store" in millrace(where, "why", "broker", leader,
                                                         status=None), what="the event")
        assert tier.offset(topic, EARLIEST_LOCAL).offset == 50
        assert tier.offset(topic, EARLIEST).offset == 0
        assert not tier.store.exists()
    tier.await_only_in_store(topic, 100)
    assert [m.value() for m in read_messages(tier.nodes.bootstrap(), topic, 1)] == values


@pytest.mark.parametrize("harm", ["flipped", "removed"])
def test_a_damaged_object_is_an_error_until_it_is_back(tier, harm):
    topic = tier.create_topic(harm)
    tier.fill(topic, 50)
    tier.await_empty_disks(topic, 50)
    path = tier.keys(topic)[0]
    good = path.read_bytes()
    if harm == "flipped":
        path.write_bytes(good[:7] + b"\1" + good[8:])  # the batch's own checksum does not cover it
    else:
        path.unlink()
    assert tier.fetch(topic, 0).error == KAFKA_STORAGE_ERROR
    path.write_bytes(good)
    assert offsets_read(tier, topic) == list(range(50))


def test_switching_off_and_deleting_a_topic_empty_the_store(tier):
    off, gone = tier.create_topic("off"), tier.create_topic("gone")
    for topic in (off, gone):
        tier.fill(topic, 50)
        tier.await_only_in_store(topic, 50)
    folder = tier.keys(gone)[0].parents[1]
    with tier.nodes.connect(1) as conn:
        assert api.delete_topics(conn, [gone]) == {gone: 0}
    with pytest.raises(KafkaException, match="remote.log.delete.on.disable"):
        set_topic(tier.nodes.bootstrap(), off, "remote.storage.enable", "false")
    set_topic(tier.nodes.bootstrap(), off, "remote.log.delete.on.disable", "true")
    set_topic(tier.nodes.bootstrap(), off, "remote.storage.enable", "false")
    until(lambda: not tier.keys(off) and not folder.exists(), what="an empty store")
    tier.fill(off, 20)
    assert [tier.offset(off, when).offset for when in (EARLIEST, LATEST_TIERED)] == [50, -1]
    set_topic(tier.nodes.bootstrap(), off, "remote.storage.enable", "true")
    tier.await_only_in_store(off, 70)
    assert offsets_read(tier, off, reset="earliest") == list(range(50, 70))


def test_uploads_wait_for_their_lag_and_for_copying_to_be_allowed(tier):
    lagging = tier.create_topic("lagging", local_retention_ms="-2", remote_copy_lag_ms="3600000")
    frozen = tier.create_topic("frozen", local_retention_ms="-2", remote_log_copy_disable="true")
    usual = tier.create_topic("usual")
    for topic in (lagging, frozen, usual):
        tier.fill(topic, 50)
    tier.await_only_in_store(usual, 50)
    assert not tier.keys(lagging) and not tier.keys(frozen)
    set_topic(tier.nodes.bootstrap(), lagging, "remote.copy.lag.ms", "0")
    set_topic(tier.nodes.bootstrap(), frozen, "remote.log.copy.disable", "false")
    until(lambda: tier.keys(lagging) and tier.keys(frozen), what="their objects")


@pytest.mark.parametrize("configs, words", [
    ({"retention.ms": "5", "local.retention.ms": "6"}, "keeps more"),
    ({"retention.bytes": "5", "local.retention.bytes": "-1"}, "keeps more"),
    ({"local.retention.ms": "5", "remote.copy.lag.ms": "6"}, "remote.copy.lag.ms"),
    ({"local.retention.ms": "5", "remote.log.copy.disable": "true"}, "copy.disable")])
def test_settings_that_kafka_refuses_are_refused(tier, configs, words):
    spec = api.topic_spec("refused", configs={"remote.storage.enable": "true", **configs})
    with tier.nodes.connect(1) as conn:
        answer = api.create_topics(conn, [spec])["refused"]
    assert answer.error == INVALID_CONFIG and words in answer.message


def test_a_new_replica_copies_only_the_tail_and_knows_the_producers(tier):
    nodes = tier.nodes
    topic = tier.create_topic("moved", replicas=1, local_retention_ms="-2")
    old = nodes.leader(topic)
    new = old % 3 + 1
    once = records.batch([b"once"], producer=(4711, 0, 0))
    with nodes.connect(old) as conn:
        assert api.produce(conn, topic, once).error == 0
    tier.fill(topic, 200)
    until(lambda: tier.offset(topic, FIRST_PENDING).offset == 201, what="all uploaded")
    assert tier.offset(topic, EARLIEST_LOCAL).offset == 0
    with tier.store_gone():
        tier.fill(topic, 10)
        with nodes.connect(old) as conn:
            assert not admin.reassign(conn, topic, {0: [new]})
        nodes.await_leader(topic, node=new, other_than=old)
        assert tier.offset(topic, EARLIEST_LOCAL).offset == 201
        with nodes.connect(new) as conn:
            assert api.produce(conn, topic, once).error == 0
            assert api.offset_for_leader_epoch(conn, topic, 0).end_offset == 211
    assert offsets_read(tier, topic) == list(range(211))


def test_brokers_die_and_lose_their_disks_under_load(tier):
    nodes = tier.nodes
    topic = tier.create_topic("busy", partitions=3)
    with Load(nodes.bootstrap(), topic, 3, rate=1000) as load:
        for node in nodes.ids():
            before = len(tier.keys(topic))
            until(lambda: len(tier.keys(topic)) > before + 3, what="more objects")
            nodes.kill(node)
            if node == 2:
                for folder in nodes.data(node).glob(f"{topic}-*"):
                    shutil.rmtree(folder)
            load.await_acks(time.monotonic())
            nodes.start(node)
            nodes.await_isr(topic, 3)
    assert not load.failures
    check_history(load.acks, read_all(nodes.bootstrap(), topic, 3))

    def store_is_exact():
        for partition in range(3):
            bases, ends = zip(*tier.ranges(topic, partition))
            if bases != (0, *ends[:-1]) or ends[-1] != tier.offset(topic, LATEST, partition).offset:
                return False
        return True
    until(store_is_exact, what="each offset once in the store")


def test_followers_and_the_consoles_search_read_from_the_store(tier):
    topic = tier.create_topic("searched")
    first_ms = records.now_ms() - 100000
    values = tier.fill(topic, 100, first_ms)
    tier.await_only_in_store(topic, 100)
    follower = tier.nodes.leader(topic) % 3 + 1
    until(lambda: not list(tier.nodes.data(follower).glob(f"{topic}-0/{0:020}.log")))
    with tier.nodes.connect(follower) as conn:
        found = until(lambda: api.fetch(conn, [(topic, 0, 42)], 11).partitions[0].records)
    assert records.batches(found)[0].values() == values[40:45]
    console = Api(tier.nodes)
    for order, wanted in (("oldest", range(100)), (None, range(99, -1, -1))):
        hits = console.all(f"topics/{topic}/messages", limit=37, from_=order)
        assert [int(hit["offset"]) for hit in hits] == list(wanted)


@pytest.mark.production
def test_balancing_and_a_drain_copy_only_the_tail(make_cluster, tmp_path):
    tier = Tier(make_cluster(3, **tier_settings(tmp_path / "store")), tmp_path / "store")
    nodes = tier.nodes
    topic = tier.create_topic("spread", partitions=4, local_retention_ms="-2")
    with Load(nodes.bootstrap(), topic, 4, rate=1000) as load:
        until(lambda: all(tier.ranges(topic, p) for p in range(4)), what="objects")
        nodes.run("add")
        until(lambda: sum(4 in p.isr for p in nodes.seen_by(1, topic).values()) == 3, 60,
              "replicas on the new broker")
        assert "The store has" in millrace(nodes.bootstrap(), "why", "topic", topic, status=None)
        copied = list(nodes.data(4).glob(f"{topic}-*/*.log"))
        assert copied and all(int(path.stem) > 0 for path in copied)
        assert command(nodes, "drain", 4).returncode == 0
    assert not load.failures
    nodes.stop(4)
    check_history(load.acks, read_all(nodes.bootstrap(), topic, 4))


def test_a_topic_that_is_made_again_during_uploads_has_only_its_own_records(tier):
    for _ in range(4):
        topic = tier.create_topic("again")
        tier.fill(topic, 300)
        folder = until(lambda: tier.keys(topic), what="an object")[0].parents[1]
        with tier.nodes.connect(1) as conn:
            assert api.delete_topics(conn, [topic]) == {topic: 0}
    values = tier.fill(tier.create_topic(topic), 50)
    tier.await_only_in_store(topic, 50)
    assert [m.value() for m in read_messages(tier.nodes.bootstrap(), topic, 1)] == values
    until(lambda: not list(folder.glob("*/*.log")), what="the old objects gone")


def test_many_readers_get_on_without_room_in_the_cache(make_cluster, tmp_path):
    settings = tier_settings(tmp_path / "store") | {"remote_storage_cache_bytes": 0}
    tier = Tier(make_cluster(1, **settings), tmp_path / "store")
    topic = tier.create_topic("crowded", replicas=1)
    tier.fill(topic, 500)
    tier.await_only_in_store(topic, 500)

    def read(first):
        with tier.nodes.connect(1) as conn:
            for offset in range(first, first + 50, 5):
                until(lambda at=offset: api.fetch(conn, [(topic, 0, at)], 11,
                                                  max_wait_ms=500).partitions[0].records)

    with concurrent.futures.ThreadPoolExecutor(45) as pool:
        list(pool.map(read, range(0, 450, 10)))
    loads = metrics.value(metrics.scrape(tier.nodes, 1), "millrace_tier_cache_misses_total")
    assert loads < 600, "chunks were dropped before their readers came"


def test_a_topic_that_was_compacted_keeps_its_gaps_in_the_store(tier):
    nodes = tier.nodes
    topic = nodes.create_topic("sparse", cleanup_policy="compact", min_cleanable_dirty_ratio="0",
                               segment_ms="100")
    producer = Producer({"bootstrap.servers": nodes.bootstrap(), "batch.num.messages": 3})
    for i in range(600):
        producer.produce(topic, bytes(1000), b"%d" % (i if i % 100 > 70 else 0))
    assert producer.flush(30) == 0
    kept = [i for i in range(600) if i % 100 > 70 or i == 570]

    def compacted():
        producer.produce(topic, b"closes a segment", b"last")
        return producer.flush(30) == 0 and offsets_read(tier, topic)[:len(kept)] == kept
    until(compacted, 40, "a compaction")
    set_topic(nodes.bootstrap(), topic, "cleanup.policy", "delete")
    set_topic(nodes.bootstrap(), topic, "remote.storage.enable", "true")
    set_topic(nodes.bootstrap(), topic, "local.retention.ms", "1")
    end = tier.offset(topic, LATEST).offset
    tier.await_only_in_store(topic, end)
    read = offsets_read(tier, topic)
    assert read[:len(kept)] == kept and read[-1] == end - 1
    assert tier.fetch(topic, 130).records  # inside a gap
