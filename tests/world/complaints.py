"""The rule `damage`: a node reports damage only if its disk was harmed. Pure functions."""
import math
import re
from collections.abc import Iterator

from clients.findings import Finding
from plan import DAMAGE, Plan
from story import Complaint, Harm, Story

# Every error counts, and the warnings with these words. So a new message needs no entry here.
WORDS = re.compile(r"damaged|rebuilding|lost|lacks|missing|aside|unusable|unreadable|is gone|torn"
                   r"|not there|not be whole|below high|a gap|replaced by an empty|raft log")
EVERYDAY = re.compile(r"aio: |cut: records that the leader has replaced|partition_purges: copying")
# A write that a crash interrupts has never counted. A start cannot always tell one from damage.
TORN = re.compile(r"cut torn tail|its end is set aside|unusable producer snapshot"
                  r"|a half-made folder|rebuilding leader epochs|quorum_segments: ")
NO_ROOM = re.compile(r"is full|No space left")
# Others notice these of a node that was harmed.
OF_ANOTHER = re.compile(r"patrol: |quorum_members: a node lacks|cut: the leader lacks")
NOTICED_S = 2.0


def _event(text: str) -> str:
    """Leaves out the fields, but not what the node does next."""
    return re.sub(r' (?!next=)[a-z_.]+=("[^"]*"|\S*)', "", text)


def _is_of_damage(level: str, event: str) -> bool:
    return not EVERYDAY.match(event) and (
        level == "ERROR" or level == "WARN" and bool(WORDS.search(event)))


def is_of_lasting_damage(level: str, text: str) -> bool:
    """Whether a line says more than a power cut explains."""
    return _is_of_damage(level, _event(text)) and not TORN.search(text)


def _lasts(story: Story, harm: Harm, since: float, at: float) -> bool:
    """What a harm has done is over when the cluster is whole again."""
    over_at = max(harm.ended_at, harm.lingers_until)
    whole_at = min((moment for moment in story.whole_at if moment > over_at), default=math.inf)
    return harm.began_at <= at and since <= whole_at + NOTICED_S


def _damages(harm: Harm, plan: Plan) -> bool:
    return harm.kind in (*DAMAGE, "eio") or plan.has_write_caching and harm.kind == "power"


def was_damaged(plan: Plan, story: Story, node: int, since: float, at: float) -> bool:
    return any(harm.node == node and _damages(harm, plan)
               and _lasts(story, harm, since, at) for harm in story.harms)


def _explains(harm: Harm, complaint: Complaint, plan: Plan) -> bool:
    if harm.node != complaint.node:
        return _damages(harm, plan) and bool(OF_ANOTHER.match(complaint.text))
    usual = {"power": TORN, "kill": TORN, "full": NO_ROOM}.get(harm.kind)
    return _damages(harm, plan) or bool(usual and usual.search(complaint.text))


def needless_damage(plan: Plan, story: Story) -> Iterator[Finding]:
    told: set[str] = set()
    for it in story.complaints:
        event = _event(it.text)
        if event in told or not _is_of_damage(it.level, event):
            continue
        if plan.released and event.startswith("events_table"):  # that release never syncs it
            continue
        if not any(_lasts(story, harm, it.at, it.at) and _explains(harm, it, plan)
                   for harm in story.harms):
            told.add(event)
            yield Finding("damage", f"at {story.clock(it.at)}, {story.name}node {it.node} said "
                          f"what no harm explains: {it.text}")
