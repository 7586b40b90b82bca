"""A real Kafka with ZooKeeper and without topic ids: 2.8, or the one that MILLRACE_SOURCE names."""
import shutil

import pytest

import moves
from cluster_fixtures import clusters
from millrace_cluster import until

pytestmark = pytest.mark.skipif(not shutil.which("mvn"), reason="Maven is not installed")
CODECS = "none", "gzip", "snappy", "lz4"


@pytest.fixture(scope="module")
def here(request, tmp_path_factory):
    kafka = moves.start_kafka(tmp_path_factory.mktemp("kafka"), 1, {
        "inter.broker.protocol.version": "2.7", "log.message.format.version": "2.7",
        "allow.everyone.if.no.acl.found": "true", "transaction.max.timeout.ms": 3600000,
        "auto.create.topics.enable": "false", "log.cleaner.backoff.ms": 100},
        moves.SOURCE if moves.is_old_kafka() else "kafka-2.8")
    try:
        kafka.create("first")
        kafka.commit("first", "first", 0)  # Kafka loads its coordinators at the first commit
        until(lambda: not kafka.admin.list_consumer_groups().result(30).errors, 60)
        for make in clusters(tmp_path_factory.mktemp("here"), lambda: request.session.testsfailed):
            yield moves.Target(make, tmp_path_factory.mktemp("logins"), kafka)
    finally:
        kafka.cluster.down(wipe=True)


@pytest.fixture
def kafka(here):
    yield here.source
    here.delete_mirrors()


def records(side, topic, end):
    """As librdkafka reads them. Format 0 has no timestamps."""
    consumer, found = side.consumer("reader", **{"check.crcs": True, "fetch.wait.max.ms": 10}), []
    consumer.assign([moves.TopicPartition(topic, 0, 0)])

    def is_at_end():
        found.extend((it.offset(), it.key(), it.value(), it.timestamp()[1] > 0 and it.timestamp())
                     for it in consumer.consume(100, 0.05) if it.error() is None)
        return found and found[-1][0] == end - 1
    until(is_at_end)
    consumer.close()
    return found


def test_groups_and_transactions_move_here_and_back(here, kafka):
    def commit(side, value):
        producer = side.transactional("move-id")
        moves.begin(producer, "move", value)
        producer.commit_transaction(60)
    kafka.create("move")
    kafka.send("move", ["read"])
    commit(kafka, "there")
    for group in "move-a", "move-b":
        kafka.commit(group, "move", 1)
    until(lambda: kafka.values("move") == ["read", "there"])
    here.begin("move")
    assert "offsets were compared: 2" in here.mirror("verify", "move")
    consumer = here.consumer("move-a")
    consumer.subscribe(["move"])
    assert until(lambda: consumer.poll(0.1), 60).value() == b"there"
    consumer.commit(offsets=[moves.TopicPartition("move", 0, 2)], asynchronous=False)
    consumer.close()
    here.mirror("promote", "move", "--yes", "--keep-way-back")
    commit(here, "here")
    until(lambda: "here" in here.values("move"))
    here.mirror("back", "move", "--yes")
    assert records(kafka, "move", 4) == records(here, "move", 4)
    assert kafka.committed("move-a", "move").offset == 2


def test_check_names_the_settings_of_brokers_that_clients_would_miss(here, kafka):
    here.give_login("brokers")
    said = here.mirror("check", "brokers", "--topics", "first", "--without", "groups")
    assert "transaction.max.timeout.ms=3600000. Here it is 900000" in said
    assert "allow.everyone.if.no.acl.found" in said and "no topic ids" in said


def test_old_formats_keep_their_offsets_and_timestamps(here, kafka):
    def change(name, value):
        kafka.set("aged", name, value)
        until(lambda: kafka.settings("aged")[name].startswith(value))
    kafka.create("aged", message_format_version="0.9.0")
    steps = [("message.format.version", "0.9.0"), ("message.format.version", "0.10.2"),
             ("message.timestamp.type", "LogAppendTime"), ("message.format.version", "2.7")]
    for step in steps:
        change(*step)
        for codec in CODECS:
            assert kafka.send("aged", [codec * 99, None, ""], key=codec,
                              **{"compression.type": codec}) == []
    here.begin("aged", "--without", "groups")
    assert "1 of 1 partitions are equal" in here.mirror("verify", "aged")
    assert records(here, "aged", 48) == records(kafka, "aged", 48)
    here.mirror("promote", "aged", "--yes")
    here.cluster.await_isr("aged", 3)
    here.run("cluster", "verify", "aged")


def test_compaction_has_left_gaps_in_an_old_message(here, kafka):
    kafka.create("gaps", message_format_version="0.10.2", cleanup_policy="compact", segment_ms=1,
                 min_cleanable_dirty_ratio=0, compression_type="gzip")
    producer = moves.Producer({"bootstrap.servers": kafka.bootstrap(), "linger.ms": 1000})
    for key in "abcac":
        producer.produce("gaps", "value", key, 0)
    assert producer.flush(30) == 0
    kafka.send("gaps", ["next segment"], key="roll")
    until(lambda: [it[0] for it in records(kafka, "gaps", 6)] == [1, 3, 4, 5], 60)
    here.give_login("gaps")
    assert "converted" in here.mirror("create", "gaps", "--topics", "gaps", "--without", "groups")
    here.mirror("verify", "gaps")
    assert records(here, "gaps", 6) == records(kafka, "gaps", 6)


def test_a_topic_is_copied_although_another_one_is_promoted(here, kafka):
    for topic in "late-a", "late-b":
        kafka.create(topic)
    here.begin("late", "--without", "groups")
    here.mirror("failover", "late", "late-a", "--accept=torn-transactions", "--yes")
    kafka.create("late-c")
    kafka.send("late-c", ["late"])
    until(lambda: "late-c" in here.states("late"))  # a round has noted the promotion
    here.mirror("promote", "late", "--yes")
    until(lambda: here.values("late-c") == ["late"])


def test_a_topic_that_is_created_anew_is_neither_spliced_nor_cut(here, kafka):
    counts = {"anew-longer": 3, "anew-shorter": 1}
    for topic in *counts, "anew-same":
        kafka.create(topic)
        kafka.send(topic, ["old"] * 2)
    here.begin("anew", "--without", "groups")
    here.await_no_lag("anew")
    here.mirror("pause", "anew", "anew-longer", "anew-same")
    for topic, count in counts.items():
        kafka.admin.delete_topics([topic])[topic].result(30)
        until(lambda: not kafka.admin.create_topics(
            [moves.NewTopic(topic, 1)])[topic].exception(30))  # it may be marked for deletion
        until(lambda: kafka.run("consume", topic, "-e", status=None) == "")
        kafka.send(topic, ["new"] * count, **{"batch.num.messages": 1})
    kafka.send("anew-same", ["more"])
    here.mirror("resume", "anew")
    kafka.send("anew-shorter", ["new"] * 2, **{"batch.num.messages": 1})
    until(lambda: here.states("anew") == {**dict.fromkeys(counts, "stopped"),
                                          "anew-same": "following"})
    until(lambda: here.values("anew-same") == ["old", "old", "more"])
    assert [here.values(topic) for topic in counts] == [["old", "old"]] * 2


def test_a_tenant_moves_and_is_told_what_could_not_be_compared(here, kafka):
    kafka.create("tenant")
    kafka.set_password("tenant", "password-of-tenant")
    kafka.run("acl", "allow", "tenant", "read,describe-configs", "--topic", "tenant")
    here.give_login("tenant", "tenant", "password-of-tenant")
    until(lambda: "Topics: 1" in here.mirror("check", "tenant", "--without", "groups", status=None))
    try:
        here.mirror("create", "tenant", "--without", "groups,acls,quotas")
        assert "the same right as ACLs: users" in here.mirror("verify", "tenant")
        here.mirror("set", "tenant", "--without", "acls,quotas,users")
        here.mirror("verify", "tenant")
        here.mirror("promote", "tenant", "--yes")
    finally:
        kafka.set_password("tenant", None)


@pytest.mark.skipif(not moves.is_old_kafka(), reason="a long test: it restarts Kafka")
def test_the_move_goes_on_when_the_topics_get_ids(here, kafka):
    kafka.create("raised")
    kafka.send("raised", ["before"])
    here.begin("raised", "--without", "groups")
    here.await_no_lag("raised")
    kafka.cluster.stop(1)
    with open(kafka.cluster.folder / "node-1/server.properties", "a", encoding="ascii") as file:
        file.write("inter.broker.protocol.version=2.8\n")
    kafka.cluster.start(1)
    kafka.send("raised", ["after"])
    kafka.run("topic", "grow", "raised", 2)
    until(lambda: here.partitions("raised") == 2)
    here.mirror("promote", "raised", "--yes")
    until(lambda: here.values("raised") == ["before", "after"])
