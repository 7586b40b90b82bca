"""Buckets with rules. Where no server at hand has the rule, a proxy gives the published answer."""
import base64
import dataclasses
import hashlib
import json
import os
import pathlib
import re

import pytest

import test_settings
from millrace_cluster import until
from moves import millrace
from raw import api
from s3 import BUCKET, Proxy, refusal
from test_settings import refusal_of, works
from tiers import Tier

start = test_settings.start
only_minio = pytest.mark.skipif(os.environ.get("MILLRACE_S3") != "minio", reason="it needs MinIO")


@pytest.fixture
def proxy(server):
    with Proxy(server) as running:
        yield running


def from_manual(first_key):
    page = (pathlib.Path(__file__).parents[2] / "docs/tiers.md").read_text()
    block = re.search(rf'^    \{{"{first_key}".*?\n\n', page, re.S | re.M)[0]
    return json.loads(block.replace(":::bucket", f":::{BUCKET}"))


def as_xml(value):
    if not isinstance(value, dict):
        return json.dumps(value).strip('"')
    return "".join(f"<{name}>{as_xml(inner)}</{name}>" for name, inner in value.items())


def sign_again(server, request):
    path, _, query = request.path.partition("?")
    request.headers.update(server.signed(request.method, path, query))


@only_minio
def test_the_policy_and_the_lifecycle_of_the_manual_are_enough(start, server, proxy):
    policy = from_manual("Version")
    for statement in policy["Statement"]:
        statement["Principal"] = "*"  # the proxy removes the key, so only the policy counts
    rule = as_xml({"LifecycleConfiguration": {"Rule": from_manual("Rules")["Rules"][0]}}).encode()
    digest = {"content-md5": base64.b64encode(hashlib.md5(rule).digest()).decode()}
    assert server.ask("PUT", "", json.dumps(policy).encode(), policy="")[0] == 204
    assert server.ask("PUT", "", rule, digest, lifecycle="")[0] == 200
    answers = []

    def without_key(request):
        del request.headers["authorization"]
        answers.append(answer := proxy.forward(request))
        return answer

    proxy.fault = without_key
    node = start(remote_storage_endpoint=proxy.endpoint, remote_storage_url=f"s3://{BUCKET}/prefix")
    works(node)
    with node.connect(1) as conn:
        assert api.delete_records(conn, "t", 10) == (10, 0)
    until(lambda: not any(key.endswith(".log") for key in server.keys("prefix/")))
    assert not [a for a in answers if a.status == 403 or "x-amz-expiration" in a.headers]


def test_a_range_may_be_answered_with_200(start, proxy):
    def as_rclone(request):
        answer = proxy.forward(request)
        return dataclasses.replace(answer, status=200) if answer.status == 206 else answer

    proxy.fault = as_rclone
    works(start(remote_storage_endpoint=proxy.endpoint))


def test_a_store_that_ignores_ranges_gets_no_topic(start, proxy):
    proxy.fault = lambda request: request.headers.pop("range", None) and None
    node = start(remote_storage_endpoint=proxy.endpoint)
    until(lambda: "the store fails" in node.log(1), what="the failure")
    assert "other bytes than the range" in refusal_of(node)


def test_a_bucket_may_refuse_to_overwrite(start, proxy):
    """The first answer for each key is lost."""
    written = set()

    def no_overwrites(request):
        if request.method != "PUT":
            return None
        if request.path in written:
            return refusal(403, "RetentionPolicyNotMet")
        written.add(request.path)
        proxy.forward(request)
        return refusal(503, "SlowDown")

    proxy.fault = no_overwrites
    node = start(remote_storage_endpoint=proxy.endpoint)
    until(lambda: any("/counts/" in key for key in written.copy()), what="an accepted store")
    works(node)


@pytest.mark.parametrize("code", ["ConditionalRequestConflict", "OperationAborted"])
def test_an_upload_that_meets_another_operation_is_sent_again(start, proxy, code):
    met = set()

    def conflict(request):
        if request.method != "PUT" or request.path in met:
            return None
        met.add(request.path)
        return refusal(409, code)

    proxy.fault = conflict
    node = start(remote_storage_endpoint=proxy.endpoint)
    works(node)
    assert code not in node.log(1)


def test_a_policy_may_demand_that_uploads_do_not_overwrite(start, proxy):
    proxy.fault = lambda request: refusal(403, "AccessDenied") if (
        request.method == "PUT" and request.headers.get("if-none-match") != "*") else None
    works(start(remote_storage_endpoint=proxy.endpoint))


def test_the_bucket_can_be_in_the_host_name(start, server, proxy):
    def by_host(request):
        if not request.headers["host"].startswith(BUCKET + "."):
            return refusal(403, "SecondLevelDomainForbidden")
        request.path = f"/{BUCKET}{request.path}"
        return sign_again(server, request)

    proxy.fault = by_host
    endpoint = proxy.endpoint.replace("127.0.0.1", "localhost")  # so is each name below it
    assert "path.style.access=false" in refusal_of(start(remote_storage_endpoint=endpoint))
    works(start(remote_storage_endpoint=endpoint, remote_storage_path_style_access="false"))


def test_uploads_can_ask_for_encryption(start, server, proxy):
    names = ["x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"]

    def demand(request):
        asked = [request.headers.pop(name, None) for name in names]
        if request.method != "PUT":
            return refusal(400, "InvalidArgument") if any(asked) else None
        signed = ";".join(names) in request.headers["authorization"]
        if asked != ["aws:kms", "alias/a"] or not signed:
            return refusal(403, "AccessDenied")
        return sign_again(server, request)

    proxy.fault = demand
    assert "remote.storage.sse" in refusal_of(start(remote_storage_endpoint=proxy.endpoint))
    works(start(remote_storage_endpoint=proxy.endpoint, remote_storage_sse="aws:kms",
                remote_storage_sse_kms_key_id="alias/a"))


def test_an_archived_object_is_named_as_that(start, proxy):
    tier = Tier(start(remote_storage_endpoint=proxy.endpoint), None)
    tier.fill(tier.create_topic("t", replicas=1), 10)
    tier.await_only_in_store("t", 10)
    proxy.fault = lambda r: refusal(403, "InvalidObjectState") if "range" in r.headers else None
    assert tier.fetch("t", 0).error
    until(lambda: "the object is archived" in tier.nodes.log(1), what="the cause")


def test_a_store_without_records_can_be_replaced(start, server, tmp_path):
    node = start(remote_storage_url=f"file://{tmp_path}/tried")

    def restart(name, value):
        node.stop(1)
        file = node.dir / "node-1" / "server.properties"
        file.write_text(re.sub(f"(?m)^{name}=.*\n", "", file.read_text()) + f"{name}={value}\n")
        node.settings[name] = value
        node.start(1)

    def complaint(pattern):
        return until(lambda: re.search(
            pattern, millrace(node.bootstrap(), "tier", "status", status=None)), what=pattern)

    until(lambda: list(tmp_path.glob("tried/*/counts")), what="the first store")
    restart("remote.storage.url", f"s3://{BUCKET}/second")
    restart("remote.storage.replaces", complaint(r"remote.storage.replaces=([-\w]+)")[1])
    works(node)
    mark, = [key for key in server.keys("second/") if "/stores/" in key]
    restart("remote.storage.replaces", mark.split("/")[-1])
    restart("remote.storage.url", f"s3://{BUCKET}/third")
    complaint("is missing there")
    assert not server.keys("third/")
