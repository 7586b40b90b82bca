"""Backups on bad nights: busy clusters, damaged files, interrupted runs, and mixed-up restores."""
import contextlib
import json
import re
import shutil
import subprocess
import threading
import time

from backups import BINARY, lose_everything, millrace
from commands import set_topic
from load import read_messages
from millrace_cluster import until
from raw import api, groups, records
from test_one_backup import come_back, content, create, said
from test_restore_points import committed, run, transactional, values_of
from tiers import Tier, tier_settings


def listed(url):
    return [json.loads(line) for line in run("backup", "list", url, "--json").stdout.splitlines()]


def states(url):
    return [row["state"] for row in listed(url)]


def files(url, ending):
    """The oldest first."""
    return sorted(url.glob(f"**/*{ending}"),
                  key=lambda file: [int(n, 16) for n in file.name.split("-")[2:5:2]])


def flip(file, at=100):
    data = bytearray(file.read_bytes())
    data[at] ^= 1
    file.write_bytes(data)


def fill(cluster, topic, count, **more):
    return Tier(cluster, None).fill(topic, count, **more)


@contextlib.contextmanager
def meanwhile(step):
    """Calls step(number) again and again."""
    ends, steps = threading.Event(), []

    def work():
        while not ends.is_set():
            steps.append(step(len(steps)))

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        until(lambda: steps, what="the first step")
        yield
        assert thread.is_alive()
    finally:
        ends.set()
        thread.join()


def test_purges_and_new_topics_stop_no_backup(make_cluster, tmp_path):
    """One topic deletes each record as soon as its group has it. No round is so quick."""
    cluster, url = make_cluster(1), tmp_path / "backup"
    cluster.create_topic("idle", partitions=600, replicas=1)
    cluster.create_topic("shuffle", replicas=1)
    with cluster.connect(1) as conn, cluster.connect(1) as other:
        for partition in range(100):
            assert api.produce(conn, "idle", records.batch([b"x"]), partition=partition).error == 0

        def purge(number):
            assert api.produce(conn, "shuffle", records.batch([b"x"])).error == 0
            groups.offset_commit(conn, "app", "shuffle", number + 1)
            assert api.delete_records(conn, "shuffle", number + 1) == (number + 1, 0)

        def add_topic(number):
            api.create_topics(other, [api.topic_spec(f"new-{number}")])
            time.sleep(0.1)

        with meanwhile(purge), meanwhile(add_topic):
            assert [create(cluster, url)["state"] for _ in range(10)] == ["whole"] * 10
    come_back(cluster, url)
    assert values_of(cluster, "idle", 100) == [[b"x"]] * 100
    assert Tier(cluster, None).offset("shuffle", -2).offset <= committed(cluster, "app", "shuffle")


def test_a_partition_without_a_leader_costs_only_itself(make_cluster, tmp_path):
    cluster, url = make_cluster(3), tmp_path / "backup"
    with cluster.connect(1) as conn:
        api.create_topics(conn, [api.topic_spec("alone", -1, -1, assignments=[(0, [3])])])
    cluster.await_leader("alone")
    alone, values = fill(cluster, "alone", 5), fill(cluster, cluster.create_topic("t"), 5)
    create(cluster, url), create(cluster, url)
    fill(cluster, "alone", 10)
    cluster.stop(3)
    values += fill(cluster, "t", 10)
    for keep in 2, 1:
        assert "alone-0 had no leader" in said("backup", "create", url, "--keep", keep,
                                               "-b", cluster.address(1), status=1)
        assert states(url) == ["whole"] * keep + ["incomplete"]
    assert "alone-0 had no leader" in said("backup", "verify", url, status=1)
    restore = url, "--as", "again", "-r", 1, "-b", cluster.address(1)
    assert "--accept incomplete" in said("topic", "restore", "alone", *restore, status=1)
    said("topic", "restore", "t", *restore)
    assert "--accept incomplete" in millrace("restore", cluster, 1, url, "--dry-run", status=1)
    come_back(cluster, url, "--accept", "incomplete")
    assert values_of(cluster, "t") == [values] and values_of(cluster, "alone") == [alone]


def test_a_bad_bit_costs_only_its_own_records_and_no_later_night(make_cluster, tmp_path):
    cluster, url, copy = make_cluster(1), tmp_path / "backup", tmp_path / "copy"
    first = fill(cluster, cluster.create_topic("t", replicas=1), 5)
    producer = transactional(cluster, "shop")

    def write(value):
        producer.begin_transaction()
        producer.produce("t", value)
        assert producer.flush(30) == 0

    write("aborted")
    create(cluster, url)
    producer.abort_transaction(30)
    lost = fill(cluster, "t", 10)
    until(lambda: Tier(cluster, None).offset("t", -1).offset == 17, what="the marker")
    create(cluster, url)
    write("committed")
    producer.commit_transaction(30)
    until(lambda: Tier(cluster, None).offset("t", -1).offset == 19, what="the marker")
    create(cluster, url)
    flip(files(url, ".tail")[1])
    shutil.copytree(url, copy)
    assert create(cluster, url)["copied_bytes"] > 15000
    flip(files(url, ".point")[-1])
    create_again = "backup", "create", url, "-b", cluster.bootstrap()
    assert "does not build on that one" in said(*create_again)
    said("topic", "restore", "t", url, "--as", "whole", "-b", cluster.bootstrap())
    assert values_of(cluster, "whole") == [[*first, *lost, b"committed"]]

    assert "--accept damaged" in said("backup", "verify", copy, status=1)
    said("topic", "restore", "t", copy, "--accept=damaged", "--as", "u", "-b", cluster.bootstrap())
    assert values_of(cluster, "u") == [[*first, b"committed"]]
    assert "t-0 gives up the offsets 6 to 16" in come_back(cluster, copy, "--accept", "damaged")
    assert values_of(cluster, "t") == [[*first, b"committed"]]
    assert content(cluster, "t")[-1][0] == 17


def test_a_copy_without_empty_folders_is_a_backup(make_cluster, tmp_path):
    cluster, url = make_cluster(1), tmp_path / "backup"
    values = fill(cluster, cluster.create_topic("t", replicas=1), 5)
    create(cluster, url)
    (url / "incoming").rmdir()
    come_back(cluster, url)
    assert values_of(cluster, "t") == [values]
    assert create(cluster, url)["copied_bytes"] == 0


def test_a_list_needs_no_folder_to_write_in(make_cluster, tmp_path, monkeypatch):
    url = tmp_path / "backup"
    made = create(make_cluster(1), url)
    with monkeypatch.context() as patch:
        patch.setenv("TMPDIR", str(tmp_path / "none"))
        assert made["time"] in said("backup", "list", url)
        assert states(url) == [None]


def test_two_restores_of_one_backup_give_out_other_producer_ids(make_cluster, tmp_path):
    cluster, ids = make_cluster(1), set()
    create(cluster, tmp_path / "backup")
    for _ in range(2):
        come_back(cluster, tmp_path / "backup")
        with cluster.connect(1) as conn:
            ids.add(api.init_producer_id(conn).id)
    assert len(ids) == 2


def test_an_interrupted_run_is_continued_and_leaves_nothing(make_cluster, tmp_path):
    """A run that is killed before its end has written some tails, and no point."""
    cluster, url = make_cluster(1), tmp_path / "backup"
    values = {name: fill(cluster, cluster.create_topic(name, replicas=1), 300) for name in "abc"}
    create(cluster, url)
    for count in 305, 310:
        for name in "abc":
            values[name] += fill(cluster, name, count)
        create(cluster, url)
        files(url, ".point")[-1].unlink()
    flip(next(file for file in files(url, ".tail") if values["b"][300] in file.read_bytes()))
    assert "an unfinished backup" in said("backup", "list", url)
    made = create(cluster, url)
    assert 615_000 < made["copied_bytes"] < 640_000
    assert sum(file.stat().st_size for file in files(url, ".tail")) < made["bytes"] + 5000
    come_back(cluster, url)
    assert {name: values_of(cluster, name)[0] for name in "abc"} == values


def test_old_backups_go_before_the_new_one_needs_their_room(make_cluster, tmp_path):
    cluster, url = make_cluster(1), tmp_path / "backup"
    fill(cluster, cluster.create_topic("t", replicas=1), 5)
    times = [create(cluster, url, "--full")["time"] for _ in range(4)]
    assert "would delete" in said("backup", "prune", url, "--keep", 1, "--dry-run")
    said("backup", "prune", url, "--keep", 3)
    assert [row["time"] for row in listed(url)] == times[1:]
    assert times[-1] in said("backup", "verify", url, "--at", times[-1][:19])
    (url / "incoming").rmdir()
    (url / "incoming").write_text("nothing can be written")
    fill(cluster, "t", 10)
    said("backup", "create", url, "--keep", 1, "-b", cluster.bootstrap(), status=1)
    assert states(url) == ["whole"] and len(files(url, ".tail")) == 1
    files(url, ".tail")[0].unlink()
    assert states(url) == ["damaged"]


def test_the_backup_of_an_empty_cluster_hides_no_real_one(make_cluster, tmp_path):
    cluster, url = make_cluster(1), tmp_path / "backup"
    values = fill(cluster, cluster.create_topic("t", replicas=1), 5)
    create(cluster, url)
    real, = listed(url)
    lose_everything(cluster)
    cluster.start(1)
    create(cluster, url, "--keep", 1)
    assert sorted(row["partitions"] for row in listed(url)) == [0, 1]
    told = said("backup", "verify", url, status=1)
    assert re.search(f"--cluster {real['cluster']} .* 1 partitions", told)

    lose_everything(cluster)
    cluster.start(1, env={"KAFKA_CLUSTER_ID": real["cluster"]})
    cluster.create_topic("t", replicas=1)
    for number in range(30):  # its metadata gets ahead of the backup's
        set_topic(cluster.bootstrap(), "t", "segment.ms", str(10**8 + number))
    nightly = "backup", "create", url, "--keep", 1, "-b", cluster.bootstrap()
    assert "started empty" in said(*nightly, status=1)
    assert f"{real['time']} stays" in said(*nightly, "--full")
    assert "another history" in said("backup", "verify", url, "--cluster", real["cluster"])
    come_back(cluster, url, "--at", real["time"], "--cluster", real["cluster"])
    assert values_of(cluster, "t") == [values]
    said("backup", "prune", url, "--delete", real["time"], "--cluster", real["cluster"])
    assert real["time"] not in said("backup", "list", url)


def test_a_node_from_another_backup_does_not_join(make_cluster, tmp_path):
    cluster, url = make_cluster(3), tmp_path / "backup"
    earlier = cluster.create_topic("t") and create(cluster, url)["time"]
    values = fill(cluster, "t", 5)
    create(cluster, url)
    lose_everything(cluster)
    words = url, "--nodes", "1,2"
    millrace("restore", cluster, 1, *words)
    millrace("restore", cluster, 2, *words, "--at", earlier)
    cluster.start(1)
    cluster.start_only(2)
    cluster.wanted_down.add(2)
    until(lambda: f"backup={earlier}" in cluster.log(2) and cluster.state(2) != "running",
          what="the refusal")
    lose_everything(cluster)
    for node in 1, 2:
        millrace("restore", cluster, node, *words)
    cluster.start(1)
    cluster.up_again()
    cluster.await_isr("t", 3)
    assert values_of(cluster, "t") == [values]


def test_a_node_that_was_not_restored_leads_nothing_until_it_is(make_cluster, tmp_path):
    cluster, url = make_cluster(3), tmp_path / "backup"
    with cluster.connect(1) as conn:
        api.create_topics(conn, [api.topic_spec("t", -1, -1, assignments=[(0, [2, 1, 3])])])
    cluster.await_leader("t")
    values = fill(cluster, "t", 5)
    create(cluster, url)
    lose_everything(cluster)
    millrace("restore", cluster, 1, url, "--nodes", "1,2")
    cluster.start(1)
    cluster.up_again()
    until(lambda: "in a log folder that is gone topic=t" in cluster.log(2), what="the complaint")
    assert "neither read nor written: t" in said("doctor", "-b", cluster.address(1), status=1)
    cluster.stop(2)
    shutil.rmtree(cluster.data(2))
    millrace("restore", cluster, 2, url, "--nodes", "1,2")
    cluster.start(2)
    cluster.await_isr("t", 3)
    assert values_of(cluster, "t") == [values]


def test_half_a_topic_says_so_and_is_not_restored_again(make_cluster, tmp_path):
    cluster, url = make_cluster(3), tmp_path / "backup"
    values = fill(cluster, cluster.create_topic("t", delete_topic_enable="false"), 5)
    create(cluster, url)
    cluster.stop(3)
    here = "-b", cluster.address(1)
    set_topic(cluster.address(1), "t", "delete.topic.enable", "true")
    said("topic", "delete", "t", "--yes", *here)
    restore = "topic", "restore", "t", url, *here
    with subprocess.Popen([BINARY, *restore, "-c", "min.insync.replicas=3"]) as stuck:
        try:
            until(lambda: cluster.seen_by(1, "t"), what="the topic")
        finally:
            stuck.kill()
    assert "has not finished, so records are missing: t" in said("doctor", *here, status=1)
    assert "only half restored" in said("backup", "create", url, "--keep", 1, *here, status=1)
    said("topic", "delete", "t", "--yes", *here)
    assert "Looking further back" in said(*restore)
    assert values_of(cluster, "t") == [values] and "has not fin" not in run("doctor", *here).stdout
    assert "delete.topic.enable" in said("topic", "delete", "t", "--yes", *here, status=1)


def test_a_topic_is_not_begun_by_a_user_who_cannot_finish_it(make_cluster, tmp_path):
    cluster = make_cluster(1, allow_everyone_if_no_acl_found="true", authorizer_class_name=(
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
    fill(cluster, cluster.create_topic("t", replicas=1), 5)
    create(cluster, tmp_path / "backup")
    here = "-b", cluster.bootstrap()
    said("acl", "allow", "ANONYMOUS", "create,write,describe", "-t", "u", *here)
    said("topic", "restore", "t", tmp_path / "backup", "--as", "u", *here, status=4)
    assert not cluster.seen_by(1, "u")


def test_a_damaged_object_of_the_tier_loses_against_the_backup(make_cluster, tmp_path):
    cluster, url = make_cluster(1, **tier_settings(tmp_path / "store")), tmp_path / "backup"
    tier = Tier(cluster, tmp_path / "store")
    values = tier.fill(tier.create_topic("t", replicas=1), 50)
    tier.await_only_in_store("t", 50)
    create(cluster, url)
    flip(tier.keys("t")[0])
    trusting = millrace("restore", cluster, 1, url, "--dry-run", "--accept", "unchecked-store")
    assert "0.0 MB" in trusting and "0.1 MB" in come_back(cluster, url)
    assert values_of(cluster, "t") == [values]


def start_of(cluster, topic):
    return Tier(cluster, None).offset(topic, -2).offset


def await_retention(cluster, name):
    """Waits until a whole run of retention has passed."""
    topic = cluster.create_topic(name, replicas=1, retention_ms="1")
    for end in 5, 10:
        fill(cluster, topic, 5)
        until(lambda end=end: start_of(cluster, topic) == end, what="retention")


def test_restored_records_get_their_whole_retention_again(make_cluster, tmp_path):
    cluster, url = make_cluster(1, log_retention_check_interval_ms=3600000), tmp_path / "backup"
    at = "-b", cluster.bootstrap()
    for topic in "old", "kept", "deleted":
        cluster.create_topic(topic, replicas=1, retention_ms="3600000")
        values = fill(cluster, topic, 10, first_ms=records.now_ms() - 7200000)
    create(cluster, url)
    millrace("backup", cluster, 1, tmp_path / "of-node")
    said("topic", "delete", "deleted", "--yes", *at)
    cluster.stop(1)
    cluster.settings["log.retention.check.interval.ms"] = 50
    cluster.up_again()

    said("topic", "undelete", "deleted", *at)
    told = said("topic", "restore", "old", url, "--as", "copy", *at)
    await_retention(cluster, "witness")
    assert start_of(cluster, "old") == 10
    assert values_of(cluster, "copy") == values_of(cluster, "deleted") == [values]
    assert "counts from the restore" in told

    come_back(cluster, tmp_path / "of-node")
    await_retention(cluster, "witness")
    assert values_of(cluster, "old") == [values]

    assert "no topic odl" in millrace("restore", cluster, 1, url, "--dry-run",
                                      "--keep-records", "odl", status=1)
    assert "counts from the restore" in come_back(cluster, url, "--keep-records", "kept")
    await_retention(cluster, "witness")
    assert values_of(cluster, "old") == [values]
    assert "because it was restored" in run("why", "topic", "old", *at).stdout
    assert "retention.ms  -1" in said("topic", "describe", "kept", *at)
    said("topic", "set", "old", "retention.ms=100", *at)
    said("topic", "set", "deleted", "retention.from.ms=0", *at)
    until(lambda: start_of(cluster, "old") == start_of(cluster, "deleted") == 10)


def test_a_restored_broker_may_have_the_id_of_a_drained_one(make_cluster, tmp_path):
    lost, url = make_cluster(3), tmp_path / "backup"
    values = fill(lost, lost.create_topic("t", replicas=1), 5)
    for words in ("voters", "1"), ("drain", "1"):
        done = run("cluster", *words, "-b", lost.address(2))
        assert done.returncode == 0, done.stderr
    lost.stop(1)
    create(lost, url)
    lose_everything(lost)
    one = make_cluster(1)
    come_back(one, url, "--brokers", 1)
    assert values_of(one, "t") == [values]
    made = run("topic", "create", "new", "--replicas", "1", "-b", one.bootstrap())
    assert made.returncode == 0, made.stderr


def test_fewer_or_other_brokers_serve_at_once(make_cluster, tmp_path):
    lost, url = make_cluster(3), tmp_path / "backup"
    values = fill(lost, lost.create_topic("t", min_insync_replicas="2"), 5)
    lost.create_topic("spread", partitions=3, replicas=1)
    with lost.connect(lost.coordinator("billing")) as conn:
        groups.offset_commit(conn, "billing", "t", 3)
    create(lost, url)
    lose_everything(lost)
    one = make_cluster(1)
    assert "needs the brokers 1 2 3." in millrace("restore", one, 1, url, "--dry-run")
    assert "fewer replicas: 1." in come_back(one, url, "--brokers", 1)
    until(lambda: run("doctor", "-b", one.bootstrap()).returncode == 0, what="a content doctor")
    values += fill(one, "t", 10)
    assert values_of(one, "t") == [values] and committed(one, "billing", "t") == 3
    assert [list(p.replicas) for p in one.seen_by(1, "spread").values()] == [[1]] * 3

    create(one, url)
    lose_everything(lost)
    assert "--brokers" in millrace("restore", lost, 2, url, status=1)
    assert "not one of" in millrace("restore", lost, 2, url, "--accept", "all", status=1)
    assert "Use --accept newer-records" in millrace("restore", lost, 2, url, "--accept-loss",
                                                    status=1)
    millrace("restore", lost, 2, url, "--brokers", "2,3")
    for node in 2, 3:
        lost.start(node)
    assert [m.value() for m in read_messages(lost.address(2), "t", 1)] == values
    assert list(lost.partition("t", node=2).replicas) == [2]
