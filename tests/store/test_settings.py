"""Wrong settings name their cause, and keys are found where AWS's SDKs find them."""
import datetime
import json
import re
import subprocess
import urllib.parse

import pytest

from backups import BINARY
from certificates import Authority
from millrace_cluster import ScriptFailed, until
from raw import api
from s3 import KEY_ID, REGION, SECRET, Message, Proxy, Web, refusal
from tiers import Tier, tier_settings

INVALID_CONFIG = 40
NO_KEYS = {"remote_storage_access_key_id": None, "remote_storage_secret_access_key": None}


@pytest.fixture
def start(make_cluster, server, request):
    """start(variables, **settings) returns a cluster of one node. None removes a setting."""
    def run(variables=None, **changes):
        prefix = re.sub(r"\W", "", request.node.name)[-60:]
        settings = {**tier_settings(""), **server.settings(prefix), **changes}
        node = make_cluster(0, **{k: v for k, v in settings.items() if v is not None})
        node.wanted_down.add(1)
        node.run("up", 1, env={k: str(v) for k, v in (variables or {}).items()})
        node.wanted_down.clear()
        return node
    return run


def refusal_of(node):
    with node.connect(1) as conn:
        spec = api.topic_spec("t", 1, 1, configs={"remote.storage.enable": "true"})
        answer = api.create_topics(conn, [spec])["t"]
    assert answer.error == INVALID_CONFIG
    assert not re.search(f"{KEY_ID[4:]}|{SECRET[4:]}", node.log(1) + answer.message)
    assert node.log(1).count("the store fails") == 1
    return answer.message


def works(node, topic="t"):
    tier = Tier(node, None)
    tier.create_topic(topic, replicas=1)
    tier.fill(topic, 10)
    tier.await_only_in_store(topic, 10)
    assert tier.fetch(topic, 0).records
    assert not re.search(f"{KEY_ID}|{SECRET}|session-token|identity-token", node.log(1))


@pytest.mark.parametrize("name, value, cause", [
    ("url", "s3://other", "the bucket does not exist"),
    ("access_key_id", "GKff" + KEY_ID[4:], "key (id )?from the node's settings"),
    ("secret_access_key", "ffff" + SECRET[4:], "key from the node's settings is wrong"),
    ("region", "us-east-1", f"set remote.storage.region={REGION}")],
    ids=["bucket", "key_id", "secret", "region"])
def test_a_store_that_refuses_the_node_refuses_the_topic_with_the_cause(start, name, value, cause):
    assert re.search(cause, refusal_of(start(**{f"remote_storage_{name}": value})))


@pytest.mark.parametrize("changes, cause", [
    ({"remote_storage_url": "s3://records/a b"}, "s3://BUCKET/PREFIX"),
    ({"remote_storage_endpoint": "127.0.0.1:9"}, "https://HOST"),
    ({"remote_storage_endpoint": f"http://me:{SECRET}@127.0.0.1:9"}, "must not have keys"),
    ({"remote_storage_secret_access_key": None}, "the secret key is missing"),
    ({"remote_storage_ca_location": "/dev/null/ca.pem"}, "a PEM file"),
    (NO_KEYS, "remote.storage.instance.role=true"),
    ({**NO_KEYS, "remote_storage_instance_role": "true"}, "AWS_EC2_METADATA_DISABLED is true")])
def test_what_is_wrong_without_asking_the_store_stops_the_start(start, changes, cause):
    with pytest.raises(ScriptFailed, match=cause) as failed:
        start(**changes)
    assert SECRET not in str(failed.value)


def test_the_endpoint_comes_from_the_environment(start):
    """Without keys no node starts, so it sends nothing, whichever endpoint it takes."""
    with pytest.raises(ScriptFailed, match="AWS_ENDPOINT_URL or the profile's endpoint_url must"):
        start({"AWS_ENDPOINT_URL": "no URL"}, remote_storage_endpoint=None, **NO_KEYS)


def test_a_redirect_is_not_followed_and_names_the_region(start, server):
    moved = Message(301, headers={"location": server.endpoint, "x-amz-bucket-region": "far-2"})
    with Web(lambda _: moved) as web:
        assert "region=far-2" in refusal_of(start(remote_storage_endpoint=web.endpoint))


def test_tls_needs_an_authority_that_the_node_trusts(start, server, tmp_path):
    authority = Authority(tmp_path / "ca")
    with Proxy(server, authority.sign("store")) as proxy:
        stranger = start(remote_storage_endpoint=proxy.endpoint)
        assert "remote.storage.ca.location" in refusal_of(stranger)
        works(start(remote_storage_endpoint=proxy.endpoint,
                    remote_storage_ca_location=authority.file))


def test_a_wrong_clock_refuses_the_first_topic_and_is_made_up_for_later(start, tmp_path):
    library = subprocess.run(["faketime", "-f", "+0", "printenv", "LD_PRELOAD"], check=True,
                             capture_output=True, text=True).stdout.strip()
    program = tmp_path / "millrace"
    program.write_text(f"#!/bin/sh\nexport LD_PRELOAD='{library}' FAKETIME=-2d "
                       f"FAKETIME_DONT_FAKE_MONOTONIC=1\nexec '{BINARY}' \"$@\"\n")
    program.chmod(0o755)
    node = start({"MILLRACE": program})
    assert re.search(r"clock is 172[78]\d\d s behind the store's", refusal_of(node))
    node.stop(1)
    node.start(1)
    works(node)
    node.stop(1)
    node.start(1, env={"MILLRACE": str(program)})
    assert Tier(node, None).fetch("t", 0).records


def test_keys_come_from_the_environment_before_the_profile(start, tmp_path):
    (tmp_path / "keys").write_text("[default]\naws_access_key_id=a\naws_secret_access_key=b\n")
    works(start({"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": REGION,
                 "AWS_SHARED_CREDENTIALS_FILE": tmp_path / "keys"},
                remote_storage_region=None, **NO_KEYS))


def test_keys_and_region_come_from_the_named_profile(start, tmp_path):
    (tmp_path / "keys").write_text(
        f"[default]\naws_access_key_id = a\n\n[ours]\r\n# ours\r\naws_access_key_id = {KEY_ID}\r\n"
        f"aws_secret_access_key={SECRET}\n[later]\naws_secret_access_key = b\n", encoding="utf-16")
    (tmp_path / "config").write_text(f"[default]\nregion = x\n[profile ours]\nregion = {REGION}\n")
    works(start({"AWS_PROFILE": "ours", "AWS_SHARED_CREDENTIALS_FILE": tmp_path / "keys",
                 "AWS_CONFIG_FILE": tmp_path / "config"}, remote_storage_region=None, **NO_KEYS))


def test_the_names_in_a_profile_may_be_in_capitals(start, tmp_path):
    (tmp_path / "keys").write_text(
        f"[default]\nAWS_ACCESS_KEY_ID={KEY_ID}\nAWS_SECRET_ACCESS_KEY={SECRET}\n")
    works(start({"AWS_SHARED_CREDENTIALS_FILE": tmp_path / "keys"}, **NO_KEYS))


class Issuer:
    """Answers as STS, or as the service of a container or an instance. Only its newest session
    token counts. The store does not know them, so a proxy checks them and signs again."""

    def __init__(self, proxy, lifetime_s):
        self.proxy, self.lifetime_s = proxy, lifetime_s
        self.number, self.identity, self.valid = 0, "identity-token", set()

    def issue(self):
        self.number += 1
        self.valid.add(f"session-token/{self.number}=")
        end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(0, self.lifetime_s)
        return {"AccessKeyId": KEY_ID, "SecretAccessKey": SECRET,
                "Token": f"session-token/{self.number}=", "Expiration": f"{end:%Y-%m-%dT%H:%M:%SZ}"}

    def answer(self, request):
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        roles = "/latest/meta-data/iam/security-credentials/"
        if (request.method, request.path) == ("PUT", "/latest/api/token"):
            return Message(200, self.identity.encode())
        if self.identity not in (form.get("WebIdentityToken"), request.headers.get("authorization"),
                                 request.headers.get("x-aws-ec2-metadata-token")):
            return refusal(403, "InvalidIdentityToken")
        if form.get("RoleArn") == "arn:aws:iam::1:role/a+b":
            fields = "".join(f"<{k}>{v}</{k}>" for k, v in self.issue().items())
            return Message(200, f"<R><Credentials>{fields}</Credentials></R>"
                           .replace("Token>", "SessionToken>").encode())
        if request.path == roles:
            return Message(200, b"broker\n")
        known = request.path in ("/container", roles + "broker")
        return Message(200, json.dumps(self.issue()).encode()) if known else Message(404)

    def guard(self, request):
        if request.headers.pop("x-amz-security-token", None) not in self.valid:
            return refusal(400, "ExpiredToken")
        assert "x-amz-security-token" in request.headers["authorization"]
        path, _, query = request.path.partition("?")
        request.headers.update(self.proxy.store.signed(request.method, path, query))
        return None


@pytest.mark.parametrize("source", ["web_identity", "container", "instance"])
def test_a_role_gives_keys_and_new_ones_when_they_expire(start, server, tmp_path, source):
    token = tmp_path / "token"
    token.write_text("identity-token\n")
    with Proxy(server) as proxy:
        issuer = Issuer(proxy, 2 if source == "container" else 3600)
        with Web(issuer.answer) as web, proxy.faulty(issuer.guard):
            node = start({
                "web_identity": {"AWS_ENDPOINT_URL_STS": web.endpoint,
                                 "AWS_ROLE_ARN": "arn:aws:iam::1:role/a+b",
                                 "AWS_WEB_IDENTITY_TOKEN_FILE": token},
                "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": web.endpoint + "/container",
                              "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": token},
                "instance": {"AWS_EC2_METADATA_SERVICE_ENDPOINT": web.endpoint,
                             "AWS_EC2_METADATA_DISABLED": "false"}}[source],
                remote_storage_endpoint=proxy.endpoint,
                remote_storage_instance_role=str(source == "instance").lower(), **NO_KEYS)
            works(node)
            if source == "container":  # before they expire, and without a refusal
                until(lambda: issuer.number > 1, what="new keys")
                assert proxy.hits == 0
            else:
                assert issuer.number == 1
            token.write_text("identity-token-2", encoding="utf-8-sig")
            issuer.identity = "identity-token-2"
            issuer.valid.clear()
            works(node, "later")
