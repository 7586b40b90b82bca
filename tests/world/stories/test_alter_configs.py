"""AlterConfigs replaces all settings of a resource. Kafka's tools before 4.0 use it for brokers."""
from messages import APIS, ask, decode, encode
from millrace_cluster import until
from model import MODEL

TOPIC, BROKER, APPEND = 2, 4, 2
INVALID_CONFIG, INVALID_REQUEST = 40, 42
MADE, RETENTION = "create.topics.made", "log.retention.ms"


def defaults(cluster, node):
    """The settings of all brokers, as this node knows them."""
    with cluster.connect(node) as conn:
        answer = ask(conn, "DescribeConfigs", 4, resources=[
            {"resource_type": BROKER, "resource_name": "", "configuration_keys": None}])
    return {c["name"]: c["value"] for c in answer["results"][0]["configs"]}


def resources(settings):
    return [{"resource_type": BROKER, "resource_name": "",
             "configs": [{"name": name, "value": value} for name, value in settings.items()]}]


def replace(cluster, settings):
    with cluster.connect(1) as conn:
        answer = ask(conn, "AlterConfigs", 2, resources=resources(settings))
    return answer["responses"][0]["error_code"]


def test_a_client_may_send_back_the_settings_that_it_has_read(make_cluster):
    cluster = make_cluster(1, create_topics="orders:1:1")
    until(lambda: MADE in defaults(cluster, 1), what="the note that the topic was made")
    wanted = defaults(cluster, 1) | {RETENTION: "5000"}
    assert replace(cluster, wanted) == 0
    assert defaults(cluster, 1) == wanted
    assert replace(cluster, wanted | {MADE: "other"}) == INVALID_REQUEST
    assert defaults(cluster, 1) == wanted


def test_a_broker_with_old_metadata_also_removes_a_setting_that_it_has_not_seen(cluster):
    controller = cluster.controller()
    late = max(set(cluster.ids()) - {controller})
    before = defaults(cluster, late)
    link = MODEL.links[controller][late]
    key = APIS["AlterConfigs"].key

    def send(conn, settings):
        return conn.send(key, 2, encode("AlterConfigs", 2, {"resources": resources(settings)}))

    with cluster.connect(controller) as first, cluster.connect(late) as second:
        link.closed_port = int(cluster.quorum_address(late).split(":")[1])
        send(first, before | {RETENTION: "5000"})
        until(lambda: RETENTION in defaults(cluster, controller), pause_s=0.005, what="the change")
        sent = send(second, before)
        assert defaults(cluster, late) == before
        link.closed_port = 0
        answer = second.receive(key, 2, sent)
    assert decode("AlterConfigs", 2, answer.data[answer.position:])["responses"][0][
        "error_code"] == 0
    assert defaults(cluster, late) == before


def test_a_list_does_not_grow_beyond_what_an_answer_can_hold(make_cluster):
    cluster = make_cluster(1)
    topic = cluster.create_topic("t", replicas=1)

    def append(broker):
        value = ",".join(f"{10**9 + partition}:{broker}" for partition in range(1000))
        with cluster.connect(1) as conn:
            answer = ask(conn, "IncrementalAlterConfigs", 1, resources=[
                {"resource_type": TOPIC, "resource_name": topic, "configs": [
                    {"name": "leader.replication.throttled.replicas", "config_operation": APPEND,
                     "value": value}]}])
        return answer["responses"][0]["error_code"]

    assert [append(broker) for broker in (1, 2, 3)] == [0, 0, INVALID_CONFIG]
