"""`millrace mirror`, command by command. The source is one Millrace node, or with
MILLRACE_SOURCE an Apache Kafka. Each test has a mirror of its own."""
import contextlib
import itertools
import json
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import KafkaException, TopicCollection

import metrics
import moves
from cluster_fixtures import clusters
from console_api import Api
from messages import ask
from millrace_cluster import SLOWER, until
from moves import BINARY, YEAR_MS, begin
from raw import api, groups, records
from raw.streams_groups import Members, subtopology
from target import Target

UNKNOWN_TOPIC, NOT_LEADER, LOADING, NOT_ENOUGH_REPLICAS = 3, 6, 14, 19
NEW_GROUPS = pytest.mark.skipif(moves.is_old_kafka(), reason="it has only classic groups")


@pytest.fixture(scope="module")
def here(request, tmp_path_factory):
    made = clusters(tmp_path_factory.mktemp("moving"), lambda: request.session.testsfailed)
    make = next(made)
    kafka = moves.is_kafka_wanted()
    quick = {"log.cleaner.backoff.ms": 200}
    source = (moves.start_kafka(tmp_path_factory.mktemp("kafka"), 1, quick) if kafka
              else moves.start_millrace(make, quick))
    try:
        yield moves.Target(make, tmp_path_factory.mktemp("logins"), source)
    finally:
        if kafka:
            source.cluster.down(wipe=True)
        next(made, None)


@pytest.fixture
def source(here):
    yield here.source
    here.delete_mirrors()


@contextlib.contextmanager
def background(here, *words, node=None):
    """Waits for the command at the end, or kills it if the test fails."""
    address = here.cluster.address(node) if node else here.bootstrap()
    with subprocess.Popen([BINARY, "mirror", *map(str, words), "-b", address], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        try:
            yield process
            process.said = process.communicate(timeout=120 * SLOWER)[0]
        finally:
            process.kill()
            print(process.said if process.stdout.closed else process.stdout.read())


def test_each_mistake_gets_one_message_and_changes_nothing(here, source):
    source.create("wrong")
    source.create("wrong-twice")
    here.create("wrong-twice")
    source.set_password("blind", "password-of-blind")
    source.run("acl", "allow", "blind", "describe", "--topic", "wrong")
    here.give_login("good")
    here.give_login("password", password="another")
    here.give_login("rights", "blind", "password-of-blind")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        nobody = f"127.0.0.1:{closed.getsockname()[1]}"
        for name, words, cause in (
                ("good", ["--source", nobody], nobody),
                ("none", ["--source", here.cluster.address(1)], "this cluster itself"),
                ("password", [], "login"),
                ("good", ["--cluster-id", "elsewhere"], "elsewhere"),
                ("rights", [], "topic wrong: the mirror's user needs READ"),
                ("good", ["--topics", "wrong.*"], "wrong-twice exists here"),
                ("good", ["--topics", "("], "expression for topics"),
                ("good", ["--replicas", "4"], "replication factor of 4"),
                ("good", ["--rate", "fast"], "a number above 0"),
                ("../good", [], "name")):
            given = {"--source": here.source.address, "--topics": "wrong",
                     **dict(zip(words[::2], words[1::2]))}
            said = here.run("mirror", "create", name, *sum(given.items(), ()), status=1)
            assert cause in said and said.count("\n") == 1, said
    assert "wrong-twice exists here" in here.mirror("check", "good", status=1)
    assert "Topics: 1, with 1 partitions" in here.mirror("check", "good", "--topics", "wrong")
    assert "There are no mirrors" in here.run("mirror", "status")
    assert here.partitions("wrong") == 0 and here.acls("mirror") == []
    assert moves.PASSWORD not in "".join(here.cluster.log(node) for node in here.cluster.ids())
    source.set_password("blind", None)


def test_a_user_without_rights_on_the_cluster_can_mirror_its_topics(here, source):
    source.create("tenant")
    source.set_password("tenant", "password-of-tenant")
    source.run("acl", "allow", "tenant", "read,describe-configs", "--topic", "tenant")
    here.give_login("tenant", "tenant", "password-of-tenant")
    said = here.mirror("check", "tenant", "--without", "acls,quotas")
    assert "does not name its SCRAM users: CLUSTER_AUTHORIZATION_FAILED" in said
    here.mirror("create", "tenant", "--without", "acls,quotas")
    here.mirror("verify", "tenant")
    here.mirror("promote", "tenant", "--yes")
    here.mirror("delete", "tenant", "--yes")
    source.set_password("tenant", None)


def test_topics_settings_acls_and_quotas_follow_the_source(here, source):
    source.create("follow-a", 2, segment_ms=3600000, min_insync_replicas=1)
    source.create("follow-gone")
    source.send("follow-gone", ["last"])
    for user, topic in ("carol", "stays"), ("carol", "goes"), ("carol", "revoked"):
        source.allow(user, topic)
    here.allow("carol", "own")
    source.run("quota", "set", "producer_byte_rate=1000000", "--for-user", "carol")
    here.begin("follow")

    def topic_id(side):
        found = side.admin.describe_topics(TopicCollection(["follow-a"]))["follow-a"].result(30)
        return str(found.topic_id)
    assert topic_id(here) == topic_id(source)
    settings = here.settings("follow-a")
    assert (settings["retention.ms"], settings["segment.ms"]) == (YEAR_MS, "3600000")
    assert here.acls("carol") == ["goes", "own", "revoked", "stays"]
    until(lambda: here.values("follow-gone") == ["last"])
    here.run("acl", "remove", "carol", "--topic", "revoked", "--yes")
    source.run("acl", "remove", "carol", "--topic", "goes", "--yes")
    source.run("quota", "set", "consumer_byte_rate=2000000", "--for-user", "carol")
    source.create("follow-b")
    source.run("topic", "grow", "follow-a", 3)
    source.set("follow-a", "retention.ms", "7200000")
    source.run("topic", "delete", "follow-gone", "--yes")
    until(lambda: here.states("follow") == {
        "follow-a": "following", "follow-b": "following", "follow-gone": "stopped"})
    until(lambda: here.partitions("follow-a") == 3)
    until(lambda: here.settings("follow-a")["retention.ms"] == "7200000")
    until(lambda: here.acls("carol") == ["own", "stays"])
    until(lambda: "consumer_byte_rate" in here.run("quota", "list"))
    assert here.values("follow-gone") == ["last"]
    assert "a mirror's copy (stopped)" in here.run("why", "topic", "follow-gone", status=None)
    assert "follow-gone is stopped" in here.run("why", "mirror", "follow", status=1)
    assert "follow-gone is stopped" in here.mirror("promote", "follow", "--yes", status=1)
    assert "not promoted" in here.mirror("delete", "follow", "--yes", status=1)

    source.run("quota", "unset", "producer_byte_rate", "--for-user", "carol")
    here.mirror("verify", "follow", "follow-a")
    assert "producer_byte_rate" not in here.run("quota", "list")
    here.mirror("delete", "follow", "--yes", "--force")
    here.run("topic", "delete", "follow-a", "follow-b", "follow-gone", "--yes")
    source.send("follow-a", ["again"])
    here.begin("follow")
    until(lambda: here.values("follow-a") == ["again"])


def test_a_new_topic_waits_until_the_acls_are_copied(here, source):
    source.create("guard-old")
    here.begin("guard")
    source.run("acl", "remove", "mirror", "--cluster", "--yes")
    try:
        here.await_sentence("guard", "its ACLs")
        source.run("acl", "deny", "mallory", "read", "--topic", "guard-new")
        source.create("guard-new")
        source.run("topic", "grow", "guard-old", 2)
        until(lambda: here.partitions("guard-old") == 2)  # so a round has seen the new topic
        assert here.partitions("guard-new") == 0
        here.await_sentence("guard", "New topics of the source wait")
    finally:
        source.run("acl", "allow", "mirror", *moves.RIGHTS[-1].split())
    until(lambda: "guard-new" in here.states("guard", node=1))
    assert "guard-new" in here.run("acl", "list", "mallory", node=1)


def test_offsets_stay_below_the_watermark_and_never_replace_those_committed_here(here, source):
    source.create("offsets", 2)
    source.send("offsets", range(5))
    source.commit("offsets-g", "offsets", 3, metadata="text", leader_epoch=0)
    source.commit("offsets-epoch", "offsets", 4, leader_epoch=500000)
    source.commit("other", "offsets", 1)
    here.begin("offsets")
    until(lambda: here.committed("offsets-g", "offsets").offset == 3)
    copied = here.committed("offsets-g", "offsets")
    assert (copied.metadata, copied.leader_epoch) == ("text", 0)
    until(lambda: here.committed("offsets-epoch", "offsets").offset == 4)
    assert here.committed("offsets-epoch", "offsets").leader_epoch is None
    assert here.committed("other", "offsets").offset < 0

    here.commit("offsets-epoch", "offsets", 1)
    source.commit("offsets-epoch", "offsets", 2)
    here.mirror("pause", "offsets", "offsets")
    source.send("offsets", range(5))
    source.commit("offsets-g", "offsets", 9)
    until(lambda: here.committed("offsets-g", "offsets").offset == 5)
    assert "offset 5: the record is missing here" in here.mirror("verify", "offsets", status=1)
    here.mirror("resume", "offsets")
    until(lambda: here.committed("offsets-g", "offsets").offset == 9)
    assert here.committed("offsets-epoch", "offsets").offset == 1


@pytest.mark.parametrize("protocol", ["classic", pytest.param("consumer", marks=NEW_GROUPS)])
def test_a_group_joins_here_only_after_it_has_left_the_source(here, source, protocol):
    name = f"rolling-{protocol}"
    source.create(name)
    source.send(name, range(10))
    here.begin(name)
    old, new = (side.consumer(name, **{"group.protocol": protocol}) for side in (source, here))
    old.subscribe([name])
    assert int(until(lambda: old.poll(0.1), 60).value()) == 0
    new.subscribe([name])
    here.await_sentence(name, f"{name} waits to join here, because it has members")
    assert new.poll(0) is None
    until(lambda: int(old.poll(10).value()) == 6)
    old.commit(asynchronous=False)
    old.close()
    assert int(until(lambda: new.poll(0.1), 60).value()) == 7
    new.close()


@NEW_GROUPS
def test_a_streams_group_waits_while_it_has_members_at_the_source(here, source):
    def members(side):
        def call(**fields):
            with Target(side.cluster.bootstrap(), "") as it, it.coordinator("streaming") as conn:
                return ask(conn, "StreamsGroupHeartbeat", 1, group_id="streaming", **fields)
        return Members(call, [subtopology(0, ["streaming"])])
    source.create("streaming")
    old, new = members(source), members(here)
    until(lambda: old.join("old")["error_code"] == 0)
    here.begin("streaming")
    assert new.join("new")["error_code"] == LOADING
    here.await_sentence("streaming", "streaming waits to join here, because it has members")
    old.beat("old", -1)
    until(lambda: new.join("new")["error_code"] == 0)


def test_a_source_that_does_not_answer_holds_up_only_its_own_groups(here, source):
    source.create("silent")
    source.send("silent", range(3))
    source.commit("silent-old", "silent", 2)
    here.begin("silent")
    until(lambda: here.committed("silent-old", "silent").offset == 2)

    def join(group):
        with here.cluster.connect(here.cluster.coordinator(group)) as conn:
            return groups.join_group(conn, group).error
    source.cluster.stop(1)
    try:
        assert join("silent-old") == LOADING
        with here.cluster.connect(here.cluster.coordinator("silent-old")) as conn:
            assert ask(conn, "StreamsGroupHeartbeat", 0, group_id="silent-old", member_id="m",
                       rebalance_timeout_ms=1000, process_id="p", active_tasks=[], standby_tasks=[],
                       warmup_tasks=[], topology={"subtopologies": []})["error_code"] == LOADING
        until(lambda: join("silent-new") != LOADING)
        here.await_sentence("silent", "silent-old waits to join here, because the source does not")
        assert source.address in here.mirror("promote", "silent", "--yes", status=1)
    finally:
        source.cluster.start(1)
    until(lambda: join("silent-old") != LOADING, 60)


def test_a_producer_that_comes_before_the_promotion_can_abort_and_go_on(here, source):
    source.create("hasty")
    source.send("hasty", ["first"])
    here.begin("hasty")
    here.await_no_lag("hasty")
    producer = here.transactional("hasty-id")
    begin(producer, "hasty", "refused")
    with pytest.raises(KafkaException, match="POLICY_VIOLATION"):
        producer.commit_transaction(60)
    producer.abort_transaction(60)
    source.send("hasty", ["second"])  # a marker in the copy would have taken its offset
    here.mirror("promote", "hasty", "--yes", "--timeout", 60000 * SLOWER)
    begin(producer, "hasty", "third")
    producer.commit_transaction(60)
    until(lambda: here.values("hasty") == ["first", "second", "third"])


def test_a_promotion_is_undone_and_says_what_held_it_up(here, source):
    source.create("undone-a")
    source.create("undone-b")
    here.begin("undone")
    producer = source.transactional("undone-id")
    begin(producer, "undone-b", "open")
    here.await_no_lag("undone")  # or a leader that is not ready may be named first
    said = here.mirror("promote", "undone", "--yes", "--fence", "--timeout", 300, status=1)
    assert "A transaction is open at the source: topic undone-b, partition 0" in said
    assert set(here.states("undone").values()) == {"following"}
    assert here.send("undone-a", ["early"]) == ["POLICY_VIOLATION"]
    until(lambda: "without a promotion, because a transaction is open" in here.run("events"))

    controller = here.cluster.controller()
    other = controller % 3 + 1  # it lives to tell the command that the promotion has begun
    with background(here, "promote", "undone", "--yes", "--timeout", 60000 * SLOWER,
                    node=other) as promoting:
        until(lambda: set(here.states("undone").values()) == {"closing"})
        here.cluster.kill(controller)
        producer.commit_transaction(30)
    assert promoting.returncode == 0, promoting.said
    here.cluster.start(controller)
    assert set(here.states("undone", node=other).values()) == {"promoted"}

    def described(side):
        found = json.loads(side.run("transaction", "describe", "undone-id", "--json"))
        return found["producer"], found["epoch"]
    assert described(here) == described(source)
    moved = here.transactional("undone-id")
    begin(moved, "undone-b", "here")
    moved.commit_transaction(30)
    until(lambda: here.values("undone-b") == ["open", "here"])
    until(lambda: "undone-a and 1 more got promoted" in here.run("events", "--kind", "mirror"))


def test_a_batch_does_not_overtake_a_first_one_that_the_promotion_has_refused(here, source):
    source.create("first")
    here.begin("first")
    producer = source.transactional("first-id")
    begin(producer, "first", "old")
    numbers = itertools.count(1)
    leader = here.cluster.leader("first")
    with here.cluster.connect(leader) as conn, ThreadPoolExecutor() as pool:
        own = api.init_producer_id(conn).id

        def send(sequence):
            batch = records.batch([b"%d" % sequence], producer=(own, 0, sequence))
            return api.produce(conn, "first", batch).error

        def is_refused():
            """A batch is parked until the metadata changes."""
            sent = pool.submit(send, 0)
            until(lambda: sent.done() or here.set("first", "segment.jitter.ms", str(next(numbers))))
            return sent.result() == NOT_ENOUGH_REPLICAS
        with background(here, "promote", "first", "--yes", "--timeout", 60000 * SLOWER,
                        node=leader):
            until(lambda: set(here.states("first").values()) == {"closing"})  # it has compared
            until(is_refused)
            producer.commit_transaction(30)
        assert send(1) == NOT_LEADER
        until(lambda: send(0) == 0)
        assert send(1) == 0
    assert here.values("first") == ["old", "0", "1"]


def test_a_refused_first_batch_holds_back_only_its_own_topic(here):
    here.create("overtake-other")
    with here.cluster.connect(here.cluster.leader("overtake-other")) as conn:
        own = api.init_producer_id(conn).id

        def send(topic, sequence):
            batch = records.batch([b"x"], producer=(own, 0, sequence))
            return api.produce(conn, topic, batch).error
        assert send("overtake-absent", 0) == UNKNOWN_TOPIC
        assert send("overtake-other", 5) == 0


def test_verify_compares_a_compacted_topic_by_its_newest_records(here, source):
    source.create("keys", cleanup_policy="compact", segment_ms=1, min_cleanable_dirty_ratio=0,
                  min_compaction_lag_ms=3600000, delete_retention_ms=0)
    source.send("keys", ["kept"], key="kept")
    source.send("keys", ["doomed"], key="doomed")
    source.send("keys", ["old", "new"], key="changed")
    producer = source.transactional("keys-id")
    producer.begin_transaction()
    producer.produce("keys", "aborted", "kept")
    producer.flush(30)
    producer.abort_transaction(30)
    here.begin("keys", "--without", "settings")
    here.set("keys", "delete.retention.ms", "3600000")
    until(lambda: "old" in here.values("keys"))
    source.set("keys", "min.compaction.lag.ms", "0")

    def compacted(value):
        source.send("keys", ["next segment"], key="roll")
        return value not in source.values("keys")
    until(lambda: compacted("old"), 60)
    assert "1 of 1 partitions are equal" in here.mirror("verify", "keys")
    assert "old" in here.values("keys")

    here.mirror("pause", "keys", "keys")
    source.send("keys", [None], key="doomed")
    until(lambda: compacted("doomed") and
          "doomed" not in source.run("consume", "keys", "-e", "-f", "%k\\n"), 60)
    said = here.mirror("verify", "keys", status=1)
    assert "offset 1: the record is missing at the source" in said


def test_a_forgotten_writer_is_reported_and_a_fence_refuses_it(here, source):
    source.create("late-open")
    source.create("late-fenced", max_message_bytes=500000)
    here.begin("late")
    here.mirror("promote", "late", "late-open", "--yes")
    here.mirror("promote", "late", "--yes", "--fence")
    until(lambda: source.settings("late-fenced")["max.message.bytes"] == "0")
    assert source.send("late-fenced", ["refused"]) == ["MSG_SIZE_TOO_LARGE"]
    assert here.send("late-fenced", ["taken"]) == []
    source.send("late-open", ["one", "two"])
    here.await_sentence("late", "the source has taken 2 records of topic late-open")
    found = metrics.scrape(here.cluster, here.cluster.controller())
    assert metrics.value(found, "millrace_mirror_forgotten_records", mirror="late") == 2
    assert metrics.value(found, "millrace_mirror_topics", mirror="late", state="promoted") == 2
    mirror, = Api(here.cluster).get("mirrors")["items"]
    assert [topic["forgotten"] for topic in mirror["topics"]] == [0, 2]
    assert "a producer was forgotten" in here.run("why", "mirror", "late", status=1)
    assert "offset 0: the source got this record after" in here.mirror("verify", "late", status=1)
    assert "nothing was sent" in here.mirror("back", "late", "--yes", status=1)
    assert source.values("late-fenced") == []
    here.mirror("back", "late", "late-fenced", "--yes")
    assert source.settings("late-fenced")["max.message.bytes"] == "500000"
    assert source.values("late-fenced") == ["taken"]


def test_the_way_back_keeps_offsets_also_after_a_kill_within_transactions(here, source, tmp_path):
    source.create("back", 2)
    source.create("back-keys", cleanup_policy="compact")
    source.send("back", ["before"])
    source.send("back-keys", ["old", "new"], key="k")
    here.begin("back")
    (tmp_path / "report").write_text(here.mirror("verify", "back", "--json"))
    assert " 0 B were compared" in here.mirror("verify", "back", "--after", tmp_path / "report")
    here.mirror("promote", "back", "--yes", "--keep-way-back")
    one, two = here.transactional("back-one"), here.transactional("back-two")
    begin(one, "back", "a", "b")
    begin(two, "back", "aborted")
    here.send("back", ["plain"], **{"compression.type": "zstd"})
    here.send("back", range(100), 1, **{"batch.num.messages": 7, "enable.idempotence": True})
    here.send("back-keys", ["newest"], key="k")
    assert "POLICY_VIOLATION" in here.run("topic", "empty", "back", "--yes", status=1)
    with background(here, "back", "back", "--yes", "--follow") as following:
        until(lambda: source.run("consume", "back", "-p", 0, "-e", "-X",
                                 "isolation.level=read_uncommitted").split()[-1] == "plain", 60)
        leader = here.cluster.leader("back", 1)
        here.cluster.kill(leader)
        here.cluster.start(leader)
        here.send("back", ["later"], 1, **{"enable.idempotence": True})
        until(lambda: "later" in source.values("back"), 60)
        following.send_signal(signal.SIGKILL)
    one.produce("back", "c", partition=0)
    one.flush(30)
    two.abort_transaction(30)
    one.commit_transaction(30)
    here.commit("back-g", "back", 42, 1)
    here.mirror("back", "back", "--yes")

    def records(side):
        return sorted(side.run("consume", "back", "back-keys", "-e", "-f", "%t %p %o %T %s\\n")
                      .splitlines())
    assert records(source) == records(here) and len(records(here)) == 109
    assert source.committed("back-g", "back", 1).offset == 42
    assert "3 of 3 partitions are equal" in here.mirror("verify", "back")


@pytest.mark.skipif(moves.is_kafka_wanted(), reason="Kafka cannot undelete")
def test_a_topic_follows_again_after_an_undelete_on_either_side(here, source):
    source.create("revived-a")
    source.send("revived-a", ["a"])
    here.begin("revived")
    until(lambda: here.values("revived-a") == ["a"])
    for count, side in enumerate((source, here), 2):
        side.run("topic", "delete", "revived-a", "--yes")
        until(lambda side=side: here.states("revived") == {
            "revived-a": "following" if side is here else "stopped"})
        side.run("topic", "undelete", "revived-a", "--replace")
        assert here.states("revived") == {"revived-a": "stopped"}
        here.mirror("resume", "revived", "revived-a")
        source.send("revived-a", ["a"])
        until(lambda count=count: here.values("revived-a") == ["a"] * count)


def read(side, name, count):
    """Returns a member of the group `name` that has read and committed so many records."""
    member = side.consumer(name)
    member.subscribe([name])
    for _ in range(count):
        until(lambda: member.poll(0.1), 60)
    member.commit(asynchronous=False)
    return member


def test_after_the_way_back_the_topics_follow_and_can_move_again(here, source):
    source.create("twice")
    source.send("twice", "a")
    here.begin("twice")
    for values in "bc", "de":
        here.mirror("promote", "twice", "--yes", "--keep-way-back")
        assert here.send("twice", values[0]) == []
        here.mirror("back", "twice", "--yes")
        assert here.send("twice", ["refused"]) == ["POLICY_VIOLATION"]
        source.send("twice", values[1])
        until(lambda values=values: here.values("twice")[-2:] == [*values])
    assert here.values("twice") == source.values("twice") == [*"abcde"]
    here.mirror("verify", "twice")
    here.cluster.await_isr("twice", 3)
    here.run("cluster", "verify", "twice")
    here.mirror("delete", "twice", "--yes")


def test_a_group_that_returns_to_the_source_is_copied_again(here, source):
    source.create("again")
    source.send("again", range(10))
    here.begin("again")
    read(here, "again", 3).close()
    source.commit("again", "again", 4)
    here.await_sentence("again", "at the source, and has committed 3 here")
    member = read(source, "again", 2)
    until(lambda: here.committed("again", "again").offset == 6)
    member.close()
    here.mirror("delete", "again", "--force", "--yes")
    here.run("topic", "delete", "again", "--yes")
    here.begin("again")
    until(lambda: here.committed("again", "again").offset == 6)


def test_offsets_go_back_before_a_promotion_and_are_never_lowered(here, source):
    source.create("stay")
    source.send("stay", range(5))
    source.commit("stay-there", "stay", 5)
    here.begin("stay")
    here.commit("stay-here", "stay", 3)
    here.mirror("back", "stay", "--yes")
    assert source.committed("stay-here", "stay").offset == 3
    here.mirror("promote", "stay", "--yes", "--keep-way-back")
    here.send("stay", range(5))
    source.commit("stay-there", "stay", 10)  # as after back --follow
    here.mirror("back", "stay", "--yes")
    assert source.committed("stay-there", "stay").offset == 10


def test_a_limit_on_timestamps_is_found_before_anything_is_sent(here, source):
    source.create("aged")
    limit = next(name for it in ("before", "difference")
                 if (name := f"message.timestamp.{it}.max.ms") in source.settings("aged"))
    here.begin("aged")
    here.mirror("promote", "aged", "--yes", "--keep-way-back")
    producer = here.transactional("aged-id")
    moves.begin(producer, "aged", "new")
    producer.produce("aged", "old", timestamp=int(time.time() - 7200) * 1000)
    producer.commit_transaction(60)
    source.set("aged", limit, "3600000")
    until(lambda: source.settings("aged")[limit] == "3600000")
    said = here.mirror("back", "aged", "--yes", status=1)
    assert "nothing was sent" in said and f"{limit}=3600000" in said
    assert here.send("aged", ["later"]) == []
    source.set("aged", limit, moves.YEAR_MS)
    until(lambda: "would get 4 offsets" in here.mirror("back", "aged", "--dry-run", status=None))


@pytest.mark.skipif(moves.SOURCE not in ("millrace", "kafka"), reason="it has no share groups")
def test_a_queue_moves_here_and_back(here, source):
    source.create("jobs")
    for value in range(6):
        source.send("jobs", [value])
    source.run("config", "set", "group", "jobs", "share.auto.offset.reset=earliest")
    assert [source.work("jobs", "jobs", 1) for _ in range(2)] == [["0"], ["1"]]
    here.begin("jobs")
    here.mirror("promote", "jobs", "--yes", "--keep-way-back")
    assert here.group_settings("jobs")["share.auto.offset.reset"] == "earliest"
    left = "123" if moves.is_kafka_wanted() else "23"  # Kafka stores its start one step late
    assert here.work("jobs", "jobs", len(left)) == [*left]
    here.mirror("back", "jobs", "--yes")
    assert source.work("jobs", "jobs", 2) == ["4", "5"]
