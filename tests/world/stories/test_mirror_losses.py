"""What a copy has when it takes over, and what it says of the rest."""
from dataclasses import replace

from confluent_kafka import Consumer, Producer, TopicPartition

from nodes import Programs
from raw import api
from raw.records import batch
from raw.wire import Connection
from sites.pair import Pair
from sites.plan import draw
from story import Story
from watch import until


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


def follow(west, east, *options):
    run(west, "mirror", "create", "east", "--source", east.address(), *options)


def kill(site):
    for node in site.cluster.nodes.values():
        node.kill()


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
