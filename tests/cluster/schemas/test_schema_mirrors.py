"""A mirror follows the registry of its source: Millrace's own, or another one."""
import base64
import ssl

import pytest

import backups
import moves
from certificates import Authority
from millrace_cluster import until
from registries import Registry, avro, with_registry
from schema_commands import other_registry, run

LOW = [{"name": "Low", "subject": "low", "version": 1}]
LENIENT = {"compatibilityPolicy": "LENIENT", "validateNewSchemas": False}


class Site(moves.Side):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.r = Registry(cluster)

    def mirror(self, verb, *words, **options):
        if verb in ("create", "reverse", "failback"):
            words += "--source", self.other.bootstrap()
        return self.run("mirror", verb, "other", *words, **options)

    def versions(self):
        return [v for v in self.r.get("/schemas?deleted=true&subjectPrefix=:*:")
                if "__stray." not in v["subject"]]

    def await_following(self):
        until(lambda: "schemas=following" in self.mirror("status", status=None), 60, "following")

    def await_equal(self):
        self.await_following()
        until(lambda: self.versions() == self.other.versions(), 60, "equal schemas")

    def refuses(self, method="POST", path="/subjects/new/versions"):
        body = {"schema": avro("Refused"), "mode": "IMPORT", "compatibility": "NONE"}
        assert self.r.refusal(method, path, body, "follows mirror other") == 42205

    def erase(self, subject):
        for query in "", "?permanent=true":
            self.r.ok("DELETE", f"/subjects/{subject}{query}")


@pytest.fixture
def sites(make_cluster, tmp_path):
    east, west = (Site(with_registry(make_cluster, 1, mirror_config_dir=tmp_path)) for _ in "ew")
    east.other, west.other = west, east
    east.create("orders")
    east.r.register("orders-value", avro())
    return east, west


def test_all_changes_arrive_and_the_copy_takes_none_until_its_last_promotion(sites):
    east, west = sites
    east.create("later")
    east.r.register("low", avro("Low"))
    east.r.register(":.c:a/b", avro(x="Low"), references=[LOW[0] | {"subject": ":.:low"}],
                    metadata={"properties": {"owner": "ann"}})
    gone = east.r.register("gone", 'syntax = "proto3"; message M {}', "PROTOBUF")
    assert "Versions of schemas: 4." in west.mirror("create")
    west.refuses()
    west.await_equal()
    assert west.r.register(":.c:a/b", " " + avro(x="Low"),
                           references=[LOW[0] | {"subject": ":.:low"}]) == 1
    for request in ("DELETE", "/subjects/gone"), ("PUT", "/mode?force=true"), ("PUT", "/config"):
        west.refuses(*request)
    west.mirror("pause")
    west.cluster.stop(1)  # no round is under way
    west.cluster.start(1)
    east.erase("gone")
    east.r.register("gone", avro("Again"))
    east.r.ok("DELETE", "/subjects/orders-value")
    east.r.ok("PUT", "/config", {"compatibility": "FULL"})
    east.r.ok("PUT", "/config/low", LENIENT)
    east.r.ok("PUT", "/mode/low", {"mode": "READONLY"})
    said = west.mirror("verify", status=1)
    for name in "gone:1", "orders-value:1", ":compatibility", "low:mode", "low:compatibilityPolicy":
        assert f"[schemas:{name}]" in said
    west.mirror("resume")
    west.mirror("promote", "orders", "--yes")
    assert "Versions of schemas that were compared: 4." in west.mirror("verify")
    assert west.r.refusal("GET", f"/schemas/ids/{gone}") == 40403
    west.refuses()
    last = east.r.register("last", avro("Last"))
    west.mirror("promote", "--yes", "--accept", "all")
    assert west.versions() == east.versions()
    assert west.r.register("new", avro("New")) > last + 500_000


def test_no_id_comes_twice_and_a_lost_one_stays_readable(sites):
    east, west = sites
    west.mirror("create")
    west.await_equal()
    west.cluster.kill(1)
    ids = [east.r.register("low", avro("Low")),
           east.r.register("top", avro(x="Low"), references=LOW)]
    east.cluster.kill(1)
    west.cluster.start(1)
    west.mirror("failover", "--accept=torn-transactions", "--yes")
    ids.append(west.r.register("low", avro("Other")))
    east.cluster.start(1)
    said = until(lambda: "Nothing was changed." in (
        text := east.mirror("failback", "--dry-run", status=None)) and text, 60, "leaders")
    assert "Versions of schemas that are set aside: 2." in said
    east.mirror("failback", "--yes")
    east.refuses()
    east.await_equal()
    east.mirror("verify")
    run("schema", "import", east.r.url, "--registry", west.r.url)
    for site in sites:
        assert site.r.get(f"/schemas/ids/{ids[1]}")["references"] == [
            {"name": "Low", "subject": "__stray.low", "version": ids[0]}]
    for site in west, east:
        site.mirror("reverse", "--yes")
        site.refuses()
        assert east.versions() == west.versions()
        ids.append(site.other.r.register(f"s{len(ids)}", avro(f"R{len(ids)}")))
    for site in west, east:
        site.r.ok("DELETE", "/subjects/__stray.top?permanent=true")
    assert ids == sorted(set(ids))


def test_a_reversal_that_fails_or_is_partial_leaves_the_registry_where_it_is(sites):
    east, west = sites
    east.create("later")
    west.mirror("create")
    producer = east.transactional("open")
    moves.begin(producer, "orders", "a")
    assert "Nothing was reversed" in east.mirror("reverse", "--yes", "--timeout", 300, status=1)
    assert east.r.register("a", avro("A")) == 2
    producer.commit_transaction(60)
    east.mirror("reverse", "--yes", "--topics", "orders")
    assert east.r.register("b", avro("B")) == 3
    west.refuses()
    east.mirror("reverse", "--yes", "--topics", ".*")
    west.r.register("c", avro("C"))
    east.await_equal()


def test_a_restored_source_takes_no_schema_from_its_copy(sites, tmp_path):
    east, west = sites
    west.mirror("create")
    backups.millrace("backup", east.cluster, 1, tmp_path / "saved")
    later = east.r.register("later", avro("Later"))
    west.await_equal()
    backups.lose_everything(east.cluster)
    backups.millrace("restore", east.cluster, 1, tmp_path / "saved")
    east.cluster.start(1)
    west.await_sentence("other", "was restored")
    assert west.r.get("/subjects/later/versions") == [1]
    until(lambda: "set aside: 1." in west.mirror("resume", "--cut", "--yes", status=None), 60)
    west.await_equal()
    assert west.r.get(f"/schemas/ids/{later}")["schema"] == avro("Later")


def test_a_registry_in_use_is_not_overwritten(sites):
    _, west = sites
    west.r.register("mine", avro("Mine"))
    assert "id 1 is version 1 of subject orders-value" in west.mirror("create", status=1)
    west.erase("mine")
    west.r.register("mine", avro("Mine"))
    assert "the source lacks version 1 of subject mine" in west.mirror("create", status=1)
    west.mirror("create", "--without", "schemas")
    west.erase("mine")
    west.mirror("set", "--without", "")
    west.await_equal()
    west.mirror("delete", "--force", "--yes")
    assert west.r.register("mine", avro("Mine")) > 500_000


def subject(name, number, **more):
    return {f"/subjects/{name}/versions": [3],
            f"/subjects/{name}/versions/3": {"id": number, "schema": avro(name) + "\n", **more}}


def test_another_registry_with_a_login_and_a_private_authority(sites, tmp_path):
    _, west = sites
    authority = Authority(tmp_path / "certificates")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(authority.sign("registry"))
    config = {"compatibilityLevel": "NONE", **LENIENT}
    answers = {"/subjects": ["a", "ruled"], "/config/a": config,
               "/mode": {"mode": "READONLY"}, "/mode/a": {"mode": "READONLY"}, **subject("a", 7),
               **subject("ruled", 2_000_000, ruleSet={"domainRules": [{"name": "encrypt"}]})}
    with other_registry(answers, tls) as (url, asked):
        assert "private CA" in west.mirror("create", "--registry", url, status=1)
        west.mirror("create", "--registry", url.replace("//", "//ann:pw@"), status=2)
        (tmp_path / "other.properties").write_text(
            f"schema.registry.url={url}\nbasic.auth.user.info=ann:pw\n"
            f"schema.registry.ssl.truststore.location={authority.file}\n")
        assert "does not have" in west.mirror("create", "--registry", url + "/else", status=1)
        assert not asked
        west.mirror("create", "--registry", url)
        west.await_sentence("other", "[schemas:ruled:3]")
        west.mirror("set", "--accept", "schemas:ruled")
        assert "[accepted schemas:ruled:3]" in west.mirror("verify")
        answers |= {"/subjects": ["ruled"], "/subjects/a/versions": 403}
        assert "[schemas:unseen]" in west.mirror("verify", status=1)
        assert "[schemas:unseen]" in west.mirror("promote", "--yes", status=1)
        assert west.r.get("/subjects") == ["a"]
        answers |= {"/subjects": ["a", "b", "ruled"], **subject("a", 7), **subject("b", 8)}
        west.mirror("promote", "--yes", "--accept", "all")
    assert {login for _, login in asked} == {"Basic " + base64.b64encode(b"ann:pw").decode()}
    assert [(v["id"], v["version"]) for v in west.versions()] == [(7, 3), (8, 3)]
    assert west.r.get("/config/a") == config
    assert west.r.register("a", avro("Incompatible")) > 2_500_000


def test_by_a_url_only_a_version_that_was_seen_deleted_loses_its_id(sites):
    east, west = sites
    ids = [east.r.register(f"s{i}", avro(f"R{i}")) for i in range(20)]
    east.r.ok("DELETE", "/subjects/s0")
    west.mirror("create", "--registry", east.r.url)
    west.await_equal()
    west.cluster.stop(1)
    east.r.ok("DELETE", "/subjects/s0?permanent=true")
    for name in east.r.get("/subjects"):
        east.erase(name)
    west.cluster.start(1)
    west.await_sentence("other", "registry is empty")
    east.r.register("new", avro("New"))
    west.await_equal()
    assert [west.r.call("GET", f"/schemas/ids/{n}")[0] for n in ids] == [404] + [200] * 19
    west.mirror("set", "--without", "schemas")
    assert west.r.register("mine", avro("Mine")) > 500_000


def test_a_refused_version_does_not_hold_the_failover_point_back(make_cluster):
    east = Site(with_registry(make_cluster, 1))
    west = Site(with_registry(make_cluster, 1, schema_registry_max_bytes=0))
    west.other = east
    east.create("orders")
    east.r.register("orders-value", avro())
    west.mirror("create", "--consistent")
    west.await_sentence("other", "[schemas:orders-value:1]")
    east.commit("later", "orders", 0)
    until(lambda: b"later".hex().upper() in west.run(
        "cluster", "sql", "SELECT hex(value) FROM mirror_points"), 60, "a newer point")


def test_ids_leap_only_with_the_failover_of_the_last_topic(make_cluster):
    west = Site(with_registry(make_cluster, 1))
    west.other = moves.Side(make_cluster(1))
    for topic in "ab":
        west.other.create(topic)
    west.mirror("create")
    west.mirror("failover", "--consistent", "--yes", status=1)
    west.mirror("failover", "a", "--accept=torn-transactions", "--yes")
    assert west.r.register("a", avro("A")) == 1
    for _ in range(2):
        west.mirror("failover", "--accept=torn-transactions", "--yes")
    assert 500_000 < west.r.register("b", avro("B")) < 1_000_000


def test_commands_say_first_what_is_given_up(sites):
    east, west = sites
    east.create("later")
    west.mirror("create", "--registry", east.r.url)
    west.await_equal()
    producer = east.transactional("open")
    moves.begin(producer, "orders", "a")
    said = east.mirror("reverse", "--yes", "--timeout", 300, status=1)
    assert "In all, 0 offsets" in said and "--registry does not pass on" in said
    east.cluster.kill(1)
    said = west.mirror("failover", "later", "--accept=torn-transactions", "--yes")
    assert said.count("--without schemas") == 1
    west.refuses()
    west.mirror("set", "--without", "schemas")
    assert west.r.register("mine", avro("Mine")) > 500_000
