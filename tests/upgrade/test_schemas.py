"""The schema registry in a cluster that an earlier release has formed."""
from backups import lose_everything, millrace
from registries import Registry, avro, with_registry
from releases import RELEASES, THIRD, output, server

FOURTH = RELEASES[-4]


def test_the_schemas_of_the_first_registry_stay_and_only_new_ones_have_a_time(make_cluster):
    cluster = with_registry(make_cluster, 0)
    r = Registry(cluster)
    cluster.run("up", 1, env={"MILLRACE": server(FOURTH)})
    r.register("a", avro())
    cluster.stop(1)
    cluster.start(1)
    r.register("b", avro())
    assert [(v["subject"], "ts" in v) for v in r.get("/schemas")] == [("a", False), ("b", True)]


def test_a_restore_skips_ids_although_the_backup_has_no_registry(make_cluster, tmp_path):
    cluster, old = with_registry(make_cluster, 0), server(THIRD)
    cluster.run("up", 1, env={"MILLRACE": old})
    output(old, "backup", cluster.dir / "node-1/server.properties", tmp_path / "saved")
    lose_everything(cluster)
    millrace("restore", cluster, 1, tmp_path / "saved")
    cluster.start(1)
    assert Registry(cluster).register("s", avro()) > 1_000_000
