"""Mirrors and queues hold records, on the disks and in the store."""
import pytest

import backups
import moves
from cluster_fixtures import clusters
from millrace_cluster import until
from raw import api, records
from tiers import Tier, tier_settings

EARLIEST = -2
TIERED = {"remote.storage.enable": "true"}
DELETING = {"expired": {"retention.ms": "1"},
            "compacted": {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0",
                          "segment.ms": "100"}}
VALUES = [str(i) for i in range(20)]


class Site(moves.Side):
    def __init__(self, make, store):
        super().__init__(make(1, **tier_settings(store), log_cleaner_backoff_ms=50))
        self.tier = Tier(self.cluster, store)

    def mirror(self, verb, other, name, *words, **options):
        return self.run("mirror", verb, name, "--source", other.bootstrap(), "--topics",
                        f"{name}.*", "--groups", f"{name}.*", *words, **options)

    def change(self, topic, settings):
        self.run("config", "set", "topic", topic, *map("=".join, settings.items()))

    def read(self, topic):
        return self.run("consume", topic, "-e", status=None).split()

    def await_deletions(self, name, settings):
        """Waits until a later topic with these settings, which nobody holds, has lost records."""
        self.create(name, **settings)
        self.send(name, VALUES, key="k")
        until(lambda: self.read(name) in ([], VALUES[-1:]), 40, "a deletion")


@pytest.fixture(scope="module")
def both(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("sites")
    for make in clusters(folder, lambda: request.session.testsfailed):
        yield Site(make, folder / "east"), Site(make, folder / "west")


@pytest.fixture
def sites(both):
    yield both
    for site in both:
        site.delete_mirrors()


@pytest.mark.parametrize("how", DELETING)
def test_the_way_back_holds_a_tiered_topic(sites, how):
    east, west = sites
    east.create(how)
    west.mirror("create", east, how)
    west.run("mirror", "promote", how, "--yes", "--keep-way-back")
    west.change(how, TIERED | DELETING[how])
    west.send(how, VALUES, key="k")
    west.await_deletions(f"free-{how}", TIERED | DELETING[how])
    assert west.read(how) == VALUES
    assert "stop at offset 0, for the way back" in west.run("why", "topic", how, status=None)
    west.run("mirror", "back", how, "--yes")
    assert east.values(how) == VALUES


def test_a_sources_tier_is_counted_and_its_copy_uploads_while_it_follows(sites):
    east, west = sites
    east.tier.fill(east.tier.create_topic("large", replicas=1), 200)
    east.tier.await_only_in_store("large", 200)
    east.set("large", "local.retention.ms", "-2")
    east.tier.fill("large", 10)
    assert "200 more offsets in the source's tiered storage, about 0.2 MB" in west.mirror(
        "check", east, "large")
    west.mirror("create", east, "large")
    until(lambda: west.partitions("large"))
    west.change("large", TIERED | {"local.retention.ms": "1"})
    west.tier.await_only_in_store("large", 210)
    east.tier.fill("large", 10)
    with east.cluster.connect(1) as conn:
        assert api.delete_records(conn, "large", 52) == (52, 0)
    west.tier.await_only_in_store("large", 220)
    until(lambda: west.tier.offset("large", EARLIEST).offset == 52, what="the source's start")
    west.run("mirror", "verify", "large")
    west.run("mirror", "promote", "large", "--yes")
    west.tier.fill("large", 5)
    assert west.run("consume", "large", "-e", "-f", "%o ").split() == [*map(str, range(52, 225))]


def test_a_compacted_copy_uploads_while_it_follows(sites):
    east, west = sites
    east.create("keys", cleanup_policy="compact")
    east.send("keys", VALUES, key="k")
    west.mirror("create", east, "keys")
    until(lambda: west.partitions("keys"))
    west.change("keys", TIERED | {"local.retention.ms": "1"})
    west.tier.await_only_in_store("keys", 20)
    west.run("mirror", "verify", "keys")


def test_a_consistent_copy_uploads_what_no_failover_can_undo(sites):
    east, west = sites
    east.create("point")
    east.send("point", VALUES)
    producer = east.transactional("point")
    moves.begin(producer, "point", "late")
    west.mirror("create", east, "point", "--consistent")
    until(lambda: west.partitions("point"))
    west.change("point", TIERED | {"local.retention.ms": "1"})
    west.tier.await_uploaded("point", 20)
    producer.commit_transaction(60)
    until(lambda: "late" in west.read("point"))
    west.tier.fill(west.tier.create_topic("uploaded-later", replicas=1), 5)
    west.tier.await_only_in_store("uploaded-later", 5)
    said = west.run("mirror", "failover", "point", "--consistent", "--yes")
    kept = VALUES if "set aside" in said else [*VALUES, "late"]  # a newer point may have it
    assert west.send("point", ["own"]) == []
    until(lambda: west.read("point") == [*kept, "own"])


def test_a_tiered_topic_changes_sides(sites):
    east, west = sites
    east.tier.create_topic("turn", replicas=1)
    east.send("turn", VALUES[:10])
    east.tier.await_only_in_store("turn", 10)
    west.mirror("create", east, "turn")
    east.mirror("reverse", west, "turn", "--yes")
    assert west.send("turn", VALUES[10:15]) == []
    east.tier.await_only_in_store("turn", 15)
    west.mirror("reverse", east, "turn", "--yes")
    assert east.send("turn", VALUES[15:]) == []
    until(lambda: west.read("turn") == east.read("turn") == VALUES, what="all records")


def test_a_copy_stops_if_its_source_loses_what_the_store_has(make_cluster, sites, tmp_path):
    east, west = moves.Side(make_cluster(1)), sites[1]
    east.create("cut")
    east.send("cut", VALUES[:10])
    backups.millrace("backup", east.cluster, 1, tmp_path / "backup")
    east.send("cut", VALUES[10:])
    west.mirror("create", east, "cut")
    until(lambda: west.partitions("cut"))
    west.change("cut", TIERED | {"local.retention.ms": "1"})
    west.tier.await_only_in_store("cut", 20)
    backups.restore(east.cluster, {1: tmp_path / "backup"})
    east.send("cut", ["other"] * 15)
    west.run("mirror", "resume", "cut", "--cut", "--yes")
    west.await_sentence("cut", "records in the store cannot be cut")
    assert west.values("cut") == VALUES


def test_a_queue_holds_its_unfinished_records(both):
    site = both[0]
    topics = {f"jobs-{how}-{bool(tier)}": settings | tier
              for how, settings in DELETING.items() for tier in ({}, TIERED)}

    def work(topic, count):
        return site.run("queue", "consume", f"of-{topic}", topic, "--count", count).split()

    for topic, settings in topics.items():
        site.run("config", "set", "group", f"of-{topic}", "share.keep.unfinished=true",
                 "share.auto.offset.reset=earliest")
        site.create(topic)
        site.send(topic, ["first"], key="k")
        assert work(topic, 1) == ["first"]
        site.change(topic, settings)
        site.send(topic, VALUES, key="k")
    for topic, settings in topics.items():
        site.await_deletions(f"free-{topic}", settings)
        assert f"share group of-{topic} keeps" in site.run("why", "topic", topic, status=None)
        assert work(topic, 20) == VALUES
    until(lambda: all(len(site.read(topic)) < 2 for topic in topics), 60, "the finished ones gone")


def test_a_delayed_job_outlasts_the_retention_of_its_topic(both):
    site = both[0]
    delays = {"header": "share.delay.header=due", "delay": "share.delivery.delay.ms=3600000"}
    topics = {f"later-{how}-{bool(tier)}": (delay, DELETING["expired"] | tier)
              for how, delay in delays.items() for tier in ({}, TIERED)}
    due = [(b"due", b"%d" % (records.now_ms() + 3600000))]
    for topic, (delay, settings) in topics.items():
        site.run("config", "set", "group", topic, "share.auto.offset.reset=earliest")
        site.create(topic)
        site.send(topic, ["first"])
        assert site.run("queue", "consume", topic, topic, "--count", 1).split() == ["first"]
        site.run("config", "set", "group", topic, delay)
        site.change(topic, settings)
        site.cluster.write(topic, [b"job"], headers=due)
    for tier in {}, TIERED:
        site.await_deletions(f"undelayed-{bool(tier)}", DELETING["expired"] | tier)
    for topic in topics:
        assert "job" in site.read(topic)
        assert f"share group {topic} has delays" in site.run("why", "topic", topic, status=None)
        site.run("config", "set", "group", topic, "share.keep.unfinished=false")
    until(lambda: not any(map(site.read, topics)), 60, "retention, which the groups allow now")
