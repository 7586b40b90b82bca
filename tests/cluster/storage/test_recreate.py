"""A topic is deleted and created again. The old one neither returns nor blocks the new one."""
import shutil
import threading

from load import deliver, read_all
from millrace_cluster import until
from raw import api, records

ALREADY_EXISTS = 36


def produce(cluster, topic, keys):
    deliver(cluster.bootstrap(), topic, [{"key": key, "value": "0"} for key in keys])


def test_a_node_that_was_away_takes_the_new_topic_and_deletes_the_old_one(make_cluster):
    cluster = make_cluster(3, deleted_topic_retention_ms=1)
    topic = cluster.create_topic("again", 1)
    produce(cluster, topic, ["old"] * 100)
    cluster.kill(3)
    until(lambda: cluster.active(1) == {1, 2}, what="node 3 to be gone")
    with cluster.connect(1) as conn:
        assert api.delete_topics(conn, [topic]) == {topic: 0}
        spec = api.topic_spec(topic, -1, -1, assignments=[(0, [1, 2, 3])])
        answer = api.create_topics(conn, [spec])[topic]
        assert answer.error == 0, answer.message
    produce(cluster, topic, ["new"] * 7)
    cluster.start(3)
    cluster.await_isr(topic, 3)
    cluster.stop(1)
    cluster.stop(2)
    cluster.start(2)
    cluster.await_isr(topic, 2)
    assert [r.key for r in read_all(cluster.bootstrap(), topic, 1)] == ["new"] * 7
    until(lambda: not list(cluster.data(3).glob(f"{topic}-0.*")), what="the old folder's end")


def test_a_topic_made_anew_in_the_moment_of_its_deletion_is_served(make_cluster):
    """The node is busy deleting many partitions, and then sees both changes at once."""
    cluster = make_cluster(1)
    for number in range(2):
        many, topic = f"many-{number}", f"quick-{number}"
        for name, partitions in ((many, 200), (topic, 1)):
            cluster.create_topic(name, partitions, 1)
        busy = threading.Thread(target=delete, args=(cluster, many))
        busy.start()
        until(lambda name=many: topic_is_gone(cluster, name), what="the deletion")
        quick = threading.Thread(target=delete, args=(cluster, topic))
        quick.start()
        with cluster.connect(1) as conn:
            until(lambda c=conn, t=topic: create(c, t) == 0, what="the new topic")
            answer = api.produce(conn, topic, records.batch([b"new"]))
            assert (answer.error, answer.base_offset) == (0, 0)
        busy.join()
        quick.join()


def test_a_topic_whose_folder_was_in_use_is_served_once_the_name_is_free(make_cluster):
    cluster = make_cluster(1)
    folder = cluster.data(1) / "taken-0"
    folder.mkdir()
    (folder / "partition.metadata").write_text("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAABw")
    with cluster.connect(1) as conn:
        assert create(conn, "taken") == 0
        until(lambda: cluster.log(1).count("belongs to another topic id") > 4,
              what="it to be tried again, whether the metadata change or not")
        shutil.rmtree(folder)
        until(lambda: api.produce(conn, "taken", records.batch([b"new"])).error == 0,
              what="the topic to take records")


def delete(cluster, topic):
    with cluster.connect(1) as conn:
        assert api.delete_topics(conn, [topic]) == {topic: 0}


def create(conn, topic):
    error = api.create_topics(conn, [api.topic_spec(topic)])[topic].error
    assert error in (0, ALREADY_EXISTS)
    return error


def topic_is_gone(cluster, topic):
    """Checks the newest metadata, even if the broker has not applied it yet."""
    with cluster.connect(1) as conn:
        spec = api.topic_spec(topic)
        return api.create_topics(conn, [spec], validate_only=True)[topic].error == 0
