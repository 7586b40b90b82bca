"""The question by which a broker looks for the controller (controller_search.h)."""
import pytest

from commands import BINARY
from raw import api, wire
from releases import RELEASES, output, server, short

VOTES_IN, TERM, STRANGER = 21, 34, 9


def tells_term(cluster):
    with cluster.connect(1) as conn:
        name = wire.Writer(True).string(api.describe_cluster(conn).cluster_id).done()
    question = (wire.Writer(True).i32(STRANGER).raw(bytes(16)).string("").array([], None)
                .string(None).i8(0).i64(-1).array([], None).i64(-1)
                .uvarint(1).uvarint(VOTES_IN).uvarint(len(name)).raw(name))
    with wire.Connection(f"127.0.0.1:{cluster.port + 1000}") as conn:
        answer = conn.call(wire.BROKER_HELLO, 0, question.done())
    _, broker_epoch, _ = answer.i16(), answer.i64(), answer.raw(10)
    assert broker_epoch == -1
    return TERM in answer.tags()


@pytest.mark.parametrize("release", RELEASES, ids=short)
def test_only_a_controller_that_fences_stale_brokers_tells_its_term(make_cluster, release):
    """The fourth release brought the demotions, and the fifth the term."""
    cluster = make_cluster(0)
    cluster.run("up", 1, env={"MILLRACE": server(release)})
    assert tells_term(cluster) == (release in RELEASES[:-4])
    cluster.stop(1)
    cluster.start(1, env={"MILLRACE": BINARY})
    assert tells_term(cluster) == (release in RELEASES[:-3])
    assert f"node_id={STRANGER}" not in cluster.log(1)
    output(BINARY, "cluster", "upgrade", "--yes", "-b", cluster.bootstrap())
    assert tells_term(cluster)
