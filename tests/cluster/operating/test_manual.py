"""The procedures of the manual work as they are written. The commands come from the pages."""
import shutil

import manual
from backups import lose_everything
from commands import await_voters
from load import Load, check_history, read_all, read_messages
from millrace_cluster import until
from raw import api


def loaded(cluster, topic, replicas=3):
    with Load(cluster.bootstrap(), cluster.create_topic(topic, 3, replicas), 3) as load:
        load.await_acks()
    cluster.await_isr(topic, replicas)
    assert not load.failures
    return load.acks


def values(cluster, topic):
    return [m.value() for m in read_messages(cluster.bootstrap(), topic, 1, reset="earliest")]


def test_making_backups_and_restoring_a_cluster(cluster, tmp_path):
    acks = loaded(cluster, "orders", replicas=2)
    (monday, tuesday), = manual.blocks("backup.md", "Backups of single nodes")
    (verify,), *_ = manual.blocks("backup.md", "Checking a node's backup")
    (restore,), = manual.blocks("backup.md", "Restoring from the backups of nodes")
    words = {node: {"/backup/": f"{tmp_path}/{node}/"} for node in (1, 2, 3)}
    for command in monday, tuesday, verify:
        for node in 1, 2, 3:
            manual.run(command, cluster, node, words[node])
    lose_everything(cluster)
    for node in 1, 2, 3:
        shutil.rmtree(tmp_path / f"{node}/monday")
        for other in 1, 2, 3:
            shutil.copy(tmp_path / f"{other}/tuesday/metadata.sqlite",
                        cluster.dir / f"node-{node}/{other}.sqlite")
        manual.run(restore, cluster, node, words[node])
    cluster.start(1)
    cluster.up_again()
    cluster.await_isr("orders", 2)
    check_history(acks, read_all(cluster.bootstrap(), "orders", 3))


def test_most_voters_lost_for_good(cluster):
    acks = loaded(cluster, "orders")
    (stop, restore, start), = manual.blocks("recovery.md", "Most voters are lost")
    for node in 1, 3:
        cluster.kill(node)
    shutil.rmtree(cluster.data(1))
    for command in stop, restore, start:
        manual.run(command, cluster, 2)
    for file in (cluster.data(3) / "quorum/raft").iterdir():  # a remaining node keeps its records
        file.unlink()
    cluster.up_again()
    cluster.await_isr("orders", 3)
    await_voters(cluster, 3)
    check_history(acks, read_all(cluster.bootstrap(), "orders", 3))


def test_restoring_a_snapshot_and_putting_a_stray_back(cluster):
    (snapshot, restore), = manual.blocks("recovery.md", "From a snapshot")
    (put_back,), *_ = manual.blocks("recovery.md", "Putting a stray folder back")
    cluster.write(cluster.create_topic("older"), [b"first"])
    manual.run(snapshot, cluster, 1)
    cluster.create_topic("orders")
    for value in b"text", bytes(range(256)):
        cluster.write("orders", [value])
    for node in 1, 2, 3:
        cluster.kill(node)
        shutil.rmtree(cluster.data(node) / "quorum")
    manual.run(restore, cluster, 1)
    cluster.start(1)
    cluster.up_again()
    cluster.await_isr("older", 3)
    assert values(cluster, "older") == [b"first"]

    stray, = until(lambda: list(cluster.data(2).glob("orders-0.*-stray")))
    cluster.create_topic("orders")
    said = manual.run(put_back, cluster, 2, {"orders-0.ID-stray": stray.name})
    assert "printed 2 records, from offset 0 to 1" in said
    cluster.kill(cluster.leader("orders"))
    cluster.await_isr("orders", 2)
    assert values(cluster, "orders") == [b"text", bytes(range(256))]


def test_removing_a_broker_and_changing_the_voters(cluster):
    acks = loaded(cluster, "orders", replicas=2)
    (status,), = manual.blocks("operations.md", "Checking the cluster")
    (voters,), = manual.blocks("operations.md", "Voters")
    (drain,), = manual.blocks("operations.md", "Removing a broker")
    (move,), = manual.blocks("operations.md", "Moving replicas by hand")
    where = {"broker1:9092": cluster.address(1)}
    manual.run(move, cluster, 1, {**where, "--wait": "--wait --yes"})
    manual.run(voters, cluster, 1, {**where, " 5 ": " 1 "})
    await_voters(cluster, 1)
    manual.run(drain, cluster, 1, {**where, "ID": 3})
    until(lambda: cluster.active(1) == {1, 2}, 60, "the end of the drain")
    cluster.stop(3)
    cluster.await_isr("orders", 2)
    manual.run(status, cluster, 1, where)
    check_history(acks, read_all(cluster.bootstrap(), "orders", 3))


def test_snapshot_from_before_the_first_producer_gives_out_no_id_again(make_cluster):
    cluster = make_cluster(1)
    (snapshot, restore), = manual.blocks("recovery.md", "From a snapshot")

    def producer_id():
        with cluster.connect(1) as conn:
            found = api.init_producer_id(conn, 4, None, 60000)
        return found.error == 0 and found

    manual.run(snapshot, cluster, 1)
    before = until(producer_id).id
    cluster.kill(1)
    shutil.rmtree(cluster.data(1) / "quorum")
    manual.run(restore, cluster, 1)
    cluster.start(1)
    assert until(producer_id).id > before


def test_copying_a_replica_anew_and_comparing_the_replicas(cluster):
    acks = loaded(cluster, "orders")
    commands, = manual.blocks("operations.md", "Verifying replicas")
    node = cluster.leader("orders")
    cluster.stop(node)
    shutil.move(cluster.data(node) / "orders-0", cluster.dir)
    cluster.start(node)
    cluster.await_isr("orders", 3)
    for command in commands:
        manual.run(command, cluster, node, {"broker1:9092": cluster.address(1)})
    check_history(acks, read_all(cluster.bootstrap(), "orders", 3))


def test_all_nodes_move_to_new_addresses(make_cluster):
    old, new = (make_cluster(3, cluster_id="bWlsbHJhY2UtdGVzdHMtMQ") for _ in range(2))
    acks = loaded(old, "orders")
    lose_everything(new)
    for node in 1, 2, 3:
        old.stop(node)
        shutil.move(old.data(node), new.data(node))
    new.up_again()
    new.await_isr("orders", 3)
    check_history(acks, read_all(new.bootstrap(), "orders", 3))
