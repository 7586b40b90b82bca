#!/usr/bin/env python3
"""Each check finds nothing in a good history, and names its rule in one that breaks it."""
import pathlib
import random
import sys
import unittest

sys.path[0] = str(pathlib.Path(__file__).resolve().parents[1])

from clients import batches, checks  # noqa: E402
from clients.client import Client, Shared  # noqa: E402
from clients.history import (NO_OFFSET, Changes, Commit, Delivery, End, Grant,  # noqa: E402
                             Group, Lookup, MetadataView, Partition, Queue, Read, Record,
                             Transaction, Verdict, Write)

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


class Transactions(unittest.TestCase):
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


class Batches(unittest.TestCase):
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
