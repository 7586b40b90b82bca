"""A cluster changes while it is backed up."""
import json
import shutil
import subprocess

from commands import run_at
from millrace_cluster import until
from model import MODEL, ROOT
from simulated import OPERATOR_HOST

VAULT = ROOT / "vault"


def run(cluster, *words):
    done = run_at(cluster.address(1), *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def keys(cluster, topic):
    return run(cluster, "consume", topic, "--exit", "--format", "%o:%k\n").split()


def test_a_backup_does_not_join_the_logs_before_and_after_an_unclean_election(cluster):
    cluster.create_on("t", [2, 3], min_insync_replicas="1", unclean_leader_election_enable="true")
    cluster.write("t", [b"x"], keys=[b"common"])
    cluster.stop(3)
    for _ in range(20):
        cluster.write("t", [bytes(900_000)], keys=[b"old"])
    link = MODEL.links[2][OPERATOR_HOST]
    link.bytes_per_s, before = 2_000_000, link.bytes
    backup = subprocess.Popen([cluster.binary, "backup", "create", VAULT, "-b", cluster.address(1)],
                              text=True)
    until(lambda: link.bytes - before > 10_000_000)  # in its second fetch
    backup.pause(True)
    cluster.kill(2)
    cluster.start(3)
    cluster.await_leader("t", other_than=2)
    for _ in range(30):
        cluster.write("t", [b"y"], keys=[b"new"])
    backup.pause(False)
    said = backup.communicate()
    assert backup.returncode == 0, said
    run(cluster, "topic", "restore", "t", VAULT, "--as", "back", "--replicas", 1)
    assert keys(cluster, "back") == ["0:common", *(f"{i}:new" for i in range(1, 31))]


def test_a_log_whose_leader_epochs_do_not_ascend_is_backed_up(make_cluster):
    """Topic `t` gets the segment of a topic with a higher epoch. It takes several fetches."""
    cluster = make_cluster(1)
    cluster.create_on("old", [1])
    for _ in range(5):
        cluster.stop(1)
        cluster.start(1)
    for _ in range(20):
        cluster.write("old", [bytes(900_000)], keys=[b"old"])
    cluster.create_on("t", [1])
    cluster.stop(1)
    for segment in cluster.data(1).glob("old-0/*.log"):
        shutil.copy(segment, cluster.data(1) / "t-0")
    cluster.start(1)
    cluster.write("t", [b"y"], keys=[b"new"])
    run(cluster, "backup", "create", VAULT)
    run(cluster, "topic", "restore", "t", VAULT, "--as", "back")
    assert keys(cluster, "back") == [*(f"{i}:old" for i in range(20)), "20:new"]


def test_a_topic_that_was_moving_comes_back_with_the_replicas_of_its_target(make_cluster):
    cluster, plan = make_cluster(4), ROOT / "plan.json"
    cluster.create_on("t", [1, 2, 3])
    cluster.write("t", [b"x"], keys=[b"k"])
    cluster.stop(4)
    plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0,
                                                "replicas": [1, 2, 4]}]}))
    run(cluster, "move", "start", "--plan", plan, "--yes")
    run(cluster, "backup", "create", VAULT)
    cluster.start(4)
    run(cluster, "topic", "restore", "t", VAULT, "--as", "back")
    assert len(cluster.partition("back").replicas) == 3
