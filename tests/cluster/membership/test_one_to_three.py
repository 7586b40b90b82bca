"""A cluster that grew equals one that began at that size."""
from commands import await_voters, command, doctor, voters
from growing import grow, name_three_voters, shape
from millrace_cluster import until
from queue_member import Queue
from raw import api
from raw.records import batch


def use(cluster, group):
    """Uses each internal topic."""
    Queue(cluster, group, 3, topic="orders")
    until(lambda: cluster.seen_by(1, "__consumer_offsets"), what="the topic of offsets")


def test_cluster_that_grew_by_the_manual_equals_one_that_began_with_three(make_cluster):
    born = make_cluster(3)
    born.create_topic("orders", 3, 3)
    use(born, "first")
    for topic in "__consumer_offsets", "__millrace_queues":
        born.await_isr(topic, 3)
    await_voters(born, 3)
    wanted = shape(born)
    born.end()

    cluster = make_cluster(1)
    cluster.create_topic("orders", 3, 1)
    use(cluster, "first")
    cluster.await_isr("__millrace_queues", 1)
    grow(cluster)
    use(cluster, "second")
    try:
        until(lambda: shape(cluster) == wanted, 40, "the same shape")
    except AssertionError:
        print(f"grown: {shape(cluster)}\nwanted: {wanted}")
        raise
    assert "only voter" not in doctor(cluster).stdout

    cluster.kill(1)
    with cluster.connect(cluster.await_leader("orders", other_than=1)) as conn:
        until(lambda: api.produce(conn, "orders", batch([b"x"])).error == 0, what="a write")


def test_chosen_number_of_voters_stays_and_the_cluster_can_shrink_again(make_cluster):
    cluster = make_cluster(1)
    assert command(cluster, "voters", 1).returncode == 0
    cluster.await_isr("__consumer_offsets", 1)
    cluster.stop(1)
    name_three_voters(cluster)
    cluster.up_again()
    cluster.await_isr("__consumer_offsets", 3)
    assert "node 1 is the only voter" in doctor(cluster).stdout
    check = command(cluster, "restart-check", "--wait")
    assert check.returncode == 0 and "this node is the only voter" in check.stdout
    drained = command(cluster, "drain", 3)
    assert drained.returncode == 0, drained.stderr
    assert voters(cluster) == {1}
