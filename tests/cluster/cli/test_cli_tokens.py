"""The command line logs in with tokens, and needs no more rights than its command does."""
import json
import os
import ssl
import subprocess

import pytest

import moves
from certificates import Authority
from commands import BINARY
from guarded import acl, create_acls, guarded_node
from millrace_cluster import SLOWER, until
from provider import SECRET, Provider, serving

OAUTH = "sasl.oauthbearer"
LIBRDKAFKA = (f"{OAUTH}.method=oidc\n{OAUTH}.client.id=robot\n{OAUTH}.client.secret={SECRET}\n"
              f"{OAUTH}.scope=one admins\n{OAUTH}.extensions=a=1,b=2\nhttps.ca.location=<ca>\n")
JAAS = ("sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule "
        'required ssl.truststore.location="<ca>" scope="admins" extension_a="1" extension_b="2"')
URL = f"{OAUTH}.token.endpoint.url"


@pytest.fixture(name="provider", scope="module")
def _provider(tmp_path_factory):
    folder = tmp_path_factory.mktemp("provider")
    tls, authority = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), Authority(folder)
    tls.load_cert_chain(authority.sign("provider"))
    with serving(Provider(folder, tls)) as provider:
        provider.authority = authority
        yield provider


@pytest.fixture(name="node", scope="module")
def _node(request, provider):
    yield from guarded_node(request, **provider.issuer.settings() | {
        f"{OAUTH}.expected.issuer": provider.url, f"{OAUTH}.groups.claim.name": "groups",
        f"{OAUTH}.clock.skew.seconds": 0, "super.users": "User:admin;Group:admins"})


@pytest.fixture(name="command")
def _command(node, provider, tmp_path):
    def command(words, lines=LIBRDKAFKA):
        file = tmp_path / f"{words.split()[0]}.properties"
        file.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
                        f"{URL}={provider.url}/token\n"
                        + lines.replace("<ca>", str(provider.authority.file)))
        return [BINARY, *words.split(), "-b", node.address("SASL_PLAINTEXT"),
                "--command-config", file]
    return command


def run(words, status=0, **env):
    done = subprocess.run(words, capture_output=True, text=True, timeout=60 * SLOWER, check=False,
                          env=os.environ | env)
    assert done.returncode == status and SECRET not in done.stderr, done.stderr
    return done.stderr if status else done.stdout


@pytest.mark.parametrize("lines, env", [
    (LIBRDKAFKA, {}), (f'{JAAS} clientId="robot" clientSecret="{SECRET}";', {}),
    (f"{JAAS};\n{OAUTH}.client.credentials.client.id=robot\n"
     f"{OAUTH}.client.credentials.client.secret={SECRET}", {}),
    (f"{LIBRDKAFKA}{OAUTH}.client.secret=", {"MILLRACE_PASSWORD": SECRET})],
    ids=["librdkafka", "jaas", "java", "variable"])
def test_the_file_of_another_client_logs_in_with_one_token(command, provider, lines, env):
    before = provider.granted
    run(command("tier status", lines), **env)
    assert provider.granted == before + 1


@pytest.mark.parametrize("line, status, said", [
    (f"{URL}=", 2, f"needs {URL}"), (f"{OAUTH}.client.id=", 2, "id is missing"),
    (f"{OAUTH}.client.secret=", 2, "secret is missing"),
    (f"{OAUTH}.assertion.file=signed", 2, "assertions are not supported"),
    (f"{URL}=file://<ca>", 2, "one token and nothing else"),
    (f"{URL}=file://<ca>.gone", 2, "No such file"), ("https.ca.location=", 3, "certificate"),
    (f"{OAUTH}.client.secret=wrong", 4, "refuses the client: invalid_client")])
def test_a_mistake_is_named(command, line, status, said):
    assert said in run(command("topic list", LIBRDKAFKA + line), status)


def test_a_token_in_a_file_and_describe_are_enough_for_the_tier(command, node, provider, tmp_path):
    token, lines = tmp_path / "token", f"{URL}=file://{tmp_path}/token"
    token.write_text(provider.token("watcher", aud="others"))
    assert "another audience" in run(command("tier status", lines), 4)
    token.write_text(provider.token("watcher") + "\r\n")
    assert "Describe on the cluster" in run(command("tier status", lines), 4)
    assert "Read on the topics" in run(command("cluster verify", lines), 4)
    with node.as_user("admin") as admin:
        create_acls(admin, acl("watcher", "DESCRIBE", "CLUSTER", "kafka-cluster"))
    assert json.loads(run(command("tier status --json", lines)))["has_store"] is False


def test_produce_and_consume_outlive_their_tokens(command, provider, monkeypatch, tmp_path):
    run(command("topic create long"))
    monkeypatch.setattr(provider, "life_s", 6 * SLOWER)
    out = tmp_path / "out"
    with out.open("w") as file, \
            subprocess.Popen(command("produce long"), stdin=subprocess.PIPE, bufsize=0) as writer, \
            subprocess.Popen(command("consume long -o beginning -u"), stdout=file) as reader:
        try:
            writer.stdin.write(b"first\n")
            until(lambda: out.read_text() == "first\n")
            before = provider.granted
            until(lambda: provider.granted > before + 1, 60, "the end of both first tokens")
            writer.communicate(b"second\n", timeout=60 * SLOWER)
            assert writer.returncode == 0
            until(lambda: out.read_text() == "first\nsecond\n")
        finally:
            writer.kill()
            reader.kill()


def test_a_mirror_logs_in_with_tokens_that_expire(command, node, provider, make_cluster, tmp_path,
                                                  monkeypatch):
    here = moves.Side(make_cluster(1, mirror_config_dir=tmp_path))
    create = ("mirror", "create", "old", "--source", node.address("SASL_PLAINTEXT"),
              "--topics", "mirrored", "--without", "acls")
    run(command("topic create mirrored"))
    command("old", LIBRDKAFKA.replace(SECRET, "wrong"))  # writes old.properties
    assert "provider refuses the client" in here.run(*create, status=1)
    command("old", f'{JAAS} clientId="robot" clientSecret="{SECRET}";')
    monkeypatch.setattr(provider, "life_s", 4 * SLOWER)
    here.run(*create)
    granted = provider.granted
    until(lambda: provider.granted >= granted + 6, 60, "new tokens")
    provider.life_s = 600
    subprocess.run(command("produce mirrored"), input=b"later\n", check=True)
    until(lambda: here.values("mirrored") == ["later"])
    here.run("mirror", "verify", "old", "--accept", "users")
    assert SECRET not in here.cluster.log(1)
