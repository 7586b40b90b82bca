"""Access ends with the right, also on connections that are open."""
import base64
import contextlib
import ssl
import subprocess

import pytest
from confluent_kafka import Consumer, KafkaError, TopicPartition

from certificates import Authority
from commands import BINARY
from guarded import Guarded, acl, create_acls, guarded_node, set_password
from messages import APIS, ask
from millrace_cluster import SLOWER, until
from raw import api, sasl
from raw.records import batch
from raw.wire import Closed, Connection

FETCH = APIS["Fetch"].key
SCRAM = "SCRAM-SHA-256"
CLUSTER_AUTHORIZATION_FAILED = 31


@pytest.fixture(scope="module")
def node(request):
    for made in guarded_node(request, sasl_oauthbearer_shared_names="all"):
        with made.as_user("admin") as admin:
            create_acls(admin, acl("*", "ALL", "TOPIC", "*"), acl("*", "ALL", "GROUP", "*"),
                        acl("*", "ALTER", "CLUSTER", "kafka-cluster"))
            assert api.create_topics(admin, [api.topic_spec("t")])["t"].error == 0
        yield made


@pytest.fixture
def admin(node):
    with node.as_user("admin") as conn:
        yield conn


def logged_in(node, user, password="old", mechanism=SCRAM, **more):
    conn = node.connect()
    assert sasl.log_in(conn, mechanism, user, password, **more) == 0
    return conn


def by_token(node, token):
    return logged_in(node, token["token_id"], base64.b64encode(token["hmac"]).decode(),
                     extensions=",tokenauth=true")


def delete(conn, user, mechanisms=(1, 2)):
    answer = ask(conn, "AlterUserScramCredentials", 0,
                 deletions=[{"name": user, "mechanism": number} for number in mechanisms])
    assert answer["results"][0]["error_code"] == 0


def gets_next_record(conn, admin, meanwhile):
    """Whether a fetch that waits since before `meanwhile` gets what is written afterwards."""
    end = api.produce(admin, "t", batch([b"before"])).base_offset + 1
    asked = conn.send(FETCH, 4, api.fetch_body([("t", 0, end)], 4, 600000))
    meanwhile()
    assert api.produce(admin, "t", batch([b"afterwards"])).error == 0
    with contextlib.suppress(Closed):
        return b"afterwards" in conn.receive(FETCH, 4, asked).data
    return False


@pytest.mark.parametrize("mechanism", ["PLAIN", SCRAM, "SCRAM-SHA-512"])
@pytest.mark.parametrize("end", [delete, lambda admin, user: set_password(admin, user, "new")],
                         ids=["deleted", "changed"])
def test_connections_end_with_their_password(node, admin, mechanism, end):
    set_password(admin, "carol", "old")
    with logged_in(node, "carol", mechanism=mechanism) as waiting, \
            logged_in(node, "carol", mechanism=mechanism) as idle:
        assert not gets_next_record(waiting, admin, lambda: end(admin, "carol"))
        assert idle.is_closed()


def test_logins_that_do_not_rest_on_that_password_stay(node, admin):
    set_password(admin, "carol", "old")
    with logged_in(node, "carol", mechanism="SCRAM-SHA-512") as other_hash, \
            node.as_user("carol", mechanism="OAUTHBEARER") as by_provider, \
            node.as_user("carol", "SSL") as by_certificate, node.as_user("bob") as bob:
        assert gets_next_record(other_hash, admin, lambda: delete(admin, "carol", [1]))
        delete(admin, "carol", [2])
        for conn in by_provider, by_certificate, bob:
            assert api.metadata(conn, ["t"]).topics[0].error == 0


def test_a_login_that_began_with_the_former_password_serves_nothing(node, admin, monkeypatch):
    set_password(admin, "carol", "old")
    authenticate = sasl.authenticate

    def delayed(conn, token):
        if token.startswith(b"c="):
            set_password(admin, "carol", "new")
        return authenticate(conn, token)
    monkeypatch.setattr(sasl, "authenticate", delayed)
    with logged_in(node, "carol") as conn, pytest.raises(Closed):
        api.metadata(conn, ["t"])


def test_tokens_end_with_a_deleted_user_and_outlive_a_new_password(node, admin):
    set_password(admin, "carol", "old")
    with logged_in(node, "carol") as conn:
        token = ask(conn, "CreateDelegationToken", 3, max_lifetime_ms=-1)
    with by_token(node, token) as conn:
        assert gets_next_record(conn, admin, lambda: set_password(admin, "carol", "new"))
        assert not gets_next_record(conn, admin, lambda: delete(admin, "carol"))


@pytest.mark.parametrize("period_ms", [-1, 0])
def test_connections_end_with_their_token(node, admin, period_ms):
    with node.as_user("bob") as bob:
        token = ask(bob, "CreateDelegationToken", 3, max_lifetime_ms=-1)

        def expire():
            assert ask(bob, "ExpireDelegationToken", 2, hmac=token["hmac"],
                       expiry_time_period_ms=period_ms)["error_code"] == 0
        with by_token(node, token) as conn:
            assert not gets_next_record(conn, admin, expire)
            with pytest.raises(Closed):
                api.metadata(conn, ["t"])


def test_a_user_can_change_the_own_password_and_delete_itself(node, admin, tmp_path):
    set_password(admin, "carol", "old")
    (file := tmp_path / "carol.properties").write_text(
        f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={SCRAM}\nsasl.username=carol\n"
        "sasl.password=old\n")
    subprocess.run([BINARY, "user", "password", "carol", "-b", node.address("SASL_PLAINTEXT"),
                    "--command-config", file], input="new", text=True, check=True)
    with logged_in(node, "carol", "new", "SCRAM-SHA-512") as conn:
        delete(conn, "carol")
        assert conn.is_closed()


def test_a_consumer_is_told_that_its_login_fails(node, admin):
    set_password(admin, "carol", "old")
    errors = []
    consumer = Consumer({"bootstrap.servers": node.address("SASL_PLAINTEXT"), "group.id": "g",
                         "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": SCRAM,
                         "sasl.username": "carol", "sasl.password": "old", "log_level": 0,
                         "enable.auto.commit": False,
                         "error_cb": lambda error: errors.append(error.code())})
    with contextlib.closing(consumer):
        first = api.produce(admin, "t", batch([b"x"])).base_offset
        consumer.assign([TopicPartition("t", 0, first)])
        assert until(lambda: consumer.poll(0.1)).value() == b"x"
        delete(admin, "carol")
        api.produce(admin, "t", batch([b"secret"]))
        assert until(lambda: consumer.poll(0.1) or KafkaError._AUTHENTICATION in errors) is True


def test_a_certificate_is_named_by_its_rule_and_ends_with_its_validity(make_cluster, tmp_path):
    lists = tmp_path / "revoked.pem"
    lists.write_bytes(Authority(tmp_path / "other", "other").revoke().read_bytes())
    node = Guarded(make_cluster(0, ssl_crl_location=lists, connection_login_timeout_ms=4000,
                                ssl_principal_mapping_rules="RULE:CN=(.*?)-(.*?)/$1/"))
    with node.connect("SSL", "admin-istrator") as kept, node.connect("SSL", "adm-in") as stolen:
        assert [ask(conn, "DescribeUserScramCredentials", 0)["error_code"]
                for conn in (kept, stolen)] == [0, CLUSTER_AUTHORIZATION_FAILED]
        lists.write_bytes(node.authority.revoke(node.authority.folder / "adm-in.pem").read_bytes())
        tls = ssl.create_default_context(cafile=node.authority.file)
        tls.load_cert_chain(node.authority.sign_for("short-lived", -60, 3 * SLOWER))
        with Connection(node.address("SSL"), tls=tls) as brief:
            assert api.api_versions(brief).error == 0
            assert stolen.is_closed() and brief.is_closed()
        assert api.api_versions(kept).error == 0
