"""What a site gives up when it follows the other one, and what the commands say of that.

Two topics make the sites differ. One loses its oldest records, and one is deleted and created anew.
Each site knows what the model expects it to have of them.
"""
import math
import re
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from clients.findings import Finding
from clients.history import Partition, Record
from watch import until

from . import commands, rules
from .pair import Pair, Site
from .plan import RENEWED, TRIMMED
from .shift import RENEWED_GROUP, create, fill, renewed
from .survey import LIMIT_S, Name, Survey, glance, survey

FIRST_RECORDS = 40  # of the trimmed topic; no trim goes beyond them
TRIM = 3
CATCH_UP_S = 60
KEPT = "kept"  # the name under which a topic that was set aside comes back
FAILBACK_COUNT = r"(?:has|is copied anew, .* It has at least) (\d+) offsets that the other"

Topics = dict[str, list[Partition]]


class Failover(NamedTuple):
    text: str
    asked_at: float
    was_harmed: bool  # the copy, since it last had everything
    seen: dict[Name, int]  # ends that the copy had told before
    cuts: dict[Name, int] = {}


def _renewed_size(renewals: int) -> int:
    return 10 + 4 * renewals


class Following:
    def __init__(self, pair: Pair) -> None:
        self.pair, self.plan = pair, pair.plan
        self.keeps_longer = False  # the option passes each change of sides
        self.renewals = 0
        self.replaced: int | None = None  # the renewed topic that the last failback has deleted
        self.turned: str | None = None  # what a failback said that needed no consent after all
        self.is_final = True  # the last change of sides has printed its final counts

    # --- Tasks that make the sites differ ---

    def trim(self, site: Site, is_followed: bool) -> None:
        site.trimmed_to = max(each.trimmed_to for each in self.pair.sites) + TRIM
        commands.do(self.pair, site, "topic", "empty", TRIMMED, "--before", site.trimmed_to, "-y")
        if is_followed and not self.keeps_longer:
            self.pair.copy.trimmed_to = site.trimmed_to
            self.await_caught_up({TRIMMED: [Partition(TRIMMED, 0)]})

    def create_renewed(self, site: Site) -> None:
        create(site, self.plan, topics := renewed())
        fill(site, topics[RENEWED][0], f"renewal {site.renewals}", _renewed_size(site.renewals),
             RENEWED_GROUP)

    def renew(self, site: Site, is_followed: bool) -> None:
        site.renewals = self.renewals = self.renewals + 1
        commands.do(self.pair, site, "topic", "delete", RENEWED, "-y")
        self.create_renewed(site)
        if is_followed:
            commands.await_reports(self.pair.copy, f"topic {RENEWED} is stopped")

    # --- What both sites must have ---

    def of_start(self, site: Site, found: Survey) -> Iterator[Finding]:
        for (topic, index), start in found.starts.items():
            expected = site.trimmed_to if topic == TRIMMED else 0
            if start != expected and not topic.startswith("compacted"):
                yield Finding("given-up" if start > expected else "start", f"{topic}-{index} "
                              f"starts at {start} in {site.name}, and not at {expected}")
        yield from self._of_renewed(site, RENEWED, site.renewals)

    def _of_renewed(self, site: Site, name: str, renewals: int) -> Iterator[Finding]:
        """Its group's offset belongs to its records."""
        found = survey(site, {name: [Partition(name, 0)]}, {RENEWED_GROUP: name})
        size, key = _renewed_size(renewals), f"renewal {renewals} of {RENEWED}-0"
        if found.logs[name, 0] != [Record(n, key, str(n + 1)) for n in range(size)]:
            yield Finding("given-up", f"{name} in {site.name} should have {size} records of "
                          f"{key}, and has {found.logs[name, 0]}")
        if (offset := found.offsets[RENEWED_GROUP][0].offset) != size // 2:
            yield Finding("foreign-offset", f"the readers of {name} in {site.name} are at "
                          f"{offset}, and not at {size // 2}")

    def await_caught_up(self, topics: Topics) -> None:
        """The copy gets all that the other site has now, and deletes what that has deleted."""
        active, copy = self.pair.active, self.pair.copy
        topics = topics | renewed()
        wanted, lacks = glance(active, topics, LIMIT_S).ends, []

        def has_all() -> bool:
            found = glance(copy, topics, 2)
            lacks[:] = [name for name, end in wanted.items() if found.ends.get(name, -1) < end]
            if found.starts.get((TRIMMED, 0), -1) < copy.trimmed_to:
                lacks.append("the start")
            if not lacks:  # a copied offset waits for its records
                lacks.extend(text for _, text in self._of_renewed(copy, RENEWED, copy.renewals))
            return not lacks

        def is_following() -> bool:
            """A site that is about to cut its logs still has its old ends."""
            return any(len(mirror["topics"]) >= len(topics) and all(
                topic["state"] == "following" and topic["lag"] is not None
                for topic in mirror["topics"]) for mirror in commands.status(copy))

        if not until(lambda: is_following() and has_all(), CATCH_UP_S, 1.0):
            raise copy.give_up("catch-up", f"after {CATCH_UP_S} s it lacks {lacks}:\n"
                               + copy.run("mirror", "status").text)

    def check_verify(self) -> None:
        """It finds old records that the copy lacks, and nothing else."""
        active, copy = self.pair.active, self.pair.copy
        outcome = copy.run("mirror", "verify", active.name)
        problems = re.findall(r"(?m)^! (.*)", outcome.text)
        expected = copy.trimmed_to > active.trimmed_to
        if outcome.status != expected or any(TRIMMED not in line for line in problems):
            copy.story.find("truth", f"`mirror verify` says {outcome.status}:\n{outcome.text}")
        for rule, text in self.of_start(copy, glance(copy, {TRIMMED: [Partition(TRIMMED, 0)]},
                                                     LIMIT_S)):
            copy.story.find(rule, text)

    # --- A failover ---

    def await_point(self) -> None:
        """The option passes each change of sides."""
        copy = self.pair.copy
        if not until(lambda: "The failover point is" in copy.run("mirror", "status").text,
                     CATCH_UP_S, 1.5):
            raise copy.give_up("option", "there is no failover point:\n"
                               + copy.run("mirror", "status").text)

    def fail_over(self, is_consistent: bool, seen: dict[Name, int]) -> Failover:
        asked_at = time.monotonic()
        tries = commands.do(self.pair, self.pair.copy, "mirror", "failover", self.pair.active.name,
                            *["--accept=torn-transactions"] * (not is_consistent), "-y")
        return Failover("\n".join(each.text for each in tries), asked_at,
                        self.pair.was_disturbed(self.pair.well_at, self.pair.copy), seen)

    def mirror_ends(self) -> dict[Name, int]:
        site, ends = self.pair.active, {}

        def are_known() -> bool:
            ends.update({(topic["topic"], p["partition"]): p["mirror_end"]
                         for mirror in commands.status(site) if mirror["state"] == "failed-over"
                         for topic in mirror["topics"] for p in topic["each"]})
            return bool(ends) and None not in ends.values()

        if not until(are_known, LIMIT_S, 0.25):
            raise site.give_up("truth", "it has failed over, and says:\n"
                               + site.run("mirror", "status", "--partitions").text)
        return {name: end for name, end in ends.items() if name[0] != RENEWED}

    def of_failover(self, told: Failover, loss: rules.Loss) -> Iterator[Finding]:
        site = self.pair.active
        if (site.renewals != self.pair.copy.renewals
                and f"not known what topic {RENEWED} lacks" not in told.text):
            yield Finding("count", f"{RENEWED} is another topic here, but:\n{told.text}")
        yield from rules.unexplained("failover", told.text, told.was_harmed)
        if not loss.is_consistent:
            yield from (Finding("given-up", f"{name} had reached {told.seen[name]}, and the mirror "
                                f"ends at {cut}") for name, cut in loss.cuts.items()
                        if told.seen.get(name, 0) > cut)
            return
        aside = {name: site.set_aside(*name) for name in loss.cuts}
        # A leader that has failed may set aside more than was committed, and than the next has.
        is_exact = not any(harm.overlaps(told.asked_at, math.inf) for harm in site.story.harms)
        ends = {name: max([told.seen.get(name, 0),
                           *(batch.end_offset for batch in aside[name] if is_exact)])
                for name in loss.cuts}
        yield from rules.counted("failover", r"goes back by (\d+)", told.text,
                                 rules.beyond(loss.cuts, ends),
                                 rules.beyond(loss.cuts, ends, aside))

    # --- A failback or a reversal ---

    def agree(self, verb: str, site: Site, other: Site, choice: float,
              before_turn: Callable[[], None] = lambda: None) -> list[str]:
        """Returns the options with which the operator lets `site` follow. If only that site has
        something, the command must first refuse, with the right names and counts. `before_turn` is
        called if it may go ahead instead."""
        expected = {}
        if site.trimmed_to < other.trimmed_to and not self.keeps_longer:
            expected[f"lost:{TRIMMED}"] = (f"Topic {TRIMMED} has up to "
                                           f"{other.trimmed_to - site.trimmed_to} old offsets")
        if site.renewals != other.renewals:
            expected[f"topics:{RENEWED}"] = (f"Topic {RENEWED} has up to "
                                             f"{_renewed_size(site.renewals)} offsets")
        if expected:
            self._await_refusal(verb, site, other, expected)
        if expected:
            self._try_without_consent(verb, site, other, expected, before_turn)
        if self.turned:
            return []
        if f"lost:{TRIMMED}" in expected and int(choice * 10**4) % 2:
            self.keeps_longer = True
            del expected[f"lost:{TRIMMED}"]
            return ["--keep-longer", *(["--accept", *expected] if expected else [])]
        return ["--accept", ",".join(expected)] if expected else []

    def _await_refusal(self, verb: str, site: Site, other: Site, expected: dict[str, str]) -> None:
        words = "mirror", verb, other.name, "--source", other.address()
        while True:
            began_at = time.monotonic()
            outcome = site.run(*words, "--dry-run")
            asked, told = commands.asked_for(outcome.text), outcome.text
            if asked and asked < set(expected):  # a refusal does not tell what is copied anew
                told = site.run(*words, "--dry-run", "--accept", ",".join(sorted(asked))).text
            is_anew = f"Topic {TRIMMED} is copied anew" in told or (
                rules.is_folded("copied anew", told) and TRIMMED not in told)
            if is_anew and TRIMMED in self.plan.tiered:  # then it can be undeleted
                expected.pop(f"lost:{TRIMMED}", None)
            if (asked == set(expected) and outcome.status == bool(expected)
                    and all(text in outcome.text for text in expected.values())):
                break
            if outcome.status == 0 or not commands.may_fail(self.pair, began_at):
                raise site.give_up("silent-loss", f"`mirror {verb}` should refuse {expected}, and "
                                   f"has status {outcome.status}:\n{outcome.text}")
            time.sleep(commands.AGAIN_S)
        site.story.tell(f"mirror {verb} refuses {list(expected)}")

    def _try_without_consent(self, verb: str, site: Site, other: Site, expected: dict[str, str],
                             before_turn: Callable[[], None]) -> None:
        """An upload since the dry run may have passed the cut. The topic is then copied anew, and
        keeps its old records, which `of_failback` checks."""
        may_turn = (verb == "failback" and TRIMMED in self.plan.tiered
                    and set(expected) == {f"lost:{TRIMMED}"})
        mirrors = [mirror["name"] for mirror in commands.status(site)]
        if may_turn:
            before_turn()
        outcome = site.run("mirror", verb, other.name, "--source", other.address(), "-y")
        if (may_turn and outcome.status == 0
                and TRIMMED in site.run("topic", "list", "--deleted", "--names").text.split()):
            site.story.tell(f"mirror {verb} goes ahead: " + " / ".join(outcome.text.splitlines()))
            self.turned = outcome.text
        elif outcome.status == 0 or any(m["name"] not in mirrors for m in commands.status(site)):
            raise site.give_up("silent-loss", f"`mirror {verb}` should refuse {expected}, change "
                               f"nothing, and has status {outcome.status}:\n{outcome.text}")

    def turn(self, verb: str, site: Site, other: Site, options: list[str]) -> str:
        """Lets `site` follow. Returns what the command has said."""
        text, self.turned, self.is_final, asked_at = self.turned, None, True, time.monotonic()
        if text is None:
            tries = commands.do(self.pair, site, "mirror", verb, other.name, "--source",
                                other.address(), *options, "-y", is_done=lambda: any(
                                    mirror["state"] == "following" and mirror["topics"]
                                    for mirror in commands.status(site)))
            text, self.is_final = "\n".join(each.text for each in tries), tries[-1].status == 0
        for rule, said in rules.unexplained(verb, text,
                                            commands.may_fail(self.pair, asked_at, site)):
            site.story.find(rule, said)
        if verb == "reverse" and "In all, " in text and (count := rules.total(text)[0]):
            site.story.find("given-up", f"a reversal sets {count} offsets aside")
        if TRIMMED in site.run("topic", "list", "--deleted", "--names").text.split():
            site.trimmed_to = other.trimmed_to
        elif not self.keeps_longer:
            site.trimmed_to = max(site.trimmed_to, other.trimmed_to)
        self.replaced = site.renewals if site.renewals != other.renewals else None
        site.renewals = other.renewals
        return text

    def of_failback(self, text: str, before: Survey, cuts: dict[Name, int],
                    topics: Topics) -> Iterator[Finding]:
        """What only the returned site had is counted, and can still be read."""
        site = self.pair.copy
        if self.replaced is not None:
            self._undelete(RENEWED)
            yield from self._of_renewed(site, KEPT, self.replaced)
            commands.do(self.pair, site, "topic", "delete", KEPT, "-y")
        deleted = site.run("topic", "list", "--deleted", "--names").text.split()
        ends = dict(before.ends)
        for topic in (topic for topic in topics if topic in deleted):
            yield from self._of_anew(topics[topic], before, text, ends)
        aside = {name: site.set_aside(*name) for name in cuts if name[0] not in deleted}
        for name, batches in aside.items():
            yield from rules.kept(topics[name[0]][name[1]],
                                  [r for r in before.logs[name] if r.offset >= cuts[name]],
                                  [r for batch in batches for r in batch.records], "set aside")
        if self.is_final or "In all, " in text:  # early counts can only be too low
            yield from rules.counted("failback", FAILBACK_COUNT, text,
                                     rules.beyond(cuts, before.ends if self.is_final else {}),
                                     rules.beyond(cuts, ends, aside))

    def _undelete(self, topic: str) -> None:
        commands.do(self.pair, self.pair.copy, "topic", "undelete", topic, "--as", KEPT)

    def _of_anew(self, partitions: list[Partition], before: Survey, text: str,
                 ends: dict[Name, int]) -> Iterator[Finding]:
        """Notes in `ends` where the topic has ended."""
        site, topic = self.pair.copy, partitions[0].topic
        if topic not in self.plan.tiered:
            yield Finding("given-up", f"{topic} has no tier, and is copied anew")
        if f"Topic {topic} is copied anew" not in text and not rules.is_folded("copied anew", text):
            yield Finding("silent-loss", f"{topic} is deleted, and the failback said:\n{text}")
        self._undelete(topic)
        found = survey(site, {KEPT: [Partition(KEPT, p.index, p.is_compacted, p.is_transactional)
                                     for p in partitions]})
        for p in partitions:
            ends[topic, p.index] = found.ends[KEPT, p.index]
            yield from rules.kept(p, before.logs[topic, p.index], found.logs[KEPT, p.index],
                                  "in the undeleted topic")
        commands.do(self.pair, site, "topic", "delete", KEPT, "-y")
