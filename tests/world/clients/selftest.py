#!/usr/bin/env python3
"""Each check finds nothing in a good history, and names its rule in one that breaks it."""
import pathlib
import random
import sys
import unittest
from dataclasses import replace

sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

import progress  # noqa: E402
from clients import ClientPlan, Work, batches, checks, errors  # noqa: E402
from clients.client import Client, Shared  # noqa: E402
from clients.groups import JOIN_GROUP, SYNC_GROUP  # noqa: E402
from clients.history import (NO_OFFSET, Attempt, Change, Changes, Commit,  # noqa: E402
                             Delivery, End, Grant, Group, Hold, Login, Lookup, MetadataView,
                             Partition, Queue, Read, Record, Right, Rights, Search, Table,
                             Transaction, Verdict, Write)
from clients.sessions import Session, Want  # noqa: E402
from clients.transactions import Fenced, Transactor  # noqa: E402
from plan import draw_usual  # noqa: E402
from story import Harm, Placement, Story  # noqa: E402

A, B, C = Record(0, "w", "1"), Record(1, "w", "2"), Record(2, "w", "3")


def at(offset, record):
    return record._replace(offset=offset)


def rules(findings):
    return {finding.rule for finding in findings}


def judged(log, promised, sent=(A, B, C), **fields):
    p = Partition("t", 0, **fields)
    p.note_sent([record.content for record in sent])
    return rules(checks.of_partition(p, log, promised))


class Partitions(unittest.TestCase):
    def test_good_history(self):
        self.assertFalse(judged([A, B, C], [A, at(NO_OFFSET, B)], reads=[Read(1, 3, [B, C])],
                                ends=[End(1, 3, 3)]))

    def test_acknowledged_record(self):
        self.assertEqual(judged([A], [A, B]), {"lost"})
        self.assertEqual(judged([A], [A, at(NO_OFFSET, B)]), {"lost"})
        self.assertEqual(judged([A, at(2, B)], [A, B]), {"moved"})

    def test_record_too_many(self):
        self.assertEqual(judged([A, at(1, A)], [A]), {"duplicate"})
        self.assertEqual(judged([A, Record(1, "w", "9")], [A]), {"phantom"})

    def test_order(self):
        swapped = [at(0, B), at(1, A)]
        self.assertEqual(judged(swapped, swapped), {"order"})
        self.assertFalse(judged(swapped, swapped[:1]))
        self.assertEqual(judged([B, A], []), {"order"})

    def test_reads(self):
        self.assertEqual(judged([A], [], reads=[Read(0, 2, [A, B])]), {"read-changed"})
        self.assertEqual(judged([A, B], [], reads=[Read(0, 2, [B])]), {"read-changed"})
        self.assertEqual(judged([A, B], [], ends=[End(1, 1, 2)]), {"end-went-back"})

    def test_acks1(self):
        kept, gone = (Write("t", 0, 1, 1, 0, 1, offset) for offset in (0, 1))
        p = Partition("t", 0, unpromised=[(kept, A), (gone, B)])
        self.assertEqual(checks.lost_with_acks1(p, [A, at(1, C)]), [gone])
        self.assertEqual(checks.lost_with_acks1(p, [A]), [])
        p.promised.append(at(0, C))
        self.assertEqual(checks.lost_with_acks1(p, p.promised), [kept, gone])
        self.assertFalse(judged([A, at(1, C)], [], unpromised=p.unpromised))
        self.assertEqual(judged([at(1, A)], [], unpromised=p.unpromised), {"moved"})

    def test_compaction(self):
        tombstone = Record(2, "w", None)

        def compacted(log, promised):
            return judged(log, promised, (A, B, tombstone), is_compacted=True)
        self.assertFalse(compacted([B], [A, B]))
        self.assertFalse(compacted([], [A, B, tombstone]))
        self.assertFalse(compacted([B, tombstone], [A, B, tombstone]))
        self.assertEqual(compacted([A], [A, B]), {"lost"})
        self.assertEqual(compacted([], [A, B]), {"lost"})
        self.assertEqual(compacted([B], [A, B, tombstone]), {"undeleted"})
        self.assertEqual(compacted([at(0, B)], [A, B]), {"moved"})


class Offsets(unittest.TestCase):
    def test_search_by_time(self):
        def judge(time_ms, offset, found_ms, known_offset=3):
            p = Partition("t", 0, times={0: 10, 1: 30, 2: 20},
                          searches=[Search(1, time_ms, offset, found_ms, known_offset)])
            return rules(checks.of_searches(p, [A, B, C]))
        self.assertFalse(judge(10, 0, 10) | judge(20, 1, 30) | judge(31, NO_OFFSET, -1))
        self.assertFalse(judge(11, NO_OFFSET, -1, 1))
        for wrong in (20, 2, 20), (10, 0, 11), (11, NO_OFFSET, -1, 2), (31, 3, 40):
            self.assertEqual(judge(*wrong), {"wrong-offset"})

    def test_last_stable_offset(self):
        def judge(offset, answered_at, outcome="done"):
            p = Partition("t", 0, ends=[End(1, offset, 0, answered_at, True)])
            return rules(checks.stable_ends(
                p, [Transaction("t", outcome, acknowledged=[(p, B)], end_sent_at=5)]))
        self.assertFalse(judge(1, 4) | judge(2, 6) | judge(2, 4, "refused"))
        self.assertEqual(judge(2, 4), {"wrong-offset"})


class Tables(unittest.TestCase):
    def test_lagging_reader(self):
        def judge(newest, read_at, *records):
            reads = [(1.5, Read(0, 1, [A])), (read_at, Read(1, 2, list(records)))]
            return rules(checks.of_table(Table(Partition("t", 0), 8, [(1, A), (2, newest)], reads)))
        tombstone = Record(1, "w", None)
        self.assertFalse(judge(B, 3, B) | judge(tombstone, 3, tombstone) | judge(tombstone, 10))
        self.assertEqual(judge(B, 99), {"table"})
        self.assertEqual(judge(tombstone, 9), {"table"})

    def test_value_may_be_gone_once_a_newer_one_is_sent(self):
        def judge(newer_at):
            changes, reads = [(1, A), (newer_at, B)], [(3, Read(0, 1, []))]
            return rules(checks.of_table(Table(Partition("t", 0), 8, changes, reads)))
        self.assertFalse(judge(2))
        self.assertEqual(judge(4), {"table"})


class Sessions(unittest.TestCase):
    def setUp(self):
        self.p, self.q, self.r = (Partition("t", index) for index in range(3))
        self.session, self.wants = Session(), {self.p: Want(0, 5), self.q: Want(0, 5)}
        self.session.advance(7, self.wants, {self.p: 5, self.q: 5}, now=10)

    def is_wrong(self, wanted, answered):
        return any(self.session.faults(wanted, self.session.news(("one", 1)), answered))

    def test_request_has_only_changes(self):
        self.assertEqual(self.session.changes(self.wants), ([], []))
        self.assertEqual(self.session.changes({self.p: Want(1, 5), self.r: Want(0, 0)}),
                         ([self.p, self.r], [self.q]))
        self.session.restart(7)
        self.assertEqual((self.session.epoch, self.session.changes(self.wants)),
                         (0, ([self.p, self.q], [])))

    def test_new_partition_is_told_and_forgotten_one_is_not(self):
        self.assertFalse(self.is_wrong([self.p, self.r], [self.r]))
        self.assertTrue(self.is_wrong([self.p, self.r], []))
        self.assertTrue(self.is_wrong([self.p], [self.q]))

    def test_partition_is_dropped(self):
        for port, sent_at, end, is_owed in [(2, 11, 6, False), (1, 9, 6, False),
                                            (1, 11, 5, False), (1, 11, 6, True)]:
            self.p.note_acknowledged(("one", port), sent_at, end)
            self.assertEqual(self.is_wrong(self.wants, []), is_owed)
            self.assertFalse(self.is_wrong(self.wants, [self.p]))


class Scripted(Transactor):
    """Its coordinator gives the listed answers. None is no answer."""

    def __init__(self, *answers):
        super().__init__(Shared(random.Random(1), {}), "producer", [])
        self.answers = list(answers)

    def try_coordinator(self, *_):
        error = self.answers.pop(0)
        self.was_put_off = error in errors.COORDINATOR_BUSY
        return None if error is None or self.was_put_off else (error, self.producer)

    def findings_when_fenced(self):
        self.initialize()
        try:
            while True:
                self.begin()
                self.end(commits=True)
        except Fenced:
            return rules(self.shared.findings)


class Transactions(unittest.TestCase):
    def test_request_without_an_answer_excuses_only_the_next_transaction(self):
        def judge(*answers):
            return Scripted(*answers, errors.PRODUCER_FENCED).findings_when_fenced()
        self.assertFalse(judge(None, 0))
        for answers in [0], [None, 0, 0], [errors.CONCURRENT_TRANSACTIONS, 0]:
            self.assertEqual(judge(*answers), {"fenced"})

    def test_all_or_nothing(self):
        p = Partition("t", 0)
        for outcome, visible, promised in [("done", set(), [A]), ("unknown", {"t"}, [A]),
                                           ("unknown", set(), []), ("refused", {"t"}, [])]:
            transactions = [Transaction("t", outcome, acknowledged=[(p, A)])]
            self.assertEqual(checks.committed_records(transactions, p, visible), promised)

    def test_aborted_or_replaced(self):
        def judge(visible, *fields):
            return rules(checks.of_transactions([Transaction("t", *fields)], visible))
        self.assertFalse(judge({"t"}, "unknown") | judge(set(), "refused", True))
        self.assertEqual(judge({"t"}, "refused"), {"aborted-read"})
        self.assertEqual(judge(set(), "done", True), {"zombie"})
        self.assertEqual(judge({"t"}, "unknown", True), {"zombie"})

    def test_exactly_once(self):
        for count, expected in enumerate([{"exactly-once"}, set(), {"exactly-once"}]):
            copies = [Record(7, "0/0", "t")] * count
            self.assertEqual(rules(checks.copied_once([[A]], copies, True)), expected)


def commit(offset, outcome="done", member="a", epoch=1):
    """It is sent at the time `offset`."""
    return Commit(f"c{offset}", member, epoch, 0, offset, offset, offset + 0.5, outcome)


def looked_up(offset, asked_at, *commits):
    lookups = [Lookup(0, offset, f"c{offset}", asked_at)]
    return rules(checks.of_group(Group("g", [], list(commits), lookups)))


class Groups(unittest.TestCase):
    def test_offsets_stay(self):
        self.assertFalse(looked_up(1, 2.2, commit(1), commit(2)))
        self.assertEqual(looked_up(1, 3, commit(1), commit(2)), {"offset-went-back"})
        self.assertEqual(looked_up(NO_OFFSET, 3, commit(1)), {"offset-went-back"})

    def test_late_commit_replaces_only_the_first_newer_one(self):
        late = commit(1, "unknown")
        self.assertFalse(looked_up(1, 9, late, commit(2)))
        self.assertEqual(looked_up(1, 9, late, commit(2), commit(3)), {"offset-went-back"})
        self.assertEqual(looked_up(1, 9, late, commit(2, member="b")), {"offset-went-back"})

    def test_offset_of_no_commit(self):
        self.assertEqual(looked_up(2, 9, commit(1)), {"offset-phantom"})
        self.assertEqual(looked_up(2, 9, commit(2, "refused")), {"offset-phantom"})

    def test_one_owner(self):
        def judge(epoch, *commits):
            grants = [Grant("a", 1, 0, 0), Grant("b", epoch, 0, 5)]
            return rules(checks.of_group(Group("g", grants, list(commits))))
        self.assertFalse(judge(2, commit(4), commit(6, "refused"), commit(7, epoch=3)))
        self.assertEqual(judge(1), {"two-owners"})
        self.assertEqual(judge(2, commit(6)), {"zombie"})

    def test_partition_is_given_while_another_member_holds_it(self):
        def judge(asked_at, at):
            return rules(checks.one_owner(Group("g", [Grant("b", 2, 0, at, asked_at)],
                                                holds=[Hold("a", 0, 1, 5)])))
        self.assertFalse(judge(4, 6) | judge(0, 3))
        self.assertEqual(judge(2, 3), {"two-owners"})

    def test_stale_generation_of_the_same_owner(self):
        def judge(is_classic, *commits):
            grants = [Grant("a", 1, 0, 0), Grant("a", 2, 0, 5)]
            return rules(checks.one_owner(Group("g", grants, list(commits), [], is_classic)))
        self.assertFalse(judge(True, commit(4), commit(6, epoch=2)) | judge(False, commit(6)))
        self.assertEqual(judge(True, commit(6)), {"zombie"})

    def test_error_code_depends_on_the_api(self):
        def judge(api):
            client = Client(Shared(random.Random(1), {}), "member")
            client.coordinators[0, "g"] = 1
            client.call = client.back_off = lambda *_, **__: None
            client.try_coordinator((0, "g"), api, b"",
                                   lambda _: (errors.COORDINATOR_LOAD_IN_PROGRESS, None))
            return rules(client.shared.findings)
        self.assertFalse(judge(JOIN_GROUP))
        self.assertEqual(judge(SYNC_GROUP), {"error-code"})


class Queues(unittest.TestCase):
    def test_finished_job_comes_again(self):
        def judge(asked_at, outcome):
            return rules(checks.finished_for_good(
                Queue("q", [Delivery(0, 0, asked_at)], [Verdict(0, 0, False, 5, outcome)])))
        self.assertFalse(judge(4, "done") | judge(6, "unknown"))
        self.assertEqual(judge(6, "done"), {"redelivered"})

    def test_job_is_dropped(self):
        def judge(is_accept, outcome, letters):
            queue = Queue("q", [], [Verdict(0, 0, is_accept, 5, outcome)])
            return rules(checks.none_dropped(queue, [[A]], letters))
        self.assertFalse(judge(True, "unknown", []) | judge(False, "done", [at(9, A)]))
        self.assertEqual(judge(True, "refused", []), {"dropped"})
        self.assertEqual(judge(False, "done", [B]), {"dropped"})


class Metadata(unittest.TestCase):
    def test_changes_last(self):
        def judge(**fields):
            good = MetadataView(1, "3", ["q"], ["kept"])
            topics = {"kept": True, "deleted": False, "late": False}
            return rules(checks.changes_last(
                Changes("3", ["1"], ["q"], topics, ["late"], [good, good._replace(**fields)])))
        self.assertFalse(judge() | judge(value="1") | judge(topics=["kept", "late"]))
        for wrong in ({"value": "2"}, {"quotas": []}, {"topics": []},
                      {"topics": ["kept", "deleted"]}):
            self.assertEqual(judge(**wrong), {"metadata-lost"})


class Logins(unittest.TestCase):
    @staticmethod
    def judge(changed, access, sent_at):
        """The changed right is given at 10, and taken away at 30. Brokers may lag by 5 s."""
        login = Login("u", "secret", Right(Change(0, 0)), Right(Change(0, 0)))
        login = login._replace(**{changed: Right(Change(9, 10), Change(29, 30))})
        attempt = Attempt(login, 1, access, sent_at, sent_at + 0.5)
        return rules(checks.of_rights(Rights([login], [attempt]), lambda *_: 5))

    def test_access_begins_and_ends(self):
        for changed, refusal in ("password", "no login"), ("acl", "denied"):
            for sent_at in 9, 20, 34:
                self.assertFalse(self.judge(changed, "served", sent_at))
            for sent_at in 8, 36:
                self.assertEqual(self.judge(changed, "served", sent_at), {"trespass"})
            for sent_at in 8, 14, 28.9, 36:
                self.assertFalse(self.judge(changed, refusal, sent_at))
            self.assertEqual(self.judge(changed, refusal, 16), {"locked-out"})

    def test_old_password_must_not_even_log_in(self):
        self.assertEqual(self.judge("password", "denied", 36), {"trespass", "locked-out"})
        self.assertFalse(self.judge("acl", "logged in", 36))


class Progress(unittest.TestCase):
    PLAN = replace(draw_usual(1), voters=3, settings={}, clients=ClientPlan(3, 2, 1))

    @staticmethod
    def story(*killed):
        """These nodes are down from 20 to 60."""
        return Story(0, [Harm("kill", node, 0, 0, 20, 60) for node in killed],
                     {("t", 0): [Placement(0, (1, 2, 3))]}, [1])

    def test_work_gets_on_while_it_can(self):
        def judge(until, killed, *rests):
            work = Work("group", ("t",), [20], list(rests))
            return rules(progress.work_stalls(self.PLAN, self.story(*killed), [work], [], until))
        self.assertFalse(judge(29, [1]) | judge(69, [1, 2]) | judge(33, [1], (21, 25)))
        for wrong in (31, [1]), (71, [1, 2]), (35, [1], (10, 21), (22, 25), (23, 24)):
            self.assertEqual(judge(*wrong), {"stall"})

    def test_slow_disk_or_thin_link_excuses_work_only_while_writes_are_slow(self):
        def judge(kind, slow_write_at):
            story = replace(self.story(), harms=[Harm(kind, 1, 0, 0, 20, 60)])
            return rules(progress.work_stalls(self.PLAN, story, [Work("group", ("t",), [20], [])],
                                              [slow_write_at], 40))
        self.assertFalse(judge("slow", 25) | judge("thin", 25))
        self.assertEqual(judge("slow", 19) & judge("far", 25), {"stall"})

    def test_reader_waits_only_from_the_next_write_on(self):
        def judge(written_at, read_at, *killed):
            writes = [Write("t", 0, -1, 1, at, at, 0) for at in (19, written_at)]
            return rules(progress.read_stalls(self.PLAN, self.story(*killed), writes,
                                              {("t", 0): [19.5, read_at]}, 50))
        self.assertFalse(judge(21, 25, 1) | judge(30, 34, 1) | judge(21, 45, 1, 2))
        self.assertEqual(judge(21, 27, 1), {"stall"})

    def test_rights_may_lag_only_beside_a_harm(self):
        def lag_s(at, acked_by, broker):
            change = Change(at, at, acked_by, awaited=(1, 2, 3))
            return progress.rights_lag_s(self.PLAN, self.story(1), change, broker)
        self.assertEqual({lag_s(19, 1, 1), lag_s(21, 2, 3), lag_s(71, 2, 1)}, {0})
        self.assertEqual({lag_s(21, 1, 2), lag_s(69, 2, 1), lag_s(19, 2, 4)}, {11})


class Batches(unittest.TestCase):
    def test_codecs_and_times(self):
        rng, codecs = random.Random(1), set()
        for _ in range(20):
            data = batches.build([A.content, B.content, C.content], rng=rng)
            batch, = batches.read(data)
            base_ms, max_ms = batches.HEADER.unpack_from(data)[7:9]
            self.assertEqual((batch.records, batch.times_ms[0], max(batch.times_ms)),
                             ([A, B, C], base_ms, max_ms))
            codecs.add(batch.attributes)
        self.assertEqual(codecs, {0, batches.GZIP, batches.ZSTD})

    def test_checksum(self):
        self.assertEqual(batches.crc32c(b"123456789"), 0xE3069283)
        large = batches.build([("k", "v")], is_large=True)
        self.assertEqual(batches.crc32c(large), batches.bytewise_crc32c(large))
        for place in 8, 11, 70, 1000:
            with self.assertRaises(batches.Damaged):
                list(batches.read(large[:place] + bytes([large[place] ^ 1]) + large[place + 1:]))

    def test_no_broker_may_serve_damage(self) -> None:
        shared = Shared(random.Random(1), {})
        Client(shared, "reader").report_damage(1, Partition("t", 0), "a wrong checksum")
        self.assertEqual(rules(shared.findings), {"damaged"})

    def test_aborted_records_are_hidden_until_their_marker(self):
        def batch(offset, key, attributes=batches.TRANSACTIONAL):
            data = batches.build([(key, None)], batches.Producer(7, 0), 0, attributes)
            return offset.to_bytes(8, "big") + data[8:]
        marker = batch(1, "\0\0\0\0", batches.TRANSACTIONAL | batches.CONTROL)
        self.assertEqual(batches.visible(batch(0, "a") + marker + batch(2, "b"), 0, [(7, 0)]),
                         ([Record(2, "b", None)], 3))


if __name__ == "__main__":
    unittest.main()
