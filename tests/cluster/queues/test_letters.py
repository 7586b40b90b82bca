"""Dead letters, and `millrace queue redrive`."""
import os
import signal
import subprocess
import time
from base64 import urlsafe_b64encode

import pytest

from commands import BINARY, set_topic
from console_api import Api
from millrace_cluster import until
from queue_member import ACCEPT, REJECT, RELEASE, Queue
from raw import api
from raw.records import batches

ENABLE = "errors.deadletterqueue.group.enable"
REJECTED = b"Offset rejected by client."
OF_TOPIC = 2
OF_CLUSTER = {"resource_type": 4, "resource_name": ""}


@pytest.fixture(scope="module")
def settings():
    return {"log_cleaner_backoff_ms": 100}


def lettered(cluster, name, create=True, copy=True, topic_settings=None, **fields):
    """A queue whose letters go to the topic dlq.NAME."""
    if create:
        cluster.create_topic(f"dlq.{name}", **{ENABLE: "true", **(topic_settings or {})})
    return Queue(cluster, name, errors_deadletterqueue_topic_name=f"dlq.{name}",
                 errors_deadletterqueue_copy_record_enable=str(copy).lower(), **fields)


def stored(queue):
    topic = f"dlq.{queue.group}"
    with queue.cluster.connect(queue.cluster.leader(topic)) as conn:
        return batches(api.fetch(conn, [(topic, 0, 0)]).partitions[0].records)


def letters(queue, count):
    """Waits for so many letters. Returns (key, value, headers) of each."""
    def look():
        found = [r[1:] for b in stored(queue) for r in b.records()]
        return len(found) >= count and found
    found = until(look, what=f"{count} letters")
    assert len(found) == count
    return found


def offsets_of(found):
    return [int(dict(headers)[b"__dlq.errors.offset"]) for _, _, headers in found]


def reject_all(queue):
    with queue.member() as member:
        member.answer(member.take(), REJECT)


def millrace(cluster, *words, status=0):
    done = subprocess.run([BINARY, *map(str, words), "-b", cluster.address(cluster.live()[0])],
                          capture_output=True, text=True, timeout=120, check=False,
                          stdin=subprocess.DEVNULL)
    assert status in (None, done.returncode), done.stdout + done.stderr
    return done.stdout + done.stderr


def await_reason(queue, words):
    until(lambda: words in millrace(queue.cluster, "why", "group", queue.group, status=None),
          what=f"the reason {words!r}")


def test_letter_has_kafkas_headers_after_the_records_own(shared):
    queue = lettered(shared, "copied", share_delivery_count_limit=2)
    queue.produce([b"a", b"b", None], keys=[b"1", b"2", b"3"], headers=[(b"trace", b"7")], codec=1)
    with queue.member() as member:
        member.take()
        assert member.ack((0, 0, ACCEPT), (1, 1, REJECT), (2, 2, RELEASE)) == 0
        member.answer(member.take(), RELEASE)

    def headers(offset, count, message):
        ours = {"topic": b"copied", "topic.id": urlsafe_b64encode(queue.topic_id.bytes)[:22],
                "partition": b"0", "offset": offset, "group": b"copied", "delivery.count": count,
                "message": message}
        return [(b"trace", b"7"), *((f"__dlq.errors.{k}".encode(), v) for k, v in ours.items())]
    assert letters(queue, 2) == [
        (b"2", b"b", headers(b"1", b"1", REJECTED)),
        (b"3", None, headers(b"2", b"2", b"Offset delivery count exceeded the threshold."))]
    assert all(b.producer_id >= 0 for b in stored(queue))
    until(lambda: queue.start_and_lag() == (3, 0))


def test_without_copies_a_letter_has_nothing_of_the_record(shared):
    queue = lettered(shared, "bare", copy=False, topic_settings={"max.message.bytes": "2000"})
    queue.produce([b"secret"] * 300, keys=[b"k"] * 300, headers=[(b"trace", b"7")])
    reject_all(queue)
    found = letters(queue, 300)
    assert offsets_of(found) == list(range(300))
    assert {(key, value, len(headers)) for key, value, headers in found} == {(None, None, 7)}


def test_letters_wait_for_their_topic_also_under_a_new_leader(shared):
    queue = lettered(shared, "waiting", create=False)
    queue.produce([b"a", b"b"])
    reject_all(queue)
    await_reason(queue, "dlq.waiting does not exist")
    assert queue.start_and_lag() == (0, 2)
    shared.create_topic("dlq.waiting")
    await_reason(queue, f"Set {ENABLE}=true")
    leader = queue.leader()
    shared.kill(leader)
    shared.await_leader(queue.topic, other_than=leader)
    set_topic(shared.address(shared.live()[0]), "dlq.waiting", ENABLE, "true")
    assert [value for _, value, _ in letters(queue, 2)] == [b"a", b"b"]  # no member has asked
    shared.start(leader)
    shared.await_isr("__millrace_queues", 3)


def test_letter_that_is_too_large_waits_and_holds_up_no_other(shared):
    queue = lettered(shared, "large", topic_settings={"max.message.bytes": "5000"})
    noise = os.urandom(9000)
    queue.produce([noise, bytes(9000), b"small"])
    reject_all(queue)
    assert [value for _, value, _ in letters(queue, 2)] == [bytes(9000), b"small"]
    await_reason(queue, "offset 0 is too large")
    set_topic(shared.bootstrap(), "dlq.large", "max.message.bytes", "10000")
    assert letters(queue, 3)[2][1] == noise
    until(lambda: queue.start_and_lag() == (3, 0))


def test_size_of_a_letter_follows_its_topics_compression(shared):
    queue = lettered(shared, "plain", topic_settings={"max.message.bytes": "5000",
                                                      "compression.type": "uncompressed"})
    queue.produce([bytes(9000), b"small"])
    reject_all(queue)
    assert letters(queue, 1)[0][1] == b"small"
    await_reason(queue, "offset 0 is too large")
    set_topic(shared.bootstrap(), "dlq.plain", "compression.type", "gzip")
    assert letters(queue, 2)[1][1] == bytes(9000)


def test_letter_of_a_deleted_record_says_so(shared):
    queue = lettered(shared, "late", create=False)
    queue.produce([b"a", b"b"])
    reject_all(queue)
    with shared.connect(queue.leader()) as conn:
        assert api.delete_records(conn, queue.topic, 1) == (1, 0)
    shared.create_topic("dlq.late", **{ENABLE: "true"})
    assert [(value, b"__dlq.errors.not.copied" in dict(headers))
            for _, value, headers in letters(queue, 2)] == [(None, True), (b"b", False)]
    said = millrace(shared, "queue", "redrive", "late", "--yes", status=1)
    assert "redrove 1 records" in said and "1 records were left out" in said


def test_letters_that_are_sent_again_are_stored_once(shared):
    """The batch is appended, and then the in-sync replicas become too few."""
    queue = lettered(shared, "once", create=False)
    leader = queue.leader()
    paused = min({1, 2, 3} - {leader, shared.controller()})
    replicas = [6 - leader - paused, leader, paused]
    queue.call("CreateTopics", 5, timeout_ms=10000, topics=[
        {"name": "dlq.once", "num_partitions": -1, "replication_factor": -1,
         "assignments": [{"partition_index": 0, "broker_ids": replicas}],
         "configs": [{"name": "min.insync.replicas", "value": "3"}]}])
    shared.await_isr("dlq.once", 3)
    queue.produce(3)
    reject_all(queue)
    shared.pause(paused)
    queue.call("IncrementalAlterConfigs", 1, leader, resources=[
        {"resource_type": OF_TOPIC, "resource_name": "dlq.once",
         "configs": [{"name": ENABLE, "value": "true"}]}])
    until(lambda: "too few of its replicas are in sync" in shared.log(leader))
    shared.resume(paused)
    until(lambda: queue.start_and_lag() == (3, 0))
    assert offsets_of(letters(queue, 3)) == [0, 1, 2]
    shared.await_isr("__millrace_queues", 3)


def test_records_are_finished_when_their_group_wants_no_letters_any_more(shared):
    queue = lettered(shared, "given-up", create=False)
    queue.produce(2)
    reject_all(queue)
    queue.configure(errors_deadletterqueue_topic_name="other.name")
    await_reason(queue, 'does not begin with "dlq."')
    queue.configure(errors_deadletterqueue_topic_name="")
    until(lambda: queue.start_and_lag() == (2, 0))
    until(lambda: "given-up: records were given up without dead letters: 2"
          in millrace(shared, "events", "--kind", "queue"), what="the event")


def test_redrive_reaches_one_group_once_and_at_its_rate(shared):
    queue = lettered(shared, "again", copy=False)
    other = Queue(shared, "bystander", topic=queue.topic,
                  errors_deadletterqueue_topic_name="dlq.again")
    queue.produce(12)
    reject_all(other)
    with queue.member() as member:
        member.take()
        assert member.ack((0, 0, ACCEPT), (1, 10, REJECT), (11, 11, ACCEPT)) == 0
        until(lambda: queue.start_and_lag() == other.start_and_lag() == (12, 0))
        assert "--yes" in millrace(shared, "queue", "redrive", "again", status=2)
        assert millrace(shared, "queue", "redrive", "again", "--dry-run") == \
            "would redrive 10 records\n"
        millrace(shared, "queue", "redrive", "again", "--yes", "--count", 4)
        got = member.take()
        assert got.ranges == [(1, 4, 1)]
        member.answer(got)
        began_s = time.monotonic()
        assert millrace(shared, "queue", "redrive", "again", "--yes", "--rate", 10) == \
            "redrove 6 records\n"
        assert time.monotonic() - began_s >= 0.5
        got = member.take()
        assert got.ranges == [(5, 10, 1)]
        member.answer(got)
        assert millrace(shared, "queue", "redrive", "again") == "redrove 0 records\n"
        millrace(shared, "queue", "redrive", "again", "--yes", "--from", "beginning")
        assert member.take().ranges == [(1, 10, 1)]
    assert other.start_and_lag() == (12, 0)


def reject_new(queue, values, **fields):
    queue.produce(values, **fields)
    reject_all(queue)
    until(lambda: queue.start_and_lag()[1] == 0, what="the letters")


def accept_all(queue):
    with queue.member() as member:
        got = member.take()
        member.answer(got)
    return got


def console_redrive(queue, **query):
    return Api(queue.cluster).do("POST", f"topics/dlq.{queue.group}/redrive", group=queue.group,
                                 **query)


def test_command_and_console_go_on_after_each_other(shared):
    queue = lettered(shared, "both")
    reject_new(queue, 6)
    console_redrive(queue, limit=2)
    assert accept_all(queue).offsets == [0, 1]
    millrace(shared, "queue", "redrive", "both", "--yes", "--count", 2)
    assert accept_all(queue).offsets == [2, 3]
    assert console_redrive(queue, dry_run=True)["letters"] == 2
    assert console_redrive(queue)["remembered"]
    assert accept_all(queue).offsets == [4, 5]
    assert millrace(shared, "queue", "redrive", "both") == "redrove 0 records\n"


def test_letters_follow_their_records_into_a_restored_topic(shared, tmp_path):
    """The last letter is about a record that the backup lacks. Another one has its offset now."""
    queue = lettered(shared, "restored", copy=False)
    reject_new(queue, 2)
    millrace(shared, "backup", "create", tmp_path, status=None)  # other topics do not matter
    reject_new(queue, 1)
    millrace(shared, "topic", "delete", "restored", "--yes")
    millrace(shared, "topic", "restore", "restored", tmp_path)
    queue = Queue(shared, "restored", topic="restored", start=2)
    queue.produce(1)
    assert accept_all(queue).offsets == [2]
    assert console_redrive(queue, limit=1)
    told = millrace(shared, "queue", "redrive", "restored", "--yes", status=None)
    assert "redrove 1 records" in told
    assert accept_all(queue).offsets == [0, 1]


def test_a_group_has_one_redrive_at_a_time(shared):
    queue = lettered(shared, "twice")
    reject_new(queue, 100)
    words = ["queue", "redrive", "twice", "--yes"]
    with subprocess.Popen([BINARY, *words, "--rate", "1", "-b", shared.bootstrap()]) as slow:
        try:
            until(lambda: queue.start_and_lag()[1] > 0, what="the first redrive")
            assert "Another redrive" in millrace(shared, *words, status=1)
            assert Api(shared).refusal("POST", "topics/dlq.twice/redrive", group="twice")[0] == 409
        finally:
            slow.send_signal(signal.SIGINT)
    done = len(accept_all(queue).offsets)
    page = console_redrive(queue, limit=2)
    millrace(shared, *words, "--count", 3)
    assert accept_all(queue).offsets == [*range(done, done + 5)]
    console_redrive(queue, limit=2, after=page["next"], until=page["until"])
    assert accept_all(queue).offsets == [done + 5, done + 6]


def test_redrive_says_that_compaction_has_removed_a_record(shared):
    topic = shared.create_topic("compacted", cleanup_policy="compact", segment_ms="1",
                                min_cleanable_dirty_ratio="0")
    queue = lettered(shared, "compacted", topic=topic)
    reject_new(queue, 3, keys=[b"a", b"b", b"c"])

    def removed():
        queue.produce(1, keys=[b"b"])
        return "1" not in millrace(shared, "consume", topic, "-e", "-f", "%o ").split()
    until(removed, what="the compaction")
    said = millrace(shared, "queue", "redrive", "compacted", "--yes", status=1)
    assert "redrove 2 records" in said and "1 records were left out" in said


def test_copy_of_a_deleted_record_is_offered_and_produced(shared):
    queue = lettered(shared, "expired")
    copy = (b"k", b"old", [(b"trace", b"7")])
    reject_new(queue, [b"old", b"kept"], keys=[b"k", None], headers=copy[2])
    with shared.connect(queue.leader()) as conn:
        assert api.delete_records(conn, queue.topic, 1) == (1, 0)
    said = millrace(shared, "queue", "redrive", "expired", "--yes", status=1)
    assert accept_all(queue).offsets == [1]
    assert millrace(shared, "queue", "redrive", "expired", "--yes",
                    *said.split("again with")[1].split()) == \
        "redrove 0 records\nproduced 1 copies\n"
    assert accept_all(queue).records == [(2, *copy)]
    done = console_redrive(queue, copies="also", **{"from": "oldest"})
    assert (done["redriven"], done["copied"], done["gone"]) == (1, 1, 0)
    assert accept_all(queue).records[1:] == [(3, *copy)]


def test_cluster_may_create_the_topic(shared):
    answer = Queue(shared, "asker").call("IncrementalAlterConfigs", 1, resources=[
        {**OF_CLUSTER, "configs": [
            {"name": "errors.deadletterqueue.auto.create.topics.enable", "value": "true"}]}])
    assert answer["responses"][0]["error_code"] == 0, answer
    queue = lettered(shared, "created", create=False)
    queue.produce(1)
    reject_all(queue)
    assert offsets_of(letters(queue, 1)) == [0]
