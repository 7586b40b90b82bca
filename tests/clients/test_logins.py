"""Each client logs in over TLS with each mechanism, and writes to a topic reserved for its user.

Programs in other languages get a file with one login per line, and tabs between the fields.
"""
import asyncio
import collections
import functools
import os
import ssl
import time

import aiokafka
import aiokafka.abc
import confluent_kafka
import kafka
import kafka.net.sasl.oauth
import pytest

import jvm
import programs
from guarded import acl, create_acls, guarded_node, set_password
from raw import api, sasl

USERS = {"simple": "alice", "comma": "CN=web,O=Acme"}  # by topic name
PASSWORD = "pässwört, 密码 = €"
Login = collections.namedtuple("Login", "name address authority mechanism user secret topic")
NAMES = [f"{mechanism}-{topic}" for mechanism in sasl.MECHANISMS for topic in USERS]


@pytest.fixture(scope="module")
def node(request, kind):
    if kind != "millrace":
        pytest.skip("these tests start a node of their own")
    yield from guarded_node(request)


@pytest.fixture(scope="module")
def logins(node):
    with node.as_user("admin") as admin:
        for topic, user in USERS.items():
            assert api.create_topics(admin, [api.topic_spec(topic, 1, 1)])[topic].error == 0
            set_password(admin, user, PASSWORD)
            create_acls(admin, acl(user, "WRITE", "TOPIC", topic))
    made = [Login(f"{mechanism}-{topic}", node.address("SASL_SSL"), str(node.authority.file),
                  mechanism, user,
                  node.issuer.token(user, 3600) if mechanism == "OAUTHBEARER" else PASSWORD, topic)
            for mechanism in sasl.MECHANISMS for topic, user in USERS.items()]
    return {login.name: login for login in made}


@pytest.fixture(scope="module")
def lines_of(logins, tmp_path_factory):
    """lines_of(client): what its program prints for all logins."""
    file = tmp_path_factory.mktemp("logins") / "logins.tsv"
    file.write_text("\n".join("\t".join(login) for login in logins.values()), encoding="utf-8")

    @functools.cache
    def run(client):
        if client == "java":
            return programs.lines_of(jvm.command("java", "millrace.clients.Logins", file))
        if client == "kafkajs":
            programs.need("node", "npm")
            modules = programs.prepare("node") / "node_modules"
            return programs.lines_of(["node", programs.HERE / "node" / "logins.js", file],
                                     env={**os.environ, "NODE_PATH": str(modules)})
        return programs.lines_of([programs.prepare("go/logins") / "program", file, client])
    return run


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("client", ["java", "kafkajs", "franz", "sarama"])
def test_a_program_logs_in(lines_of, client, name):
    programs.expect_pass(lines_of(client), f"{client}-{name}")


@pytest.mark.parametrize("name", NAMES)
def test_librdkafka_logs_in(logins, name):
    login, errors = logins[name], []
    secret = {"oauth_cb": lambda _: (login.secret, time.time() + 600)} \
        if login.mechanism == "OAUTHBEARER" else {"sasl.username": login.user,
                                                  "sasl.password": login.secret}
    producer = confluent_kafka.Producer({
        "bootstrap.servers": login.address, "security.protocol": "SASL_SSL",
        "ssl.ca.location": login.authority, "sasl.mechanism": login.mechanism, **secret})
    producer.produce(login.topic, b"x", on_delivery=lambda error, _: errors.append(error))
    producer.flush(20)
    assert errors == [None]


def python_settings(login, tokens):
    return {"bootstrap_servers": login.address, "security_protocol": "SASL_SSL",
            "ssl_context": ssl.create_default_context(cafile=login.authority),
            "sasl_mechanism": login.mechanism, "sasl_plain_username": login.user,
            "sasl_plain_password": login.secret, "sasl_oauth_token_provider": tokens}


@pytest.mark.parametrize("name", NAMES)
def test_kafka_python_logs_in(logins, name):
    class Tokens(kafka.net.sasl.oauth.AbstractTokenProvider):
        def token(self):
            return login.secret
    login = logins[name]
    if login.mechanism in sasl.HASHES:  # kafka-python does not escape the user name
        login = login._replace(user=sasl.escaped(login.user))
    producer = kafka.KafkaProducer(**python_settings(login, Tokens()))
    try:
        assert producer.send(login.topic, b"x").get(20).offset >= 0
    finally:
        producer.close(20)


@pytest.mark.parametrize("name", NAMES)
def test_aiokafka_logs_in(logins, name):
    class Tokens(aiokafka.abc.AbstractTokenProvider):
        async def token(self):
            return login.secret

    async def send():
        async with aiokafka.AIOKafkaProducer(**python_settings(login, Tokens())) as producer:
            return await producer.send_and_wait(login.topic, b"x")
    login = logins[name]
    assert asyncio.run(send()).offset >= 0
