"""Draws faults from a seed: the kind, the target and the duration, often two at a time. Faults that
need special surroundings are in mishaps.py."""
import collections
import pathlib
import random
import resource
import threading
import time

import file_harms
from commands import await_voters, verify
from harm import harm, harm_any
from millrace_cluster import until
from network import HOME
from raw import api
from raw.records import batch

Fault = collections.namedtuple("Fault", "kind nodes begin_s end_s")

LONG = 2.5  # longest fault, in session timeouts
PAIRED = 0.35  # probability that a second fault starts during the first
REPLICAS = 3
CALM = 0.5  # probability of waiting for full recovery before the next fault
STUTTER_S, FLAP_S = 0.7, 0.5  # longest uptime in `stutter`; longest phase in `flap`


class Nemesis:
    """Draws faults from a shuffled deck, so that no kind is left out for long."""

    def __init__(self, cluster, mishaps, topics, group, seed, only=(), say=print):
        """`only` names the kinds to draw; empty: all."""
        self.cluster, self.network, self.topics, self.group = \
            cluster, cluster.network, topics, group
        self.mishaps, self.only = mishaps, only
        self.copies = collections.defaultdict(list)  # node: older copies of its data folder
        self.random, self.say = random.Random(seed), say
        self.session_s = int(cluster.settings["broker.session.timeout.ms"]) / 1000
        self.history, self.deck, self.wrong = [], [], []
        self.lock = threading.Lock()
        self.quiet = threading.Lock()  # while it is held, operators change nothing

    KINDS = ("kill", "kill", "pause", "pause", "stop", "alone", "apart", "deaf", "mute", "pair",
             "half pair", "halves", "all", "rolling", "stutter", "flap", "ring", "replace", "harm",
             "squeeze", "crash", "crash", "one stays", "old copy", "delete")
    ALONE = ("all", "rolling", "dark", "replace", "harm", "crash", "one stays", "old copy",
             "delete")

    def run(self, seconds):
        """Injects faults for `seconds`. Afterwards all nodes run, but may still be recovering."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self._step()
            self.heal()
            if self.random.random() < CALM:
                self.await_well()
            else:
                time.sleep(self.random.uniform(0, 1))

    def await_well(self, timeout_s=60):
        with self.quiet:
            begin = time.monotonic()
            for topic in self.topics:
                self.cluster.await_isr(topic, REPLICAS, timeout_s)
            return time.monotonic() - begin

    def heal(self):
        self.mishaps.heal()
        for sender, receiver in list(self.network.cuts):
            self.network.mend(sender, receiver)
        for node in self.cluster.ids():
            if self.cluster.state(node) == "paused":
                self.cluster.resume(node)
            elif self.cluster.state(node) == "stopped":
                self.cluster.spawn(node)

    def lasted(self, moment_s, before_s, after_s):
        """Returns True if `moment_s` is during a fault, `before_s` before or `after_s` after."""
        return any(f.begin_s - before_s <= moment_s <= f.end_s + after_s for f in self.history)

    # ---- one step

    def _step(self):
        kind = self._draw()
        victim = self._victim()
        faults = [(kind, victim)]
        if kind not in self.ALONE and self.random.random() < PAIRED:
            other = self.random.choice([n for n in self.cluster.ids() if n != victim])
            faults.append((self.random.choice(("kill", "pause", "apart", "deaf", "mute")), other))
        lengths = [self.random.uniform(0.05, LONG) * self.session_s for _ in faults]
        delays = [0] + [self.random.uniform(0, lengths[0]) for _ in faults[1:]]
        self.say("  " + ", ".join(f"{k} {v} for {s:.1f} s" for (k, v), s in zip(faults, lengths)))
        threads = [threading.Thread(target=self._do, args=(k, v, d, s))
                   for (k, v), d, s in zip(faults, delays, lengths)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def _draw(self):
        if not self.deck:
            self.deck = list(self.only or (*self.KINDS, *self.mishaps.kinds()))
            self.random.shuffle(self.deck)
        return self.deck.pop()

    def _victim(self):
        """Picks a node by role, or at random if no node has the role now."""
        role = self.random.choice(("any", "leader", "controller", "coordinator"))
        partition, fallback = self.random.randrange(6), self.random.choice(self.cluster.ids())
        topic, found = self.random.choice(self.topics), None
        try:
            if role == "leader":
                found = self.cluster.leader(topic, partition)
            elif role == "controller":
                found = self.cluster.controller()
            elif role == "coordinator":
                found = self.cluster.coordinator(self.group)
        except AssertionError:
            pass
        return found if found in self.cluster.ids() else fallback  # only operators touch a guest

    def _do(self, kind, victim, delay_s, length_s):
        time.sleep(delay_s)
        begin = time.monotonic()
        do = self.mishaps.do if kind in self.mishaps.kinds() else self._do_own
        try:
            do(kind, victim, length_s)
        except AssertionError as e:
            self.wrong.append(f"after {kind} {victim}: {e}")
        except Exception as e:  # it would only end this thread, and the round would pass
            self.wrong.append(f"{kind} {victim} failed: {e!r}")
        with self.lock:
            self.history.append(Fault(kind, victim, begin, time.monotonic()))

    def _do_own(self, kind, victim, length_s):
        getattr(self, "_" + kind.replace(" ", "_"))(victim, length_s)

    def _kill(self, victim, length_s):
        if self.cluster.pid(victim):
            self.cluster.kill(victim)
        time.sleep(length_s)
        self.cluster.spawn(victim)

    def _stutter(self, victim, length_s):
        """Kills the node repeatedly while it starts."""
        end = time.monotonic() + length_s
        while time.monotonic() < end:
            if self.cluster.pid(victim):
                self.cluster.kill(victim)
            self.cluster.spawn(victim)
            time.sleep(self.random.uniform(0, STUTTER_S))

    def _await_whole(self):
        """All nodes run and vote, and all replicas are in sync."""
        self.heal()
        self.await_well()
        await_voters(self.cluster, len(self.cluster.ids()))

    def _replace(self, victim, length_s):
        """Gives the node an empty disk. The cluster must recover first: the disk may hold the last
        copy of some records, or the node may be one of two remaining voters."""
        self._await_whole()
        self.cluster.kill(victim)
        file_harms.empty(self.cluster.data(victim))
        time.sleep(length_s / 4)
        self.cluster.spawn(victim)

    def _harm(self, victim, length_s):
        """Deletes or damages part of one partition while the node is down. The cluster must recover
        first, so that the other nodes have everything. The node is started twice, as an operator
        would try."""
        self.heal()
        self.await_well()
        self.cluster.kill(victim)
        self.say(f"    {harm(self.cluster.data(victim), self.topics, self.random)}")
        self.cluster.start(victim)
        time.sleep(length_s / 4)
        self.cluster.stop(victim)
        self.cluster.start(victim)
        self.await_well()

    def _squeeze(self, victim, length_s):
        """Lowers the node's limit of open files to about its current use, for a while."""
        pid = self.cluster.pid(victim)
        if not pid:
            return
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        files = len(list(pathlib.Path(f"/proc/{pid}/fd").iterdir()))
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (files + self.random.randrange(4), limits[1]))
        time.sleep(length_s)
        if self.cluster.pid(victim) == pid:
            resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)

    def _pause(self, victim, length_s):
        if self.cluster.pid(victim):
            self.cluster.pause(victim)
        time.sleep(length_s)
        if self.cluster.pid(victim):
            self.cluster.resume(victim)

    def _stop(self, victim, length_s):
        self.say(f"    stopped in {self.cluster.stop(victim):.2f} s")
        time.sleep(length_s / 2)
        self.cluster.spawn(victim)

    def _all(self, _victim, length_s):
        for node in self.cluster.ids():
            self.cluster.kill(node)
        time.sleep(length_s / 4)
        for node in self.cluster.ids():
            self.cluster.spawn(node)

    def _rolling(self, _victim, _length_s):
        for node in self.cluster.ids():
            self.cluster.stop(node)
            self.cluster.start(node)
            self.await_well()

    # ---- one damaged or missing copy

    def _crash_all(self):
        """Returns the nodes in the order in which they come back."""
        order = self.cluster.ids()
        self.cluster.kill_together(order)
        self.random.shuffle(order)
        return order

    def _return(self, nodes, length_s):
        for node in nodes:
            self.cluster.spawn(node)
            time.sleep(self.random.uniform(0, length_s / 2))

    def _await_leaders(self, other_than):
        def look():
            seen = self.cluster.metadata(self.cluster.live()[0], self.topics).topics
            return all(t.partitions for t in seen) and all(
                p.leader not in (-1, other_than) for t in seen for p in t.partitions.values())
        until(look, 60, f"leaders of all partitions without node {other_than}")

    def _await_mended(self):
        """Damage that nobody has read yet must not meet the next damage."""
        self._await_whole()
        with self.quiet:
            until(lambda: verify(self.cluster, *self.topics).returncode == 0, 60, "equal replicas")

    def _keep_copy(self, node):
        """The node is down."""
        copies = self.copies[node]
        copies.append(self.cluster.dir / f"node-{node}" / f"copy-{len(copies)}")
        file_harms.copy(self.cluster.data(node), copies[-1])

    def _crash(self, victim, length_s):
        """All nodes are killed, and one loses or damages one kind of its files. A node cannot know
        that its whole quorum folder is an old one. So it returns last then, as the manual says."""
        self._await_whole()
        order = self._crash_all()
        for node in self.cluster.ids():
            if node != victim:
                self._keep_copy(node)
        kind, how = harm_any(self.cluster.data(victim), self.copies[victim], self.random)
        self.say(f"    {kind} {how}, order {order}")
        if how == "older" and kind in (".", "quorum"):
            self._return([node for node in order if node != victim], length_s)
            self._await_leaders(victim)
            order = [victim]
        self._return(order, length_s)
        self._await_mended()

    def _one_stays(self, victim, length_s):
        """All nodes are killed. The others serve every partition before the victim returns."""
        self._await_whole()
        self._return([node for node in self._crash_all() if node != victim], length_s)
        self._await_leaders(victim)
        time.sleep(length_s)
        self.cluster.spawn(victim)

    def _old_copy(self, victim, length_s):
        """The node comes back with an earlier copy of its data folder, while the others run."""
        self._await_whole()
        self.random.choice((self.cluster.kill, self.cluster.stop))(victim)
        self._keep_copy(victim)
        self.cluster.start(victim)
        time.sleep(length_s)
        self._await_whole()
        self.cluster.kill(victim)
        file_harms.put_back(self.random.choice(self.copies[victim]), self.cluster.data(victim))
        self.cluster.start(victim)
        self._await_mended()

    def _delete(self, victim, length_s):
        """A topic is deleted while the node is down. Nothing of it stays on the node's disk."""
        self._await_whole()
        topic = self.cluster.create_topic(f"deleted-{len(self.history)}", 2,
                                          len(self.cluster.ids()))

        def write():
            with self.cluster.connect(self.cluster.leader(topic)) as conn:
                return api.produce(conn, topic, batch([b"secret"])).error == 0

        def delete():
            with self.cluster.connect(self.cluster.live()[0]) as conn:
                api.delete_topics(conn, [topic])
            return not self.cluster.seen_by(self.cluster.live()[0], topic)
        until(write, what=f"a record in {topic}")
        self.cluster.kill(victim)
        until(delete, what=f"the deletion of {topic}")
        time.sleep(length_s / 2)
        self.cluster.start(victim)
        until(lambda: not list(self.cluster.data(victim).glob(f"{topic}-*")), 30,
              f"the end of {topic} on node {victim}")

    # ---- network

    def _cut(self, pairs, length_s):
        for sender, receiver in pairs:
            self.network.cut(sender, receiver)
        time.sleep(length_s)
        for sender, receiver in pairs:
            self.network.mend(sender, receiver)

    def _others(self, victim):
        return [n for n in self.cluster.ids() if n != victim]

    def _apart(self, victim, length_s):
        """Cuts the node off from the other nodes. Clients still reach it."""
        self._cut([pair for n in self._others(victim) for pair in ((n, victim), (victim, n))],
                  length_s)

    def _alone(self, victim, length_s):
        ends = [HOME, *self._others(victim)]
        self._cut([pair for n in ends for pair in ((n, victim), (victim, n))], length_s)

    def _deaf(self, victim, length_s):
        self._cut([(n, victim) for n in self._others(victim)], length_s)

    def _mute(self, victim, length_s):
        self._cut([(victim, n) for n in self._others(victim)], length_s)

    def _flap(self, victim, length_s):
        end = time.monotonic() + length_s
        while time.monotonic() < end:
            self._apart(victim, self.random.uniform(0, FLAP_S))
            time.sleep(self.random.uniform(0, FLAP_S))

    def _ring(self, victim, length_s):
        """Each node reaches only its neighbours. Of five nodes, each sees a different majority."""
        nodes = self.cluster.ids()
        if len(nodes) < 5:
            self._pair(victim, length_s)
            return
        self._cut([(a, b) for i, a in enumerate(nodes) for j, b in enumerate(nodes)
                   if (i - j) % len(nodes) not in (0, 1, len(nodes) - 1)], length_s)

    def _pair(self, victim, length_s):
        """Two nodes cannot reach each other, but a third reaches both."""
        other = self._others(victim)[0]
        self._cut([(victim, other), (other, victim)], length_s)

    def _halves(self, victim, length_s):
        """Splits the cluster in two. The larger part can continue."""
        others = self._others(victim)
        small, large = [victim, *others[:len(others) // 2 - 1]], others[len(others) // 2 - 1:]
        self._cut([pair for a in small for b in large for pair in ((a, b), (b, a))], length_s)

    def _half_pair(self, victim, length_s):
        self._cut([(victim, self._others(victim)[0])], length_s)
