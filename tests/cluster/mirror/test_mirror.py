"""The copy of records. The source is one Millrace node, or with MILLRACE_SOURCE an Apache Kafka.
Each test has a mirror of its own."""
import contextlib
import json
import socket
import struct
import threading
import time

import pytest

import backups
import metrics
import moves
from certificates import Authority
from cluster_fixtures import clusters
from millrace_cluster import until
from moves import begin
from raw import admin, api, records
from raw.wire import Connection

POLICY_VIOLATION = 44
FIRST, LAST = -2, -1
TRANSACTIONAL, INVALID_PRODUCER_ID_MAPPING = 16, 49


@pytest.fixture(scope="module")
def make(request, tmp_path_factory):
    yield from clusters(tmp_path_factory.mktemp("mirror"), lambda: request.session.testsfailed)


@pytest.fixture(scope="module")
def here(make, tmp_path_factory):
    quick = {"log.cleaner.backoff.ms": 100}
    kafka = moves.is_kafka_wanted()
    source = (moves.start_kafka(tmp_path_factory.mktemp("kafka"), 1, quick) if kafka
              else moves.start_millrace(make))
    try:
        if not kafka:
            source.run("config", "set", "broker", "1", "log.cleaner.backoff.ms=100")
        target = moves.Target(make, tmp_path_factory.mktemp("logins"), source)
        with target.cluster.connect(1) as conn:
            target.old_id = api.init_producer_id(conn).id  # from before its first mirror
        yield target
    finally:
        if kafka:
            source.cluster.down(wipe=True)


@pytest.fixture
def source(here):
    yield here.source
    here.delete_mirrors()


def leader(side, topic, partition=0):
    one_node = isinstance(side, moves.Source)
    return Connection(
        side.cluster.address(1 if one_node else side.cluster.leader(topic, partition)))


def offset(side, topic, which, partition=0, isolation=0):
    with leader(side, topic, partition) as conn:
        return api.list_offsets(conn, topic, which, partition=partition, isolation=isolation).offset


def batches(side, topic, partition=0):
    """All that a consumer can read."""
    found, at = [], until(lambda: offset(side, topic, FIRST, partition) + 1) - 1
    with leader(side, topic, partition) as conn:
        while more := records.batches(
                api.fetch(conn, [(topic, partition, at)]).partitions[0].records):
            found += more
            at = more[-1].base_offset + more[-1].last_offset_delta + 1
    return found


def await_copy(here, topic, partitions=1, source=None):
    for index in range(partitions):
        wanted = [it.data for it in batches(source or here.source, topic, index)]
        until(lambda: [it.data for it in batches(here, topic, index)] == wanted, 30,
              f"the same bytes in {topic}-{index}")


def write(side, topic, *values, **fields):
    def accepted():
        with leader(side, topic) as conn:
            answer = api.produce(conn, topic, batch)
        return answer if answer.error == 0 else None
    batch = records.batch([value and value.encode() for value in values], **fields)
    return until(accepted, what=f"a write to {topic}").base_offset


def delete_below(side, topic, end):
    with leader(side, topic) as conn:
        return api.delete_records(conn, topic, end)[1]


def test_batches_keep_their_bytes_while_leaders_here_die(here, source):
    source.create("same", 3, max_message_bytes=5000000)
    for index, codec in enumerate(("none", "zstd", "lz4")):
        source.send("same", range(500), index,
                    **{"compression.type": codec, "batch.num.messages": 50})
    write(source, "same", "large" * 500000)
    producer = source.transactional("same")
    for value, end in (("committed", producer.commit_transaction), ("aborted",
                                                                    producer.abort_transaction)):
        begin(producer, "same", value)
        end(60)
    begin(producer, "same", "open")
    here.begin("same", "--without", "settings")
    here.set("same", "max.message.bytes", "1000")
    await_copy(here, "same", 3)
    assert offset(here, "same", LAST, isolation=1) == offset(source, "same", LAST,
                                                             isolation=1) == 505

    dead = here.cluster.leader("same")
    here.cluster.kill(dead)
    producer.commit_transaction(60)
    source.send("same", range(100), 1)
    here.cluster.await_leader("same", other_than=dead)
    until(lambda: offset(here, "same", LAST, isolation=1) == 507)
    here.cluster.start(dead)
    here.cluster.await_isr("same", 3)
    await_copy(here, "same", 3)
    assert [it for it in here.values("same")
            if it.isalpha() and len(it) < 20] == ["committed", "open"]
    here.run("cluster", "verify", "same")

    with leader(here, "same") as conn:
        refused = api.produce(conn, "same", records.batch([b"local"]), version=8)
        assert refused.error == POLICY_VIOLATION and "mirror" in refused.message
        assert admin.create_partitions(conn, "same", 4) == POLICY_VIOLATION
    assert delete_below(here, "same", 1) == POLICY_VIOLATION


def test_producer_ids_and_leader_epochs_never_meet(here, source):
    source.create("ids")
    moved = {"producer": (7, 0, 0), "timestamps": [records.now_ms()]}
    write(source, "ids", "theirs", producer=(here.old_id, 0, 0), timestamps=[records.now_ms() - 9])
    write(source, "ids", "moved", **moved)
    here.begin("ids")
    await_copy(here, "ids")
    assert here.cluster.partition("ids").epoch >= batches(here, "ids")[-1].leader_epoch + 1000
    for node in here.cluster.ids():
        with here.cluster.connect(node) as conn:
            assert 1 << 40 <= api.init_producer_id(conn).id < 1 << 53
    here.mirror("promote", "ids", "--yes")
    assert write(here, "ids", "moved", **moved) == 1
    unverified = records.batch([b"stray"], attributes=TRANSACTIONAL, producer=(here.old_id, 0, 0))
    with leader(here, "ids") as conn:
        assert api.produce(conn, "ids", unverified, txn="none").error == INVALID_PRODUCER_ID_MAPPING
    for _ in range(2):
        assert write(here, "ids", "ours", producer=(here.old_id, 0, 0),
                     timestamps=moved["timestamps"]) == 2
    assert here.values("ids") == ["theirs", "moved", "ours"]


@pytest.fixture(scope="module")
def twins(make):
    """Both clusters have given their first producer id to a transactional id. The source's has the
    higher epoch. One topic is promoted, and one has failed over within a transaction."""
    source, here = moves.Side(make(1)), moves.Side(make(1))
    here.create("own")
    here.tried = here.transactional("tried")
    for topic in "promoted", "failed":
        source.create(topic)
        producer = source.transactional("moved")
        begin(producer, topic, "committed")
        producer.commit_transaction(60)
    begin(producer, "promoted", "again")
    producer.commit_transaction(60)
    begin(producer, "failed", "open")
    here.run("mirror", "create", "twin", "--source", source.bootstrap())
    await_copy(here, "failed", source=source)
    here.run("mirror", "failover", "twin", "failed", "--accept=torn-transactions", "--yes")
    producer.abort_transaction(60)
    here.run("mirror", "promote", "twin", "--yes")
    return here


def test_an_abort_leaves_the_offsets_of_an_id_from_the_source_alone(twins):
    def send_offset(producer, group):
        consumer = twins.consumer(group)
        producer.send_offsets_to_transaction([moves.TopicPartition("promoted", 0, 1)],
                                             consumer.consumer_group_metadata(), 60)
        consumer.close()

    def producer_id(name):
        return json.loads(twins.run("transaction", "describe", name, "--json"))["producer"]

    imported = producer_id("moved")
    moved = twins.transactional("moved")
    for producer, group in (moved, "moved"), (twins.tried, "tried"):
        begin(producer, "own", group)
        send_offset(producer, group)
    twins.tried.abort_transaction(60)
    moved.commit_transaction(60)
    assert twins.committed("moved", "promoted").offset == 1
    assert twins.committed("tried", "promoted").offset < 0
    assert imported != producer_id("tried")


def test_a_restore_keeps_the_sources_transactions(twins, tmp_path):
    for topic in "promoted", "failed":
        assert twins.send(topic, ["here"]) == []
    backups.millrace("backup", twins.cluster, 1, tmp_path / "backup")
    backups.restore(twins.cluster, {1: tmp_path / "backup"})
    assert twins.values("promoted") == ["committed", "again", "here"]
    assert twins.values("failed") == ["committed", "here"]


def test_the_log_start_follows_the_source_unless_records_are_kept_longer(here, source):
    for topic in ("start", "longer"):
        source.create(topic)
        write(source, topic, *"abcd")
        assert delete_below(source, topic, 2) == 0  # within a batch
        write(source, topic, "e")
    here.begin("start")
    here.begin("longer", "--keep-longer")
    for topic in ("longer", "start"):
        until(lambda: (offset(here, topic, FIRST), offset(here, topic, LAST)) == (2, 5))
        assert delete_below(source, topic, 5) == 0
        write(source, topic, "f")
        until(lambda: offset(here, topic, LAST) == 6)
    until(lambda: here.values("start") == ["f"])
    assert here.values("longer") == list("cdef")
    assert not [it for it in here.status("start")["findings"] if it["problem"]]


def test_a_copy_that_the_source_has_passed_keeps_its_records_and_names_the_loss(here, source):
    source.create("lost")
    write(source, "lost", "kept")
    producer = source.transactional("lost")
    begin(producer, "lost", "open")
    here.begin("lost")
    await_copy(here, "lost")
    here.mirror("pause", "lost")
    producer.commit_transaction(60)
    until(lambda: offset(source, "lost", LAST, isolation=1) == 3)
    write(source, "lost", *"abcdefg")
    assert delete_below(source, "lost", 10) == 0
    write(source, "lost", "later")
    assert offset(here, "lost", LAST) == 2
    here.mirror("resume", "lost")
    until(lambda: offset(here, "lost", LAST, isolation=1) == 11)
    assert here.values("lost") == ["kept", "later"]
    consumer = here.consumer("lost-reader")
    consumer.assign([moves.TopicPartition("lost", 0, 0)])
    assert [(it.offset(), it.value()) for it in consumer.consume(2, 30)] == [(0, b"kept"),
                                                                             (10, b"later")]
    consumer.close()
    here.await_sentence("lost", "Offsets 2 to 9 of topic lost")
    here.cluster.await_isr("lost", 3)
    here.run("cluster", "verify", "lost")


def test_a_follower_that_missed_a_lost_range_gets_its_leaders_batches(here, source):
    def lose(end, then):
        here.mirror("pause", "missed")
        then()
        until(lambda: delete_below(source, "missed", end) == 0)
        here.mirror("resume", "missed")
        here.await_sentence("missed", f" to {end - 1} of topic missed")
        write(source, "missed", "later")
        until(lambda: offset(here, "missed", LAST, isolation=1) == end + 1)
    source.create("missed")
    producers = [source.transactional(f"missed-{index}") for index in range(2)]
    for producer in producers:
        begin(producer, "missed", "open")
    here.begin("missed", "--keep-longer")
    await_copy(here, "missed")
    away = here.cluster.leader("missed") % 3 + 1
    here.cluster.stop(away)
    # One lost offset has no room for two markers, so the committed batch before it goes, too.
    lose(3, lambda: producers[0].commit_transaction(60))
    lose(6, lambda: write(source, "missed", "a", "b"))
    here.cluster.start(away)
    here.cluster.await_isr("missed", 3)
    here.run("cluster", "verify", "missed")
    producers[1].abort_transaction(60)


@contextlib.contextmanager
def held_up(here, topic):
    """Pauses the mirror, or the process of its leader while that waits for an answer."""
    node = here.cluster.leader(topic)
    if topic == "frozen":
        here.cluster.pause(node)
    else:
        here.mirror("pause", topic)
    try:
        yield
    finally:
        if topic == "frozen":
            here.cluster.resume(node)
        else:
            here.mirror("resume", topic)


@pytest.mark.parametrize("topic", ["compact", "frozen"])
def test_a_compacted_topic_is_copied_anew_if_tombstones_may_be_gone(here, source, topic):
    def keys(side):
        return [(r[1], r[2]) for it in batches(side, topic) for r in it.records()]

    def has_purged():
        write(source, topic, "0", keys=[b"tick"])
        return b"gone" not in dict(keys(source))

    # Kafka 3.0 measures a tombstone's age by its segment's file, which each compaction renews.
    kept_ms = 0 if moves.SOURCE == "kafka-3.0" else 100
    source.create(topic, cleanup_policy="compact", delete_retention_ms=kept_ms, segment_ms=100,
                  min_cleanable_dirty_ratio=0)
    write(source, topic, "1", "1", keys=[b"gone", b"stays"])
    here.begin(topic)
    await_copy(here, topic)
    with held_up(here, topic):
        write(source, topic, "0", keys=[b"tick"])  # a frozen leader takes this answer late
        write(source, topic, None, keys=[b"gone"])
        until(has_purged, 60, "the end of the tombstone")
    until(lambda: offset(here, topic, LAST) == offset(source, topic, LAST))
    assert dict(keys(here)) == {b"stays": b"1", b"tick": b"0"}
    here.cluster.await_isr(topic, 3)
    here.run("cluster", "verify", topic)


def test_a_topic_that_is_deleted_or_made_anew_at_the_source_stops_and_stays(here, source):
    for topic in ("gone", "gone-again"):
        source.create(topic)
        write(source, topic, "old")
    here.begin("gone")
    for topic in ("gone", "gone-again"):
        await_copy(here, topic)
    for topic in ("gone", "gone-again"):
        source.admin.delete_topics([topic])[topic].result(30)
    until(lambda: "exists" not in source.run("topic", "create", "gone-again", status=None))
    # Kafka's controller answers before its broker has removed the old log.
    until(lambda: source.run("consume", "gone-again", "-e", status=None) == "")
    assert write(source, "gone-again", "new") == 0
    write(source, "gone-again", "newer")
    until(lambda: set(here.states("gone").values()) == {"stopped"})
    here.await_sentence("gone", "no longer has this topic")
    here.await_sentence("gone", "another topic of this name")
    assert here.values("gone") == here.values("gone-again") == ["old"]


def test_the_rate_is_limited_until_the_limit_is_lifted(here, source):
    source.create("rate")
    for _ in range(100):
        write(source, "rate", "x" * 10000)
    began = time.monotonic()
    here.begin("rate", "--rate", 10000)
    until(lambda: offset(here, "rate", LAST) >= 2)
    assert offset(here, "rate", LAST) <= 2 + time.monotonic() - began
    assert until(lambda: here.status("rate")["topics"][0]["lag_ms"]) > 0

    def lag():
        found = metrics.scrape(here.cluster, here.cluster.leader("rate"))
        return [metrics.value(found, f"millrace_mirror_lag_{unit}", mirror="rate", topic="rate")
                for unit in ("records", "seconds")]
    before, (behind, seconds), after = offset(here, "rate", LAST), lag(), offset(here, "rate", LAST)
    assert before <= 100 - behind <= after < 100
    assert 0 < seconds <= time.monotonic() - began
    here.mirror("set", "rate", "--rate", "")
    await_copy(here, "rate")
    until(lambda: lag() == [0, 0], what="no lag")


class Line:
    """Stands between a mirror and its source, and may change the source's answers."""

    def __init__(self, port):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.port, self.change = port, lambda frame: None
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                far = socket.socket()
                if far.connect_ex(("127.0.0.1", self.port)) != 0:
                    near.close()
                    far.close()
                    continue
                for ends in ((near, far), (far, near)):
                    threading.Thread(target=self.carry, args=ends, daemon=True).start()

    def carry(self, origin, to):
        with contextlib.suppress(OSError), origin, origin.makefile("rb") as stream:
            while size := stream.read(4):
                frame = bytearray(stream.read(int.from_bytes(size, "big")))
                self.change(frame)
                to.sendall(size + frame)
        with contextlib.suppress(OSError):
            to.shutdown(socket.SHUT_RDWR)

    def spoil(self, batch, position, data):
        """Overwrites a part of this batch in each answer."""
        def change(frame):
            at = frame.find(batch[21:]) - 21
            if at >= 0:
                frame[at + position:at + position + len(data)] = data
        self.change = change


@pytest.fixture(scope="module")
def far(make, tmp_path_factory):
    """A Millrace node with a listener behind a Line, and one with TLS and logins."""
    cluster = make(0)
    authority = Authority(tmp_path_factory.mktemp("far"))
    line = Line(cluster.port + 11)
    addresses = {name: f"127.0.0.1:{cluster.port + port}"
                 for name, port in (("PLAINTEXT", 0), ("LINE", 11), ("SASL_SSL", 12))}
    def joined(**changed):
        return ",".join(f"{name}://{address}" for name, address in {**addresses, **changed}.items())
    cluster.settings = {
        **moves.GUARDED, "listeners": joined(CONTROLLER=f"127.0.0.1:{cluster.port + 1000}"),
        "advertised.listeners": joined(LINE=line.address), "listener.security.protocol.map":
        "PLAINTEXT:PLAINTEXT,LINE:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
        "ssl.keystore.location": authority.sign("source"), "ssl.truststore.location":
        authority.file, "listener.name.sasl_ssl.ssl.client.auth": "required"
    }
    side = moves.Source(cluster.up(1), addresses["SASL_SSL"])
    side.line, side.authority = line, authority
    yield side
    line.listener.shutdown(socket.SHUT_RDWR)
    line.listener.close()


def test_what_the_source_sends_is_checked(here, source, far):
    far.create("checked")
    write(far, "checked", "good")
    write(far, "checked", "spoiled")
    write(far, "checked", "after")
    spoiled = batches(far, "checked")[1].data
    far.line.spoil(spoiled, len(spoiled) - 2, b"?")
    here.run("mirror", "create", "checked", "--source", far.line.address, "--topics", "checked")
    here.await_sentence("checked", "damaged batch at or after offset")
    until(lambda: here.values("checked") == ["good"])

    far.line.spoil(spoiled, 0, struct.pack(">q", 1 << 40))
    here.mirror("pause", "checked")
    here.mirror("resume", "checked")
    here.await_sentence("checked", "damaged batch at or after offset 1")
    far.line.spoil(spoiled, 16, b"\x01")
    here.await_sentence("checked", "format 0 or 1 at offset 1")
    until(lambda: here.states("checked") == {"checked": "stopped"})
    here.mirror("resume", "checked", "checked", "--from", "0:2")
    until(lambda: here.values("checked") == ["good", "after"])

    far.line.change = lambda frame: None
    here.run("mirror", "set", "checked", "--source", here.cluster.address(1), status=1)
    far.cluster.stop(1)
    here.await_sentence("checked", far.line.address)
    own, far.line.port = far.line.port, here.cluster.port  # another cluster takes its address
    here.await_sentence("checked", f"{far.line.address} belongs to cluster")
    assert here.states("checked") == {"checked": "following"}
    far.line.port = own
    far.cluster.start(1)
    write(far, "checked", "back")
    until(lambda: here.values("checked") == ["good", "after", "back"])


def test_a_source_with_the_versions_of_kafka_3_0_is_asked_by_name(here, source, far):
    """Millrace plays that source, with other maxima in its answer to ApiVersions."""
    highest, fetches = {1: 12, 2: 7, 3: 11}, set()

    def change(frame):
        if frame[:2] == b"\0\1" and frame[4:8] != b"\0\0\0\0" and b"aged" in frame:
            fetches.add(frame[3])
        keys = frame[14:16] + frame[21:23] + frame[28:30]  # a Fetch answer may end with the first
        if frame[4:6] == b"\0\0" and frame[7:9] == b"\0\0" and keys == b"\0\1\0\2\0\3":
            for at in range(14, 35, 7):
                frame[at + 5] = highest[frame[at + 1]]

    far.line.change = change
    far.create("aged", 2)
    write(far, "aged", "one")
    here.run("mirror", "create", "aged", "--source", far.line.address, "--topics", "aged")
    await_copy(here, "aged", 2, far)
    write(far, "aged", "two")
    await_copy(here, "aged", 2, far)
    assert fetches == {12}
    far.line.change = lambda frame: None


def test_tls_and_a_login_whose_password_changes(here, source, far, tmp_path):
    def give(trusted, password):
        own = far.authority.sign("mirror")
        (here.folder / "secure.properties").write_text(
            f"bootstrap.servers={far.address}\nsecurity.protocol=SASL_SSL\n"
            f"ssl.ca.location={trusted}\n"
            f"ssl.certificate.location={own.with_suffix('.crt')}\n"
            f"ssl.key.location={own.with_suffix('.key')}\n"
            "sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=org.apache.kafka.common.security.scram."
            f'ScramLoginModule required username="mirror" password="{password}";\n')

    def create(address, status=1):
        return here.run("mirror", "create", "secure", "--source", address, "--topics", "secure",
                        status=status)

    far.create("secure")
    write(far, "secure", "one")
    assert "If it needs TLS" in create(far.address)
    give(Authority(tmp_path).file, moves.PASSWORD)
    assert "failed in TLS" in create(far.address)
    give(far.authority.file, moves.PASSWORD)
    assert "bootstrap.servers does not have" in create(far.line.address)
    create(far.address, 0)
    await_copy(here, "secure", source=far)

    far.set_password("mirror", "another-password")
    far.cluster.stop(1)
    far.cluster.start(1)
    write(far, "secure", "two")
    here.await_sentence("secure", "refused the login of mirror")
    give(far.authority.file, "another-password")
    await_copy(here, "secure", source=far)
    assert "to be a super user" in here.run("mirror", "users", "secure", "--from-source", status=1)
    far.cluster.stop(1)
    far.cluster.settings["super.users"] += ";User:mirror"
    far.cluster.start(1)
    here.run("mirror", "users", "secure", "--from-source")
    assert "mirror" in here.run("user", "list") and "users=1" in far.cluster.log(1)
