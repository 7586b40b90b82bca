"""The promises of docs/two-sites.md, as pure functions of a shift, of surveys and of output."""
import math
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from clients import checks
from clients.batches import Batch
from clients.findings import Finding
from clients.history import NO_OFFSET, Commit, Partition, Read, Record, Write, copy_key
from clients.transactions import GROUP_NAME
from clients.workload import COPIES, JOBS, LETTERS

from .plan import RENEWED

if TYPE_CHECKING:
    from .shift import Shift
    from .survey import Name, Survey

COPIED_S = 1.0  # "usually less than a second"
OFFSETS_S = 2.5  # they are copied each second, by a round of several questions
POINT_S = 12.0  # a failover point is earlier by "at most 10 s plus the lag"
UNTOLD_S = 3.0  # a failover "may not mention what that took in the last three seconds"
DOUBT = "not known|does not say what they set aside"
NAMESAKE = "the other cluster has another topic of this name"

Findings = Iterator[Finding]


class Loss(NamedTuple):
    """What a failover may have given up."""
    cuts: "dict[Name, int]"  # the mirror's ends
    is_consistent: bool
    struck_at: float
    was_calm: bool  # no harm has held the copy up

    def owed_until(self, delay_s: float) -> float:
        """What was acknowledged by then must be in the copy."""
        return self.struck_at - (POINT_S if self.is_consistent else delay_s) \
            if self.was_calm else -math.inf


# --- One shift ---

def of_shift(shift: "Shift", after: "Survey", finished: set[tuple[int, int]],
             loss: Loss | None) -> Findings:
    """`after` is the site that goes on. Without a loss, it must have everything. `finished` has the
    jobs that need no worker any more, and gets those of this shift."""
    transactions = shift.transactions[shift.first_transaction:]
    visible = {record.value for p in shift.partitions() if p.is_transactional
               for record in after.logs[p.topic, p.index]}
    for p in shift.partitions():
        yield from _of_partition(shift, p, after, visible, loss)
    yield from checks.of_transactions(transactions, visible)
    yield from _of_groups(shift, after, loss)
    if COPIES in shift.topics and (loss is None or loss.is_consistent):
        yield from _copied_once(shift, after)
    if shift.queues:
        yield from _of_queue(shift, after, finished, loss)
    for write in shift.writers.shared.writes if loss else []:
        if (write.offset >= loss.cuts[write.topic, write.partition]
                and write.acked_at < loss.owed_until(COPIED_S)):
            yield Finding("lag", f"{write} is lost, {loss.struck_at - write.acked_at:.1f} s later")
            break


def _committed(shift: "Shift", p: Partition, log: list[Record], visible: set[str | None],
               loss: Loss | None) -> list[Record]:
    transactions = shift.transactions[shift.first_transaction:]
    if loss is None:
        return checks.committed_records(transactions, p, visible)
    whole = set(visible) if loss.is_consistent else {record.value for record in log}
    # A marker was copied if a later record of its producer was.
    last_done: dict[str, str] = {}
    for t in transactions:
        producer = t.name.split(" of ")[1]
        if producer in last_done and any(q is p and 0 <= r.offset < loss.cuts[p.topic, p.index]
                                         for q, r in t.acknowledged):
            whole.add(last_done[producer])
        if t.outcome == "done" and any(q is p for q, _ in t.acknowledged):
            last_done[producer] = t.name
    return [record for t in transactions if t.name in whole
            for q, record in t.acknowledged if q is p]


def _of_partition(shift: "Shift", p: Partition, after: "Survey", visible: set[str | None],
                  loss: Loss | None) -> Findings:
    name = p.topic, p.index
    log, start = after.logs[name], after.starts[name]
    cut = loss.cuts[name] if loss else after.ends[name] + 10**9
    if later := [record for record in log if record.offset >= cut]:
        yield Finding("count", f"{p} has {later[0]}, but the mirror is said to end at {cut}")
    promised = shift.base.logs[name] + [
        r for r in p.promised if loss is None or 0 <= r.offset < cut]
    promised += _committed(shift, p, log, visible, loss)
    promised = [r for r in promised if p.is_compacted or not 0 <= r.offset < start]
    reads = [Read(max(read.offset, start), min(read.end_offset, cut),
                  [r for r in read.records if start <= r.offset < cut]) for read in p.reads]
    if p.topic == LETTERS:  # the brokers write these, and may repeat one
        if missing := set(promised) - set(log):
            yield Finding("lost", f"{p} lacks {min(missing)}")
        return
    if p.is_compacted:
        promised = _newest(p, log, promised, loss)
    yield from checks.of_partition(replace(p, reads=reads), log, promised)


def _newest(p: Partition, log: list[Record], promised: list[Record],
            loss: Loss | None) -> list[Record]:
    """A write that was cut short may be the newest of its key. "A copy that has not caught up may
    lack keys": those of which the source had a newer value."""
    known = {record.offset: record for record in log}
    known |= {record.offset: record for record in promised if record.offset != NO_OFFSET}
    superseded: set[str] = set()
    if loss is not None and not loss.was_calm:
        kept = {record.content for record in known.values()}
        superseded = {key for key, value in p.sent if (key, value) not in kept}
        superseded |= {r.key for r in p.promised if r.offset not in known}
    return [record for _, record in sorted(known.items()) if record.key not in superseded]


def _of_groups(shift: "Shift", after: "Survey", loss: Loss | None) -> Findings:
    def at_first(name: str) -> list[Commit]:
        return [Commit(o.commit_name, "", -1, o.partition, o.offset, 0, 0, "done")
                for o in shift.base.offsets[name] if o.offset != NO_OFFSET]

    last = {group.name: group for group in shift.groups}
    for group in shift.groups:
        ends = after.offsets[group.name] if loss is None and group is last[group.name] else []
        # At a copy, only a group's members wait for its last offsets.
        joined_at = min((grant.at for grant in group.grants), default=math.inf)
        lookups = [lookup for lookup in group.lookups if lookup.asked_at >= joined_at]
        yield from checks.of_group(replace(group, commits=at_first(group.name) + group.commits,
                                           lookups=lookups + ends))
    for name, lookups in after.offsets.items():
        for found in lookups:
            end = after.ends[JOBS, found.partition]
            if found.offset > end:
                yield Finding("offset-ahead", f"group {name} has {found}; the log ends at {end}")
            if loss is None or name not in last:
                continue
            commits = [c for c in at_first(name) + last[name].commits
                       if c.partition == found.partition and c.outcome != "refused"]
            if found.offset > max((c.offset for c in commits), default=NO_OFFSET):
                yield Finding("offset-phantom", f"group {name} has {found}, and never got so far")
            owed = max((c.offset for c in commits if c.outcome == "done"
                        and c.ended_at < loss.owed_until(OFFSETS_S)), default=NO_OFFSET)
            if found.offset < min(owed, end):
                yield Finding("lag", f"group {name} has {found}, and had long committed {owed}")


def _copied_once(shift: "Shift", after: "Survey") -> Findings:
    """The shift's transactions have copied exactly the jobs that their offsets have passed."""
    copies = Counter(record.key for p in shift.topics[COPIES]
                     for record in after.logs[COPIES, p.index]
                     if record.offset >= shift.base.ends[COPIES, p.index])
    wanted = Counter(copy_key(first.partition, offset) for first, last
                     in zip(shift.base.offsets[GROUP_NAME], after.offsets[GROUP_NAME])
                     for offset in range(max(first.offset, 0), last.offset))
    if copies != wanted:
        yield Finding("exactly-once", f"these jobs have a copy too many: {list(copies - wanted)}, "
                      f"and these lack one: {list(wanted - copies)}")


def _of_queue(shift: "Shift", after: "Survey", finished: set[tuple[int, int]],
              loss: Loss | None) -> Findings:
    """No job is skipped. After a plain failover, the dead letter of one may be lost."""
    letters = {letter.content for letter in after.logs[LETTERS, 0]}
    for queue in shift.queues:
        yield from checks.finished_for_good(queue)
        finished |= {(v.partition, v.offset) for v in queue.verdicts
                     if v.is_accept and v.outcome != "refused"}
        if loss is not None and not loss.is_consistent:
            finished |= {(d.partition, d.offset) for d in queue.deliveries
                         if d.offset < after.queue.get(d.partition, 0)}
    for p in shift.topics[JOBS]:
        start, end = after.queue.get(p.index, 0), after.ends[JOBS, p.index]
        finished -= {job for job in finished if job[0] == p.index and job[1] >= end}
        finished |= {(p.index, r.offset) for r in after.logs[JOBS, p.index] if r.content in letters}
        if skipped := [offset for offset in range(start) if (p.index, offset) not in finished]:
            yield Finding("dropped", f"the queue starts at {start} in {p}, but job {skipped[0]} "
                          "was not accepted, and has no dead letter")
        if loss is None and start < shift.base.queue.get(p.index, 0):
            yield Finding("redelivered", f"the queue has gone back to {start} in {p}")


# --- Two sites ---

def _latest(log: list[Record]) -> list[Record]:
    return sorted({record.key: record for record in log}.values())


def differences(partitions: list[Partition], one: "Survey", other: "Survey") -> list[str]:
    """Of two sites that nobody writes to. Their starts are judged elsewhere."""
    found = []
    for p in partitions:
        name = p.topic, p.index
        start = 0 if p.is_compacted else max(one.starts[name], other.starts[name])
        logs = [[r for r in site.logs[name] if r.offset >= start] for site in (one, other)]
        first, second = map(_latest, logs) if p.is_compacted else logs
        if first != second or one.ends[name] != other.ends[name]:
            found.append(f"{p} ends at {one.ends[name]} and {other.ends[name]}, and only one has "
                         f"{sorted(set(first) ^ set(second), key=str)[:3]}")
    for group, lookups in one.offsets.items():
        if [o.offset for o in lookups] != [o.offset for o in other.offsets[group]]:
            found.append(f"group {group} has {lookups} and {other.offsets[group]}")
    if one.queue != other.queue:
        found.append(f"the queue starts at {one.queue} and {other.queue}")
    return found


def kept(p: Partition, owed: list[Record], found: list[Record], where: str) -> Findings:
    """A compacted log may have dropped older values."""
    newest = {record.key: record.offset for record in sorted(found, key=lambda r: r.offset)}
    for record in set(owed) - set(found):
        if not p.is_compacted or newest.get(record.key, -1) < record.offset:
            yield Finding("given-up", f"{record} of {p} is neither at the other site nor {where}")
            return


# --- What the commands say ---

def is_folded(words: str, text: str) -> bool:
    """Of the sentences of one kind, a command prints only the first few."""
    return re.search(rf"{words}.* \(\d+ more like this\)$", text, re.M) is not None


def number(topic: str, words: str, text: str) -> int | None:
    """Returns the count in a topic's sentence, or None if that may be left out. Each total ends
    a whole list, and the last one counts."""
    text = "".join(text.split("In all, ")[-2:])
    found = re.findall(rf"Topic {re.escape(topic)} {words}", text)
    return int(found[-1]) if found else None if is_folded(words, text) else 0


def total(text: str) -> tuple[int, bool]:
    """Returns how many offsets are set aside in all, and whether that is said to be certain."""
    uncertain, count = re.findall(r"In all, (at least )?(\d+) ", text)[-1]
    return int(count), not uncertain


def unexplained(verb: str, text: str, was_harmed: bool) -> Findings:
    """Without a harm, a command knows its counts. Only those of the renewed topic may be missing,
    because it can be another topic on each site."""
    for line in [] if was_harmed else text.splitlines():
        is_of_others = f" {RENEWED} " not in line or "more like this" in line
        if (re.search(DOUBT, line) and is_of_others
                or "In all, at least" in line and NAMESAKE not in text):
            yield Finding("count", f"there was no harm, but the {verb} said:\n{text}")
            return


def counted(verb: str, words: str, text: str, least: "dict[Name, int]",
            most: "dict[Name, int]") -> Findings:
    """Each partition has set aside between so many offsets. What a command calls uncertain must
    still not be too high."""
    in_all, is_certain = total(text)
    last = "".join(text.split("In all, ")[-2:])
    unknown = {topic for topic, _ in most if not is_certain and any(
        re.search(DOUBT, line) and (f" {topic} " in line or "more like this" in line)
        for line in last.splitlines())}
    counts = {topic: number(topic, words, text) for topic, _ in most}
    for topic, said in [*counts.items(), ("all topics", in_all)]:
        names = [name for name in most if topic in (name[0], "all topics")]
        low = sum(least[name] for name in names if name[0] not in unknown)
        high = sum(most[name] for name in names)
        if said is not None and not low <= said <= high:
            yield Finding("count", f"the {verb} counted {said} offsets of {topic}, and has set "
                          f"aside {low} to {high}")


def beyond(cuts: "dict[Name, int]", ends: "dict[Name, int]",
           set_aside: "dict[Name, list[Batch]] | None" = None) -> "dict[Name, int]":
    """Returns how many offsets follow each cut, up to these ends or those of what was set aside."""
    return {name: max([cut, ends.get(name, 0),
                       *(batch.end_offset for batch in (set_aside or {}).get(name, []))]) - cut
            for name, cut in cuts.items()}


def lack_told(text: str, asked_at: float, writes: list[Write], loss: Loss,
              source_ends: "dict[Name, int]", copy_ends: "dict[Name, int]") -> Findings:
    """A failover names no more than is missing. What is missing beyond that is in the time that it
    names, or it says that it does not know."""
    text = text.split("In the end:")[-1]
    in_all = int(re.findall(r"(\d+) are known to be missing", text)[-1])
    all_missing = sum(max(source_ends[p] - copy_ends.get(p, 0), 0) for p in loss.cuts)
    if in_all > all_missing and f" {RENEWED} " not in text:
        yield Finding("count", f"the copy lacked {all_missing} offsets, and said:\n{text}")
    for topic in dict.fromkeys(name for name, _ in loss.cuts):
        name = re.escape(topic)
        told = re.findall(rf"Topic {name} lacks (\d+) offsets .* of the last ([\d.]+) s", text)
        count, seconds = (int(told[-1][0]), float(told[-1][1])) if told else (0, 0.0)
        missing = sum(max(source_ends[p] - copy_ends.get(p, 0), 0)
                      for p in loss.cuts if p[0] == topic)
        if count > missing:
            yield Finding("count", f"the failover said that {topic} lacks {count} offsets, and it "
                          f"lacked {missing}")
        old = [w for w in writes if w.topic == topic and w.acked_at < asked_at - seconds - UNTOLD_S
               and w.offset >= loss.cuts[topic, w.partition]]
        gone_back = number(topic, r"goes back by (\d+)", text)
        is_unknown = f"not known what topic {topic} lacks" in text or not told and is_folded(
            "(not known what topic|that the source was known to have)", text)
        is_unknown |= gone_back == 0 and (f"not known how far topic {topic} goes" in text
                                          or is_folded("not known how far topic", text))
        if gone_back is not None and len(old) > count + gone_back and not is_unknown:
            yield Finding("count", f"the failover lost {len(old)} batches of {topic}, the first "
                          f"{asked_at - old[0].acked_at:.1f} s old, and said:\n{text}")
