"""The promises of guarantees.md, queues.md and security.md, as pure functions of a history."""
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import product, zip_longest

from .findings import Finding
from .history import (NO_OFFSET, Change, Changes, Commit, Group, Partition, Queue, Record,
                      Rights, Table, Transaction, Write, copy_key)

RIGHTS_LAG_S = 11.0  # "When access ends" in docs/security.md

Findings = Iterator[Finding]


def of_partition(p: Partition, log: list[Record], promised: list[Record]) -> Findings:
    for record in log + [record for read in p.reads for record in read.records]:
        if record.content not in p.sent:
            yield Finding("phantom", f"{p} has {record}, which nobody sent")
    for before, record in zip(log, log[1:]):
        if record.offset <= before.offset:
            yield Finding("order", f"{p} has {record} after {before}")
    for content, count in Counter(r.content for r in log if r.value is not None).items():
        if count > 1:
            yield Finding("duplicate", f"{p} has {content} {count} times")
    for end in p.ends:
        if end.offset < end.known_offset:
            yield Finding("end-went-back", f"broker {end.broker} said that {p} "
                          f"{'is stable up to' if end.is_stable else 'ends at'} {end.offset}, "
                          f"after {end.known_offset} was known")
    if p.is_compacted:
        yield from _newest_kept(p, log, promised)
    else:
        yield from _all_kept(p, log, promised)
        yield from _reads_stay(p, log)
    if not p.is_compacted and not p.is_transactional:
        yield from _in_sending_order(p, log, promised)


def _all_kept(p: Partition, log: list[Record], promised: list[Record]) -> Findings:
    offsets = {record.content: record.offset for record in reversed(log)}
    for record in promised:
        offset = offsets.get(record.content)
        if offset is None:
            yield Finding("lost", f"{p} lacks {record}, which was acknowledged with acks=all")
        elif record.offset not in (offset, NO_OFFSET):
            yield Finding("moved", f"{p} acknowledged {record}, and has it at {offset}")
    for _, record in p.unpromised:
        if (offset := offsets.get(record.content, record.offset)) != record.offset:
            yield Finding("moved", f"{p} acknowledged {record}, and has it at {offset}")


def _reads_stay(p: Partition, log: list[Record]) -> Findings:
    """Consumers get only committed records, so each read equals that range of the final log."""
    at = {record.offset: record for record in log}
    for read in p.reads:
        final = [at[offset] for offset in range(read.offset, read.end_offset) if offset in at]
        for got, kept in zip_longest(read.records, final):
            if got != kept:
                yield Finding("read-changed", f"a consumer of {p} got {got} between the offsets "
                              f"{read.offset} and {read.end_offset}, and the log has {kept}")
                break


def _in_sending_order(p: Partition, log: list[Record], promised: list[Record]) -> Findings:
    """A key belongs to one producer. A request without an answer may be stored after later ones."""
    answered = {record.content for record in promised + [record for _, record in p.unpromised]}
    last: dict[str, Record] = {}
    for record in log:
        if record.content in answered:
            before = last.get(record.key, record)
            if p.sent[before.content] > p.sent[record.content]:
                yield Finding("order", f"{p} has {record} after {before}, which was sent later")
            last[record.key] = record


def _newest_kept(p: Partition, log: list[Record], promised: list[Record]) -> Findings:
    """A key has one producer, and `promised` is in its order."""
    at = {record.offset: record for record in promised}
    for record in log + [record for read in p.reads for record in read.records]:
        if at.get(record.offset, record) != record:
            yield Finding("moved", f"{p} acknowledged {at[record.offset]}, and gave {record}")
    final = {record.key: record for record in log}
    for key, newest in {record.key: record for record in promised}.items():
        found = final.get(key)
        if newest.value is None and found is not None and found.value is not None:
            yield Finding("undeleted", f"{p} has {found}, though {newest} deleted that key")
        elif newest.value is not None and (found is None or found.value != newest.value):
            yield Finding("lost", f"{p} has {found} as the newest of its key, and not {newest}")


def _first_at(p: Partition, log: list[Record], time_ms: int) -> tuple[int, int]:
    """Returns the offset and the time of the first record at or after a time."""
    return next(((r.offset, p.times[r.offset]) for r in log if p.times[r.offset] >= time_ms),
                (NO_OFFSET, -1))


def of_searches(p: Partition, log: list[Record]) -> Findings:
    """A broker that finds nothing says that its log ends before the first such record."""
    for search in p.searches:
        offset, found_ms = _first_at(p, log, search.time_ms)
        if (search.offset, search.found_ms) == (offset, found_ms):
            continue
        if search.offset != NO_OFFSET or offset < search.known_offset:
            yield Finding("wrong-offset", f"{p} answered {search}, and the log has the time "
                          f"{found_ms} at offset {offset}")


def stable_ends(p: Partition, transactions: list[Transaction]) -> Findings:
    """A transaction that was committed in the end was open until its producer asked for that."""
    records = [(t, record) for t in transactions if t.outcome == "done"
               for partition, record in t.acknowledged if partition is p]
    for end in (end for end in p.ends if end.is_stable):
        for t, record in records:
            if NO_OFFSET < record.offset < end.offset and end.answered_at < t.end_sent_at:
                yield Finding("wrong-offset", f"broker {end.broker} said that {p} is stable up to "
                              f"{end.offset}, while {t.name} was open at {record.offset}")
                break


def of_table(table: Table) -> Findings:
    """After each read, the reader has the newest value of each key whose last change it has passed.
    Only a tombstone that it passed after `delete.retention.ms` may have escaped it."""
    values: dict[str, str | None] = {}
    for read_at, read in table.reads:
        values.update(record.content for record in read.records)
        newest = {r.key: (sent_at, r) for sent_at, r in table.changes if sent_at < read_at}
        for key, (sent_at, record) in newest.items():
            is_late = record.value is None and read_at - sent_at >= table.tombstones_s
            if (read.offset <= record.offset < read.end_offset and not is_late
                    and values.get(key) != record.value):
                yield Finding("table", f"a reader of {table.p} has {values.get(key)!r} after it "
                              f"passed {record}, which was {read_at - sent_at:.1f} s old")


def lost_with_acks1(p: Partition, log: list[Record]) -> list[Write]:
    """The writer ends with acks=all. If it got stuck before that, records behind the end of `log`
    may only be uncommitted."""
    there, end = {record.content for record in log}, log[-1].offset + 1 if log else 0
    return [write for write, record in p.unpromised
            if record.content not in there and (p.promised or record.offset < end)]


def committed_records(transactions: list[Transaction], p: Partition,
                      visible: set[str | None]) -> list[Record]:
    """Returns what `p` must have. `visible` has the names of the transactions of which a consumer
    saw any record. A commit without an answer counts if so, because it is all or nothing."""
    return [record for t in transactions
            if t.outcome == "done" or t.outcome == "unknown" and t.name in visible
            for partition, record in t.acknowledged if partition is p]


def of_transactions(transactions: list[Transaction], visible: set[str | None]) -> Findings:
    for t in transactions:
        if t.outcome == "refused" and t.name in visible:
            yield Finding("aborted-read", f"a consumer got records of {t.name}, which was aborted")
        if t.was_replaced and (t.outcome == "done" or t.name in visible):
            yield Finding("zombie", f"{t.name} was committed by a producer that was replaced")


def copied_once(jobs: list[list[Record]], copies: list[Record], is_complete: bool) -> Findings:
    counts = Counter(record.key for record in copies)
    for partition, log in enumerate(jobs):
        for record in log:
            count = counts[copy_key(partition, record.offset)]
            if count > 1 or count == 0 and is_complete:
                yield Finding("exactly-once", f"job {partition}/{record.offset} was copied "
                              f"{count} times")


def of_group(group: Group) -> Findings:
    yield from one_owner(group)
    floors = _floors(group.commits)
    commits = {(commit.name, commit.partition): commit for commit in group.commits}
    for lookup in group.lookups:
        where = f"group {group.name} had offset {lookup.offset} in partition {lookup.partition}"
        floor = max((offset for commit, offset in floors if commit.partition == lookup.partition
                     and commit.ended_at < lookup.asked_at), default=NO_OFFSET)
        if lookup.offset < floor:
            yield Finding("offset-went-back", f"{where} at {lookup.asked_at:.3f}, "
                          f"after a commit of {floor} was acknowledged")
        commit = commits.get((lookup.commit_name, lookup.partition))
        if lookup.offset != NO_OFFSET and (
                commit is None or commit.offset != lookup.offset or commit.outcome == "refused"):
            yield Finding("offset-phantom", f"{where}, and its commit was {commit}")


def _floors(commits: list[Commit]) -> list[tuple[Commit, int]]:
    """Returns each acknowledged commit, and the lowest offset that the group may have after it.
    docs/differences.md allows a late commit to replace the member's first newer one."""
    floors = []
    unanswered: dict[tuple[str, int], int] = {}
    for commit in commits:
        if commit.outcome == "unknown":
            unanswered.setdefault((commit.member, commit.partition), commit.offset)
        elif commit.outcome == "done":
            late = unanswered.pop((commit.member, commit.partition), commit.offset)
            floors.append((commit, min(late, commit.offset)))
    return floors


def one_owner(group: Group) -> Findings:
    owners: dict[tuple[int, int], str] = {}
    for grant in group.grants:
        other = owners.setdefault((grant.partition, grant.epoch), grant.member)
        if other != grant.member:
            yield Finding("two-owners", f"group {group.name} gave {other} the same as {grant}")
    for hold, grant in product(group.holds, group.grants):
        if (grant.partition == hold.partition and grant.member != hold.member
                and hold.since < grant.asked_at and grant.at < hold.until):
            yield Finding("two-owners", f"group {group.name} gave {grant} during {hold}")
    for commit in group.commits:
        for grant in group.grants if commit.outcome == "done" else []:
            is_taken = (grant.partition == commit.partition and grant.member != commit.member
                        and grant.epoch >= commit.epoch)
            is_stale = group.is_classic and grant.epoch > commit.epoch
            if (is_taken or is_stale) and grant.at < commit.sent_at:
                yield Finding("zombie", f"group {group.name} accepted {commit} after {grant}")
                break


def finished_for_good(queue: Queue) -> Findings:
    finished_at: dict[tuple[int, int], float] = {}
    for verdict in queue.verdicts:
        if verdict.outcome == "done":
            finished_at.setdefault((verdict.partition, verdict.offset), verdict.ended_at)
    for partition, offset, asked_at in queue.deliveries:
        if (at := finished_at.get((partition, offset), asked_at)) < asked_at:
            yield Finding("redelivered", f"job {partition}/{offset} was finished at {at:.3f}, and "
                          f"delivered to a request of {asked_at:.3f}")


def none_dropped(queue: Queue, jobs: list[list[Record]], letters: list[Record]) -> Findings:
    """For a queue that is empty. An accept without an answer may count."""
    dead = {letter.content for letter in letters}
    accepted = {(verdict.partition, verdict.offset) for verdict in queue.verdicts
                if verdict.is_accept and verdict.outcome != "refused"}
    for partition, log in enumerate(jobs):
        for record in log:
            if (partition, record.offset) not in accepted and record.content not in dead:
                yield Finding("dropped", f"job {partition}/{record.offset} was not accepted, and "
                              "has no dead letter")


def of_rights(rights: Rights, lag_s: Callable[[Change, int], float]) -> Findings:
    """`lag_s` tells how long after its acknowledgement a broker may still lack a change."""
    def counts(change: Change, broker: int, at: float) -> bool:
        return at > change.acked_at and at > change.acked_at + lag_s(change, broker)

    for login, broker, access, sent_at, answered_at in rights.attempts:
        uses = [("password", login.password, access != "no login")]
        if access in ("served", "denied"):
            uses.append(("ACL", login.acl, access == "served"))
        for what, right, has_worked in uses:
            if has_worked:
                is_wrong = answered_at < right.given.sent_at or counts(right.taken, broker, sent_at)
            else:
                is_wrong = (answered_at < right.taken.sent_at
                            and counts(right.given, broker, sent_at))
            if is_wrong:
                yield Finding("trespass" if has_worked else "locked-out",
                              f"at {sent_at:.3f}, broker {broker} gave {login} the result "
                              f"\"{access}\", and its {what} is {right}")


def changes_last(changes: Changes) -> Findings:
    for view in changes.views:
        wrong = [f"lacks the quota of {name}" for name in changes.quotas if name not in view.quotas]
        if changes.value and view.value not in (changes.value, *changes.unanswered_values):
            wrong.append(f"has the setting {view.value!r}, and not {changes.value}")
        for topic, exists in changes.topics.items():
            if exists and topic not in view.topics:
                wrong.append(f"lacks the topic {topic}")
            elif not exists and topic in view.topics and topic not in changes.may_return:
                wrong.append(f"has the deleted topic {topic}")
        yield from (Finding("metadata-lost", f"broker {view.broker} {text}") for text in wrong)
