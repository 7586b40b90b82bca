"""What passes a change of sides, and what a command gives up. Each site is one node."""
import json

import pytest
from confluent_kafka.admin import NewPartitions

import backups
import moves
from messages import ask
from millrace_cluster import until
from queue_member import REJECT, Queue
from raw import api, groups, records
from tiers import Tier, tier_settings

LOADING = 14


class Site(moves.Side):
    def __init__(self, make_cluster, folder, name):
        super().__init__(make_cluster(1, **moves.GUARDED, **tier_settings(folder / name),
                                      group_share_assignment_interval_ms=0))
        self.name, self.tier = name, Tier(self.cluster, folder / name)

    def mirror(self, verb, *words, **options):
        if verb in ("create", "reverse", "failback"):
            words += "--source", self.other.bootstrap()
        return self.run("mirror", verb, self.other.name, *words, **options)

    def said(self, text):
        self.await_sentence(self.other.name, text)

    def await_values(self, topic, values):
        until(lambda: self.run("consume", topic, "-e", status=None).split() == [*map(str, values)],
              60, f"the records of {topic} in {self.name}")

    def doctor(self):
        """What it finds bad, apart from this machine's disk."""
        rows = map(json.loads, self.run("doctor", "--json", status=None).splitlines())
        return "\n".join(row["text"] for row in rows
                         if row["finding"] == "bad" and row["check"] != "disk")

    def await_round(self, topic):
        """Waits for a whole copy of the groups that began after this call."""
        for offset in 1, 2:
            self.other.commit("round", topic, offset)
            until(lambda: self.committed("round", topic).offset == offset, 60, "a round")

    def point(self):
        return self.run("cluster", "sql", "SELECT hex(value) FROM mirror_points").lower()

    def await_point(self, group, topic):
        """Waits for a failover point that is newer than this call."""
        self.other.commit(group, topic, 0)
        until(lambda: group.encode().hex() in self.point(), 60, "a newer point")


@pytest.fixture
def sites(make_cluster, tmp_path):
    east, west = (Site(make_cluster, tmp_path, name) for name in ("east", "west"))
    east.other, west.other = west, east
    east.create("orders")
    east.send("orders", range(10))
    return east, west


def test_rights_quotas_and_offsets_follow_the_new_site(sites):
    east, west = sites
    east.allow("bob", "orders")
    east.run("quota", "set", "producer_byte_rate=1000000", "--for-user", "bob")
    east.commit("readers", "orders", 10)
    west.mirror("create")
    east.mirror("reverse", "--yes")
    west.run("acl", "remove", "bob", "--topic", "orders", "--yes")
    west.run("quota", "set", "producer_byte_rate=2000000", "--for-user", "bob")
    west.commit("readers", "orders", 1)
    west.mirror("reverse", "--yes")
    for site in sites:
        quota = json.loads(site.run("quota", "list", "--json"))["quotas"]["producer_byte_rate"]
        assert (site.acls("bob"), quota, site.committed("readers", "orders").offset) == (
            [], 2000000, 1)


def test_options_pass_every_change_of_sides(sites):
    east, west = sites
    options = {"consistent=true", "bytes.per.second=9000000", "topics=ord.*", "without=quotas"}
    west.mirror("create", "--consistent", "--rate", 9000000, "--topics", "ord.*",
                "--without", "quotas")
    east.mirror("reverse", "--yes")
    assert options <= set(east.mirror("status", status=None).split())
    east.mirror("failover", "--accept=torn-transactions", "--yes")
    assert "Run millrace mirror failback there" in east.mirror("failback", "--yes", status=1)
    west.mirror("failback", "--yes")
    assert options <= set(west.mirror("status", status=None).split())
    west.mirror("set", "--no-consistent")
    until(lambda: options - set(west.mirror("status", status=None).split()) == {"consistent=true"},
          60, "the end of that option alone")


def test_a_failback_deletes_no_rights_that_may_never_have_been_copied(sites):
    east, west = sites
    east.allow("bob", "orders")
    west.mirror("create", "--without", "acls")
    west.mirror("promote", "--yes")
    west.mirror("delete", "--yes")
    said = east.mirror("failback", "--yes")
    east.mirror("promote", "--yes", "--accept", "all")  # it copies the ACLs once more
    assert east.acls("bob") == ["orders"] and "no options pass on" in said


def test_a_queue_keeps_its_backlog_and_its_settings(sites):
    east, west = sites
    east.run("config", "set", "group", "workers", "share.auto.offset.reset=earliest",
             "share.delivery.count.limit=7")
    assert east.work("workers", "orders", 2) == ["0", "1"]
    west.mirror("create")
    east.mirror("reverse", "--yes")
    assert west.group_settings("workers")["share.delivery.count.limit"] == "7"
    assert west.work("workers", "orders", 3) == ["2", "3", "4"]
    west.run("config", "set", "group", "workers", "share.delivery.count.limit=8")
    west.mirror("reverse", "--yes")
    assert east.group_settings("workers")["share.delivery.count.limit"] == "8"
    assert east.work("workers", "orders", 5) == [*"56789"]
    east.run("group", "delete", "workers", "--yes")
    until(lambda: west.queue_starts("workers") == [], what="the deletion of the queue")


def test_a_deleted_topic_does_not_hold_the_point_back(sites):
    east, west = sites
    east.create("gone")
    east.send("gone", ["last"])
    west.mirror("create", "--consistent")
    west.await_values("gone", ["last"])
    east.run("topic", "delete", "gone", "--yes")
    east.send("orders", range(10, 20))
    west.await_point("later", "orders")
    east.cluster.kill(1)
    assert "gone was stopped" in west.mirror("failover", "--consistent", "--yes")
    west.await_values("orders", range(20))
    west.await_values("gone", ["last"])


def test_a_failover_counts_first_and_refuses_an_old_point(sites):
    east, west = sites
    east.create("paused")
    east.run("config", "set", "group", "workers", "share.auto.offset.reset=earliest")
    east.work("workers", "orders", 4)
    west.mirror("create", "--consistent")
    until(lambda: b"workers".hex() in west.point(), 60, "a point with the queue")
    west.mirror("pause", "paused")
    west.said("no newer consistent point")
    east.send("orders", range(10, 17))
    east.work("workers", "orders", 8)
    west.await_values("orders", range(17))
    until(lambda: west.queue_starts("workers") == [12])
    assert "7 copied offsets would be set aside" in west.mirror(
        "failover", "--consistent", "--max-age", 1, "--yes", status=1)
    allowed = "failover", "--consistent", "--max-age", 3600000
    for words, status in (["--dry-run"], 0), ([], 2):
        said = west.mirror(*allowed, *words, status=status)
        assert "orders goes back by 7 offsets" in said and " s old" in said
    assert west.states("east")["orders"] == "following"
    west.mirror(*allowed, "--yes")
    assert west.work("workers", "orders", 6) == [*"456789"]


def test_after_a_failover_no_group_waits_and_a_second_writer_is_reported(sites):
    east, west = sites
    east.commit("readers", "orders", 5)
    west.mirror("create")
    until(lambda: west.committed("readers", "orders").offset == 5)
    east.cluster.pause(1)
    try:
        west.mirror("failover", "--accept=torn-transactions", "--yes")
        with west.cluster.connect(1) as conn:
            assert LOADING not in [groups.join_group(conn, it).error for it in ("readers", "new")]
    finally:
        east.cluster.resume(1)
    assert west.status("east")["state"] == "failed-over"
    west.said("Both clusters take writes to topic orders")
    east.send("orders", "abc")
    assert "In all, 3 offsets are set aside" in east.mirror("failback", "--dry-run")
    assert "There are no mirrors" in east.run("mirror", "status", status=None)
    assert "Both clusters take writes to topic orders" in west.doctor()
    until(lambda: "both clusters take writes to topic orders" in east.doctor(), 60, "east's word")
    for named in [], ["west"]:
        assert "both clusters take writes" in east.run("mirror", "status", *named, status=1)
    until(lambda: "both clusters take writes" in east.run("events"), what="an event")
    east.mirror("failback", "--yes")
    assert "oth clusters" not in east.doctor() + west.doctor()


@pytest.fixture
def restored(sites, tmp_path):
    """East has gone back from 20 records to 10, and has written 15 others."""
    east, west = sites
    east.allow("bob", "orders")
    backups.millrace("backup", east.cluster, 1, tmp_path / "backup")
    east.run("acl", "remove", "bob", "--topic", "orders", "--yes")
    east.send("orders", range(10, 20))
    west.mirror("create")
    west.await_values("orders", range(20))
    backups.restore(east.cluster, {1: tmp_path / "backup"})
    east.send("orders", "x" * 15)
    until(lambda: "was restored" in west.mirror("status", status=None)
          or "x" in west.values("orders"), 60)
    assert west.values("orders") == [*map(str, range(20))] and west.acls("bob") == []
    return sites


def test_a_restored_site_gets_its_records_back_from_its_copy(restored):
    east, west = restored
    west.mirror("failover", "--accept=torn-transactions", "--yes")
    assert "has 15 offsets that the other cluster never got" in east.mirror("failback", "--yes")
    east.await_values("orders", range(20))
    until(lambda: east.acls("bob") == [])


def test_the_copy_of_a_restored_cluster_keeps_the_restored_records(make_cluster, tmp_path):
    east = moves.Side(make_cluster(1, log_retention_check_interval_ms=3600000))
    west = moves.Side(make_cluster(1, log_retention_check_interval_ms=50))

    def fill(side, topic):
        side.create(topic, **{"retention.ms": "3600000"})
        Tier(side.cluster, None).fill(topic, 1, first_ms=records.now_ms() - 7200000)

    def ends(topic):
        return [Tier(west.cluster, None).offset(topic, end).offset for end in (-2, -1)]

    fill(east, "orders")
    backups.millrace("backup", east.cluster, 1, tmp_path / "backup")
    backups.restore(east.cluster, {1: tmp_path / "backup"})
    west.run("mirror", "create", "east", "--source", east.bootstrap())
    until(lambda: ends("orders")[1] == 1, 60, "the copy")
    for witness in "first", "second":
        fill(west, witness)
        until(lambda: ends(witness) == [1, 1], what="retention")
    assert ends("orders") == [0, 1]


def test_a_copy_follows_a_restored_site_on_request_but_never_splices(restored, tmp_path):
    east, west = restored
    assert "goes back by 10 offsets" in west.mirror("resume", "--cut", "--dry-run")
    assert "was restored" in west.mirror("status", status=1)
    west.mirror("resume", "--cut", "--yes")
    west.await_values("orders", [*range(10), *"x" * 15])
    backups.restore(east.cluster, {1: tmp_path / "backup"})
    east.send("orders", "y" * 30)
    west.said("was restored")
    assert "to other records" in west.mirror("resume", "--cut", "--yes", status=1)
    assert "y" not in west.values("orders")


def test_tiers_pass_a_failover_and_the_failback(sites):
    east, west = sites
    for topic in "even", "ahead":
        east.tier.create_topic(topic, replicas=1)
        east.send(topic, range(5))
    west.mirror("create")
    for topic in "even", "ahead":
        assert west.settings(topic)["remote.storage.enable"] == "true"
        for site in sites:
            site.tier.await_only_in_store(topic, 5)
    west.mirror("failover", "--accept=torn-transactions", "--yes")
    west.set("even", "local.retention.ms", "3600000")
    west.set("even", "remote.copy.lag.ms", "0")
    east.send("ahead", ["only-in-east"])
    east.tier.await_only_in_store("ahead", 6)
    for topic in "even", "ahead":
        west.send(topic, [5, 6])
    west.tier.await_uploaded("even", 7)
    said = east.mirror("failback", "--yes")
    assert "ahead is copied anew" in said and "Topic even" not in said
    for topic in "even", "ahead":
        east.await_values(topic, range(7))
    until(lambda: east.settings("even")["local.retention.ms"] == "3600000")
    east.run("topic", "undelete", "ahead", "--as", "former")
    east.await_values("former", [*range(5), "only-in-east"])


@pytest.mark.parametrize("anew", [False, True])
def test_members_from_before_a_failback_do_not_keep_their_groups_from_following(sites, anew):
    """Each kind of group has a member in east that says nothing more."""
    def errors_of_joins(site, member):
        beat = {"member_id": member, "member_epoch": 0, "subscribed_topic_names": ["orders"]}
        with site.cluster.connect(1) as conn:
            joined = groups.join_fully(conn, "classic", session_ms=600_000, rebalance_ms=100)
            if not joined.error:
                groups.sync_group(conn, "classic", joined.generation, joined.member)
            return [joined.error,
                    ask(conn, "ConsumerGroupHeartbeat", 1, group_id="consumer", **beat,
                        rebalance_timeout_ms=600_000, topic_partitions=[])["error_code"],
                    ask(conn, "ShareGroupHeartbeat", 1, group_id="workers", **beat)["error_code"]]

    def places(site):
        return [*(site.committed(group, "orders").offset for group in ("classic", "consumer")),
                *site.queue_starts("workers")]

    east, west = sites
    for group in "classic", "consumer":
        east.commit(group, "orders", 8)
    Queue(east.cluster, "workers", topic="orders", start=8)
    west.mirror("create")
    until(lambda: west.queue_starts("workers") and places(west) == [8, 8, 8], 60)
    west.mirror("failover", "--accept=torn-transactions", "--yes")
    for group in "classic", "consumer":
        west.commit(group, "orders", 3)
    Queue(west.cluster, "workers", topic="orders", start=3)
    for site in sites:
        assert errors_of_joins(site, "first") == [0, 0, 0]
    if anew:
        east.admin.create_partitions([NewPartitions("orders", 2)])["orders"].result(30)
    assert ("copied anew" in east.mirror("failback", "--yes")) == anew
    assert anew or errors_of_joins(east, "second") == [LOADING] * 3
    until(lambda: east.queue_starts("workers") and places(east) == [3, 3, 3], 40)


def test_a_failover_of_one_topic_lets_its_groups_in_while_the_source_is_silent(sites):
    east, west = sites
    east.create("stays")
    east.commit("readers", "orders", 5)
    east.run("config", "set", "group", "workers", "share.auto.offset.reset=earliest")
    east.work("workers", "orders", 4)
    west.mirror("create")
    west.await_values("orders", range(10))
    until(lambda: west.committed("readers", "orders").offset == 5)
    until(lambda: west.queue_starts("workers") == [4])
    east.cluster.pause(1)
    try:
        west.mirror("failover", "orders", "--accept=torn-transactions", "--yes")
        with west.cluster.connect(1) as conn:
            until(lambda: groups.join_group(conn, "readers").error != LOADING)
        assert west.work("workers", "orders", 6) == [*"456789"]
    finally:
        east.cluster.resume(1)
    assert west.states("east")["stays"] == "following"


def test_a_queue_that_is_reset_after_the_promotion_stays_so(sites):
    east, west = sites
    east.run("config", "set", "group", "workers", "share.auto.offset.reset=earliest")
    assert east.work("workers", "orders", 2) == ["0", "1"]
    west.mirror("create")
    west.mirror("promote", "--yes")
    until(lambda: west.queue_starts("workers") == [2], 60)
    west.mirror("pause")
    west.run("queue", "reset", "workers", "--to", "beginning", "--yes")
    west.mirror("resume")
    for group in "one", "two":  # a whole round
        east.commit(group, "orders", 1)
        until(lambda group=group: west.committed(group, "orders").offset == 1, 60)
    assert west.work("workers", "orders", 1) == ["0"]


@pytest.mark.parametrize("keeps", [True, False])
def test_a_reversal_deletes_old_records_that_the_other_site_lacks_only_if_told(sites, keeps):
    east, west = sites
    west.mirror("create")
    west.await_values("orders", range(10))
    west.mirror("failover", "--accept=torn-transactions", "--yes")
    with east.cluster.connect(1) as conn:  # as its retention does after a long outage
        assert api.delete_records(conn, "orders", 6) == (6, 0)
    east.mirror("failback", "--yes")
    for words in ["--dry-run"], ["--yes"]:
        assert "orders has up to 6 old offsets" in west.mirror("reverse", *words, status=1)
    assert west.send("orders", [10]) == []
    said = west.mirror("reverse", "--yes", "--keep-longer" if keeps else "--accept=lost:orders")
    assert ("orders has up to 6 old offsets" in said) != keeps
    assert east.send("orders", [11]) == []
    west.await_values("orders", range(0 if keeps else 6, 12))


def test_a_failback_deletes_old_records_only_if_they_have_expired_or_if_told(sites):
    east, west = sites
    east.create("old", retention_ms=3600000)
    with east.cluster.connect(1) as conn:
        for age_ms in 7200000, 7200000, 0:  # one segment, which retention keeps as a whole
            batch = records.batch([b"v"], timestamps=[records.now_ms() - age_ms])
            assert api.produce(conn, "old", batch).error == 0
    west.mirror("create")
    west.await_values("old", "vvv")
    with west.cluster.connect(1) as conn:
        west.mirror("promote", "--yes")
        assert api.delete_records(conn, "old", 2) == (2, 0)
    assert "old offsets" not in east.mirror("failback", "--dry-run")
    east.set("old", "retention.ms", "-1")
    assert "old has up to 2 old offsets" in east.mirror("failback", "--yes", status=1)
    assert east.values("old") == [*"vvv"] and east.send("orders", ["still taken"]) == []
    assert "old has up to 2 old offsets" in east.mirror("failback", "--yes", "--accept", "lost:old")
    east.await_values("old", "v")


def test_keep_longer_does_not_hide_what_a_compacted_topic_loses_by_its_cut(sites):
    east, west = sites
    east.create("keyed", cleanup_policy="compact,delete")
    for key in "abc":
        assert east.send("keyed", ["v"], key=key) == []
    west.mirror("create")
    west.await_values("keyed", "vvv")
    west.mirror("promote", "--yes")
    with west.cluster.connect(1) as conn:
        assert api.delete_records(conn, "keyed", 2) == (2, 0)
    assert "old offsets" not in east.mirror("failback", "--keep-longer", "--dry-run")
    assert east.send("keyed", ["late"], key="d") == []
    said = east.mirror("failback", "--keep-longer", "--yes", status=1)
    assert "keyed has up to 2 old offsets" in said and "cannot keep them" in said


@pytest.mark.parametrize("reverses", [True, False])
def test_a_transaction_that_a_failback_leaves_open_ends_as_the_manual_says(sites, reverses):
    def end(site, isolation):
        with site.cluster.connect(1) as conn:
            return api.list_offsets(conn, "orders", -1, isolation=isolation).offset
    east, west = sites
    producer = east.transactional("orders")
    moves.begin(producer, "orders", "open")
    west.mirror("create")
    until(lambda: end(west, 0) == 11)
    west.mirror("pause", "orders")
    assert east.send("orders", "ab") == east.send("orders", "c") == []
    west.mirror("resume", "orders", "--from", "0:13", "--yes")
    until(lambda: end(west, 1) == 14)  # it has aborted the transaction at offset 12
    west.mirror("failover", "--accept=torn-transactions", "--yes")
    producer.commit_transaction(60)
    with west.cluster.connect(1) as conn:
        assert api.delete_records(conn, "orders", 2) == (2, 0)
    assert west.send("orders", "de") == []
    east.mirror("failback", "--yes", "--keep-longer")
    until(lambda: end(east, 0) == 16)
    assert "orders" in east.run("transaction", "hanging", "--older-than", 0)
    if reverses:
        west.mirror("reverse", "--yes")
        east.await_values("orders", [*range(10), *"abcde"])
    else:
        east.run("topic", "delete", "orders", "--yes")
        east.await_values("orders", [*range(2, 10), *"cde"])


def test_a_failback_deletes_a_queue_that_the_other_site_lacks_only_if_told(sites):
    east, west = sites
    west.mirror("create")
    west.await_values("orders", range(10))
    west.mirror("failover", "--accept=torn-transactions", "--yes")
    Queue(east.cluster, "workers", topic="orders", start=4)
    said = east.mirror("failback", "--yes", status=1)
    assert "workers has up to 6 jobs" in said and "--accept queues:workers:orders" in said
    Queue(west.cluster, "workers", topic="orders", start=4)
    assert "workers" not in east.mirror("failback", "--yes")


def test_jobs_that_are_redriven_at_the_source_are_not_skipped_in_silence(sites):
    east, west = sites
    east.create("dlq.orders", errors_deadletterqueue_group_enable="true")
    queue = Queue(east.cluster, "workers", topic="orders",
                  errors_deadletterqueue_topic_name="dlq.orders")
    with queue.member() as member:
        member.answer(member.take(), REJECT)
    west.mirror("create")
    until(lambda: west.queue_starts("workers") == [10], 60)
    until(lambda: len(west.run("consume", "dlq.orders", "-e", "--json").splitlines()) == 10)
    for words in ("redrive", "workers"), ("reset", "workers", "--to", 0):
        assert "would undo that" in west.run("queue", *words, "--yes", status=1)
    east.send("orders", [10])
    assert west.work("workers", "orders", 1) == ["10"]  # the workers have moved
    east.run("queue", "redrive", "workers", "--yes")
    lost = "workers has up to 10 jobs of topic orders"
    assert lost in east.mirror("reverse", "--yes", status=1)
    assert lost in west.mirror("verify", status=1) and lost in west.doctor()
    assert lost in west.mirror("failover", "--accept=torn-transactions", "--dry-run")
    west.run("queue", "reset", "workers", "--to", 0, "--yes")
    east.mirror("reverse", "--yes")
    assert west.work("workers", "orders", 10) == [*"0123456789"]


def test_a_queue_whose_workers_have_moved_stays_where_it_is_reset(sites):
    east, west = sites
    Queue(east.cluster, "workers", topic="orders", start=5)
    west.mirror("create")
    until(lambda: west.queue_starts("workers") == [5], 60)
    assert west.work("workers", "orders", 1) == ["5"]
    west.run("queue", "reset", "workers", "--to", 2, "--yes")
    west.await_round("orders")
    assert west.queue_starts("workers") == [2]


def test_nothing_of_a_topic_passes_to_another_one_of_its_name(sites):
    east, west = sites
    east.create("other")
    east.send("other", "ab")
    east.commit("readers", "orders", 2)
    Queue(east.cluster, "workers", topic="orders", start=3)
    west.mirror("create")
    until(lambda: (west.committed("readers", "orders").offset, west.queue_starts("workers"))
          == (2, [3]), 60)
    west.mirror("pause", "orders")  # so that it is not stopped before the next round
    east.run("topic", "delete", "orders", "--yes")
    west.await_round("other")
    east.create("orders", retention_ms=123456789)
    east.send("orders", "x" * 20)
    east.commit("readers", "orders", 9)
    Queue(east.cluster, "workers", topic="orders", start=8)
    west.await_round("other")
    west.mirror("resume", "orders")
    west.mirror("verify", "--accept", "all", status=None)  # it copies the settings first
    until(lambda: west.states("east")["orders"] == "stopped", 60)
    assert (west.committed("readers", "orders").offset, west.queue_starts("workers")) == (2, [3])
    assert west.settings("orders")["retention.ms"] != "123456789"
    assert "Topic orders is stopped" in west.doctor()

    assert "--accept topics:orders" in east.mirror(
        "reverse", "--dry-run", "--accept", "offsets,queues,settings", status=1)
    assert "not known what topic orders lacks" in west.mirror(
        "failover", "--accept=torn-transactions", "--yes")
    west.said("Both clusters take writes to topic orders")
    assert "orders has up to 20 offsets that only this" in east.mirror("failback", "-y", status=1)
    assert east.values("orders") == [*"x" * 20]
    east.mirror("failback", "--yes", "--accept", "topics:orders")
    east.await_values("orders", range(10))
    east.run("topic", "undelete", "orders", "--as", "former")
    east.await_values("former", "x" * 20)


def test_a_failover_without_options_tears_no_transaction(sites):
    east, west = sites
    east.create("invoices")
    west.mirror("create")
    west.await_point("first", "orders")
    west.mirror("pause", "invoices")
    producer = east.transactional("shop")
    moves.begin(producer, "orders", "paid")
    producer.produce("invoices", "invoice")
    producer.commit_transaction(30)
    west.await_values("orders", [*range(10), "paid"])
    east.cluster.kill(1)
    assert "orders goes back by 2 offsets" in west.mirror("failover", "--yes")
    assert west.send("orders", ["later"]) == []
    west.await_values("orders", [*range(10), "later"])


def test_a_failover_without_a_point_needs_the_flag(sites):
    east, west = sites
    west.mirror("create", "--no-consistent")
    west.await_values("orders", range(10))
    east.cluster.kill(1)
    assert "--accept torn-transactions" in west.mirror("failover", "--yes", status=1)
    west.mirror("failover", "--accept", "torn", "--yes", status=2)
    assert west.states("east") == {"orders": "following"}
    west.mirror("failover", "--accept", "torn-transactions", "--yes")
    assert west.send("orders", ["later"]) == []
