"""The schema registry in a cluster that an earlier release has formed."""
from backups import lose_everything, millrace
from commands import BINARY
from registries import Registry, avro, with_registry
from releases import RELEASES, THIRD, output, server

FOURTH = RELEASES[-4]


def test_the_registry_takes_schemas_only_after_the_level_is_raised(make_cluster):
    cluster = with_registry(make_cluster, 0)
    cluster.run("up", 1, env={"MILLRACE": server(THIRD)})
    cluster.stop(1)
    cluster.start(1, env={"MILLRACE": BINARY})
    r = Registry(cluster)
    assert r.refusal("GET", "/schemas/ids/1") == 40403
    assert r.refusal("POST", "/subjects/s/versions", {"schema": avro()},
                     "millrace.version") == 42205
    output(BINARY, "cluster", "upgrade", "--yes", "-b", cluster.bootstrap())
    assert r.register("s", avro()) == 1


def test_times_and_lenient_settings_are_stored_only_after_the_level_is_raised(make_cluster):
    cluster, old = with_registry(make_cluster, 0), server(FOURTH)
    lenient = {"compatibilityPolicy": "LENIENT", "validateNewSchemas": False}
    r = Registry(cluster)
    cluster.run("up", 1, env={"MILLRACE": old})
    for binary, subject in (BINARY, "a"), (old, "b"), (BINARY, "c"):
        cluster.stop(1)
        cluster.start(1, env={"MILLRACE": binary})
        assert r.ok("PUT", "/config", {"compatibility": "FULL", **lenient}) \
            == {"compatibility": "FULL"}
        r.register(subject, avro())
    assert r.refusal("PUT", "/config", lenient, "millrace.version") == 42205
    output(BINARY, "cluster", "upgrade", "--yes", "-b", cluster.bootstrap())
    r.ok("PUT", "/config", lenient)
    r.register("d", avro())
    cluster.stop(1)
    cluster.start(1, env={"MILLRACE": BINARY})
    assert r.get("/config") == {"compatibilityLevel": "FULL", **lenient}
    assert [(v["subject"], "ts" in v) for v in r.get("/schemas")] \
        == [("a", False), ("b", False), ("c", False), ("d", True)]


def test_a_release_opens_a_restored_folder_and_keeps_its_skipped_ids(make_cluster, tmp_path):
    cluster, old = with_registry(make_cluster, 0), server(THIRD)
    cluster.run("up", 1, env={"MILLRACE": old})
    output(old, "backup", cluster.dir / "node-1/server.properties", tmp_path / "saved")
    lose_everything(cluster)
    millrace("restore", cluster, 1, tmp_path / "saved")
    cluster.start(1, env={"MILLRACE": old})
    cluster.create_topic("orders", 1, 1)
    cluster.stop(1)
    cluster.start(1, env={"MILLRACE": BINARY})
    output(BINARY, "cluster", "upgrade", "--yes", "-b", cluster.bootstrap())
    assert Registry(cluster).register("s", avro()) > 1_000_000
