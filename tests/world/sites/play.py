"""Plays one seed of two sites: the shifts, and the acts that end them."""
import contextlib
import threading
import time
from collections import Counter
from collections.abc import Iterable

import judge
import truth
from clients.batches import CONTROL
from clients.findings import Finding
from clients.history import Partition
from clients.writers import IdempotentWriter
from nodes import Node, Programs, in_thread
from story import Story
from watch import until

from . import commands, rules
from .following import FIRST_RECORDS, Failover, Following
from .pair import GaveUp, Pair, Site
from .plan import ACTIVE, COPY, LINK, PLAIN, TRIMMED, Act, Plan, Step
from .shift import Crew, Shift, create, fill, survey_all, topics_of
from .survey import LIMIT_S, Name, Survey, blank, glance

WORK_S = 2.0  # the clients work at least so long between two changes
FINDINGS_MAX = 3  # of one rule, at a time


class Play:
    def __init__(self, plan: Plan, programs: Programs) -> None:
        self.plan, self.story = plan, Story()
        self.pair = Pair(plan, programs, self.story)
        self.following = Following(self.pair)
        self.topics = topics_of(plan)
        self.shift: Shift | None = None
        self.finished: set[tuple[int, int]] = set()  # jobs of the queue
        self.threads: list[threading.Thread] = []
        self.roles: dict[str, Site | None] = {}

    def summary(self) -> object:
        return dict(sorted(self.shift.counts.items())) if self.shift else {}

    def nodes(self) -> list[Node]:
        return [node for site in self.pair.sites for node in site.cluster.nodes.values()]

    def run(self) -> None:
        with contextlib.suppress(GaveUp):
            self.set_up()
            for act in self.plan.acts:
                pair = self.pair
                self.story.tell(f"act \"{act.name}\"; {pair.active.name} takes the writes")
                self.roles = {ACTIVE: pair.active, COPY: pair.copy, LINK: None}
                {"switch": self._switch, "disaster": self._disaster,
                 "outage": self._outage}[act.name](act)
                self._await_well()
            self._end()

    def _find(self, findings: Iterable[Finding]) -> None:
        counts: Counter[str] = Counter()
        for rule, text in findings:
            counts[rule] += 1
            if counts[rule] <= FINDINGS_MAX:
                self.story.find(rule, text)
        if self.story.findings:
            raise GaveUp()

    # --- Between the acts ---

    def set_up(self) -> None:
        east, west = self.pair.sites
        for site in east, west:
            for _ in range(site.plan.nodes):
                site.cluster.add()
        for site in east, west:
            site.await_whole()
        create(east, self.plan, self.topics)
        fill(east, Partition(TRIMMED, 0), "first", FIRST_RECORDS)
        self.following.create_renewed(east)
        self._begin_shift(survey_all(east, self.plan))
        commands.do(self.pair, west, "mirror", "create", east.name, "--source", east.address(),
                    *["--no-consistent"] * (not self.plan.is_consistent))
        self._await_well()

    def _begin_shift(self, base: Survey) -> None:
        self.shift = Shift(self.plan, base, self.shift)
        self.shift.start(self.pair.active)

    def _judge_shift(self, site: Site, ended_at: float, loss: rules.Loss | None = None) -> Survey:
        """Returns what the site has that goes on."""
        after, writers = survey_all(site, self.plan), self.shift.writers
        self._find([*rules.of_shift(self.shift, after, self.finished, loss),
                    *self.following.of_start(site, after),
                    *judge.stalls(writers.site.plan, writers.site.story, writers.shared.writes,
                                  ended_at)])
        return after

    def _calm_down(self, *sites: Site) -> None:
        while self.threads:
            self.threads.pop().join()
        for site in sites:
            site.await_whole()

    def _await_well(self) -> None:
        """The copy catches up, and then neither site reports a problem."""
        pair = self.pair
        self._calm_down(*pair.sites)
        time.sleep(max(0, self.shift.began_at + WORK_S - time.monotonic()))
        self.following.await_caught_up(self.topics)
        for site in pair.copy, pair.active:
            commands.await_reports(site, None)
        self._find([])
        pair.well_at = time.monotonic()
        self.story.tell("all is well")

    def _end(self) -> None:
        pair, ended_at, found = self.pair, time.monotonic(), []
        self.story.tell("the clients end")
        try:
            self.shift.finish()
        except GaveUp:  # a client may be stuck because records are lost, which must be told
            self.shift.halt()
        self._judge_shift(pair.active, ended_at)

        def are_equal() -> bool:
            surveys = [survey_all(site, self.plan) for site in (pair.active, pair.copy)]
            found[:] = rules.differences(self.shift.partitions(), *surveys)
            return not found

        until(are_equal, LIMIT_S, 1.5)
        self._find(Finding("sites-differ", text) for text in found)
        self.following.check_verify()
        for site in pair.sites:
            if site.plan.nodes > 1:
                truth.check_all_well(site.cluster)

    def _harm(self, act: Act, phase: str) -> None:
        for step in act.of(phase):
            self.threads.append(in_thread(self.story, lambda step=step: self.pair.harm(
                step, self.roles[step.where])))

    def _tasks(self, act: Act, phase: str) -> None:
        for step in act.of(phase):
            if step.kind == "trim":
                self.following.trim(self.roles[step.where], is_followed=phase == "first")
            elif step.kind == "renew":
                self.following.renew(self.roles[step.where], is_followed=phase == "first")

    # --- The acts ---

    def _outage(self, act: Act) -> None:
        with self.pair.harming_link(act.steps[0].kind):
            commands.await_reports(self.pair.copy, "source|does not copy")

    def _switch(self, act: Act) -> None:
        pair, shift = self.pair, self.shift
        self._tasks(act, "first")
        self._harm(act, "before")
        for step in act.of("change"):
            self.story.tell("the consumers move")
            shift.consumers.halt(leaves=step.choice < 0.7)
            shift.start_consumers(pair.copy)
            time.sleep(step.at_s)
            accepts = self.following.agree("reverse", pair.active, pair.copy, step.choice)
            asked_at = time.monotonic()
            shift.writers.expect_refusal()
            shift.copiers.expect_refusal()
            pair.active.forget_strays()
            self._harm(act, "during")
            self.following.turn("reverse", pair.active, pair.copy, accepts)
            pair.turn()
            self._await_dismissal(shift.writers)
            shift.halt(leaves=True)
            self._calm_down(*pair.sites)
            after = self._judge_shift(pair.active, asked_at)
            self._find(Finding("given-up", f"the reversal has set records of {p} aside")
                       for p in shift.partitions()
                       if any(not batch.attributes & CONTROL
                              for batch in pair.copy.set_aside(p.topic, p.index)))
            self._begin_shift(after)

    def _await_dismissal(self, crew: Crew) -> None:
        """The site follows now, so its producers get POLICY_VIOLATION."""
        done_at = time.monotonic()
        crew.await_end("its site began to follow", IdempotentWriter)
        self._find(Finding("two-writers", f"{crew.site.name} follows, and has taken {write}")
                   for write in crew.shared.writes if write.sent_at > done_at)

    def _disaster(self, act: Act) -> None:
        if not act.of("change"):
            self._harm(act, "before")
            return
        pair, (step,) = self.pair, act.of("change")
        lost, is_consistent = pair.active, self.plan.is_consistent and step.choice < 0.75
        self._tasks(act, "first")
        if is_consistent:
            self.following.await_point()
        self._harm(act, "before")
        time.sleep(step.at_s)
        with contextlib.ExitStack() as disaster:
            struck_at = time.monotonic()
            was_calm = not pair.was_disturbed(min(pair.well_at, struck_at - rules.POINT_S - 5))
            self._strike(disaster, step, lost)
            failover = self._fail_over(act, step, is_consistent)
            loss = rules.Loss(failover.cuts, is_consistent, struck_at, was_calm)
            shift = self.shift
            after = self._judge_shift(pair.active, struck_at, loss)
            self._find(self.following.of_failover(failover, loss))
            self._begin_shift(after)
            self._tasks(act, "away")
            time.sleep(WORK_S * step.choice)
        self.story.tell(f"{lost.name} is back")
        self._calm_down(lost)
        self._tasks(act, "back")
        before = survey_all(lost, self.plan)
        self._find(rules.lack_told(failover.text, failover.asked_at, shift.writers.shared.writes,
                                   loss, before.ends, loss.cuts))
        self._fail_back(act, step, before, loss.cuts)

    def _strike(self, disaster: contextlib.ExitStack, step: Step, lost: Site) -> None:
        self.story.tell(f"disaster in {lost.name}: {step.kind}")
        if step.kind == "split":
            disaster.enter_context(self.pair.harming_link("apart"))
        for node in lost.cluster.nodes.values() if step.kind in ("blackout", "crash") else []:
            disaster.enter_context(lost.harms.doing(
                "power" if step.kind == "blackout" else "kill", node))

    def _fail_over(self, act: Act, step: Step, is_consistent: bool) -> Failover:
        """The clients go on at the lost site until the other one has taken over."""
        pair = self.pair
        time.sleep(int(step.choice * 1000) % 4 * 0.7)
        seen = glance(pair.copy, self.topics, 0.5).ends
        pair.copy.forget_strays()
        self._harm(act, "during")
        failover = self.following.fail_over(is_consistent, seen)
        self.shift.halt()
        pair.turn()
        self._calm_down(pair.active)
        return failover._replace(cuts=self.following.mirror_ends())

    def _fail_back(self, act: Act, step: Step, before: Survey, cuts: dict[Name, int]) -> None:
        pair, kinds = self.pair, [each.kind for each in act.of("back")]
        forgotten = Crew(pair.copy, blank(self.topics), self.shift.counts)
        if "forget" in kinds:
            forgotten.clients += [IdempotentWriter(forgotten.shared, p, 0.1, True, "forgotten")
                                  for p in forgotten.shared.topics[PLAIN]]
        forgotten.start()
        for site in pair.sites if "two-writers" in kinds else []:
            commands.await_reports(site, "both clusters take writes")
        pair.copy.forget_strays()
        accepts = self.following.agree("failback", pair.copy, pair.active, step.choice,
                                       forgotten.expect_refusal)
        forgotten.expect_refusal()
        self._harm(act, "failback")
        text = self.following.turn("failback", pair.copy, pair.active, accepts)
        self._await_dismissal(forgotten)
        forgotten.halt()
        for p in forgotten.shared.topics[PLAIN]:
            before.logs[PLAIN, p.index] += [r for r in p.promised if r.offset >= 0]
            before.ends[PLAIN, p.index] = max(before.ends[PLAIN, p.index], p.committed_end)
        self._calm_down(*pair.sites)
        self.following.await_caught_up(self.topics)
        self._find(self.following.of_failback(text, before, cuts, self.topics))
