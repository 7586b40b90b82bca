"""One node with ACLs, a listener of each protocol, and every way to log in."""
import hashlib
import ssl
from collections.abc import Iterator

import pytest

from certificates import Authority
from cluster_fixtures import clusters
from messages import ask
from millrace_cluster import METRICS_PASSWORD, Cluster
from raw import sasl
from raw.wire import Connection
from tokens import Issuer

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
PORTS = {"PLAINTEXT": 0, "SSL": 10, "SASL_PLAINTEXT": 11, "SASL_SSL": 12, "CONTROLLER": 1000}
PASSWORDS = {"admin": "password-of-admin", "alice": "password-of-alice", "bob": "password-of-bob"}
TOKEN_SECRET = "the-key-of-all-tokens"
OPERATIONS = {name: number for number, name in enumerate((
    "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
    "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS"),
    2)}
RESOURCES = {name: number for number, name in enumerate((
    "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"), 2)}
ALLOW, DENY = 3, 2


def acl(user: str, operation: str, resource: str, name: str, permission: int = ALLOW) -> dict:
    """An item of CreateAcls."""
    return {"resource_type": RESOURCES[resource], "resource_name": name,
            "principal": f"User:{user}", "host": "127.0.0.1", "operation": OPERATIONS[operation],
            "permission_type": permission}


def create_acls(admin: Connection, *acls: dict) -> None:
    answer = ask(admin, "CreateAcls", 3, creations=list(acls))
    assert [result["error_code"] for result in answer["results"]] == [0] * len(acls)


def set_password(admin: Connection, user: str, password: str) -> None:
    answer = ask(admin, "AlterUserScramCredentials", 0, upsertions=[
        {"name": user, "mechanism": number, "iterations": 4096, "salt": b"salt",
         "salted_password": hashlib.pbkdf2_hmac(digest, password.encode(), b"salt", 4096)}
        for number, digest in enumerate(sasl.HASHES.values(), 1)])
    assert answer["results"][0]["error_code"] == 0


class Guarded:
    """The CONTROLLER port has no certificates, so everything is allowed there."""

    def __init__(self, cluster: Cluster):
        """Starts the cluster. Settings that it already has override those below."""
        self.cluster = cluster
        self.authority = Authority(cluster.dir / "authority")
        self.issuer = Issuer(cluster.dir / "issuer")
        cluster.settings = {
            "listeners": ",".join(f"{name}://{self.address(name)}" for name in PORTS),
            "ssl.keystore.location": self.authority.sign("server"),
            "ssl.truststore.location": self.authority.file, "ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:CN=(.*)/$1/",
            "sasl.enabled.mechanisms": ",".join(sasl.MECHANISMS),
            "connection.failed.authentication.delay.ms": 0,
            "delegation.token.secret.key": TOKEN_SECRET, "authorizer.class.name": AUTHORIZER,
            "metrics.password": METRICS_PASSWORD,
            "super.users": "User:admin", **self.issuer.settings(), **cluster.settings}
        cluster.up(1)
        with self.connect("CONTROLLER") as admin:
            for user, password in PASSWORDS.items():
                set_password(admin, user, password)

    def address(self, listener: str) -> str:
        return f"127.0.0.1:{self.cluster.port + PORTS[listener]}"

    def connect(self, listener: str = "SASL_PLAINTEXT", certificate: str = "") -> Connection:
        """A connection that has not logged in."""
        context = None
        if listener.endswith("SSL"):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(self.authority.file)
        if certificate:
            context.load_cert_chain(self.authority.sign(certificate))
        return Connection(self.address(listener), tls=context)

    def secret(self, user: str, mechanism: str) -> str:
        return self.issuer.token(user, 3600) if mechanism == "OAUTHBEARER" else PASSWORDS[user]

    def as_user(self, user: str, listener: str = "SASL_PLAINTEXT",
                mechanism: str = "SCRAM-SHA-256") -> Connection:
        conn = self.connect(listener, user if listener == "SSL" else "")
        if listener.startswith("SASL"):
            assert sasl.log_in(conn, mechanism, user, self.secret(user, mechanism)) == 0
        return conn


def guarded_node(request: pytest.FixtureRequest, **settings: object) -> Iterator[Guarded]:
    """The body of a fixture that yields a Guarded node."""
    folder = request.getfixturevalue("tmp_path_factory").mktemp("guarded")
    made = clusters(folder, lambda: request.session.testsfailed)
    try:
        yield Guarded(next(made)(0, **settings))
    finally:
        next(made, None)
