"""The rules of progress for all clients but writers. They are pure functions of the story."""
import bisect
import itertools
from collections.abc import Iterable, Iterator

import judge
from clients import Work, Write
from clients.checks import RIGHTS_LAG_S
from clients.findings import Finding
from clients.history import Change
from plan import MILD, Plan
from story import Partition, Story

KAFKAS_LEASE_S = 6.0


def _owed(plan: Plan, story: Story, partitions: list[Partition], last: float,
          following: float) -> Iterator[tuple[float, float]]:
    """Returns the parts of a wait in which no harm began or ended, and all these partitions had to
    take writes."""
    inside = sorted(moment for harm in story.harms for moment in (harm.began_at, harm.ended_at)
                    if last < moment < following)
    for start, end in itertools.pairwise([last, *inside, following]):
        if all(judge.is_owed(plan, story, p, last, start, end) for p in partitions):
            yield start, end


def _covered_s(spans: Iterable[tuple[float, float]], start: float, end: float) -> float:
    covered_s = 0.0
    for first, last in sorted(spans):
        first, last = max(first, start), min(last, end)
        if last > first:
            covered_s, start = covered_s + last - first, last
    return covered_s


def _is_overloaded(story: Story, slow_writes: list[float], start: float, end: float) -> bool:
    """Beside a slow disk or a thin link, guarantees.md lets each write wait. A transaction has
    several in a row, and these clients give it only 3 s."""
    return any(start < at < end for at in slow_writes) and any(
        harm.kind in ("slow", "thin") and harm.overlaps(start, end) for harm in story.harms)


def work_stalls(plan: Plan, story: Story, works: list[Work], slow_writes: list[float],
                until: float) -> Iterator[Finding]:
    """Groups, queues and copiers get on while their topics take writes. The time in which one of
    their own clients dawdles does not count."""
    limit_s = judge.RECOVERY_S + plan.later_s
    for work in works:
        partitions = [p for p in story.placements if p[0] in work.topics]
        moments = sorted(at for at in work.steps if at < until)
        for last, following in itertools.pairwise([*moments, until]):
            if following - last <= limit_s:
                continue
            for start, end in _owed(plan, story, partitions, last, following):
                waited_s = end - start - _covered_s(work.rests, start, end)
                if waited_s > limit_s and not _is_overloaded(story, slow_writes, start, end):
                    yield Finding("stall", f"from {story.clock(start)}, {work.name} did not get on "
                                  f"for {waited_s:.1f} s, though enough nodes were well; the "
                                  f"limit is {limit_s:.0f} s")


def read_stalls(plan: Plan, story: Story, writes: list[Write],
                reads: dict[Partition, list[float]], until: float) -> Iterator[Finding]:
    """A reader waits no longer for an acknowledged record than a writer may wait. `reads` has the
    times at which the leader gave it records."""
    for partition, times in reads.items():
        sent = [w for w in writes if (w.topic, w.partition) == partition and w.acks != 1]
        for last, following in itertools.pairwise([0, *(at for at in times if at < until), until]):
            place = bisect.bisect(sent, last, key=lambda write: write.sent_at)
            if place == len(sent) or following - sent[place].acked_at <= judge.ONE_HARM_S:
                continue
            for start, end in _owed(plan, story, [partition], sent[place].acked_at, following):
                limit_s = judge.stall_limit_s(plan, story, start, end) + plan.later_s
                if end - start > limit_s:
                    yield Finding("stall", f"from {story.clock(start)}, {partition[0]}-"
                                  f"{partition[1]} gave no record for {end - start:.1f} s, though "
                                  f"it had new ones; the limit is {limit_s:.0f} s")


def rights_lag_s(plan: Plan, story: Story, change: Change, broker: int) -> float:
    """How long after its acknowledgement a broker may still go by older users and ACLs. One that
    was awaited has the change by then, unless a harm has kept the question from it."""
    since = change.acked_at - judge.RECOVERY_S
    is_harmed = any(harm.kind not in MILD and harm.overlaps(since, change.acked_at)
                    and {broker, change.acked_by} & set(harm.nodes()) for harm in story.harms)
    if broker in change.awaited and not is_harmed:
        return 0
    return RIGHTS_LAG_S + KAFKAS_LEASE_S * plan.has_kafkas_times
