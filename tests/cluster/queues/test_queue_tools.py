"""Queues as people see them: the manual, millrace queue, why, metrics and the console's API."""
import json
import os
import subprocess

import manual
import pytest
from commands import BINARY, run_program
from console_api import Api
from metrics import scrape, value
from millrace_cluster import SLOWER, until
from queue_member import ACCEPT, GAP, REJECT, RELEASE, Queue
from raw import api as raw
from raw.records import now_ms

DEPTH = ("lag", "available", "held", "delayed", "archiving")


@pytest.fixture(scope="module")
def settings():
    return {"group_share_min_record_lock_duration_ms": 1000}


def run(cluster, *words, status=0):
    done = run_program(*words, "-b", cluster.bootstrap())
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def depth(shown):
    return tuple(shown[name] for name in DEPTH)


def described(queue):
    return json.loads(run(queue.cluster, "queue", "describe", queue.group, "--json"))


def test_the_manuals_work_queue_retries_and_writes_a_dead_letter(shared):
    def written(heading, block):
        return [manual.run(f"{command} -b {shared.bootstrap()}", shared, 1)
                for command in manual.blocks("queues.md", heading)[block]]
    *_, worked = steps = written("A work queue", 0)
    assert len(steps) == 5
    assert [line for line in worked.splitlines() if "delivery" not in line] == ["tea", "cake"]
    assert [f"delivery {n}: status 1, released" in worked for n in range(1, 5)] == [1, 1, 1, 0]
    until(lambda: run(shared, "consume", "dlq.jobs", "-e") == "poison\n", what="the letter")
    listed, *_, why = written("Watching a queue", 0)
    assert listed.splitlines()[1].split() == "workers Empty 0 0 0 0 0 -".split()
    assert "It gave up 1 record" in why
    assert written("Pausing", 0) == ["paused\n", "resumed\n"]


def test_consume_accepts_what_it_printed_and_no_more(shared):
    queue = Queue(shared, "printed", 3)
    for partition in range(3):
        queue.produce([b"%d-%d" % (partition, n) for n in range(4)], partition)
    consume = ["queue", "consume", queue.group, queue.topic]
    released = run(shared, *consume, "-c", 1, "--release").strip()
    lines = run(shared, *consume, "-c", 5, "-f", "%s %D\\n").splitlines()
    assert depth(described(queue)) == (7, 7, 0, 0, 0)
    lines += run(shared, *consume, "-c", 7, "-f", "%s %D\\n").splitlines()
    names = [f"{partition}-{n}" for partition in range(3) for n in range(4)]
    assert sorted(lines) == [f"{name} {1 + (name == released)}" for name in names]
    assert described(queue)["state"] == "Empty"


def test_a_command_keeps_its_record_beyond_the_lock_and_can_reject(shared):
    queue = Queue(shared, "slow", share_record_lock_duration_ms=3000 * SLOWER)
    queue.produce([b"%f" % (3.3 * SLOWER), b"0"])
    said = run(shared, "queue", "consume", queue.group, queue.topic, "-c", 2, "--exec",
               'sleep $(cat); echo $RECORD_OFFSET $RECORD_DELIVERY; exit $((65 * RECORD_OFFSET))')
    assert said.splitlines() == [
        "0 1", "1 1", "millrace: slow-0, offset 1, delivery 1: status 65, rejected"]
    assert depth(described(queue)) == (0, 0, 0, 0, 0)


def test_a_command_has_the_umask_of_its_caller(shared):
    queue = Queue(shared, "masked")
    queue.produce(1)
    before = os.umask(0o002)
    try:
        said = run(shared, "queue", "consume", queue.group, queue.topic, "-c", 1, "--exec", "umask")
    finally:
        os.umask(before)
    assert said.split() == ["0002"]


def test_a_worker_whose_command_is_missing_stops(shared):
    queue = Queue(shared, "mistyped")
    queue.produce(3)
    assert "cannot be run" in run(shared, "queue", "consume", queue.group, queue.topic, "-c", 15,
                                  "--exec", "./no-such-command", status=1)
    assert depth(described(queue)) == (3, 3, 0, 0, 0)


def test_jobs_that_end_without_an_accept_or_a_letter_leave_an_event(shared):
    deleted = Queue(shared, "emptied")
    deleted.produce(3)
    for group, answer in (("refusing", REJECT), ("compacted", GAP)):
        with Queue(shared, group, topic=deleted.topic).member() as member:
            member.answer(member.take(), answer)
    run(shared, "topic", "empty", deleted.topic, "--yes")
    for event in ("emptied: retention or DeleteRecords removed unfinished records: 3",
                  "refusing: records were given up without dead letters: 3",
                  "compacted: compaction removed records"):
        until(lambda: described(deleted) and event in run(shared, "events", "--kind", "queue"),
              what=event)


def test_reset_moves_the_start_of_a_queue(shared):
    queue = Queue(shared, "rewound", 2)
    queue.produce([b"a", b"b", b"c"], 1)
    consume, reset = ["queue", "consume", "rewound", "rewound"], ["reset", "rewound", "--yes"]
    run(shared, *consume, "-c", 3)
    for more in [], ["--topic", "rewound"]:
        assert "millrace queue reset" in run(shared, "group", *reset, "--to", 0, *more, status=1)
    until(lambda: described(queue)["lag"] == 0)
    assert run(shared, "queue", *reset, "--to", "beginning", "--dry-run").split()[-5:] == [
        "rewound", "1", "3", "0", "-3"]
    run(shared, "queue", *reset, "--shift", -2)
    assert run(shared, *consume, "-c", 2) == "b\nc\n"
    assert "no share group" in run(shared, "queue", "reset", "nobody", "--to", 0, status=1)


def test_mistakes_are_named(shared):
    assert "no share group" in run(shared, "queue", "pause", "nobody", status=1)
    assert "no share group" in run(shared, "queue", "describe", "nobody", status=1)
    assert "no share group" in run(shared, "queue", "redrive", "nobody", "--topic",
                                   shared.create_topic("dlq.nobody"), status=1)
    assert "choose one" in run(shared, "queue", "consume", "g", "t", "--release", "--reject",
                               status=2)
    queue = Queue(shared, "mistaken")
    assert "millrace queue describe" in run(shared, "group", "describe", queue.group, status=1)
    assert "has no errors.deadletterqueue" in run(shared, "queue", "redrive", queue.group, status=1)
    run(shared, "group", "delete", queue.group, "--yes")
    assert queue.group not in run(shared, "queue", "list", "--names").split()


def test_every_view_has_the_same_depth_on_every_broker(shared):
    queue = Queue(shared, "deep", 3, share_retry_backoff_ms=300000,
                  errors_deadletterqueue_topic_name="dlq.missing")
    for partition in range(3):
        queue.produce(10, partition)
    with queue.member() as member:
        member.take()
        assert member.ack((0, 0, ACCEPT), (1, 2, RELEASE), (3, 3, REJECT)) == 0
        wanted = (29, 20, 6, 2, 1)
        until(lambda: described(queue)["partitions"][0]["waits_for"], what="the letter's reason")
        assert depth(described(queue)) == wanted
        assert "dlq.missing" in run(shared, "why", "group", queue.group, status=1)
        until(lambda: "Group deep: its dead letters" in run(shared, "events", "--kind", "queue"))

        def scraped(node, *where):
            found = scrape(shared, node, *where)
            return tuple(value(found, f"millrace_queue_{name}", group="deep", topic="deep") or 0
                         for name in DEPTH)
        for node in shared.ids():
            assert scraped(node) == scraped(node, "", "/metrics/cluster") == wanted
            assert depth(Api(shared, node).get("queues/deep")) == wanted
        assert tuple(map(sum, zip(*(scraped(n, "?groups=led") for n in shared.ids())))) == wanted
        until(lambda: value(scrape(shared, 1), "millrace_queue_oldest_age_seconds", group="deep",
                            topic="deep"), what="the age")
        assert value(scrape(shared, queue.leader()), "millrace_queue_records_total",
                     event="rejected") >= 1
        api = Api(shared)
        assert [depth(q) for q in api.all("queues", filter="deep")] == [wanted]
        assert api.all("groups", filter="deep") == []

        def last_step():
            hour = api.get("queues/deep/history")
            return tuple(hour[name][-1] for name in DEPTH[1:] if hour["times"])
        until(lambda: last_step() == wanted[1:], 40, "the history")


def test_available_are_only_jobs_that_a_worker_can_take(shared):
    queue = Queue(shared, "keyed", share_ordering="key", share_delay_header="due")
    subprocess.run([BINARY, "produce", queue.topic, "-K:", "-H", f"due={now_ms() + 3600000}",
                    "-b", shared.bootstrap()], check=True, text=True,
                   input="".join(f"{n}:x\n" for n in range(80000)))
    queue.produce(5, keys=[b"same"] * 5)
    with queue.member() as member:
        assert member.take().offsets == [80000]
        shown = described(queue)
        assert (*depth(shown), shown["blocked"], shown["unread"]) == (80005, 0, 1, 80000, 0, 4, 0)
        assert "same key hold up 4." in run(shared, "why", "group", queue.group)


def test_a_queue_is_paused_and_resumed_and_the_events_say_by_whom(shared):
    queue = Queue(shared, "paused")
    queue.produce(1)
    api = Api(shared)
    api.do("PUT", "queues/paused/pause")
    assert described(queue)["state"] == api.get("queues/paused")["state"] == "Paused"
    assert "It is paused" in run(shared, "why", "group", queue.group, status=1)
    assert run(shared, "queue", "consume", queue.group, queue.topic, "--timeout", 500) == ""
    api.do("DELETE", "queues/paused/pause")
    assert run(shared, "queue", "consume", queue.group, queue.topic, "-c", 1) == "x\n"
    assert api.refusal("PUT", "queues/nobody/pause") == (404, "GROUP_ID_NOT_FOUND")
    until(lambda: all(word in run(shared, "events", "--group", queue.group)
                      for word in ("share.paused", "joined", "left", "offsets were set")))


def test_the_console_redrives_a_groups_own_letters_page_by_page(shared):
    shared.create_topic("dlq.both", errors_deadletterqueue_group_enable="true")
    queue = Queue(shared, "again", errors_deadletterqueue_topic_name="dlq.both")
    other = Queue(shared, "other", topic=queue.topic, errors_deadletterqueue_topic_name="dlq.both")
    queue.produce(5)
    for one in queue, other:
        with one.member() as member:
            member.answer(member.take(), REJECT)
        until(lambda: described(one)["lag"] == 0, what="the letters")
    with shared.connect(queue.leader()) as conn:
        raw.delete_records(conn, queue.topic, 1)
    api, path = Api(shared), "topics/dlq.both/redrive"
    assert api.do("POST", path, group="again", dry_run=True)["letters"] == 5
    assert described(queue)["lag"] == 0
    pages = [api.do("POST", path, group="again", limit=3)]
    while pages[-1]["next"]:
        pages.append(api.do("POST", path, group="again", limit=3, after=pages[-1]["next"],
                            until=pages[-1]["until"]))
    assert [sum(page[key] for page in pages) for key in ("redriven", "gone")] == [4, 1]
    assert (described(queue)["available"], described(other)["available"]) == (4, 0)


def test_a_letter_redrives_nothing_in_a_later_topic_of_the_same_name(shared):
    shared.create_topic("dlq.reborn", errors_deadletterqueue_group_enable="true")
    for kinds in (REJECT, REJECT), (ACCEPT, REJECT):
        with shared.connect(1) as conn:
            raw.delete_topics(conn, ["reborn"])
        queue = Queue(shared, "reborn", errors_deadletterqueue_topic_name="dlq.reborn")
        queue.produce(2)
        with queue.member() as member:
            member.take()
            assert member.ack((0, 1, *kinds)) == 0
        until(lambda: described(queue)["lag"] == 0, what="the letters")
    said = run(shared, "queue", "redrive", "reborn", "--yes", status=1)
    assert "redrove 1 records" in said and "2 records were left out" in said
    with queue.member() as member:
        got = member.take()
        assert got.offsets == [1]
        member.answer(got)
    done = Api(shared).do("POST", "topics/dlq.reborn/redrive", group="reborn",
                          **{"from": "oldest"})
    assert (done["redriven"], done["gone"]) == (1, 2)


def test_a_letter_follows_its_topic_to_another_name(shared):
    shared.create_topic("dlq.named", errors_deadletterqueue_group_enable="true")
    queue = Queue(shared, "named", errors_deadletterqueue_topic_name="dlq.named")
    queue.produce(2)
    with queue.member() as member:
        member.answer(member.take(), REJECT)
    until(lambda: described(queue)["lag"] == 0, what="the letters")
    run(shared, "topic", "delete", queue.topic, "--yes")
    run(shared, "topic", "undelete", queue.topic, "--as", "renamed")
    run(shared, "topic", "create", queue.topic)
    assert "redrove 1 records" in run(shared, "queue", "redrive", "named", "--yes", "--count", 1)
    done = Api(shared).do("POST", "topics/dlq.named/redrive", group="named")
    assert (done["redriven"], done["gone"]) == (1, 0)
    assert run(shared, "queue", "consume", "named", "renamed", "-c", 2, "-f", "%o\\n") == "0\n1\n"
