"""Requests agree on what an internal topic allows."""
import pytest
from confluent_kafka import KafkaError, KafkaException, Producer
from console_api import Api
from queue_member import Queue
from raw import api, records


def test_a_refused_transaction_leaves_no_marker_in_the_topic_of_queues(shared):
    queue = Queue(shared, "jobs")
    producer = Producer({"bootstrap.servers": shared.bootstrap(), "transactional.id": "x",
                         "log_level": 0})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("__millrace_queues", b"v", partition=0)
    with pytest.raises(KafkaException) as refusal:
        producer.commit_transaction(60)
    assert refusal.value.args[0].code() == KafkaError.TOPIC_EXCEPTION
    producer.abort_transaction(60)
    producer.begin_transaction()  # it ends only after all markers of the first one
    producer.produce("jobs", b"v")
    producer.commit_transaction(60)
    answer = queue.call("DescribeProducers", 0, shared.leader("__millrace_queues"),
                        topics=[{"name": "__millrace_queues", "partition_indexes": [0]}])
    partition = answer["topics"][0]["partitions"][0]
    assert (partition["error_code"], partition["active_producers"]) == (0, [])


def test_a_clients_topic_with_an_internal_name_can_be_emptied(shared):
    topic = shared.create_topic("__transaction_state")
    with shared.connect(shared.leader(topic)) as conn:
        assert api.produce(conn, topic, records.batch([b"v"])).error == 0
        api.delete_records(conn, topic, 1)
        assert api.list_offsets(conn, topic, -2).offset == 1


def test_the_console_calls_the_same_topics_internal_as_metadata(shared):
    queue = Queue(shared, "__mine")
    shared.leader("__millrace_queues")
    listed = queue.call("Metadata", 12, 1, topics=None)["topics"]
    assert {topic["name"]: topic["internal"] for topic in Api(shared).all("topics")} == {
        topic["name"]: topic["is_internal"] for topic in listed}
