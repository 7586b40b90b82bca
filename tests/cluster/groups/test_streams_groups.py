"""Streams groups on real nodes: a coordinator that dies, internal topics, and the feature."""
import json
import subprocess

import pytest

from commands import BINARY
from console_api import Api
from messages import ask
from millrace_cluster import until
from raw.streams_groups import Members, internal, subtopology, word_count
from txn_offsets import TxnOffsets

MOVED = {14, 15, 16}
UNKNOWN_MEMBER_ID, UNSUPPORTED_VERSION, MISSING_INTERNAL_TOPICS = 25, 35, 3
ILLEGAL_GENERATION = 22
OF_GROUP, SAFE_DOWNGRADE = 32, 2


@pytest.fixture(scope="module")
def settings():
    return {"group_streams_initial_rebalance_delay_ms": "0", "default_replication_factor": "3",
            "group_streams_assignment_interval_ms": "0", "group_streams_num_standby_replicas": "1",
            "group_streams_min_session_timeout_ms": "1000",
            "group_streams_min_heartbeat_interval_ms": "100",
            "group_streams_heartbeat_interval_ms": "100"}


def call(cluster, group, api, version, **values):
    def attempt():
        with cluster.connect(cluster.coordinator(group)) as conn:
            answer = ask(conn, api, version, **values)
        return answer if answer.get("groups", [answer])[0]["error_code"] not in MOVED else None
    return until(attempt, what="a coordinator")


def members_of(cluster, group, subtopologies):
    return Members(lambda **fields: call(cluster, group, "StreamsGroupHeartbeat", 1, group_id=group,
                                         **fields), subtopologies)


def describe(cluster, group):
    return call(cluster, group, "StreamsGroupDescribe", 1, group_ids=[group])["groups"][0]


def settle(cluster, group, members, *names):
    until(lambda: all(members.beat(name)["error_code"] == 0 for name in names)
          and describe(cluster, group)["group_state"] == "Stable")


def test_a_transaction_may_repeat_an_old_offset_of_another_task_but_claim_no_records(shared):
    topic = shared.create_topic("claims-in", 2)
    members, work = members_of(shared, "claims", [subtopology("0", [topic])]), TxnOffsets(
        shared, "claims")

    def commit(name, offsets):
        return work.commit(name, members.epochs[name], {(topic, p): o for p, o in offsets.items()})

    members.join("a")
    settle(shared, "claims", members, "a")
    assert commit("a", {0: 10, 1: 10}) == 0
    members.join("b")
    settle(shared, "claims", members, "a", "b")  # partition 1 goes to the second member
    assert commit("b", {1: 15}) == 0
    assert commit("a", {0: 11, 1: 11}) == ILLEGAL_GENERATION
    assert commit("a", {0: 12, 1: 10}) == 0
    assert [work.committed(topic, p) for p in (0, 1)] == [12, 15]


def test_members_keep_their_tasks_and_epochs_when_the_coordinator_is_killed(shared):
    members = members_of(shared, "kept", word_count("kept", shared.create_topic("kept-in", 2)))
    for port, name in enumerate("ab", 80):
        members.join(name, user_endpoint={"host": "h", "port": port})
    settle(shared, "kept", members, "a", "b")
    assert [members.counts(name) for name in "ab"] == [[2, 1], [2, 1]]
    before, lost = describe(shared, "kept"), shared.coordinator("kept")
    shared.kill(lost)
    assert describe(shared, "kept") == before
    for name in "ab":
        answer = members.beat(name)
        assert (answer["error_code"], answer["active_tasks"], answer["status"]) == (0, None, [])
    shared.start(lost)


def test_a_silent_member_is_removed_and_its_tasks_go_to_the_other(shared):
    def set_session(timeout_ms):
        with shared.connect(1) as conn:
            ask(conn, "IncrementalAlterConfigs", 1, resources=[{
                "resource_type": OF_GROUP, "resource_name": "silent",
                "configs": [{"name": "streams.session.timeout.ms", "value": str(timeout_ms)}]}])

    members = members_of(shared, "silent", [subtopology(0, [shared.create_topic("silent-in", 2)])])
    members.join("a")
    members.join("b")
    settle(shared, "silent", members, "a", "b")
    set_session(1000)
    members.beat("b")
    set_session(45000)
    until(lambda: members.beat("a") and members.counts("a") == [2, 0])
    assert members.beat("b")["error_code"] == UNKNOWN_MEMBER_ID
    with shared.connect(shared.coordinator("silent")) as conn:
        assert "session" in str(ask(conn, "ListEvents", 0, resource="group", subject="silent"))


def test_the_status_says_why_an_internal_topic_cannot_be_created(shared):
    stores = [internal("many", replicas=4), internal("odd", cleanup_policy="odd"), internal("good")]
    members = members_of(shared, "stuck", [
        subtopology(0, [shared.create_topic("stuck-in")], stores=stores)])
    members.join("a")
    (status,) = members.beat("a")["status"]
    assert status["status_code"] == MISSING_INTERNAL_TOPICS
    assert status["status_detail"].startswith(
        "Internal topics are missing: many, odd; Creation failed: many (")
    assert "odd (Invalid value odd for configuration cleanup.policy" in status["status_detail"]
    assert describe(shared, "stuck")["group_state"] == "NotReady"
    with shared.connect(1) as conn:
        assert "No task runs" in str(ask(conn, "Explain", 0, resource="group", subject="stuck"))
    log = shared.log(shared.coordinator("stuck")).splitlines()
    (audited,) = [line for line in log if "operation=StreamsGroupHeartbeat" in line
                  and any(f'name="{name}"' in line for name in ("many", "odd", "good"))]
    assert 'name="good"' in audited
    shared.create_topic("many")
    shared.create_topic("odd")
    settle(shared, "stuck", members, "a")


def test_an_internal_topic_is_checked_like_any_other(shared):
    stores = [internal("far", remote_storage_enable="true")]
    members = members_of(shared, "tiered", [
        subtopology(0, [shared.create_topic("tiered-in")], stores=stores)])
    assert "far (Tiered storage is switched off" in str(members.join("a")["status"])


def test_our_commands_show_the_members_with_their_partitions(shared):
    sources = [shared.create_topic("shown-a", 2), shared.create_topic("shown-b", 1)]
    members = members_of(shared, "shown", [subtopology(0, sources)])
    members.join("the-member")
    settle(shared, "shown", members, "the-member")
    command = [BINARY, "group", "describe", "shown", "--json", "-b", shared.bootstrap()]
    said = subprocess.run(command, capture_output=True, timeout=60, check=True).stdout
    page = Api(shared).get("groups/shown")
    for told, parts in (json.loads(said), "partitions"), (page, "offsets"):
        assert (told["type"], told["state"]) == ("streams", "Stable")
        assert [(p["topic"], p["partition"], p["member"]) for p in told[parts]] == [
            (*place, "the-member") for place in (("shown-a", 0), ("shown-a", 1), ("shown-b", 0))]


def test_the_feature_can_be_switched_off_and_on(shared):
    def set_level(level):
        with shared.connect(1) as conn:
            assert ask(conn, "UpdateFeatures", 2, timeout_ms=10000, feature_updates=[{
                "feature": "streams.version", "max_version_level": level,
                "upgrade_type": 1 if level else SAFE_DOWNGRADE}])["error_code"] == 0

    members = members_of(shared, "off", [subtopology(0, [shared.create_topic("off-in")])])
    set_level(0)
    assert members.join("a")["error_code"] == UNSUPPORTED_VERSION
    assert describe(shared, "off")["error_code"] == UNSUPPORTED_VERSION
    set_level(1)
    assert members.join("a")["error_code"] == 0


def test_members_are_told_the_settings_of_their_group(shared):
    def told():
        answer = members.beat("a")
        return answer["task_offset_interval_ms"], answer["acceptable_recovery_lag"]
    members = members_of(shared, "told", [subtopology(0, [shared.create_topic("told-in")])])
    members.join("a")
    assert told() == (60000, 10000)
    settings = {"streams.task.offset.interval.ms": 15000, "streams.num.warmup.replicas": 20,
                "streams.acceptable.recovery.lag": 1 << 40,
                "share.assignor.offload.enable": "false", "streams.assignor.offload.enable": "true"}
    subprocess.run([BINARY, "config", "set", "group", "told", "-b", shared.bootstrap(),
                    *(f"{key}={value}" for key, value in settings.items())], check=True)
    until(lambda: told() == (15000, 1 << 40))
