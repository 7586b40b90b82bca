"""Tools about nodes: log folders, moves, elections, features, the quorum, versions."""
import json
import pathlib
import re
import shutil
import time

import pytest

from conftest import ROOT
from test_topics import describe, produce


def replicas(tools, topic):
    found = re.findall(r"Partition: (\d+)\tLeader: (\d+)\tReplicas: (\S+)\tIsr: (\S+)",
                       describe(tools, topic).text)
    return {int(p): (int(leader), reps, isr) for p, leader, reps, isr in found}


def test_log_dirs_and_dumped_segments(tools, topic):
    assert produce(tools, topic, 300).status == 0
    done = tools.run("kafka-log-dirs", "--describe", "--topic-list", topic)
    assert done.status == 0, done
    found = json.loads(done.lines[-1])["brokers"]
    assert sorted(b["broker"] for b in found) == [1, 2, 3]
    for broker in found:
        folders = broker["logDirs"]
        assert folders and not any(folder["error"] for folder in folders)
        here = [(p["size"], folder["logDir"], p) for folder in folders
                for p in folder["partitions"]]
        assert len(here) == 3
        size, folder, largest = max(here, key=lambda one: one[0])
        assert size > 300 * 100 / 3 and not largest["isFuture"]
        segment = pathlib.Path(folder) / largest["partition"] / f"{0:020}.log"
        dumped = tools.run("kafka-dump-log", "--deep-iteration", "--files", segment,
                           bootstrap=None)
        assert dumped.status == 0 and "baseOffset: 0" in dumped.text, dumped
        assert "isvalid: false" not in dumped.text


def test_partitions_move_and_take_their_records_along(tools, topic, json_file, until):
    moved = f"{topic}-moved"
    assert tools.run("kafka-topics", "--create", "--topic", moved, "--replica-assignment",
                     "1:2,2:1").status == 0
    assert produce(tools, moved, 500).status == 0
    plan = json_file({"version": 1, "partitions": [
        {"topic": moved, "partition": 0, "replicas": [3, 2]},
        {"topic": moved, "partition": 1, "replicas": [3]}]})
    words = ("kafka-reassign-partitions", "--reassignment-json-file", plan)
    done = tools.run(*words, "--execute", "--throttle", 50_000_000)
    assert done.status == 0 and "Successfully started" in done.text, done
    assert "throttle limit was set to 50000000 B/s" in done.text, done
    done = until(lambda: tools.run(*words, "--verify"),
                 lambda d: d.text.count("is completed.") == 2)
    assert "Clearing broker-level throttles" in done.text, done
    assert "throttled" not in describe(tools, moved).text
    assert "No partition reassignments found." in \
        tools.run("kafka-reassign-partitions", "--list").text
    after = replicas(tools, moved)
    assert after[0][1] == "3,2" and sorted(after[0][2]) == sorted("3,2")
    assert after[1] == (3, "3", "3")
    ends = tools.run("kafka-get-offsets", "--topic", moved).lines
    assert sum(int(line.split(":")[2]) for line in ends) == 500


def test_throttled_move_takes_its_time_and_the_throttle_goes_with_it(tools, topic, json_file,
                                                                     until, is_kafka):
    """Moves 3 MB at 1 MB/s. Kafka's quota allows an initial burst, so only Millrace is timed."""
    moved = f"{topic}-throttled"
    assert tools.run("kafka-topics", "--create", "--topic", moved, "--replica-assignment",
                     "1").status == 0
    assert produce(tools, moved, 3000, 1000).status == 0
    plan = json_file({"version": 1, "partitions": [
        {"topic": moved, "partition": 0, "replicas": [2]}]})
    words = ("kafka-reassign-partitions", "--reassignment-json-file", plan)
    begun_s = time.monotonic()
    done = tools.run(*words, "--execute", "--throttle", 1_000_000)
    assert done.status == 0 and "throttle limit was set" in done.text, done
    done = until(lambda: tools.run(*words, "--verify"), lambda d: "is completed." in d.text)
    assert is_kafka or time.monotonic() - begun_s > 1.5
    assert "Clearing broker-level throttles" in done.text, done
    assert ".throttled." not in tools.run("kafka-configs", "--describe", "--entity-type", "topics",
                                          "--entity-name", moved).text
    assert replicas(tools, moved)[0] == (2, "2", "2")


def folder_of(tools, broker, partition):
    """Returns (the broker's log folder that has the partition, its other log folder)."""
    done = tools.run("kafka-log-dirs", "--describe", "--broker-list", broker)
    folders = {folder["logDir"]: {p["partition"] for p in folder["partitions"]}
               for folder in json.loads(done.lines[-1])["brokers"][0]["logDirs"]}
    (home,) = [folder for folder, found in folders.items() if partition in found]
    (other,) = set(folders) - {home}
    return home, other


def test_replicas_move_between_the_log_folders_of_a_broker(tools, topic, json_file, until,
                                                           is_kafka):
    """Places an existing replica, and a new replica that is copied from another broker."""
    if is_kafka:
        pytest.skip("its nodes have one log folder each")
    moved = f"{topic}-between"
    assert tools.run("kafka-topics", "--create", "--topic", moved, "--replica-assignment",
                     "1").status == 0
    assert produce(tools, moved, 500).status == 0
    _, other = folder_of(tools, 1, f"{moved}-0")
    _, second = folder_of(tools, 2, f"{topic}-0")
    plan = json_file({"version": 1, "partitions": [
        {"topic": moved, "partition": 0, "replicas": [1, 2], "log_dirs": [other, second]}]})
    words = ("kafka-reassign-partitions", "--reassignment-json-file", plan)
    done = tools.run(*words, "--execute")
    assert done.status == 0 and "Successfully started" in done.text, done
    until(lambda: tools.run(*words, "--verify"),
          lambda d: d.text.count("completed successfully") + d.text.count("is completed.") == 3)
    assert folder_of(tools, 1, f"{moved}-0")[0] == other
    assert folder_of(tools, 2, f"{moved}-0")[0] == second
    ends = tools.run("kafka-get-offsets", "--topic", moved).lines
    assert sum(int(line.split(":")[2]) for line in ends) == 500


def test_refused_moves_say_why(tools, topic, json_file):
    plan = json_file({"version": 1, "partitions": [
        {"topic": topic, "partition": 0, "replicas": [1, 9]}]})
    done = tools.run("kafka-reassign-partitions", "--reassignment-json-file", plan, "--execute")
    assert done.status == 1 and "9" in done.text, done
    before = replicas(tools, topic)
    plan = json_file({"version": 1, "partitions": [
        {"topic": topic, "partition": 0, "replicas": [1, 2, 3]}]})
    done = tools.run("kafka-reassign-partitions", "--reassignment-json-file", plan, "--cancel")
    assert "None of the specified partition reassignments are active." in done.text, done
    assert replicas(tools, topic) == before


def test_a_proposed_plan(tools, topic, json_file):
    plan = json_file({"version": 1, "topics": [{"topic": topic}]})
    done = tools.run("kafka-reassign-partitions", "--topics-to-move-json-file", plan,
                     "--broker-list", "1,2,3", "--generate")
    assert done.status == 0 and "Proposed partition reassignment" in done.text, done


def test_preferred_leaders_come_back_by_election(tools, cluster, topic, until):
    (ours,) = [p for p, (leader, _, _) in replicas(tools, topic).items() if leader == 3]
    elect = ("kafka-leader-election", "--election-type", "preferred")
    done = tools.run(*elect, "--topic", topic, "--partition", ours)
    assert done.status == 0 and "already elected" in done.text, done
    cluster.run("stop", 3)
    until(lambda: describe(tools, topic), lambda d: "Leader: 3" not in d.text)
    done = tools.run(*elect, "--topic", topic, "--partition", ours)
    assert done.status == 1 and "PreferredLeaderNotAvailableException" in done.text, done
    cluster.run("start", 3)
    until(lambda: replicas(tools, topic), lambda r: all(len(p[2]) == 5 for p in r.values()))
    done = tools.run(*elect, "--topic", topic, "--partition", ours)
    assert done.status == 0 and "Successfully completed leader election" in done.text, done
    assert replicas(tools, topic)[ours][0] == 3
    done = tools.run(*elect, "--topic", topic, "--partition", 77)
    assert done.status == 1 and "UnknownTopicOrPartitionException" in done.text, done


def test_the_manuals_election_brings_back_a_lost_partition(tools, cluster, is_kafka, until):
    if is_kafka:
        pytest.skip("Kafka leads with an empty log at once")
    line = re.search(r"`(kafka-leader-election) (.*?)`", (ROOT / "docs/recovery.md").read_text())
    words = [*line[2].split(), "--topic", "alone", "--partition", 0]
    done = tools.run("kafka-topics", "--create", "--topic", "alone", "--replica-assignment", 3)
    assert done.status == 0 and produce(tools, "alone", 10).status == 0, done
    cluster.run("stop", 3)
    folder, = cluster.folder.glob("node-3/*/alone-0")
    shutil.rmtree(folder)
    cluster.run("start", 3)
    assert "Leader: none" in describe(tools, "alone").text
    done = until(lambda: tools.run(line[1], *words), lambda d: d.status == 0)
    assert "Successfully completed leader election (UNCLEAN)" in done.text, done
    assert produce(tools, "alone", 10).status == 0


def test_the_quorum_is_described(tools):
    done = tools.run("kafka-metadata-quorum", "describe", "--status")
    assert done.status == 0, done
    leader = re.search(r"LeaderId:\s+(\d)", done.text)[1]
    voters = re.search(r"CurrentVoters:\s+(.*)", done.text)[1]
    assert sorted(re.findall(r'"id": (\d)', voters)) == ["1", "2", "3"]
    done = tools.run("kafka-metadata-quorum", "describe", "--replication")
    assert done.status == 0 and len(done.lines) == 4, done
    assert re.search(rf"^{leader}\s.*Leader", done.text, re.M)
    assert done.text.count("Follower") == 2


def test_features(tools):
    done = tools.run("kafka-features", "describe")
    assert done.status == 0, done
    assert re.search(r"metadata.version .*FinalizedVersionLevel: 4\.", done.text)
    assert re.search(r"millrace.version .*FinalizedVersionLevel: \d", done.text)
    done = tools.run("kafka-features", "upgrade", "--feature", "no.such=1")
    assert done.status == 1 and "no.such" in done.text, done
    done = tools.run("kafka-features", "upgrade", "--feature", "metadata.version=999")
    assert done.status == 1, done


def test_the_cluster_itself(tools, is_kafka):
    done = tools.run("kafka-cluster", "cluster-id")
    assert re.fullmatch(r"Cluster ID: \S{22}", done.text.strip()), done
    done = tools.run("kafka-cluster", "list-endpoints")
    assert done.status == 0 and done.text.count("broker") >= 3, done
    done = tools.run("kafka-cluster", "unregister", "--id", 77)
    assert done.status == 1 and "BrokerIdNotRegisteredException" in done.text, done
    done = tools.run("kafka-broker-api-versions")
    assert done.status == 0 and done.text.count(" isFenced: false) -> (") == 3, done
    for served in ("Produce(0): 0 to 13", "Fetch(1): 4 to 18", "CreatePartitions(37): 0 to 3",
                   "IncrementalAlterConfigs(44): 0 to 1", "DescribeTopicPartitions(75): 0"):
        assert done.text.count(served) == 3, served


def test_acls_are_switched_off(tools):
    done = tools.run("kafka-acls", "--list")
    assert done.status == 1 and "SecurityDisabledException" in done.text, done
    done = tools.run("kafka-acls", "--add", "--allow-principal", "User:a", "--operation", "Read",
                     "--topic", "t")
    assert done.status == 1 and "SecurityDisabledException" in done.text, done
