"""AlterConfigs replaces all settings of a resource. Kafka's tools before 4.0 use it for brokers."""
from messages import ask
from millrace_cluster import until

BROKER = 4
INVALID_REQUEST = 42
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
