"""The invariants of a history. README.md has the list.

Each check returns a list of findings, one line each, so that one run reports all of them.

An acknowledgement may have no offset: if a batch is resent after five later ones were appended, the
broker reports a duplicate but not the original offset.
"""
import collections

TAKEOVER_S = 3  # how far an in-sync replica may lag


def placed(acks):
    """Returns the acknowledgements whose offset is known."""
    return [a for a in acks if a.offset is not None]


def one_value_per_offset(*sightings):
    """No offset ever had two values, in all acknowledgements and reads."""
    at, wrong = {}, []
    for sighting in sightings:
        for r in placed(sighting):
            value = at.setdefault((r.partition, r.offset), (r.key, r.number))
            if value != (r.key, r.number):
                wrong.append(f"{r.partition}/{r.offset} was {value}, then {(r.key, r.number)}")
    return wrong


def all_still_there(seen, records):
    """Every record that a consumer received is still in the log at the end. Consumers receive only
    replicated records, so none of these may be lost, whatever the producer's acks."""
    final = {(r.partition, r.offset): (r.key, r.number) for r in records}
    return [f"a consumer had {(r.key, r.number)} at {r.partition}/{r.offset}, and there is "
            f"{final.get((r.partition, r.offset))} now" for r in seen
            if final.get((r.partition, r.offset)) != (r.key, r.number)]


def acknowledged_kept(acks, records):
    """Every acknowledged record is at the offset that its acknowledgement gave."""
    final = {(r.partition, r.offset): (r.key, r.number) for r in records}
    values = set(final.values())
    nowhere = [a for a in acks if a.offset is None and (a.key, a.number) not in values]
    elsewhere = [a for a in placed(acks)
                 if final.get((a.partition, a.offset)) != (a.key, a.number)]
    return [f"acknowledged {(a.key, a.number)} at {a.partition}/{a.offset}, and there is "
            f"{final.get((a.partition, a.offset))}" for a in nowhere + elsewhere]


def no_phantom(records, sent):
    """Each record was sent."""
    return [f"{(r.key, r.number)} was never sent" for r in records
            if r.number >= sent.get(r.key, 0)]


def no_duplicate(records):
    """No record is there twice. That holds for idempotent producers."""
    places = collections.defaultdict(list)
    for r in records:
        places[(r.key, r.number)].append((r.partition, r.offset))
    return [f"{value} is there twice: {where}" for value, where in places.items() if len(where) > 1]


def producer_order(records):
    """The records of a key are in the order of sending. A later copy of a record does not count."""
    last, met, wrong = {}, set(), []
    for r in sorted(records, key=lambda r: (r.partition, r.offset)):
        if (r.key, r.number) in met:
            continue
        met.add((r.key, r.number))
        if r.number < last.get(r.key, -1):
            wrong.append(f"{r.key}: {r.number} after {last[r.key]} at {r.partition}/{r.offset}")
        last[r.key] = max(r.number, last.get(r.key, -1))
    return wrong


def real_time_order(acks):
    """A record that was acknowledged before another one was sent has a lower offset."""
    wrong = []
    by_partition = collections.defaultdict(list)
    for a in placed(acks):
        by_partition[a.partition].append(a)
    for partition, of_one in by_partition.items():
        ended = sorted(of_one, key=lambda a: a.acked_s)
        highest, at = -1, 0
        for a in sorted(of_one, key=lambda a: a.sent_s):
            while at < len(ended) and ended[at].acked_s < a.sent_s:
                highest = max(highest, ended[at].offset)
                at += 1
            if a.offset <= highest:
                wrong.append(f"{partition}/{a.offset} was sent after {highest} was acknowledged")
    return wrong


def lost_only_around_faults(acks, records, is_near_a_fault, takeovers=()):
    """For acks=1. Returns (number of lost records, findings). A record that only the leader had may
    be lost with the leader, but not one that had time to be replicated. Leaders also change without
    a fault: `takeovers` holds each (partition, offset) at which a leader began. From that offset
    on, records acknowledged just before the change may be lost."""
    there = {(r.key, r.number) for r in records}
    lost = [a for a in acks if (a.key, a.number) not in there]
    firsts = [a for a in lost if (a.partition, a.offset) in takeovers]

    def may_be_lost(a):
        return is_near_a_fault(a.acked_s) or any(
            a.partition == first.partition and a.offset >= first.offset and
            abs(a.acked_s - first.acked_s) <= TAKEOVER_S for first in firsts)
    return len(lost), [f"acks=1: {(a.key, a.number)} at {a.partition}/{a.offset} was lost, "
                       "and no fault or new leader was near" for a in lost if not may_be_lost(a)]


def copied_once(source, copy):
    """A read_committed consumer sees each source record in the copy exactly once. Visible aborted
    records would show as duplicates, and a partial transaction as missing records."""
    wanted = {(r.partition, r.key, r.number) for r in source}
    found = collections.Counter((r.partition, r.key, r.number) for r in copy)
    return [*(f"{value} was not copied" for value in sorted(wanted - set(found))),
            *(f"{value} was copied {count} times" for value, count in found.items()
              if count > 1),
            *(f"{value} was copied from nowhere" for value in sorted(set(found) - wanted))]


def one_owner(owned, grace_s):
    """A partition has one owner, except for the time that a member needs to learn that it was
    removed. `owned` holds (partition, member, from, until)."""
    wrong, by_partition = [], collections.defaultdict(list)
    for one in owned:
        by_partition[one[0]].append(one)
    for partition, intervals in by_partition.items():
        intervals.sort(key=lambda i: i[2])
        for i, (_, member, _, end_s) in enumerate(intervals):
            wrong += [f"{partition} was of {member} and {other} for {min(end_s, e) - b:.1f} s"
                      for _, other, b, e in intervals[i + 1:]
                      if other != member and min(end_s, e) - b > grace_s]
    return wrong


def of_this_topic(topic, partition, records, whole=False):
    """A topic has no records of an earlier topic with the same name: its own values begin with its
    id. `records` is {offset: value}. If `whole`, every acknowledged record must be there."""
    where = f"{topic.name}-{partition}"
    acks = {offset: value for (p, offset), value in topic.acks.items() if p == partition}
    wrong = [f"{where}/{offset} was acknowledged as {value}, and is {records.get(offset)}"
             for offset, value in acks.items()
             if (whole or offset in records) and records.get(offset) != value]
    sent = {f"{topic.id} {n}" for n in range(topic.sent)}
    wrong += [f"{where}/{offset} is {value}, of another one than {topic.id}"
              for offset, value in records.items() if value not in sent]
    return wrong


def newest_kept(acks, records):
    """For each key, a compacted topic keeps the last acknowledged record or a later one."""
    newest = {}
    for r in records:
        newest[r.key] = max(r.number, newest.get(r.key, -1))
    last = {}
    for a in acks:
        last[a.key] = max(a.number, last.get(a.key, -1))
    return [f"{key} was {number}, acknowledged, and is {newest.get(key)} after compaction"
            for key, number in last.items() if newest.get(key, -1) < number]


def oldest_gone(acks, records, ends):
    """Retention deletes only the oldest records. `ends` has the end offset of each partition, which
    must not fall back when the partition becomes empty."""
    starts = {}
    for r in records:
        starts[r.partition] = min(r.offset, starts.get(r.partition, r.offset))
    kept = [a for a in placed(acks) if a.offset >= starts.get(a.partition, a.offset + 1)]
    last = {}
    for a in placed(acks):
        last[a.partition] = max(a.offset, last.get(a.partition, 0))
    return [*acknowledged_kept(kept, records),
            *(f"{partition} ends at {ends[partition]}, and {offset} was acknowledged"
              for partition, offset in last.items() if ends[partition] <= offset)]


def finished_for_good(deliveries, finishes):
    """A record whose accept or reject was answered with success is never acquired again. Two may
    succeed: as in Kafka, a late one for a record below the start offset is no error."""
    answered = {}
    for f in finishes:
        if f.answered_s is not None:
            place = f.partition, f.offset
            answered[place] = min(f.answered_s, answered.get(place, f.answered_s))
    return [f"{d.partition}/{d.offset} was delivered after it was finished" for d in deliveries
            if answered.get((d.partition, d.offset), d.asked_s) < d.asked_s]


def none_dropped(records, finishes, letters):
    """In an empty queue, each record was accepted or has a dead letter. An accept without an answer
    may count."""
    done = {(m.partition, m.offset) for m in letters}
    done |= {(f.partition, f.offset) for f in finishes if not f.rejected}
    return [f"{r.partition}/{r.offset} was neither accepted nor is it a dead letter"
            for r in records if (r.partition, r.offset) not in done]
