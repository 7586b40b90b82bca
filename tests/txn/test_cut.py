"""A node that is cut off from the others still accepts client requests, but cannot forward them. A
request that timed out there must not take effect when the network is back. `./run test_cut.py`
creates the namespaces that this needs."""
import itertools
import os
import subprocess

import pytest
from network import Network
from raw import api, groups
from raw.wire import Closed

import txn
from millrace_cluster import until
from nodes import QUORUM_PORT, Nodes

ALTER_CONFIGS, TIMED_OUT, DAY_MS = 33, 7, 86400000
EXISTS = 36
NUMBERS = itertools.count(1)
CLOSED = ("04", "0B")  # FIN_WAIT1, CLOSING


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    if "MILLRACE_OWN_NETWORK" not in os.environ:
        pytest.skip("needs a network of its own")
    network = Network([1, 2, 3])
    nodes = Nodes(tmp_path_factory.mktemp("cut"), network, os.environ["MILLRACE"],
                  request_timeout_ms=1500, min_insync_replicas=1).up()
    yield nodes
    faults = nodes.faults()
    nodes.end()
    network.end()
    assert not faults, "\n".join(faults)


@pytest.fixture(autouse=True)
def whole_cables(cluster):
    """Repairs any cuts that a test left."""
    yield
    for sender, receiver in list(cluster.network.cuts):
        cluster.network.mend(sender, receiver)
    cluster.wanted_down.clear()


def others(cluster, node):
    return [n for n in cluster.ids() if n != node]


def cut_off(cluster, node):
    """Cuts the node off from the other nodes, but not from the clients."""
    for other in others(cluster, node):
        cluster.network.cut(node, other)
        cluster.network.cut(other, node)


def mend(cluster, node):
    for other in others(cluster, node):
        cluster.network.mend(node, other)
        cluster.network.mend(other, node)
    until(lambda: cluster.active(node) == set(cluster.ids()), 60, f"node {node} back")


def set_retention(cluster, node, topic, value):
    with cluster.connect(node) as conn:
        w = api.writer(ALTER_CONFIGS, 0)
        w.array([0], lambda _: w.i8(2).string(topic).array(
            [0], lambda _: w.string("retention.ms").string(str(value)))).i8(False)
        r = conn.call(ALTER_CONFIGS, 0, w.done())
        r.i32()
        return r.array(lambda: (r.i16(), r.string(), r.i8(), r.string()))[0][0]


def retention(cluster, node, topic):
    with cluster.connect(node) as conn:
        found = api.describe_configs(conn, 2, topic, ["retention.ms"])
    return int(found.configs["retention.ms"].value)


def left_to_send(cluster, node):
    """Returns closed connections to other controllers that still have unsent bytes in the
    kernel."""
    table = subprocess.run(cluster.network.command(node, "cat", "/proc/net/tcp"),
                           capture_output=True, text=True, check=True).stdout
    rows = [line.split() for line in table.splitlines()[1:]]
    return [row for row in rows if row[3] in CLOSED and int(row[4].split(":")[0], 16) > 0
            and int(row[2].split(":")[1], 16) == QUORUM_PORT]


@pytest.mark.parametrize("controls", [False, True], ids=["broker", "controller"])
def test_setting_and_deletion_that_timed_out_do_not_happen_later(cluster, controls):
    topic, doomed = (cluster.create_topic(f"{n}-{controls}") for n in ("settings", "doomed"))
    node = cluster.controller() if controls else others(cluster, cluster.controller())[0]
    other = others(cluster, node)[0]
    cut_off(cluster, node)
    assert set_retention(cluster, node, topic, 60000) == TIMED_OUT
    with cluster.connect(node) as conn:
        assert api.delete_topics(conn, [doomed])[doomed] == TIMED_OUT
    until(lambda: set_retention(cluster, other, topic, 7 * DAY_MS) == 0, what="the other's setting")
    until(lambda: not left_to_send(cluster, node), 10, "an end of what was given up")
    mend_and_settle(cluster, node, topic + "-later")
    assert retention(cluster, node, topic) == 7 * DAY_MS
    assert cluster.seen_by(node, doomed)[0].error == 0


def coordinated_by(cluster, node):
    """Returns a transactional id that this node coordinates. It has none while it is demoted."""
    names = (f"txn-{n}" for n in itertools.count())

    def look():
        name = next(names)
        return txn.coordinator(cluster, name) == node and name
    return until(look, 60, f"a transactional id of node {node}")


def replaced(cluster, node, txn_id):
    """Stops querying the cut-off node, and waits until another one names itself as coordinator."""
    def knows_it():
        other = txn.coordinator(cluster, txn_id)
        with cluster.connect(other) as conn:
            return groups.find_coordinator(conn, txn_id, kind=1).node == other
    cluster.wanted_down.add(node)
    until(knows_it, what="another coordinator")


def mend_and_settle(cluster, node, name):
    """Repairs the network and sends a new command through the node. Once that is applied, no older
    command of the node is pending."""
    mend(cluster, node)
    cluster.wanted_down.discard(node)

    def create():
        with cluster.connect(node) as conn:
            return api.create_topics(conn, [api.topic_spec(name, 1, 3)])[name].error in (0, EXISTS)
    until(create, what="a command")


def fails(request):
    """A node that is cut off answers with an error, or sends its clients away before that."""
    try:
        return request() != 0
    except Closed:
        return True


@pytest.fixture
def cut(cluster):
    """Returns (node to cut off, topic, partition). The node is neither the controller nor the
    leader of the partition."""
    name = f"records-{next(NUMBERS)}"
    controller = cluster.controller()
    node = others(cluster, controller)[0]
    replicas = [*others(cluster, node), node]
    cluster.create_on(name, *[replicas] * 3, min_insync_replicas="1")
    return node, name, 0


def test_end_that_timed_out_does_not_end_the_next_transaction(cluster, cut):
    node, topic, partition = cut
    with txn.Raw(cluster, coordinated_by(cluster, node)) as producer:
        assert producer.add(topic, (partition,)) == 0
        assert producer.produce(topic, b"first", partition).error == 0
        cut_off(cluster, node)
        assert fails(lambda: producer.end(commit=True))
        replaced(cluster, node, producer.txn_id)
        producer.move()
        until(lambda: producer.end(commit=True) == 0, what="the end of the first")
        until(lambda: producer.add(topic, (partition,)) == 0, what="the second transaction")
        until(lambda: producer.produce(topic, b"second", partition).error == 0, what="its record")
        mend_and_settle(cluster, node, topic + "-later")
        assert txn.read_all(cluster, topic, 3)[partition] == ["first"]

        def abort():
            producer.move()  # the slot may have moved back
            return producer.end(commit=False) == 0
        until(abort, what="the second's end")
    until(lambda: txn.is_settled(cluster, topic, partition), what="the marker")
    assert txn.read_all(cluster, topic, 3)[partition] == ["first"]


def test_start_that_timed_out_does_not_fence_the_producer(cluster, cut):
    node, topic, partition = cut
    txn_id = coordinated_by(cluster, node)
    with cluster.connect(node) as conn:
        cut_off(cluster, node)
        assert fails(lambda: api.init_producer_id(conn, 4, txn_id).error)
    replaced(cluster, node, txn_id)
    with txn.Raw(cluster, txn_id) as producer:
        assert producer.add(topic, (partition,)) == 0
        assert producer.produce(topic, b"only", partition).error == 0
        mend_and_settle(cluster, node, topic + "-later")

        def commit():
            producer.move()
            return producer.end(commit=True) == 0
        until(commit, what="its end")
    until(lambda: txn.is_settled(cluster, topic, partition), what="the marker")
    assert txn.read_all(cluster, topic, 3)[partition] == ["only"]
