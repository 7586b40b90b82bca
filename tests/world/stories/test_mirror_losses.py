"""What a copy has when it takes over, and what it says of the rest."""
import math
import re
import time
from dataclasses import replace

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from model import MODEL, SECOND
from nodes import Programs
from raw import api
from raw.records import batch
from raw.wire import Connection
from sites import commands
from sites.pair import Pair
from sites.plan import draw
from story import Story
from watch import until

UNCHECKED = "may lack records of the failover point"


def sites(request, east_nodes=1, west_nodes=1):
    """Returns two empty sites with the default settings."""
    binary = request.config.option.binary
    plan = next(plan for plan in map(draw, range(1, 500)) if not any(plan.has_store)
                and [site.nodes for site in plan.sites] == [east_nodes, west_nodes])
    plan = replace(plan, distance_ms=2,
                   sites=tuple(replace(site, settings={}) for site in plan.sites))
    pair = Pair(plan, Programs(binary, binary, {}, lambda host, pid: None), Story())
    for site in pair.sites:
        for _ in range(site.plan.nodes):
            site.cluster.add()
    for site in pair.sites:
        site.await_whole()
    return pair.sites


def run(site, *words, status=0):
    outcome = site.run(*words)
    assert outcome.status == status, outcome.text
    return outcome.text


def connect(site, node=1):
    return Connection(site.cluster.brokers([node]))


def create(site, topic, replicas=(1,), configs=None):
    spec = api.topic_spec(topic, -1, -1, [(0, list(replicas))], configs or {})
    with connect(site) as conn:
        assert until(lambda: api.create_topics(conn, [spec])[topic].error == 0, 30, 0.5)
    assert until(lambda: site.run("consume", topic, "-e").status == 0, 30, 0.5)


def send(site, topic, numbers, node=1):
    with connect(site, node) as conn:
        for number in numbers:
            assert api.produce(conn, topic, batch([b"%d" % number]), acks=-1).error == 0


def numbers_in(site, topic):
    return [int(word) for word in site.run("consume", topic, "-e").text.split() if word.isdigit()]


def consumer(site):
    return Consumer({"bootstrap.servers": site.address(), "group.id": "app", "log_level": 0})


def committed(site):
    client = consumer(site)
    found, = client.committed([TopicPartition("in", 0)], 30)
    client.close()
    return found.offset


def commit(site, offset):
    client = consumer(site)
    client.commit(offsets=[TopicPartition("in", 0, offset)], asynchronous=False)
    client.close()


def point_age_s(west):
    found = re.search(r"point is ([\d.]+) s old", west.run("mirror", "status").text)
    return float(found[1]) if found else math.inf


def await_new_point(west):
    """Returns soon after a point was taken, seconds before the next one."""
    assert until(lambda: point_age_s(west) > 2, 30, 0.2)
    assert until(lambda: point_age_s(west) < 1, 30, 0.2)


def follow(west, east, *options):
    run(west, "mirror", "create", "east", "--source", east.address(), *options)


def kill(site):
    for node in site.cluster.nodes.values():
        node.kill()


def stop_follower(site):
    site.cluster.nodes[2].stop()
    assert until(lambda: (view := site.watch.view(1)) and view.partitions["in", 0].in_sync == (1,),
                 60, 0.5)


class Application:
    """Commits its offsets of topic `in` in transactions."""

    def __init__(self, site):
        self.consumer = consumer(site)
        self.producer = Producer({"bootstrap.servers": site.address(), "transactional.id": "app",
                                  "log_level": 0})
        self.producer.init_transactions(30)

    def begin(self, offset):
        self.producer.begin_transaction()
        self.producer.send_offsets_to_transaction([TopicPartition("in", 0, offset)],
                                                  self.consumer.consumer_group_metadata())

    def commit(self):
        self.producer.commit_transaction(30)


def copy_of_an_open_transaction(request):
    """The group has committed offset 4, and offset 8 is in the transaction."""
    east, west = sites(request)
    create(east, "in")
    send(east, "in", range(10))
    app = Application(east)
    app.begin(4)
    app.commit()
    app.begin(8)
    follow(west, east)
    return west, app


def test_a_committed_offset_is_copied_while_the_next_transaction_is_open(request):
    west, _app = copy_of_an_open_transaction(request)
    assert until(lambda: committed(west) == 4, 10, 0.5)


def test_a_promotion_waits_for_offsets_that_are_in_a_transaction(request):
    west, app = copy_of_an_open_transaction(request)
    assert until(lambda: numbers_in(west, "in") == list(range(10)), 10, 0.5)
    promote = "mirror", "promote", "east", "--accept", "all", "--timeout", 5000, "--yes"
    assert "offsets of the groups" in run(west, *promote, status=1)
    app.commit()
    run(west, *promote)
    assert committed(west) == 8


def copy_that_has_cut_its_point(request, west_nodes=1):
    """The point has the records 0 to 9, and the copy only the first. Topic `lone` has no leader
    after the election, so no newer point is taken."""
    east, west = sites(request, 3, west_nodes)
    create(east, "in", (1, 2), {"min.insync.replicas": "1",
                                "unclean.leader.election.enable": "true"})
    create(east, "lone")
    send(east, "in", [0])
    follow(west, east, "--consistent", "--replicas", 1)
    stop_follower(east)
    send(east, "in", range(1, 10))
    commit(east, 10)
    await_new_point(west)
    east.cluster.nodes[1].kill()
    east.cluster.nodes[2].release()
    assert until(lambda: numbers_in(west, "in") == [0], 60, 0.5)
    return east, west


@pytest.mark.parametrize("others", [0, 12])
def test_a_failover_refuses_a_point_whose_records_the_source_has_lost(request, others):
    """The source may write other records at their offsets."""
    east, west = copy_that_has_cut_its_point(request)
    send(east, "in", range(100, 100 + others), node=2)
    assert until(lambda: len(numbers_in(west, "in")) == 1 + others, 30, 0.5)
    kill(east)
    refusal = run(west, "mirror", "failover", "east", "--consistent", "--yes", status=1)
    assert "offsets 1 to 9 of topic in" in refusal
    run(west, "mirror", "failover", "east", "--accept=torn-transactions", "--yes")
    assert committed(west) <= len(numbers_in(west, "in")) == 1 + others


def kill_leader(site, topic):
    """Returns the node, which has the only replica."""
    site.await_whole()
    node = site.cluster.nodes[site.watch.latest.partitions[topic, 0].leader]
    node.kill()
    other = next(number for number in site.cluster.members if number != node.id)
    assert until(lambda: (view := site.watch.view(other)) and view.partitions[topic, 0].leader < 0,
                 60, 0.5)
    return node


def test_a_failover_says_that_it_could_not_check_a_point(request):
    east, west = copy_that_has_cut_its_point(request, west_nodes=3)
    kill(east)
    leader = kill_leader(west, "in")
    failover = "mirror", "failover", "east", "--consistent"
    assert f"Topic in {UNCHECKED}" in run(west, *failover, "--dry-run")
    leader.release()
    west.await_whole()
    assert "offsets 1 to 9 of topic in" in run(west, *failover, "--yes", status=1)


@pytest.mark.parametrize("named", [["in"], []])
def test_a_partition_without_a_leader_holds_up_no_failover(request, named):
    east, west = sites(request, west_nodes=3)
    for topic in "in", "other":
        create(east, topic)
        send(east, topic, [0])
    follow(west, east, "--consistent", "--replicas", 1)
    await_new_point(west)
    kill(east)
    kill_leader(west, "other")
    said = run(west, "mirror", "failover", "east", *named, "--consistent", "--yes")
    assert f"Topic in {UNCHECKED}" not in said
    assert (f"Topic other {UNCHECKED}" in said) == (not named)
    assert re.findall("not known how far topic (.*) goes back", said) == ["other"] * (not named)


def delete_below(site, offset):
    with connect(site) as conn:
        assert api.delete_records(conn, "in", offset)[1] == 0


def copy_of_a_deletion(request, start):
    """The point has the records 0 to 9, and the group at 4. Then the source gets 10 to 19, and
    deletes up to `start`. The answer that brings record 20 tells the copy of that."""
    east, west = sites(request)
    create(east, "in")
    send(east, "in", range(10))
    commit(east, 4)
    follow(west, east, "--consistent")
    await_new_point(west)
    send(east, "in", range(10, 20))
    assert until(lambda: 19 in numbers_in(west, "in"), 10, 0.1)
    delete_below(east, start)
    send(east, "in", [20])
    assert until(lambda: 20 in numbers_in(west, "in"), 10, 0.1)
    return east, west


@pytest.mark.parametrize("start", [8, 15])
def test_a_failover_point_keeps_records_that_the_source_deletes_later(request, start):
    east, west = copy_of_a_deletion(request, start)
    kill(east)
    assert until(lambda: west.run("mirror", "status").status == 1, 30, 0.2)
    run(west, "mirror", "failover", "east", "--consistent", "--yes")
    assert (committed(west), numbers_in(west, "in")) == (4, list(range(10)))


def test_the_next_failover_point_deletes_what_the_source_has_deleted(request):
    _east, west = copy_of_a_deletion(request, 15)
    run(west, "mirror", "verify", "east")
    assert until(lambda: numbers_in(west, "in") == list(range(15, 21)), 10, 0.5)


def test_a_promotion_deletes_what_the_source_has_deleted_since_the_point(request):
    _east, west = copy_of_a_deletion(request, 15)
    run(west, "mirror", "promote", "east", "--yes")
    assert numbers_in(west, "in") == list(range(15, 21))


def copy_with_a_point(request):
    """Also returns the copy's controller, which does not lead both topics."""
    east, west = sites(request, west_nodes=3)
    for topic in "in", "other":
        create(east, topic)
    send(east, "in", [0])
    follow(west, east, "--consistent", "--replicas", 3)
    await_new_point(west)
    west.await_whole()
    view = west.watch.latest
    assert any(view.partitions[topic, 0].leader != view.controller for topic in ("in", "other"))
    return east, west, west.cluster.nodes[view.controller]


def test_a_failover_refuses_an_old_point_if_only_the_controller_was_cut_off(request):
    east, west, controller = copy_with_a_point(request)
    MODEL.links[controller.at][east.cluster.nodes[1].at].is_cut = True
    assert until(lambda: 70 < point_age_s(west) < math.inf, 100, 1)
    for topic in "in", "other":
        send(east, topic, [1])
    assert until(lambda: 1 in numbers_in(west, "in") + numbers_in(west, "other"), 10, 0.5)
    kill(east)
    failover = "mirror", "failover", "east", "--consistent", "--yes"
    assert "--max-age" in run(west, *failover, status=1)
    run(west, *failover, "--max-age", 200000)


def test_a_point_does_not_grow_too_old_while_the_source_is_down(request):
    east, west, _controller = copy_with_a_point(request)
    send(east, "in", [1])
    assert until(lambda: 1 in numbers_in(west, "in"), 10, 0.1)
    kill(east)
    assert until(lambda: 70 < point_age_s(west) < math.inf, 100, 1)
    assert "goes back by 1" in run(west, "mirror", "failover", "east", "--consistent", "--yes")


def copy_with_a_held_point(request):
    east, west = sites(request)
    for topic in "in", "other":
        create(east, topic)
    follow(west, east, "--consistent")
    await_new_point(west)
    run(west, "mirror", "pause", "east", "other")
    return east, west


def expect_age(east, west, age_s):
    """Record 1 comes after the point. Then the source is lost, and the point has this age."""
    send(east, "in", [1])
    assert until(lambda: 1 in numbers_in(west, "in"), 10, 0.5)
    kill(east)
    failover = "mirror", "failover", "east", "--consistent", "--yes", "--max-age"
    assert "--max-age" in run(west, *failover, (age_s - 10) * 1000, status=1)
    run(west, *failover, (age_s + 20) * 1000)


@pytest.mark.parametrize("ahead_s", [50, -50])
def test_the_age_of_a_point_does_not_depend_on_the_clock_that_took_it(request, ahead_s):
    """Such a clock still agrees with the majority."""
    east, west, controller = copy_with_a_point(request)
    controller.host.wall_ahead_ns += ahead_s * SECOND
    time.sleep(10)
    run(west, "mirror", "pause", "east", "other")
    controller.kill()
    time.sleep(60)
    expect_age(east, west, 60)


@pytest.mark.parametrize("ahead_s", [86400, -86400])
def test_the_age_of_a_point_ignores_a_jump_of_the_only_clock(request, ahead_s):
    east, west = copy_with_a_held_point(request)
    west.cluster.nodes[1].host.wall_ahead_ns += ahead_s * SECOND
    time.sleep(60)
    expect_age(east, west, 60)


def test_a_point_grows_older_while_the_copy_is_down(request):
    east, west = copy_with_a_held_point(request)
    kill(west)
    time.sleep(60)
    west.cluster.nodes[1].release()
    west.await_whole()
    expect_age(east, west, 60)


@pytest.mark.parametrize("restarts", [False, True])
def test_a_loss_is_reported_in_a_partition_that_was_empty(request, restarts):
    east, west = sites(request)
    create(east, "in")
    follow(west, east)
    assert until(lambda: commands.status(west)[0]["topics"][0]["lag"] == 0, 30, 0.5)
    if restarts:
        time.sleep(1)  # the leader tells the metadata
    run(west, "mirror", "pause", "east")
    if restarts:
        kill(west)
        west.cluster.nodes[1].release()
        west.await_whole()
    send(east, "in", range(10))
    delete_below(east, 8)
    run(west, "mirror", "resume", "east")
    assert until(lambda: numbers_in(west, "in") == [8, 9], 30, 0.5)
    assert "Offsets 0 to 7 of topic in" in run(west, "mirror", "status", status=1)


def test_a_failback_reports_a_loss_in_a_partition_that_was_empty_at_the_failover(request):
    east, west = sites(request)
    create(east, "in")
    follow(west, east)
    kill(east)
    run(west, "mirror", "failover", "east", "--accept=torn-transactions", "--yes")
    assert until(lambda: west.run("consume", "in", "-e").status == 0, 30, 0.5)
    send(west, "in", range(10))
    delete_below(west, 8)
    east.cluster.nodes[1].release()
    east.await_whole()
    run(east, "mirror", "failback", "west", "--source", west.address(), "--yes")
    assert until(lambda: numbers_in(east, "in") == [8, 9], 30, 0.5)
    assert "Offsets 0 to 7 of topic in" in run(east, "mirror", "status", status=1)


def test_what_the_source_has_deleted_before_the_mirror_began_is_no_loss(request):
    east, west = sites(request)
    create(east, "in")
    send(east, "in", range(10))
    delete_below(east, 8)
    follow(west, east)
    assert until(lambda: numbers_in(west, "in") == [8, 9], 30, 0.5)
    run(west, "mirror", "status")


def test_a_reversal_names_too_few_in_sync_replicas_as_a_cause(request):
    """Records with acks=1 stay above the high watermark then."""
    east, west = sites(request, east_nodes=3)
    create(east, "in", (1, 2), {"min.insync.replicas": "2"})
    follow(west, east)
    stop_follower(east)
    with connect(east) as conn:
        assert api.produce(conn, "in", batch([b"0"]), acks=1).error == 0
    reverse = "mirror", "reverse", "west", "--source", west.address(), "--timeout", 8000, "--yes"
    assert "too few in-sync replicas" in run(east, *reverse, status=1)
    east.cluster.nodes[2].release()
    assert until(lambda: numbers_in(west, "in") == [0], 60, 0.5)
