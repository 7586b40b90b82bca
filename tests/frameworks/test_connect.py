"""Kafka Connect in distributed mode, which keeps all its state in Millrace's topics."""
import pytest

import txn
from connect import TOPICS, Worker
from frameworks import SETTINGS
from millrace_cluster import until
from raw import api

SOURCE = "org.apache.kafka.connect.file.FileStreamSourceConnector"
SINK = "org.apache.kafka.connect.file.FileStreamSinkConnector"


def cleanup_policy(cluster, topic):
    with cluster.connect(cluster.live()[0]) as conn:
        return api.describe_configs(conn, 2, topic).configs["cleanup.policy"].value


def test_lines_go_from_file_to_file_while_a_broker_and_the_worker_are_killed(make_cluster,
                                                                            tmp_path):
    cluster = make_cluster(3, **SETTINGS)
    cluster.create_topic("lines", 1)
    source, sink = tmp_path / "source", tmp_path / "sink"
    written = []

    def write(count):
        lines = [f"line {i}" for i in range(len(written), len(written) + count)]
        with open(source, "a", encoding="ascii") as file:
            file.write("".join(f"{line}\n" for line in lines))
        written.extend(lines)

    def taken():
        """Returns the sink's lines in order, without the duplicates that a restart may cause."""
        return list(dict.fromkeys(sink.read_text().splitlines()))

    def await_sink():
        until(lambda: len(taken()) >= len(written), 60, "all in the sink")
        assert taken() == written

    write(100)
    with Worker(tmp_path, cluster.bootstrap()) as worker:
        worker.await_up()
        worker.create("source", SOURCE, file=str(source), topic="lines")
        worker.create("sink", SINK, file=str(sink), topics="lines")
        await_sink()
        cluster.kill(cluster.coordinator("connect"))
        write(100)
        await_sink()
    write(100)
    with Worker(tmp_path, cluster.bootstrap()) as worker:
        worker.await_up()
        await_sink()
    assert txn.read_all(cluster, "lines", 1)[0] == written, "exactly once"
    assert {cleanup_policy(cluster, topic) for topic in TOPICS.values()} == {"compact"}


@pytest.mark.long
def test_offsets_of_stopped_connectors_are_told_and_taken_back(make_cluster, tmp_path):
    cluster = make_cluster(3, **SETTINGS)
    cluster.create_topic("lines", 1)
    source, sink = tmp_path / "source", tmp_path / "sink"
    source.write_text("one\ntwo\n")
    with Worker(tmp_path, cluster.bootstrap()) as worker:
        worker.await_up()
        worker.create("source", SOURCE, file=str(source), topic="lines")
        worker.create("sink", SINK, file=str(sink), topics="lines")

        def taken(count):
            return sink.exists() and len(sink.read_text().splitlines()) == count

        def begin_again(name):
            """Resets a connector as Kafka's documentation says: stop, delete offsets, resume."""
            until(lambda: worker.ask("PUT", f"/connectors/{name}/stop"), 30, f"{name} stopped")
            until(lambda: worker.status(name)["tasks"] == [], 30, f"{name} without tasks")
            told = worker.ask("GET", f"/connectors/{name}/offsets")["offsets"]
            until(lambda: worker.ask("DELETE", f"/connectors/{name}/offsets"), 30, "no offsets")
            assert worker.ask("GET", f"/connectors/{name}/offsets")["offsets"] == []
            until(lambda: worker.ask("PUT", f"/connectors/{name}/resume"), 30, f"{name} resumed")
            return told

        until(lambda: taken(2), 30, "both lines")
        assert begin_again("source") == [{"partition": {"filename": str(source)},
                                          "offset": {"position": source.stat().st_size}}]
        until(lambda: taken(4), 30, "both lines again")
        assert [row["partition"] for row in begin_again("sink")] == [
            {"kafka_topic": "lines", "kafka_partition": 0}]
        until(lambda: taken(8), 30, "the whole topic again")
