"""Identity providers: their tokens, groups in ACLs, and a browser's login to the console."""
import base64
import os
import socket
import ssl
import subprocess
import time
import uuid

import pytest

from certificates import Authority
from commands import BINARY
from console_api import Api
from guarded import Guarded, acl, create_acls
from messages import ask
from millrace_cluster import SLOWER, Cluster, ScriptFailed, until
from provider import Provider, Proxy, serving
from raw import api, sasl
from raw.records import batch
from raw.wire import Connection
from tokens import Issuer

MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
KEYS = "sasl.oauthbearer.jwks.endpoint.url"
BACK = "https://console.test/kafka/"
TEAM = "5f1b6c2e-0d7a-4c1e-9a55-3b8e2f6d7c10"
# For each provider: a listener's settings, the claims of an access token, its user and its group.
SHAPES = {
    "keycloak": ({"sub.claim.name": "preferred_username",
                  "groups.claim.name": "realm_access.roles"},
                 {"aud": ["millrace", "account"], "typ": "Bearer", "azp": "shop",
                  "preferred_username": "service-account-shop",
                  "realm_access": {"roles": ["offline_access", "writers"]}},
                 "service-account-shop", "writers"),
    "entra": ({"sub.claim.name": "oid", "groups.claim.name": "groups", "expected.audience": "6e74"},
              {"aud": "6e74", "nbf": 1, "oid": "690222be", "ver": "2.0", "azp": "9188040d",
               "groups": [str(uuid.UUID(int=n)) for n in range(199)] + [TEAM]}, "690222be", TEAM),
    "okta": ({"groups.claim.name": "groups", "expected.audience": "api://default"},
             {"aud": "api://default", "sub": "jo@acme.test", "cid": "0oa1", "scp": ["openid"],
              "groups": ["Everyone", "Shop Team, EU"]}, "jo@acme.test", "Shop Team, EU"),
    "cognito": ({"audience.claim.name": "client_id", "expected.audience": "3n4b,other",
                 "groups.claim.name": "cognito:groups"},
                {"aud": None, "sub": "3n4b", "client_id": "3n4b", "token_use": "access",
                 "cognito:groups": ["staff"]}, "3n4b", "staff"),
    "any": ({"expected.audience": "", "allow.unverified.audience": "true",
             "groups.claim.name": "https://acme.test/role"},
            {"aud": None, "sub": "robot", "https://acme.test/role": "one"}, "robot", "one")}


def for_group(group, *more):
    return {**acl("", *more), "principal": f"Group:{group}"}


def writes(conn, topic):
    return api.produce(conn, topic, batch([b"x"]), acks=1).error == 0


def test_a_token_does_not_take_the_name_of_a_password_user(make_cluster):
    """`admin` and `alice` have SCRAM passwords, and `root` has one on another listener."""
    allowed = {"unset": {"alice", "boss"}, "none": {"boss"},
               "all": {"admin", "root", "alice", "boss"}}
    cluster = make_cluster(0)
    ports = {name: cluster.port + 1 + n for n, name in enumerate(allowed)}
    cluster.settings = {
        "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in {
            "PLAINTEXT": cluster.port, **ports, "CONTROLLER": cluster.port + 1000}.items()),
        "listener.security.protocol.map": ",".join(f"{name}:SASL_PLAINTEXT" for name in ports),
        "super.users": "User:admin;User:root;User:boss",
        "listener.name.all.plain.sasl.jaas.config":
            'org.apache.kafka.common.security.plain.PlainLoginModule required user_root="pw";',
        **{f"listener.name.{name}.oauthbearer.sasl.oauthbearer.shared.names": name
           for name in ("none", "all")}}
    node = Guarded(cluster)

    def logs_in(listener, user):
        with Connection(f"127.0.0.1:{ports[listener]}") as conn:
            return sasl.log_in(conn, "OAUTHBEARER", "", node.issuer.token(user)) == 0
    assert allowed == {name: {user for user in allowed["all"] if logs_in(name, user)}
                       for name in ports}
    until(lambda: "the name of a password user" in cluster.log(1))


def test_tokens_count_as_the_usual_providers_issue_them(make_cluster):
    cluster = make_cluster(0)
    ports = {name: cluster.port + 1 + n for n, name in enumerate(SHAPES)}
    cluster.settings = {
        "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in {
            "PLAINTEXT": cluster.port, **ports, "CONTROLLER": cluster.port + 1000}.items()),
        "listener.security.protocol.map": ",".join(f"{name}:SASL_PLAINTEXT" for name in ports),
        **{f"listener.name.{name}.oauthbearer.sasl.oauthbearer.{key}": value
           for name, shape in SHAPES.items() for key, value in shape[0].items()}}
    node = Guarded(cluster)

    def log_in(name, **changes):
        conn = Connection(f"127.0.0.1:{ports[name]}")
        token = node.issuer.token("an-id", **{**SHAPES[name][1], **changes})
        return conn, sasl.log_in(conn, "OAUTHBEARER", "", token)
    with node.connect("CONTROLLER") as admin:
        for name, (_, _, user, group) in SHAPES.items():
            api.create_topics(admin, [api.topic_spec(name + end, 1, 1) for end in ("", "-own")])
            create_acls(admin, for_group(group, "WRITE", "TOPIC", name),
                        acl(user, "WRITE", "TOPIC", f"{name}-own"))
    for name in SHAPES:
        conn, error = log_in(name)
        with conn:
            assert error == 0 and writes(conn, f"{name}-own"), name
            assert [topic for topic in SHAPES if writes(conn, topic)] == [name]
    for name, wrong in (("cognito", {"client_id": "foreign", "aud": "3n4b"}),
                        ("entra", {"groups": None, "_claim_names": {"groups": "src1"}}),
                        ("entra", {"nbf": "4102444800"}), ("entra", {"nbf": 1e13}),
                        ("okta", {"groups": ["a\0Group:staff"]}), ("okta", {"groups": [7]}),
                        ("okta", {"groups": ["x" * 20000]})):
        conn, error = log_in(name, **wrong)
        with conn:
            assert error == sasl.FAILED, wrong


@pytest.fixture(name="provider", scope="module")
def _provider(tmp_path_factory):
    folder = tmp_path_factory.mktemp("provider")
    tls, authority = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), Authority(folder)
    tls.load_cert_chain(authority.sign("provider"))
    with serving(Provider(folder, tls)) as provider, serving(Proxy()) as provider.proxy:
        provider.jaas = f'{MODULE} ssl.truststore.location="{authority.file}";'
        yield provider


@pytest.fixture(name="closed", scope="module")
def _closed(make_shared, provider):
    """Three nodes that reach the provider through a proxy, and trust its private authority."""
    cluster = make_shared(0, **provider.settings(), **{
        "sasl.enabled.mechanisms": "OAUTHBEARER", "super.users": "Group:admins;User:CN=admin",
        "sasl.oauthbearer.groups.claim.name": "groups", "connections.max.reauth.ms": 3600000,
        "delegation.token.secret.key": "secret", "http.oidc.session.ms": 7000 * SLOWER,
        "http.oidc.audience": "millrace",
        "sasl.oauthbearer.proxy.url": f"http://me:word@127.0.0.1:{provider.proxy.server_port}"})
    cluster.settings["listener.name.sasl_ssl.oauthbearer.sasl.jaas.config"] = provider.jaas
    cluster.up(3, secure=True)
    admin = Api(cluster, Authorization=f"Bearer {provider.token('root', groups=['admins'])}")
    until(lambda: admin.ask("GET", "topics")[0] == 200)
    for topic in ("orders", "offers"):
        admin.do("POST", "topics", {"name": topic, "partitions": 3})
    for group, kind, name, operation, permission in (
            ("shop", "TOPIC", "orders", "ALL", "ALLOW"), ("shop", "GROUP", "*", "ALL", "ALLOW"),
            ("interns", "TOPIC", "orders", "WRITE", "DENY")):
        admin.do("POST", "acls", {"principal": f"Group:{group}", "resource_type": kind,
                                  "name": name, "operation": operation,
                                  "permission": permission})
    return cluster


def client(cluster, node, token):
    tls = ssl.create_default_context(cafile=cluster.dir / "certificates" / "authority.pem")
    conn = Connection(f"127.0.0.1:{cluster.port + 1500 + node - 1}", tls=tls)
    assert sasl.log_in(conn, "OAUTHBEARER", "", token) == 0
    return conn


def test_keys_come_through_the_proxy(closed, provider):
    login = "Basic " + base64.b64encode(b"me:word").decode()
    assert set(provider.proxy.asked) == {(f"127.0.0.1:{provider.server_port}", login)}
    assert "me:word" not in closed.log(1)


def test_groups_are_those_of_the_last_login_and_a_denial_wins(closed, provider):
    admin = Api(closed, Authorization=f"Bearer {provider.token('root', groups='admins')}")
    leader = admin.get("partitions", topic="orders")["items"][0]["leader"]
    with client(closed, leader, provider.token("jo", groups=["shop"])) as conn:
        assert writes(conn, "orders")
        assert ask(conn, "InitProducerId", 4, transactional_id=None, producer_id=-1,
                   producer_epoch=-1)["error_code"] == 0
        assert ask(conn, "CreateDelegationToken", 3)["error_code"] == 64  # it would lack them
        for groups, allowed in (["shop", "interns"], False), (["shop"], True), ([], False):
            time.sleep(1)  # a client may not log in again sooner
            assert sasl.log_in(conn, "OAUTHBEARER", "", provider.token("jo", groups=groups)) == 0
            assert writes(conn, "orders") == allowed, groups


def test_the_command_line_takes_groups(closed, provider):
    def run(line):
        admin = closed.dir / "certificates" / "admin.properties"
        return subprocess.run([BINARY, "acl", *line.split(), "-b", closed.address(1),
                               "--command-config", admin], capture_output=True, text=True,
                              timeout=60 * SLOWER, check=False)
    leader = Api(closed, Authorization=f"Bearer {provider.token('root', groups='admins')}").get(
        "partitions", topic="offers")["items"][0]["leader"]
    with client(closed, leader, provider.token("kim", groups=["sales", "guests"])) as conn:
        assert run("allow Group:sales write --topic offers").returncode == 0
        until(lambda: writes(conn, "offers"))
        until(lambda: run("test Group:sales write --topic offers").returncode == 0)
        assert "Group:guests" in run("deny group:guests write --topic offers").stdout
        until(lambda: not writes(conn, "offers"))
        until(lambda: run("remove Group:guests --yes").returncode == 0)
        until(lambda: writes(conn, "offers"))


def test_a_subscription_by_expression_gets_the_topics_of_the_groups(closed, provider):
    token = provider.token("jo", groups=["shop"])
    with client(closed, 1, token) as conn:
        node = until(lambda: max(0, ask(conn, "FindCoordinator", 3, key="g")["node_id"]))
    member = {"group_id": "g", "member_id": "m", "rebalance_timeout_ms": 60000}
    with client(closed, node, token) as conn:
        def assigned():
            answer = ask(conn, "ConsumerGroupHeartbeat", 1, **member, member_epoch=0,
                         subscribed_topic_regex="o.*", topic_partitions=[])
            return (answer["assignment"] or {}).get("topic_partitions")
        assert [len(topic["partitions"]) for topic in until(assigned)] == [3]


class Browser:
    def __init__(self, cluster, provider):
        self.api, self.provider = Api(cluster), provider
        provider.user, provider.claims, provider.id_claims = "alice", {"groups": ["shop"]}, {}

    def post(self, path, **body):
        with self.api.open("POST", f"/api/v1/{path}", {"redirect_uri": BACK, **body}) as answer:
            if answer.headers["Set-Cookie"]:
                self.api.headers["Cookie"] = answer.headers["Set-Cookie"].partition(";")[0]
            return answer.status, self.api.checked("POST", path, answer, answer.read())

    def visit_provider(self):
        return self.provider.authorize(self.post("session-provider")[1]["url"])

    def refusal(self, back):
        status, answer = self.post("session-code", **back)
        assert status == 401 and self.api.get("session")["user"] is None
        return answer["message"]


def test_a_browser_logs_in_and_has_the_rights_of_its_groups_on_all_brokers(closed, provider):
    browser = Browser(closed, provider)
    assert (browser.api.get("session")["provider"], browser.api.get("session")["passwords"]) == \
        (True, False)
    assert browser.post("session-code", **browser.visit_provider())[1]["user"] == "alice"
    assert [topic["name"] for topic in browser.api.all("topics")] == ["orders"]
    for partition in range(3):
        browser.api.do("POST", "topics/orders/messages", {"partition": partition})
    assert browser.api.ask("POST", "topics/offers/messages", {})[0] == 403
    until(lambda: browser.api.get("session")["user"] is None, what="the session's end")


def test_the_console_asks_for_its_audience(closed, provider):
    assert provider.codes[Browser(closed, provider).visit_provider()["code"]]["audience"] == \
        "millrace"


def test_a_code_counts_once_and_only_in_the_browser_that_asked_for_it(closed, provider):
    first, other = Browser(closed, provider), Browser(closed, provider)
    back = first.visit_provider()
    assert "did not begin this login" in other.refusal(back)
    others = other.visit_provider()
    assert "did not begin this login" in other.refusal(back)
    assert "invalid_grant" in other.refusal({**others, "code": back["code"]})
    back, ticket = first.visit_provider(), dict(first.api.headers)
    assert first.post("session-code", **back)[0] == 200
    first.api.headers = ticket
    assert "invalid_grant" in first.refusal(back)


@pytest.mark.parametrize("which, claims, said", [
    ("id_claims", {"nonce": "old"}, "ID token is refused: the token is for another login"),
    ("id_claims", {"aud": "millrace"}, "ID token is refused: the token is for another audience"),
    ("claims", {"aud": "account"}, "access token is refused: the token is for another audience")])
def test_both_tokens_of_a_browser_are_checked(closed, provider, which, claims, said):
    browser = Browser(closed, provider)
    setattr(provider, which, claims)
    assert said in browser.refusal(browser.visit_provider())


def test_keys_need_a_trusted_server_and_never_leave_tls(make_cluster, provider, tmp_path):
    with serving(Provider(tmp_path / "plain")) as plain, socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        cluster = make_cluster(0, **Issuer(tmp_path / "own").settings())
        names = {"UNTRUSTED": f"{provider.url}/keys", "MOVED": f"{provider.url}/moved",
                 "OPEN": f"{plain.url}/moved", "WRONG": f"{provider.url}/keys"}
        ports = {"PLAINTEXT": 0, **{name: 1 + n for n, name in enumerate(names)},
                 "CONTROLLER": 1000}
        cluster.settings |= {
            "listeners": ",".join(f"{n}://127.0.0.1:{cluster.port + p}" for n, p in ports.items()),
            "listener.security.protocol.map": ",".join(f"{n}:SASL_PLAINTEXT" for n in names),
            "sasl.enabled.mechanisms": "OAUTHBEARER",
            "listener.name.moved.oauthbearer.sasl.jaas.config": provider.jaas,
            "listener.name.wrong.oauthbearer.sasl.jaas.config":
                f'{MODULE} ssl.truststore.location="{Authority(tmp_path / "wrong").file}";',
            **{f"listener.name.{name.lower()}.{KEYS}": url for name, url in names.items()}}
        provider.moved_to = f"{plain.url}/keys"
        try:
            variable = f"http://127.0.0.1:{unused.getsockname()[1]}"  # it must not count
            cluster.run("up", 1, env={"http_proxy": variable, "https_proxy": variable})
            for said in (f"{names['UNTRUSTED']} error=\"SSL certificate problem",
                         f"{names['MOVED']} error=\"Protocol", f"in force from={names['OPEN']}",
                         "come without TLS", "or remove ssl.truststore.* from that line"):
                until(lambda text=said: text in cluster.log(1), what=said)
        finally:
            provider.moved_to = f"{provider.url}/keys"


def test_a_missing_libcurl_is_told_before_the_restart(provider, tmp_path):
    (tmp_path / "libcurl.so.4").touch()
    broken = {"LD_LIBRARY_PATH": str(tmp_path)}

    def check(setting, env):
        return subprocess.run([BINARY, "config", "--set", setting], env=os.environ | env, text=True,
                              capture_output=True, timeout=60 * SLOWER, check=True).stderr
    for key in KEYS, f"listener.name.plaintext.oauthbearer.{KEYS}":
        assert "apt install libcurl4" in check(f"{key}={provider.url}/keys", broken)
    assert "libcurl" not in check(f"{KEYS}={provider.url}/keys", {})
    assert "libcurl" not in check(f"{KEYS}=file:///keys.json", broken)
    with Cluster(tmp_path / "node") as cluster, pytest.raises(ScriptFailed, match="libcurl4"):
        cluster.settings = {**provider.settings(), "sasl.enabled.mechanisms": "OAUTHBEARER",
                            "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT"}
        cluster.run("up", 1, env=broken)
