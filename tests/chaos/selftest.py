#!/usr/bin/env python3
"""The checker finds each anomaly in a history made by hand, and nothing in a good one."""
import pathlib
import sys
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "chaos")]

import checker  # noqa: E402
from collections import namedtuple  # noqa: E402

Ack = namedtuple("Ack", "key number partition offset sent_s acked_s")
Seen = namedtuple("Seen", "partition offset key number")
Delivery = namedtuple("Delivery", "partition offset asked_s")
Finish = namedtuple("Finish", "partition offset rejected answered_s")
Topic = namedtuple("Topic", "name partitions id sent acks")
RECORDS = [Seen(0, 0, "a", 0), Seen(0, 1, "b", 0), Seen(0, 2, "a", 1), Seen(1, 0, "c", 0)]
ACKS = [Ack("a", 0, 0, 0, 1, 2), Ack("b", 0, 0, 1, 3, 4), Ack("a", 1, 0, 2, 3, 5)]


class Checker(unittest.TestCase):
    def test_good_history_is_good(self):
        self.assertEqual(checker.one_value_per_offset(RECORDS, ACKS, RECORDS), [])
        self.assertEqual(checker.all_still_there(RECORDS[1:], RECORDS), [])
        self.assertEqual(checker.acknowledged_kept(ACKS, RECORDS), [])
        self.assertEqual(checker.no_phantom(RECORDS, {"a": 2, "b": 1, "c": 1}), [])
        self.assertEqual(checker.no_duplicate(RECORDS), [])
        self.assertEqual(checker.producer_order(RECORDS), [])
        self.assertEqual(checker.real_time_order(ACKS), [])
        self.assertEqual(checker.lost_only_around_faults(ACKS, RECORDS, lambda s: False), (0, []))

    def test_finished_record_comes_again(self):
        accept, lost = Finish(0, 0, False, 5), Finish(0, 0, False, None)
        self.assertFalse(checker.finished_for_good([Delivery(0, 0, 4)], [lost, accept]))
        self.assertTrue(checker.finished_for_good([Delivery(0, 0, 6)], [accept]))

    def test_record_of_a_queue_is_dropped(self):
        one, reject = RECORDS[:1], Finish(0, 0, True, 5)
        self.assertFalse(checker.none_dropped(one, [reject], one))
        self.assertFalse(checker.none_dropped(one, [Finish(0, 0, False, None)], []))
        self.assertTrue(checker.none_dropped(one, [], []))
        self.assertTrue(checker.none_dropped(one, [reject], []))

    def test_two_values_at_an_offset(self):
        self.assertTrue(checker.one_value_per_offset(RECORDS, [Seen(0, 1, "x", 0)]))

    def test_record_that_a_consumer_had_is_gone_or_another(self):
        self.assertTrue(checker.all_still_there(RECORDS, RECORDS[:2]))
        self.assertTrue(checker.all_still_there([Seen(0, 1, "a", 1)], RECORDS))

    def test_acknowledged_record_is_gone_or_moved(self):
        self.assertTrue(checker.acknowledged_kept(ACKS, RECORDS[1:]))
        self.assertTrue(checker.acknowledged_kept([ACKS[0]._replace(offset=1)], RECORDS))

    def test_acknowledgement_without_an_offset(self):
        repeated = [*ACKS, Ack("c", 0, 1, None, 3, 6), Ack("a", 1, 0, None, 3, 6)]
        self.assertEqual(checker.acknowledged_kept(repeated, RECORDS), [])
        self.assertEqual(checker.one_value_per_offset(RECORDS, repeated), [])
        self.assertEqual(checker.real_time_order(repeated), [])
        self.assertTrue(checker.acknowledged_kept([Ack("x", 0, 0, None, 1, 2)], RECORDS))

    def test_record_nobody_sent(self):
        self.assertTrue(checker.no_phantom(RECORDS, {"a": 1, "b": 1, "c": 1}))

    def test_record_twice(self):
        self.assertTrue(checker.no_duplicate([*RECORDS, Seen(0, 3, "a", 1)]))

    def test_order_of_a_key(self):
        swapped = [RECORDS[0]._replace(offset=2), RECORDS[2]._replace(offset=0)]
        self.assertTrue(checker.producer_order(swapped))

    def test_repeat_is_no_disorder(self):
        self.assertEqual(checker.producer_order([*RECORDS, Seen(0, 3, "a", 0)]), [])

    def test_lesser_offset_than_one_acknowledged_before(self):
        late = Ack("b", 1, 0, 1, 9, 10)
        self.assertTrue(checker.real_time_order([*ACKS, late]))

    def test_loss_counts_unless_a_fault_was_near(self):
        lost, wrong = checker.lost_only_around_faults(ACKS, RECORDS[1:], lambda s: False)
        self.assertEqual((lost, len(wrong)), (1, 1))
        self.assertEqual(checker.lost_only_around_faults(ACKS, RECORDS[1:], lambda s: True),
                         (1, []))

    def test_a_new_leader_excuses_only_the_last_records_of_the_former(self):
        acks = [Ack("a", offset, 0, offset, at_s, at_s)
                for offset, at_s in ((4, 1), (5, 1), (6, 2), (7, 9))]
        _, wrong = checker.lost_only_around_faults(acks, [], lambda s: False, {(0, 5), (1, 4)})
        self.assertEqual([line.split(" at ")[1][:3] for line in wrong], ["0/4", "0/7"])

    def test_copies_are_there_once(self):
        self.assertEqual(checker.copied_once(RECORDS, reversed(RECORDS)), [])
        self.assertTrue(checker.copied_once(RECORDS, RECORDS[1:]))
        self.assertTrue(checker.copied_once(RECORDS, [*RECORDS, Seen(0, 9, "a", 1)]))
        self.assertTrue(checker.copied_once(RECORDS, [*RECORDS, Seen(0, 9, "x", 1)]))

    def test_two_owners_for_longer_than_one_needs_to_hear_of_it(self):
        owned = [(0, "a", 1, 10), (0, "b", 8, 20), (1, "b", 1, 20)]
        self.assertEqual(checker.one_owner(owned, 3), [])
        self.assertTrue(checker.one_owner(owned, 1))

    def test_record_of_the_topic_that_had_the_name_before(self):
        topic = Topic("t", 2, "id", 3, {(0, 1): "id 2"})
        self.assertEqual(checker.of_this_topic(topic, 0, {0: "id 0", 1: "id 2"}, True), [])
        self.assertEqual(checker.of_this_topic(topic, 0, {0: "id 0"}), [])
        self.assertTrue(checker.of_this_topic(topic, 0, {0: "id 0"}, True))
        self.assertTrue(checker.of_this_topic(topic, 0, {1: "id 1"}))
        self.assertTrue(checker.of_this_topic(topic, 0, {0: "former 0"}))
        self.assertTrue(checker.of_this_topic(topic, 0, {0: "id 3"}))

    def test_compaction_keeps_the_newest(self):
        self.assertEqual(checker.newest_kept(ACKS, RECORDS[1:3]), [])
        self.assertTrue(checker.newest_kept(ACKS, RECORDS[:2]))

    def test_only_the_oldest_go(self):
        ends = {0: 3, 1: 1}
        self.assertEqual(checker.oldest_gone(ACKS, RECORDS, ends), [])
        self.assertEqual(checker.oldest_gone(ACKS, RECORDS[2:], ends), [])
        self.assertEqual(checker.oldest_gone(ACKS, [], ends), [])
        self.assertTrue(checker.oldest_gone(ACKS, [RECORDS[0], RECORDS[2]], ends))
        self.assertTrue(checker.oldest_gone(ACKS, [], {0: 0, 1: 0}))


if __name__ == "__main__":
    unittest.main()
