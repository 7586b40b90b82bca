"""The registry through failures, restores and crowds, and who may use it."""
import contextlib
import http.client
import json
import pathlib
import resource
import select
import socket
import ssl
import subprocess

import pytest

from backups import BINARY, lose_everything, millrace
from guarded import PASSWORDS, Guarded, acl, create_acls, set_password
from millrace_cluster import until
from registries import Registry, at_once, avro, with_registry
from same_metadata import assert_same_metadata
from tiers import tier_settings


def cli(*words):
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True,
                          check=True).stdout


def persist(r, *request):
    """Repeats a request after a server's error, as clients do."""
    def attempt():
        answer = r.call(*request)
        return answer[0] < 500 and answer
    return until(attempt, 60)


def register(r, name):
    return persist(r, "POST", f"/subjects/{name}/versions", {"schema": avro(name)})[1]["id"]


def test_ids_outlive_failovers_and_a_lone_node_does_not_guess(make_cluster):
    cluster = with_registry(make_cluster, 3)
    first = cluster.controller()
    second, last = (node for node in cluster.ids() if node != first)
    r = Registry(cluster, last)
    assert register(Registry(cluster, first), "A") == 1
    cluster.kill(first)
    assert register(r, "B") == 2
    cluster.kill(second)
    assert r.get("/schemas/ids/1/schema") == avro("A") and r.register("B", avro("B")) == 2
    assert r.refusal("GET", "/schemas/ids/3", says="quorum") == 50301
    assert (r.refusal("GET", "/config/A"), r.refusal("GET", "/mode/A")) == (40408, 40409)
    cluster.stop(last)
    cluster.up_again()
    assert persist(Registry(cluster, first), "GET", "/schemas/ids/2/schema") == (200, avro("B"))
    assert register(Registry(cluster, second), "C") == 3
    assert_same_metadata(cluster)


def await_point(cluster):
    """Waits for a restore point that was taken after this call."""
    seen = set()

    def look():
        said = subprocess.run([BINARY, "tier", "status", "--json", "-b", cluster.address(1)],
                              capture_output=True, check=False).stdout
        seen.add(str(json.loads(said or "{}").get("restore_point")))
        return len(seen - {"None"}) > 2
    until(look, 30, "a new restore point")


@pytest.mark.parametrize("source", ["cluster", "node", "store"])
def test_a_restore_keeps_schemas_and_repeats_no_later_id(make_cluster, tmp_path, source):
    place, settings = tmp_path / "saved", {}
    if source == "store":
        settings = tier_settings(place) | {"remote_storage_restore_interval_ms": 600,
                                           "remote_storage_delete_delay_ms": 60000,
                                           "remote_storage_restore_key": "a secret of this test"}
        place = settings["remote_storage_url"]
    cluster = with_registry(make_cluster, 1, **settings)
    r = Registry(cluster)
    r.register("low", avro("Low"))
    r.register("top", avro(x="Low"), references=[{"name": "Low", "subject": "low", "version": 1}])
    r.ok("PUT", "/config/top", {"compatibility": "FULL"})
    saved = r.get("/schemas")
    if source == "cluster":
        cli("backup", "create", place, "-b", cluster.address(1))
    elif source == "node":
        millrace("backup", cluster, 1, place)
    else:
        cluster.create_topic("tiered", replicas=1, remote_storage_enable="true")
        await_point(cluster)
    later = {subject: r.register(subject, avro("Lost")) for subject in ("z", ":.new:z")}
    lose_everything(cluster)
    millrace("restore", cluster, 1, place)
    cluster.start(1)
    assert r.get("/schemas")[:2] == saved
    assert r.refusal("POST", "/subjects/top/versions", {"schema": avro()}, "FULL") == 40901
    for subject, number in later.items():
        assert r.register(subject + "2", avro("New")) > number + 900_000


def test_two_thousand_clients_at_once_all_get_their_answer(make_cluster):
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most < 16384:
        pytest.skip("2,000 connections need a limit of 16,384 open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    cluster = with_registry(make_cluster, 1)
    r = Registry(cluster)
    answers = at_once([(r, "POST", f"/subjects/s{i % 50}/versions", {"schema": avro(f"R{i % 50}")})
                       for i in range(1500)] + [(r, "GET", "/schemas/ids/99", None)] * 500)
    assert [status for status, _ in answers] == [200] * 1500 + [404] * 500
    assert sorted(n for n, _ in {(a["id"], a["schema"]) for _, a in answers[:1500]}) \
        == list(range(1, 51))
    cluster.stop(1)


def events(order, level):
    return {"schemaType": "JSON", "schema": json.dumps({"description": str(level), "oneOf": [
        {"type": "object", "properties": {"kind": {"const": i}}, "required": ["kind"]}
        for i in order]})}


def test_comparisons_have_one_budget_and_hold_up_no_known_schema(make_cluster):
    cluster = with_registry(make_cluster, 1)
    r, path = Registry(cluster), "/compatibility/subjects/heavy/versions?verbose=true"
    known = r.register("light", '"int"')
    r.ok("PUT", "/config/heavy", {"compatibility": "NONE"})
    for version in range(12):
        r.ok("POST", "/subjects/heavy/versions", events(range(250), version))
    r.ok("PUT", "/config/heavy", {"compatibility": "FULL_TRANSITIVE"})
    body = events(reversed(range(250)), 0)
    assert "the newer ones took too many steps" in r.ok("POST", path, body)["messages"][0]

    def comparers():
        tasks = pathlib.Path(f"/proc/{cluster.pid(1)}/task").glob("*/comm")
        return sum(task.read_text().startswith("compatibility") for task in tasks)
    with contextlib.ExitStack() as stack:
        waiting = [http.client.HTTPConnection("127.0.0.1", r.port) for _ in range(8)]
        for conn in waiting:
            stack.enter_context(contextlib.closing(conn))
            conn.request("POST", path, json.dumps(body), r.headers)
        until(lambda: comparers() == 4)
        assert r.register("light", '"int"') == known
        assert r.ok("POST", "/subjects/light", {"schema": '"int"'})["id"] == known
        assert not select.select([conn.sock for conn in waiting], [], [], 0)[0]
        cluster.kill(1)


def test_a_full_registry_has_room_again_after_a_hard_delete(make_cluster):
    cluster = with_registry(make_cluster, 1, schema_registry_max_bytes=100_000)
    r = Registry(cluster)
    one, other = (avro(a=("string", letter * 60_000)) for letter in "ab")
    assert r.register("one", one) == r.register("one", one)
    assert r.refusal("POST", "/subjects/other/versions", {"schema": other},
                     "schema.registry.max.bytes") == 42205
    assert r.ok("DELETE", "/subjects/one") == r.ok("DELETE", "/subjects/one?permanent=true")
    r.register("other", other)
    assert "it was deleted" in cli("events", "--kind", "schema", "-b", cluster.address(1))


def test_without_the_listener_there_is_no_thread(make_cluster):
    cluster = make_cluster(1)
    names = subprocess.run(["cat", *pathlib.Path(f"/proc/{cluster.pid(1)}/task").glob("*/comm")],
                           capture_output=True, text=True, check=False).stdout.split()
    assert names and not {"registry", "schemas"} & set(names)
    assert "serving the schema registry" not in cluster.log(1)


def test_logins_acls_and_the_audit_are_the_brokers(make_cluster):
    cluster = make_cluster(0)
    cluster.settings |= {"schema.registry.listener": f"https://127.0.0.1:{Registry(cluster).port}",
                         "listener.name.https.ssl.client.auth": "requested"}
    node = Guarded(cluster)
    tls, own = (ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) for _ in range(2))
    for context in tls, own:
        context.load_verify_locations(node.authority.file)
    own.load_cert_chain(node.authority.sign("bob"))
    admin, alice, bob = (Registry(cluster, 1, ":".join(login), tls) for login in PASSWORDS.items())
    with node.connect("CONTROLLER") as conn:
        create_acls(conn, acl("alice", "WRITE", "TOPIC", "t"), acl("bob", "READ", "TOPIC", "t"),
                    acl("alice", "ALTER_CONFIGS", "TOPIC", "t"))
    for login in "", "alice:wrong":
        assert Registry(cluster, 1, login, tls).refusal("GET", "/subjects") == 40101
    secret, number = admin.register("secret", avro("Secret")), alice.register("t-value", avro())
    guid = admin.get(f"/schemas/ids/{secret}")["guid"]
    admin.register("hidden-key", avro())
    by_token = Registry(cluster, 1, "", tls)
    by_token.headers["Authorization"] = "Bearer " + node.secret("bob", "OAUTHBEARER")
    for r in alice, bob, by_token, Registry(cluster, 1, "", own):
        assert r.get("/subjects") == r.get(f"/schemas/ids/{number}/subjects") == ["t-value"]
        assert [v["subject"] for v in r.get("/schemas")] == ["t-value"]
    alice.ok("PUT", "/mode/t-key", {"mode": "IMPORT"})
    reference = [{"name": "Secret", "subject": "secret", "version": 1}]
    for r, *request in [
            (bob, "GET", f"/schemas/ids/{secret}"), (bob, "GET", f"/schemas/guids/{guid}"),
            (bob, "GET", "/subjects/secret/versions/1"), (bob, "GET", "/subjects/none/versions"),
            (bob, "POST", "/subjects/t-value/versions", {"schema": avro()}, "WRITE on TOPIC t."),
            (bob, "PUT", "/config/t-value", {"compatibility": "NONE"}),
            (bob, "POST", "/subjects/t-value", {"schema": '["Secret"]', "references": reference}),
            (alice, "DELETE", "/subjects/t-value"), (alice, "PUT", "/mode", {"mode": "READONLY"}),
            (alice, "POST", "/subjects/t-key/versions", {"schema": avro(), "id": 9}, "CLUSTER")]:
        assert r.refusal(*request) == 40301, request
    assert ('change made operation=RegisterSchema result=NONE address=127.0.0.1 principal='
            '"User:alice" resource=subject name="t-value" change="version=1 id=2"'
            ) in cluster.log(1)
    assert "access denied principal=User:bob address=127.0.0.1 api=SchemaRegistry" in cluster.log(1)
    with node.connect("CONTROLLER") as conn:
        set_password(conn, "bob", "another")
    assert bob.refusal("GET", "/subjects") == 40101
    cluster.stop(1)


def test_unfinished_requests_share_one_limit(make_cluster):
    r = Registry(with_registry(make_cluster, 1))
    begun = b"POST /subjects/s HTTP/1.1\r\nContent-Length: 4000001\r\n\r\n" + bytes(4_000_000)
    with contextlib.ExitStack() as stack:
        small, *large = (stack.enter_context(socket.create_connection(("127.0.0.1", r.port), 30))
                         for _ in range(90))
        small.sendall(b"GET / HTTP/1.1\r\n")
        for sock in large:
            with contextlib.suppress(ConnectionError):
                sock.sendall(begun)
        assert select.select(large, [], [], 30)[0], "none was closed"
        small.sendall(b"\r\n")
        assert small.recv(12) == b"HTTP/1.1 200"
