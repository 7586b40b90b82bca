"""Every administrative change, and every refusal, is a log line that says who did what."""
import json
import re
import sys
import uuid

import pytest

from acl_requests import REQUESTS, codes, refusals
from console_api import Api
from guarded import PASSWORDS, acl, guarded_node
from messages import APIS, ask, encode
from millrace_cluster import ROOT, until

sys.path.insert(0, str(ROOT / "tests" / "tidy"))
import needs_table  # noqa: E402

TOPIC, GROUP, SECRET = "orders", "billing", "a-secret-value"
# APIs that only read, and the routine requests of producers, consumers and nodes.
NOT_ADMINISTRATIVE = re.compile(
    r"(describe|list|sasl)_.*|.*(_describe|heartbeat|fetch|telemetry.*|_txn|share_group_state.*)|"
    r"produce|find_coordinator|(join|sync)_group|api_versions|init_producer_id|explain|"
    r"offset_for_leader_epoch|txn_offset_commit|checksum_replica|cluster_status|query_metadata|"
    r"restore_records|share_acknowledge")


def new_topic(name):
    return {"name": name, "num_partitions": 1, "replication_factor": 1}


def setting(kind, name, key, value):
    return {"resources": [{"resource_type": kind, "resource_name": name,
                           "configs": [{"name": key, "value": value}]}]}


def partition(**more):
    return [{"name": TOPIC, "partitions": [{"partition_index": 0, **more}]}]


def commit(group):
    return {"group_id": group, "topics": partition(committed_offset=7, committed_metadata="")}


# api: (the request, "resource name", a part of the change, the result for an administrator)
CHANGES = {
    "create_topics": ({"topics": [new_topic("new")]}, "topic new", "partitions=1", "NONE"),
    "delete_topics": ({"topics": [{"name": "old"}], "timeout_ms": 9000}, "topic old", "", "NONE"),
    "alter_deleted_topic": ({"topic": "never"}, "topic never", "action=undelete",
                            "UNKNOWN_TOPIC_OR_PARTITION"),
    "create_partitions": ({"timeout_ms": 9000, "topics": [
        {"name": TOPIC, "count": 3, "assignments": None}]}, "topic orders", "partitions=3", "NONE"),
    "delete_records": ({"timeout_ms": 9000, "topics": partition()}, "topic orders", "0=0", "NONE"),
    "alter_configs": (setting(2, TOPIC, "segment.ms", "70000"), "topic orders", "=70000", "NONE"),
    "incremental_alter_configs": (setting(4, "", "log.roll.ms", "80000"), "cluster ", "=8", "NONE"),
    "alter_partition_reassignments": (
        {"topics": partition(replicas=[1])}, "topic orders", "0=1", "NONE"),
    "alter_replica_log_dirs": ({"dirs": [{"path": "/none", "topics": [
        {"name": TOPIC, "partitions": [0]}]}]}, "topic orders", "0=/none", "LOG_DIR_NOT_FOUND"),
    "elect_leaders": ({"topic_partitions": [{"topic": TOPIC, "partitions": [9]}]},
                      "topic orders", "9=preferred", "UNKNOWN_TOPIC_OR_PARTITION"),
    "write_txn_markers": ({"markers": [{"producer_id": 5, "topics": [
        {"name": TOPIC, "partition_indexes": [0]}]}]}, "topic orders", "=5 0=abort", "NONE"),
    "offset_commit": (commit("reset"), "group reset", "orders-0=7", "NONE"),
    "offset_delete": ({"group_id": GROUP, "topics": partition()}, "group billing", "-0=", "NONE"),
    "alter_share_group_offsets": ({"group_id": "queue", "topics": [
        {"topic_name": TOPIC, "partitions": [{"start_offset": 7}]}]}, "group queue", "0=7", "NONE"),
    "delete_share_group_offsets": ({"group_id": "old-queue", "topics": [{"topic_name": TOPIC}]},
                                   "group old-queue", "orders-*=[deleted]", "NONE"),
    "redrive_shares": ({"group_id": GROUP, "offsets": [4]}, "group billing", "0=4..4",
                       "GROUP_ID_NOT_FOUND"),
    "delete_groups": ({"groups_names": ["old"]}, "group old", "", "NONE"),
    "leave_group": ({"group_id": "static", "members": [{"group_instance_id": "one"}]},
                    "group static", "instance=one", "NONE"),
    "create_acls": ({"creations": [acl("x", "READ", "TOPIC", TOPIC)]},
                    "user x", "ALLOW=READ TOPIC=orders", "NONE"),
    "delete_acls": ({"filters": [{
        "resource_type_filter": 1, "resource_name_filter": None, "principal_filter": "User:old",
        "host_filter": None, "operation": 1, "permission_type": 1}]}, "user old", "WRITE", "NONE"),
    "alter_user_scram_credentials": ({"upsertions": [{
        "name": "x", "mechanism": 1, "iterations": 4096, "salt": SECRET.encode(),
        "salted_password": SECRET.encode().ljust(32)}]}, "user x", "password=[hidden]", "NONE"),
    "alter_client_quotas": ({"entries": [{
        "entity": [{"entity_type": "user", "entity_name": "x"}],
        "ops": [{"key": "producer_byte_rate", "value": 5e6}]}]}, "client user=x", "=50000", "NONE"),
    "create_delegation_token": (
        {"owner_principal_type": "User", "owner_principal_name": "x"}, "user x", "token=", "NONE"),
    "renew_delegation_token": ({"renew_period_ms": 900000}, "user admin", "token=", "NONE"),
    "expire_delegation_token": ({"expiry_time_period_ms": -1}, "user admin", "token=", "NONE"),
    "copy_metadata": ({}, "cluster ", "encrypted=false", "POLICY_VIOLATION"),
    "disconnect_user": ({"user": "x"}, "user x", "connections=0 tokens=", "NONE"),
    "alter_mirror": ({"action": "pause", "mirror": "x"}, "mirror x", "action=pause",
                     "RESOURCE_NOT_FOUND"),
    "mirror_facts": ({"wants_users": True}, "cluster ", "users=0", "CLUSTER_AUTHORIZATION_FAILED"),
    "update_features": ({"feature_updates": [{"feature": "group.version", "max_version_level": 1}]},
                        "cluster ", "group.version=1", "NONE"),
    "drain_broker": ({"broker_id": 9}, "broker 9", "drain=true", "BROKER_ID_NOT_REGISTERED"),
    "unregister_broker": ({"broker_id": 9}, "broker 9", "", "BROKER_ID_NOT_REGISTERED"),
    "unregister_controller": ({"controller_id": 9}, "broker 9", "", "CONTROLLER_ID_NOT_REGISTERED"),
    "add_raft_voter": ({"cluster_id": None, "voter_id": 9}, "broker 9", "", "INVALID_REQUEST"),
    "remove_raft_voter": ({"cluster_id": None, "voter_id": 9}, "broker 9", "", "INVALID_REQUEST"),
}


def call(conn, name, **values):
    return ask(conn, name, min(APIS[name].versions[1], 6), **values)


def log_lines(node):
    return [json.loads(line) for line in node.cluster.log(1).split("\n") if line.endswith("}")]


def logged(node, conn, name, component="audit", **values):
    """Returns the log lines of one request. They are written before its response."""
    before = len(log_lines(node))
    call(conn, name, **values)
    return [line for line in log_lines(node)[before:] if line["component"] == component]


@pytest.fixture(scope="module")
def node(request):
    for made in guarded_node(request, **{"log.format": "json", "log.level": "WARN",
                                         "group.initial.rebalance.delay.ms": 0}):
        admin = made.admin = made.as_user("admin")
        assert codes([
            call(admin, "CreateTopics", topics=[new_topic(TOPIC), new_topic("old")]),
            call(admin, "OffsetCommit", **commit(GROUP)),
            call(admin, "OffsetCommit", **commit("old")),
            call(admin, "AlterShareGroupOffsets", group_id="old-queue",
                 topics=[{"topic_name": TOPIC, "partitions": [{}]}]),
            call(admin, "JoinGroup", group_id="static", group_instance_id="one", protocol_type="x",
                 session_timeout_ms=300000, protocols=[{"name": "x"}]),
            call(admin, "CreateAcls", creations=[acl("old", "WRITE", "TOPIC", TOPIC)])]) == {0}
        yield made


def test_every_api_is_audited_or_is_known_to_change_nothing():
    served = {api for api, needs in needs_table.needs().items()
              if needs[0][0] != "NODES" and needs[0][3] != "it is refused"}
    changing = {api for api in served if not NOT_ADMINISTRATIVE.fullmatch(api)}
    assert changing == {*CHANGES, "metadata"}


@pytest.mark.parametrize("api", CHANGES)
def test_a_change_and_its_refusal_are_one_line_each(node, api):
    values, subject, change, result = CHANGES[api]
    name = needs_table.name_of(api)
    if api in ("renew_delegation_token", "expire_delegation_token"):
        values = {**values, "hmac": call(node.admin, "CreateDelegationToken")["hmac"]}
    if api == "redrive_shares":
        topic, = ask(node.admin, "Metadata", 12, topics=[{"name": TOPIC}])["topics"]
        values = {**values, "topic_id": topic["topic_id"]}
    with node.as_user("bob") as bob:
        refused, = logged(node, bob, name, **values)
    made, = logged(node, node.admin, name, **values)
    for line, user in (refused, "User:bob"), (made, "User:admin"):
        assert (line["principal"], line["address"], line["operation"]) == (user, "127.0.0.1", name)
        assert SECRET not in str(line)
    assert refused["event"] == "change refused"
    assert refused["result"].endswith(("AUTHORIZATION_FAILED", "OWNER_MISMATCH"))
    assert (f"{made['resource']} {made['name']}", made["result"]) == (subject, result)
    assert change in made["change"]
    assert made["event"] == ("change made" if result == "NONE" else "change refused")
    if result == "NONE":
        event, = call(node.admin, "ListEvents", limit=1)["events"]
        assert (event["subject"], event["principal"]) == (made["name"], "User:admin")


def test_each_refusal_by_an_acl_is_logged(node):
    found = ask(node.admin, "Metadata", 12, topics=[{"name": TOPIC}])["topics"][0]
    topic, seen = {"name": TOPIC, "topic_id": found["topic_id"]}, 0
    for api, cases in REQUESTS.items():
        name = needs_table.name_of(api)
        for case in cases.values():
            before = len(node.cluster.log(1))
            with node.as_user("bob") as bob:
                answer = ask(bob, name, max(APIS[name].versions[0], case.versions[0]),
                             **case.values(topic))
            if refusals(answer):
                seen += 1
                assert (f'"access denied","principal":"User:bob","address":"127.0.0.1",'
                        f'"api":"{name}"') in node.cluster.log(1)[before:], name
    assert seen > 60


def test_a_topic_that_is_created_automatically_names_its_client(node):
    line, = logged(node, node.admin, "Metadata", topics=[{"name": "typo"}])
    assert (line["event"], line["name"], line["principal"]) == ("change made", "typo", "User:admin")
    assert not logged(node, node.admin, "Metadata", topics=[{"name": "typo"}])


def test_a_client_that_does_not_wait_for_its_answer_is_logged(node):
    with node.as_user("admin") as conn:
        conn.send(APIS["CreateTopics"].key, 6, encode("CreateTopics", 6, {
            "topics": [new_topic("hurried")]}))
    until(lambda: [line for line in log_lines(node) if line.get("name") == "hurried"])


def test_dry_runs_and_regular_commits_get_no_lines(node):
    assert not logged(node, node.admin, "CreateTopics", topics=[new_topic("x")], validate_only=True)
    assert [len(logged(node, node.admin, "OffsetCommit", **commit("steady")))
            for _ in range(3)] == [1, 0, 0]


@pytest.mark.parametrize("key", ["ssl.key.password", "other.software.credential",
                                 "listener.name.ssl.plain.sasl.jaas.config"])
def test_secrets_are_in_no_line_and_no_event(node, key):
    line, = logged(node, node.admin, "IncrementalAlterConfigs", **setting(4, "1", key, SECRET))
    assert line["change"] == f"{key}=[hidden]"
    assert SECRET not in str(call(node.admin, "ListEvents"))


def test_a_name_cannot_forge_or_push_out_facts(node):
    name = 'x" result=NONE\n' + "\\" * 5000
    line, = logged(node, node.admin, "DeleteGroups", groups_names=[name])
    assert line["name"].startswith("x' result=NONE?") and line["result"] == "GROUP_ID_NOT_FOUND"


def test_a_long_value_hides_no_change(node):
    padded = {"segment.ms": "70000" + " " * 1000,
              "leader.replication.throttled.replicas": "0:1," * 500 + "0:1",
              "retention.ms": "77777777"}
    lines = logged(node, node.admin, "IncrementalAlterConfigs", resources=[{
        "resource_type": 2, "resource_name": TOPIC,
        "configs": [{"name": key, "value": value} for key, value in padded.items()]}])
    assert [line["event"] for line in lines] == ["change made"] + ["change continued"] * 2
    assert "".join(line["change"] for line in lines) == \
        " ".join(f"{key}={value.strip()}" for key, value in padded.items())


def test_refused_partitions_hide_no_change(node):
    line, = logged(node, node.admin, "DeleteRecords", timeout_ms=9000, topics=[{
        "name": TOPIC, "partitions": [{"partition_index": n} for n in (*range(100, 900), 0)]}])[-1:]
    assert re.search(r"\b0=0 \(\d+ more were refused\)$", line["change"])


def test_a_text_that_needs_escapes_hides_no_change(node):
    name = "\\" * 900 + "\x9b" * 20
    line, *_ = logged(node, node.admin, "CreateAcls", creations=[acl(name, "READ", "TOPIC", name)])
    assert line["change"].startswith("ALLOW=READ TOPIC=")


def test_silencing_the_audit_is_logged(node):
    for level in "OFF", "INFO":
        line, = logged(node, node.admin, "IncrementalAlterConfigs",
                       **setting(8, "1", "audit", level))
        assert line["change"] == f"audit={level}"


@pytest.mark.parametrize("route, operation", [("", "Search"), ("/tail", "Tail"),
                                              ("/download", "Download")])
def test_reading_records_in_the_console_is_logged(node, route, operation):
    before = len(log_lines(node))
    for user, status in ("bob", 403), ("admin", 200):
        assert Api(node.cluster, login=f"{user}:{PASSWORDS[user]}").ask(
            "GET", f"topics/{TOPIC}/messages{route}", partition=0, text=SECRET)[0] == status
    line, = (line for line in log_lines(node)[before:] if line["event"] == "records read")
    assert [line[key] for key in ("operation", "principal", "address", "name", "asked")] == \
        [operation, "User:admin", "127.0.0.1", TOPIC, "text=[hidden] partition=0"]


def test_one_request_cannot_flood_the_log(node):
    with node.as_user("bob") as bob:
        lines = logged(node, bob, "DeleteTopics", topics=[
            {"name": None, "topic_id": uuid.UUID(int=i + 1)} for i in range(1000)])
    assert len(lines) == 101 and lines[-1]["count"] == 900


def test_a_component_or_a_folder_logs_more_on_request(node):
    def is_login_logged(key, level):
        change = setting(8, "1", key, level)
        change["resources"][0]["configs"][0]["config_operation"] = int(level is None)
        assert codes(call(node.admin, "IncrementalAlterConfigs", **change)) == {0}
        before = len(node.cluster.log(1))
        with node.as_user("bob"):
            return "a client has logged in" in node.cluster.log(1)[before:]
    assert not is_login_logged("fetchers", "DEBUG")
    assert is_login_logged("broker.requests", "DEBUG")
    assert not is_login_logged("login", "INFO")
    assert is_login_logged("login", None)
    assert not is_login_logged("broker.requests", None)
