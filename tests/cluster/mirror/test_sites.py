"""Two clusters of three nodes change sides, as docs/two-sites.md says."""
import collections
import contextlib
import pathlib
import subprocess
import sys
import threading

import pytest

import manual
import moves
from cluster_fixtures import clusters
from messages import ask
from millrace_cluster import until
from moves import begin
from raw import api, records

COUNTING = pathlib.Path(__file__).with_name("counting.py")
SETTINGS = {"default.replication.factor": 3, "group.initial.rebalance.delay.ms": 0}


class Site(moves.Side):
    def follow(self, other, name, *words):
        self.run("mirror", "create", name, "--source", other.bootstrap(), "--topics", f"{name}.*",
                 "--groups", f"{name}.*", *words)

    def turn(self, verb, other, name, *words, **options):
        return self.run("mirror", verb, name, "--source", other.bootstrap(), "--topics",
                        f"{name}.*", "--groups", f"{name}.*", "--yes", *words, **options)

    def as_written(self, heading, name, other, *more, **options):
        """Runs the manual's first command there, for the mirror and the topics of this name."""
        words = manual.blocks("two-sites.md", heading)[0][0].split()[1:-2]
        words[2] = name
        if "--source" in words:
            words[words.index("--source") + 1] = other.bootstrap()
            words += ["--topics", f"{name}.*", "--groups", f"{name}.*"]
        return self.run(*words, *more, **options)

    def kinds(self, name):
        return set(self.states(name).values())

    def commit_one(self, name, value):
        """The transactional id is named like the topic."""
        producer = self.transactional(name)
        begin(producer, name, value)
        producer.commit_transaction(60)

    def kill(self):
        for node in self.cluster.ids():
            self.cluster.pause(node)
        for node in self.cluster.ids():
            self.cluster.kill(node)

    def lists_groups(self):
        """A mirror is refused while a broker of its source takes groups over."""
        def error(node):
            with self.cluster.connect(node) as conn:
                return ask(conn, "ListGroups", 4)["error_code"]
        return not any(map(error, self.cluster.ids()))

    def strays(self, topic):
        return [
            path for node in self.cluster.ids()
            for path in self.cluster.data(node).glob(f"{topic}-*-stray")
        ]


@pytest.fixture(scope="module")
def both(request, tmp_path_factory):
    for make in clusters(tmp_path_factory.mktemp("sites"), lambda: request.session.testsfailed):
        yield Site(make(3, **SETTINGS)), Site(make(3, **SETTINGS))


@pytest.fixture
def sites(both):
    for site in both:
        until(site.lists_groups, what="all coordinators")
    yield both
    for site in both:
        site.cluster.up_again()
        site.delete_mirrors()


def await_values(site, topic, wanted):
    until(lambda: site.run("consume", topic, "-e", status=None).split() == wanted, 30,
          f"{wanted} in {topic}")


def test_a_reversal_cuts_nothing_and_is_undone_while_a_transaction_is_open(sites):
    east, west = sites
    east.create("turn")
    east.send("turn", ["one"])
    east.commit("turn-readers", "turn", 1)
    assert "no copy of a topic" in east.turn("reverse", west, "turn", status=1)
    west.follow(east, "turn")
    assert "still follows this one" in east.turn("failback", west, "turn", status=1)
    producer = east.transactional("turn")
    begin(producer, "turn", "two")
    said = east.turn("reverse", west, "turn", "--timeout", 500, status=1)
    assert "takes writes again" in said and "transaction is open" in said
    assert "There are no mirrors" in east.run("mirror",
                                              "status") and west.kinds("turn") == {"following"}
    assert east.send("turn", ["three"]) == []

    reversal = threading.Thread(target=east.turn, args=("reverse", west, "turn"))
    reversal.start()
    until(lambda: west.kinds("turn") == {"closing"})
    with east.cluster.connect(east.cluster.leader("turn")) as conn:
        assert api.produce(conn, "turn", records.batch([b"late"])).error == 19  # clients try again
    producer.produce("turn", "four")
    producer.commit_transaction(60)
    reversal.join()
    assert east.kinds("turn") == {"following"} and "There are no mirrors" in west.run(
        "mirror", "status")
    assert west.committed("turn-readers", "turn").offset == 1
    assert east.send("turn", ["refused"]) == ["POLICY_VIOLATION"]

    wanted = ["one", "two", "three", "four"]
    for name, active, other in (("five", west, east), ("six", east, west)):
        active.commit_one("turn", name)
        wanted.append(name)
        await_values(other, "turn", wanted)
        other.run("mirror", "verify", "turn")
        active.as_written("Change sides", "turn", other)
    assert east.strays("turn") == west.strays("turn") == []

    # East knows the transactional id, but not what it has done since.
    for name, active in ("seven", west), ("eight", east):
        if active is east:
            east.run("mirror", "failover", "turn", "--accept=torn-transactions", "--yes")
        active.commit_one("turn", name)
        wanted.append(name)
        await_values(east, "turn", wanted)


def test_a_failover_aborts_what_is_open_and_the_failback_sets_the_rest_aside(sites):
    east, west = sites
    east.create("over", 2)
    east.send("over", ["copied"])
    producer = east.transactional("over")
    begin(producer, "over", "open")
    west.follow(east, "over", "--no-consistent")
    until(lambda: "open" in west.run("consume", "over", "-e", "-X",
                                     "isolation.level=read_uncommitted"))
    west.run("mirror", "pause", "over")
    producer.commit_transaction(60)
    east.send("over", ["only-in-east"])
    east.kill()
    west.cluster.kill(west.cluster.leader("over"))

    assert "no consistent point" in west.as_written("Fail over", "over", east, status=1)
    west.as_written("Fail over", "over", east, "--accept", "torn-transactions")
    assert west.send("over", ["in-west"]) == []
    await_values(west, "over", ["copied", "in-west"])
    west.cluster.up_again()
    east.cluster.up_again()
    assert east.send("over", ["split"]) == []
    east.cluster.await_isr("over", 3)
    assert "never got" in east.as_written("Fail back", "over", west)
    await_values(east, "over", ["copied", "in-west"])
    east.cluster.await_isr("over", 3)
    east.run("mirror", "verify", "over")
    east.run("cluster", "verify", "over")
    assert "only-in-east" in east.run("dump", east.strays("over")[0], status=None)


def test_a_consistent_failover_tears_no_transaction_and_keeps_their_offsets(sites):
    east, west = sites
    names = ("whole-a", "whole-b", "whole-c")
    east.create("whole", 6)
    east.create("whole-in")
    east.send("whole-in", range(100000))

    def point():
        return west.run("cluster", "sql", "SELECT hex(value) FROM mirror_points")

    with contextlib.ExitStack() as stack:
        for name in names:
            worker = stack.enter_context(
                subprocess.Popen([sys.executable, COUNTING, east.bootstrap(), name]))
            stack.callback(worker.kill)
        until(lambda: all(east.committed(name, "whole-in").offset > 0 for name in names), 60)
        west.as_written("Set up", "whole", east)
        until(lambda: "whole-a".encode().hex() in point().lower(), 30, "a consistent point")
        seen = east.committed(names[0], "whole-in").offset
        until(lambda: west.committed(names[0], "whole-in").offset > seen)
        east.kill()
    assert "goes back by" in west.run("mirror", "failover", "whole", "--yes")
    for index in range(6):  # after this, each leader has committed its markers
        assert west.send("whole", ["in-west"], index) == []
    found = collections.Counter(west.values("whole"))
    assert set(found.values()) == {6}
    for name in names:
        last = west.committed(name, "whole-in").offset
        assert last > 0 and {it
                             for it in found
                             if name in it} == {f"{name}:{i + 1}"
                                                for i in range(last)}
    west.cluster.await_isr("whole", 3)
    west.run("cluster", "verify", "whole")


def test_what_the_source_loses_in_an_unclean_election_is_cut_and_set_aside(sites):
    east, west = sites
    east.cluster.create_topic("unclean", 1, 2, unclean_leader_election_enable="true",
                              min_insync_replicas="1")
    east.send("unclean", ["kept"])
    west.follow(east, "unclean")
    first = east.cluster.partition("unclean")
    other, = set(first.replicas) - {first.leader}
    east.cluster.stop(other)
    east.send("unclean", ["lost", "too"])
    east.commit("unclean-readers", "unclean", 3)
    until(lambda: west.committed("unclean-readers", "unclean").offset == 3)
    epoch = west.cluster.partition("unclean").epoch
    east.cluster.kill(first.leader)
    east.cluster.start(other)
    east.cluster.await_leader("unclean", other_than=first.leader)
    east.send("unclean", ["new"])
    await_values(west, "unclean", ["kept", "new"])
    assert west.cluster.partition("unclean").epoch > epoch and west.strays("unclean")
    assert west.committed("unclean-readers", "unclean").offset <= 2
    west.cluster.await_isr("unclean", 3)
    west.run("cluster", "verify", "unclean")


def test_a_reversal_names_a_pattern_that_matches_nothing(sites):
    east, west = sites
    east.create("named")
    east.send("named", ["one"])
    west.follow(east, "named")
    await_values(west, "named", ["one"])
    assert 'groups matches "named.*"' in east.turn("reverse", west, "named")


def test_a_failback_does_not_take_a_partition_without_a_leader_for_empty(sites):
    east, west = sites
    east.cluster.create_topic("blind", 1, 1)
    west.follow(east, "blind")
    west.run("mirror", "failover", "blind", "--accept=torn-transactions", "--yes")
    assert east.send("blind", "abc") == []
    leader = east.cluster.leader("blind")
    east.cluster.stop(leader)
    assert "does not say what they set aside" in east.turn("failback", west, "blind", status=1)
    assert "at least 0 offsets" in east.turn("failback", west, "blind", "--dry-run", "--accept",
                                             "lost:blind")
