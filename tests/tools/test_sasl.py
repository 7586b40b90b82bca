"""Kafka's tools log in with SASL, to nodes that use certificates between each other."""
import subprocess

import pytest
from conftest import ROOT, Cluster
from tools import Tools

MODULES = "org.apache.kafka.common.security"
SECRET = "not ASCII: ß, =;"


@pytest.fixture(name="closed", scope="module")
def _closed(tmp_path_factory):
    cluster = Cluster(ROOT / "deploy" / "cluster", tmp_path_factory.mktemp("sasl") / "state", **{
        "listener.security.protocol.map": "SSL:SASL_SSL,CONTROLLER:SSL",
        "allow.everyone.if.no.acl.found": "true",
        "delegation.token.secret.key": "the key of all tokens",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.ssl.plain.sasl.jaas.config":
            f'{MODULES}.plain.PlainLoginModule required user_admin="{SECRET}";'})
    try:
        cluster.run("--secure", "up", 3)
        with Tools(cluster.run("bootstrap")) as tools:
            yield tools, cluster.folder / "certificates" / "authority.pem"
    finally:
        subprocess.run([*cluster.command, "down", "--wipe"], check=False, timeout=60)


@pytest.fixture(name="as_user")
def _as_user(closed, tmp_path):
    """run(user, password, mechanism, *words) runs a tool as that user and returns its result."""
    tools, authority = closed

    def run(user, password, mechanism, *words, options=""):
        module = "plain.Plain" if mechanism == "PLAIN" else "scram.Scram"
        config = tmp_path / "client.properties"
        config.write_text(f"""security.protocol=SASL_SSL
sasl.mechanism={mechanism}
ssl.truststore.type=PEM
ssl.truststore.location={authority}
sasl.jaas.config={MODULES}.{module}LoginModule required {options} \
    username="{user}" password="{password}";
""", encoding="latin-1")
        return tools.run(*words, "--command-config", config)
    return run


def test_java_logs_in_with_each_mechanism(as_user):
    users = ("--entity-type", "users", "--entity-name", "alice")
    done = as_user("admin", SECRET, "PLAIN", "kafka-configs", "--alter", *users, "--add-config",
                   "SCRAM-SHA-256=[password=first],SCRAM-SHA-512=[password=second]")
    assert done.status == 0, done
    for mechanism, password in (("SCRAM-SHA-256", "first"), ("SCRAM-SHA-512", "second"),
                                ("PLAIN", "second")):
        done = as_user("alice", password, mechanism, "kafka-topics", "--list")
        assert done.status == 0, done
        done = as_user("alice", "wrong", mechanism, "kafka-topics", "--list")
        assert done.status == 1 and "SaslAuthenticationException" in done.text, done


def test_kafka_delegation_tokens_makes_renews_and_ends_a_token_that_java_logs_in_with(as_user):
    def tokens(*words):
        done = as_user("admin", SECRET, "PLAIN", "kafka-delegation-tokens", *words)
        assert done.status == 0, done
        return done

    def use():
        return as_user(token_id, hmac, "SCRAM-SHA-512", "kafka-broker-api-versions",
                       options='tokenauth="true"')
    made = tokens("--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob")
    token_id, hmac = [line for line in made.lines if "[User:bob]" in line][-1].split()[:2]
    assert use().text.count("Produce(0)") == 3  # every broker knows it at once
    assert hmac in tokens("--describe", "--owner-principal", "User:admin").text
    assert "New expiry date" in tokens("--renew", "--renew-time-period", "-1", "--hmac", hmac).text
    tokens("--expire", "--expiry-time-period", "-1", "--hmac", hmac)
    assert hmac not in tokens("--describe").text
    assert "Authentication failed" in use().text
