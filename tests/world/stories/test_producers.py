"""What producers are told when their requests meet a failure."""
import time

import txn
from millrace_cluster import until
from raw import api, records, wire

LAST_EPOCH = 32766
NOT_LEADER, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER, DUPLICATE = 6, 19, 45, 46


def bystander(cluster, name):
    """A node that is neither the controller nor the coordinator of this transactional id."""
    return min(set(cluster.ids()) - {cluster.controller(), txn.coordinator(cluster, name)})


def use_up_epochs(cluster, name):
    """The next producer of this id gets the last epoch."""
    body = wire.Writer().string(name).i32(60000).done()
    with cluster.connect(txn.coordinator(cluster, name)) as conn:
        for first in range(0, LAST_EPOCH, 500):
            sent = [conn.send(wire.INIT_PRODUCER_ID, 1, body)
                    for _ in range(min(500, LAST_EPOCH - first))]
            for each in sent:
                conn.receive(wire.INIT_PRODUCER_ID, 1, each)


def test_a_producer_with_its_next_id_waits_for_the_markers_of_the_last_one(cluster):
    """Java's producer gives up for good after INVALID_PRODUCER_ID_MAPPING."""
    away, here = bystander(cluster, "app"), cluster.controller()
    topic = cluster.create_on("t", [away], [here], min_insync_replicas="1")
    use_up_epochs(cluster, "app")
    with txn.Raw(cluster, "app") as producer:
        assert producer.epoch == LAST_EPOCH
        assert producer.produce(topic, b"first", 0, version=12).error == 0
        cluster.stop(away)
        assert producer.end(commit=True, version=5) == 0 and producer.epoch == 0
        with cluster.connect(cluster.coordinator("group")) as conn:
            assert [producer.produce(topic, b"second", 1, version=12).error,
                    producer.commit_offset_first(conn, "group", topic, 1),
                    producer.end(commit=False, version=5)] \
                == [NOT_ENOUGH_REPLICAS, txn.COORDINATOR_LOADING, txn.CONCURRENT]
        cluster.start(away)
        until(lambda: producer.produce(topic, b"second", 1, version=12).error == 0)
        until(lambda: producer.move() or producer.end(commit=True, version=5) == 0)
    until(lambda: txn.is_settled(cluster, topic, 1), what="the end of the second")
    assert txn.read_all(cluster, topic) == {0: ["first"], 1: ["second"]}


def test_an_old_batch_counts_as_a_duplicate_only_once_it_is_replicated(cluster):
    """Producers take DUPLICATE_SEQUENCE_NUMBER for a success."""
    leader = cluster.controller()
    follower = min(set(cluster.ids()) - {leader})
    topic = cluster.create_on("t", [leader, follower], min_insync_replicas="2")
    with cluster.connect(leader) as first, cluster.connect(leader) as second:
        producer = api.init_producer_id(first)
        batches = [records.batch([b"%d" % n], producer=(producer.id, 0, n)) for n in range(6)]
        cluster.pause(follower)
        for batch in batches:
            first.send(wire.PRODUCE, 7, api.produce_body(topic, batch))
        time.sleep(0.1)
        error = api.produce(second, topic, batches[0]).error
        assert api.list_offsets(second, topic, -1).offset == 0
        assert error not in (0, DUPLICATE)
        cluster.resume(follower)
        until(lambda: api.produce(second, topic, batches[0]).error == DUPLICATE)


def test_a_transactions_second_batch_does_not_overtake_its_first_in_version_2(cluster):
    """The first one is still on its way to the former leader. It would be refused for ever."""
    topic = cluster.create_topic("t")
    with txn.Raw(cluster, "app") as producer:
        def write(value, sequence):
            producer.sequences[0, producer.epoch] = sequence
            return producer.produce(topic, value, version=12).error

        assert write(b"second", 1) == OUT_OF_ORDER
        assert write(b"first", 0) == 0 and write(b"second", 1) == 0
        assert producer.end(commit=True, version=5) == 0
    assert txn.read_all(cluster, topic, 1)[0] == ["first", "second"]


def test_a_batch_that_waited_for_its_transaction_in_vain_leaves_no_gap(cluster):
    """After OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka would have to abort."""
    away, here = bystander(cluster, "app"), cluster.controller()
    topic = cluster.create_on("t", [away], [here], min_insync_replicas="1")
    with txn.Raw(cluster, "app") as producer, cluster.connect(here) as conn:
        assert producer.add(topic, (0, 1)) == 0
        assert producer.produce(topic, b"a", 1, conn=conn).error == 0
        cluster.stop(away)
        assert producer.end(commit=True) == 0
        assert producer.produce(topic, b"b", 1, conn=conn).error == NOT_ENOUGH_REPLICAS
        producer.sequences[1, producer.epoch] += 1
        assert producer.produce(topic, b"c", 1, conn=conn).error == NOT_LEADER
