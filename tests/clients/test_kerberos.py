"""Logins by Kerberos, with a real KDC."""
import os
import pathlib
import socket
import struct
import subprocess

import pytest

import jvm
import programs
from cluster_fixtures import clusters
from guarded import Guarded, acl, create_acls
from kdc import REALM, Initiator, Kdc
from messages import ask
from millrace_cluster import SLOWER, Cluster, ScriptFailed, until
from raw import api, sasl
from raw.records import batch

SERVICE = f"kafka/127.0.0.1@{REALM}"


def jaas(keytab, principal=SERVICE):
    return ("com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true "
            f'keyTab="{keytab}" principal="{principal}";')


@pytest.fixture(scope="module")
def kdc(kind, tmp_path_factory):
    if kind != "millrace":
        pytest.skip("these tests start a node of their own")
    with Kdc(tmp_path_factory.mktemp("kdc")) as running, pytest.MonkeyPatch.context() as patch:
        for name, value in running.env.items():
            patch.setenv(name, value)
        running.service = running.keytab(SERVICE)
        yield running


@pytest.fixture(scope="module")
def node(request, kdc, tmp_path_factory):
    made = clusters(tmp_path_factory.mktemp("node"), lambda: request.session.testsfailed)
    cluster = next(made)(0)
    cluster.settings = {
        "sasl.enabled.mechanisms": "GSSAPI,SCRAM-SHA-256", "sasl.kerberos.service.name": "kafka",
        "sasl.kerberos.principal.to.local.rules":
            "RULE:[2:$1@$0](App-.*@ACME.TEST)s/App-(.*)@.*/$1/L,RULE:[1:$1](alice|bob)",
        "listener.name.sasl_plaintext.gssapi.sasl.jaas.config": jaas(kdc.service)}
    file = kdc.folder / "jaas.conf"  # for the other listener
    file.write_text(f"KafkaServer {{\n  {jaas(kdc.service, '*')}\n}};\n")
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("KAFKA_OPTS", f"-Djava.security.auth.login.config={file}")
            guarded = Guarded(cluster)
        with guarded.as_user("admin") as admin:
            assert api.create_topics(admin, [api.topic_spec("orders", 1, 1)])["orders"].error == 0
            for user in ("alice", "shop"):
                create_acls(admin, acl(user, "WRITE", "TOPIC", "orders"))
        yield guarded
    finally:
        next(made, None)


def kcat_writes(node, kdc, principal, service="kafka"):
    """Returns what kcat complains about."""
    kdc.log_in(principal, kdc.keytab(principal))
    with subprocess.Popen(
            ["kcat", "-P", "-t", "orders", "-b", node.address("SASL_PLAINTEXT"),
             "-Xsecurity.protocol=SASL_PLAINTEXT", "-Xsasl.mechanism=GSSAPI",
             f"-Xsasl.kerberos.service.name={service}", "-Xsasl.kerberos.min.time.before.relogin=0",
             f"-Xmessage.timeout.ms={20000 * SLOWER}"],
            stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as kcat:
        kcat.stdin.write("x\n")
        kcat.stdin.close()
        complaint = kcat.stderr.readline()
        kcat.kill()
    return complaint


def test_librdkafka_logs_in_and_has_the_rights_of_its_short_name(node, kdc):
    assert kcat_writes(node, kdc, "alice") == ""
    assert kcat_writes(node, kdc, "App-Shop/web1") == ""
    assert "authorization failed" in kcat_writes(node, kdc, "bob")
    assert "invalid credentials" in kcat_writes(node, kdc, "carol")
    until(lambda: f'user="carol@{REALM}" reason="no rule in' in node.cluster.log(1))


def test_a_new_key_in_the_keytab_counts_at_once_and_another_service_does_not(node, kdc):
    kdc.keytab(SERVICE, kdc.service)
    assert kcat_writes(node, kdc, "alice") == ""
    kdc.keytab(f"web/127.0.0.1@{REALM}", kdc.service)
    assert "invalid credentials" in kcat_writes(node, kdc, "alice", "web")


def test_scripts_may_store_rules_but_only_those_of_the_file_count(node, kdc):
    with node.as_user("admin") as admin:
        for broker, operation, error in ("1", 0, 0), ("", 0, 42), ("1", 1, 0):
            answer = ask(admin, "IncrementalAlterConfigs", 1, resources=[{
                "resource_type": 4, "resource_name": broker, "configs": [{
                    "name": "sasl.kerberos.principal.to.local.rules", "value": "RULE:[1:admin]",
                    "config_operation": operation}]}])
            assert answer["responses"][0]["error_code"] == error
            shown = ask(admin, "DescribeConfigs", 4, resources=[{
                "resource_type": 4, "resource_name": "1", "configuration_keys": [
                    "sasl.kerberos.principal.to.local.rules"]}])["results"][0]["configs"][0]
            assert shown["value"] == node.cluster.settings[shown["name"]]
            assert "invalid credentials" in kcat_writes(node, kdc, "dave")
    until(lambda: "a stored setting has no effect" in node.cluster.log(1))


def test_java_logs_in(node, kdc, tmp_path):
    host = socket.getnameinfo(("127.0.0.1", 0), 0)[0].lower()  # Java asks for the address's name
    kdc.keytab(f"kafka/{host}@{REALM}", kdc.service)
    (tmp_path / "logins").write_text("\t".join((
        "kerberos", node.address("SASL_SSL"), str(node.authority.file), "GSSAPI", f"alice@{REALM}",
        str(kdc.keytab("alice")), "orders")))
    java, *rest = jvm.command("java", "millrace.clients.Logins", tmp_path / "logins")
    programs.expect_pass(programs.lines_of([java, f"-Djava.security.krb5.conf={kdc.settings}",
                                            *rest]), "java-kerberos")


@pytest.mark.parametrize("mutual", [True, False])
def test_a_client_without_headers_logs_in_and_its_ticket_counts_once(node, kdc, mutual):
    """Sarama asks for no proof from the server. The last token gets no answer, as in Kafka."""
    def exchange(token):
        conn.send_bytes(struct.pack(">i", len(token)) + token)
        return conn.stream.read(struct.unpack(">i", conn.stream.read(4))[0])
    kdc.log_in("alice", kdc.keytab("alice"))
    client = Initiator(SERVICE, mutual)
    ticket = client.step(b"")
    with node.connect() as conn:
        assert sasl.handshake(conn, "GSSAPI", 0)[0] == 0
        offer = exchange(client.step(exchange(ticket)) if mutual else ticket)
        assert client.unwrap(offer) == b"\1\0\0\0"
        choice = client.wrap(b"\1\0\0\0admin")
        conn.send_bytes(struct.pack(">i", len(choice)) + choice)
        assert api.produce(conn, "orders", batch([b"x"])).error == 0
        assert api.create_topics(conn, [api.topic_spec("t", 1, 1)])["t"].error != 0  # not admin
    with node.connect() as conn:
        assert sasl.handshake(conn, "GSSAPI")[0] == 0
        assert sasl.authenticate(conn, ticket)[0] == sasl.FAILED


def test_a_session_ends_with_its_ticket(node, kdc):
    kdc.log_in("alice", kdc.keytab("alice"))
    client = Initiator(SERVICE, False)
    with node.connect() as conn:
        assert sasl.handshake(conn, "GSSAPI")[0] == 0
        assert client.unwrap(sasl.authenticate(conn, client.step(b""))[2]) == b"\1\0\0\0"
        answer = ask(conn, "SaslAuthenticate", 1, auth_bytes=client.wrap(b"\1\0\0\0"))
    assert 23 < answer["session_lifetime_ms"] / 3_600_000 < 25  # the KDC's tickets last a day


@pytest.mark.parametrize("token", [b"", b"\0alice\0secret", b"\x60\x82\xff\xff" + bytes(60000)],
                         ids=["empty", "password", "long"])
def test_what_is_no_ticket_is_refused(node, token):
    with node.connect() as conn:
        assert sasl.handshake(conn, "GSSAPI")[0] == 0
        assert sasl.authenticate(conn, token)[0] == sasl.FAILED


def test_the_libraries_are_loaded_only_when_needed(node, tmp_path):
    def loaded(cluster):
        maps = pathlib.Path(f"/proc/{cluster.pid(1)}/maps").read_text()
        return [name for name in ("libgssapi_krb5", "libcurl") if name in maps]
    assert loaded(node.cluster) == ["libgssapi_krb5"]
    with Cluster(tmp_path / "open") as cluster:
        assert loaded(cluster.up(1)) == []


@pytest.mark.parametrize("line, rules, said", [
    (lambda kdc: "", "DEFAULT", "needs a keyTab and a principal"),
    (lambda kdc: jaas(os.devnull + "/missing"), "DEFAULT", "Not a directory"),
    (lambda kdc: jaas(kdc.service, f"other@{REALM}"), "DEFAULT", "No key table entry found"),
    (lambda kdc: jaas(kdc.service), "RULE:[1:$2]", "a rule is not valid")],
    ids=["no line", "no keytab", "no key", "rules"])
def test_settings_that_cannot_work_stop_the_start(kdc, tmp_path, line, rules, said):
    with Cluster(tmp_path / "node") as cluster, pytest.raises(ScriptFailed, match=said):
        cluster.settings = {
            "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
            "listener.name.plaintext.gssapi.sasl.jaas.config": line(kdc),
            "sasl.kerberos.principal.to.local.rules": rules}
        cluster.up(1)
