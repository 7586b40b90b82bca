"""The schema registry in a cluster that an earlier release has formed."""
from commands import BINARY
from registries import Registry, avro, with_registry
from releases import RELEASES, output, server


def test_the_registry_takes_schemas_only_after_the_level_is_raised(make_cluster):
    cluster = with_registry(make_cluster, 0)
    cluster.run("up", 1, env={"MILLRACE": server(RELEASES[-1])})
    cluster.stop(1)
    cluster.start(1, env={"MILLRACE": BINARY})
    r = Registry(cluster)
    assert r.refusal("GET", "/schemas/ids/1") == 40403
    assert r.refusal("POST", "/subjects/s/versions", {"schema": avro()},
                     "millrace.version") == 42205
    output(BINARY, "cluster", "upgrade", "--yes", "-b", cluster.bootstrap())
    assert r.register("s", avro()) == 1
