"""Restore points undo a mistake, say when they are not good, and have bounds."""
import contextlib
import shutil

import test_restore_points as base
from backups import lose_everything
from commands import set_topic
from load import read_messages
from millrace_cluster import until
from ports import port_block
from raw import api
from test_one_backup import content, said
from test_restore_points import IN_TAILS, KEY, await_point, restore, run, status, values_of
from test_spare import started
from tiers import Tier

make, store = base.make, base.store


def files(store, ending):
    """The oldest first."""
    return sorted(store.path.glob(f"*/points/*{ending}"),
                  key=lambda file: int(file.name.split("-")[4], 16))


def tail_bytes(store):
    return sum(int(file.name.split("-")[6], 16) for file in files(store, ".tail"))


def filled(cluster, topic, count, **configs):
    tier = Tier(cluster, None)
    return tier.fill(tier.create_topic(topic, replicas=1, **IN_TAILS, **configs), count)


def test_an_earlier_point_undoes_a_mistake_and_stands_in_for_a_damaged_one(make, store):
    cluster = make(1, remote_storage_delete_delay_ms=3600000)
    values, other = filled(cluster, "t", 45), filled(cluster, "other", 5)
    await_point(cluster)
    before = status(cluster)["restore_point"]
    said("topic", "delete", "t", "--yes", "-b", cluster.bootstrap())
    other += Tier(cluster, None).fill("other", 5)
    await_point(cluster)
    assert len(files(store, ".point")) > 3
    said("topic", "restore", "t", store.path, "--as", "again", "-b", cluster.bootstrap(),
         "--store-config", cluster.dir / "node-1" / "server.properties")
    assert values_of(cluster, "again") == [values]
    lose_everything(cluster)
    newest = files(store, ".point")[-1]
    newest.write_bytes(newest.read_bytes()[:-8] + bytes(8))
    assert "the one before it" in restore(cluster, store, status=1)
    assert "other comes back" in restore(cluster, store, "--accept=damaged", "--dry-run")
    restore(cluster, store, "--at", before)
    cluster.start(1)
    assert values_of(cluster, "t") == [values] and values_of(cluster, "other") == [other[:5]]


def test_records_that_were_deleted_after_the_point_stay_deleted(make, store):
    cluster = make(1, remote_storage_delete_delay_ms=3600000, remote_storage_object_bytes=1 << 20)
    values = filled(cluster, "t", 10)
    await_point(cluster)
    cluster.pause(1)
    earlier = {file: file.read_bytes() for file in files(store, "")}
    cluster.resume(1)
    with cluster.connect(1) as conn:
        assert api.delete_records(conn, "t", 7) == (7, 0)
    values += Tier(cluster, None).fill("t", 5)
    await_point(cluster)
    lose_everything(cluster)
    for file in files(store, ".point"):
        file.unlink()
    for file, data in earlier.items():
        file.write_bytes(data)
    restore(cluster, store)
    cluster.start(1)
    assert [value for _, _, value, _ in content(cluster, "t")] == values[7:]


def test_a_lost_tail_is_sent_again_or_named(make, store):
    cluster = make(1, remote_storage_delete_delay_ms=3600000)
    values = filled(cluster, "t", 5)
    verify = "tier", "verify", cluster.dir / "node-1" / "server.properties"
    await_point(cluster)
    cluster.pause(1)
    for file in files(store, ".tail"):
        if values[0] in file.read_bytes():
            file.unlink()
    cluster.resume(1)
    until(lambda: tail_bytes(store) > 0, what="the records again")
    cluster.stop(1)
    said(*verify, "--read")
    max(files(store, ".tail"), key=lambda file: file.stat().st_size).unlink()
    assert "lacks records of t-0" in said(*verify, status=1)


def complains(cluster, cause):
    until(lambda: cause in run("tier", "status", "-b", cluster.bootstrap()).stderr, what=cause)
    assert cause in said("doctor", "-b", cluster.bootstrap(), status=1)
    until(lambda: cause in said("events", "-b", cluster.bootstrap()), what="an event")


def test_a_cluster_says_that_its_store_was_taken_over(make, store):
    cluster = make(1, cluster_id="taken", remote_storage_delete_delay_ms=3600000)
    await_point(cluster)
    (store.path / "taken/generations").mkdir()
    store.write("taken/generations/7", b"")
    complains(cluster, "has taken the store over")


def test_two_clusters_with_one_id_keep_their_own_points(make, store):
    twins = {name: make(1, cluster_id="same", remote_storage_restore_key="") for name in "ab"}
    values = {name: filled(cluster, name, 5) for name, cluster in twins.items()}
    for cluster in twins.values():
        cluster.stop(1)
        cluster.settings["remote.storage.restore.key"] = KEY
        with (cluster.dir / "node-1" / "server.properties").open("a") as file:
            file.write(f"remote.storage.restore.key={KEY}\n")
        cluster.start(1)
    for cluster in twins.values():
        complains(cluster, "another cluster with this cluster.id")

    def owners():
        return {int(file.name.split("-")[5], 16) >> 32 for file in files(store, ".point")}

    until(lambda: len(owners()) == 2, what="points of both")
    for cluster in twins.values():
        lose_everything(cluster)
    assert "two clusters" in restore(twins["a"], store, status=1)
    owner, = (owner for owner in owners()
              if "a comes back" in restore(twins["a"], store, "--owner", owner, "--dry-run"))
    restore(twins["a"], store, "--owner", owner)
    twins["a"].start(1)
    assert values_of(twins["a"], "a") == [values["a"]]


def test_a_separate_controller_and_a_broker_are_restored(make, store, tmp_path):
    cluster = make(1)
    values = filled(cluster, "t", 25)
    await_point(cluster)
    lose_everything(cluster)
    port, nodes = port_block(), []
    for node, role, listener in (9, "controller", "CONTROLLER"), (1, "broker", "PLAINTEXT"):
        nodes.append(tmp_path / f"{role}.properties")
        nodes[-1].write_text(
            f"node.id={node}\nprocess.roles={role}\nlog.dirs={tmp_path / role}\n"
            f"listeners={listener}://127.0.0.1:{port + node}"
            + (f",CONTROLLER://127.0.0.1:{port}\n" if role == "broker" else "\n") +
            f"controller.quorum.voters=9@127.0.0.1:{port + 9}\n"
            + "".join(f"{key}={value}\n" for key, value in cluster.settings.items()
                      if key.startswith("remote.")))
        command = "restore", nodes[-1], store.settings["remote_storage_url"]
        assert "--nodes CONTROLLER,BROKER" in said(*command, status=1)
        said(*command, "--nodes", "9,1")
    with contextlib.ExitStack() as running:
        for file in nodes:
            running.enter_context(started("server", file))
        address = f"127.0.0.1:{port + 1}"
        until(lambda: run("topic", "describe", "t", "-b", address).returncode == 0, 60)
        assert [m.value() for m in read_messages(address, "t", 1, 20)] == values


def test_tails_leave_old_records_to_the_uploads_and_obey_their_limit(make, store):
    cluster = make(1, remote_log_manager_copy_max_bytes_per_second=1)
    tier = Tier(cluster, store.path)
    tier.fill(cluster.create_topic("old", replicas=1), 3000)
    set_topic(cluster.bootstrap(), "old", "remote.storage.enable", "true")
    filled(cluster, "new", 100)

    def await_tails():
        """Each change of the metadata is followed by a tail."""
        for number in range(3):
            known = set(files(store, ".tail"))
            set_topic(cluster.bootstrap(), "new", "segment.ms", str(10**8 + number))
            until(lambda: set(files(store, ".tail")) - known, what="a tail")

    await_tails()
    assert tail_bytes(store) < 10000
    cluster.stop(1)
    shutil.rmtree(files(store, ".tail")[0].parent)
    cluster.start(1, env={"KAFKA_REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND": str(2**63 - 1),
                          "KAFKA_REMOTE_STORAGE_DELETE_DELAY_MS": "3600000"})
    await_point(cluster)
    assert tail_bytes(store) < 1500000


def test_a_waiting_record_does_not_keep_the_tails_of_others(make, store):
    cluster = make(1, remote_storage_object_bytes=1 << 20)
    values = filled(cluster, "quiet", 5, remote_copy_lag_ms="86400000")
    filled(cluster, "gone", 200)
    await_point(cluster)
    said("topic", "delete", "gone", "--yes", "-b", cluster.bootstrap())
    until(lambda: tail_bytes(store) < 20000, what="the deletion of its tails")
    lose_everything(cluster)
    restore(cluster, store)
    cluster.start(1)
    assert values_of(cluster, "quiet") == [values]
