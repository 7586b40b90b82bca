"""A broker whose link to its S3 store has little bandwidth. Only silence ends a transfer."""
import random
import re
import urllib.parse

import pytest

from millrace_cluster import until
from model import MODEL, address
from raw import api
from s3 import BUCKET, KEY_ID, REGION, SECRET, Message, Web, refusal
from tiers import Tier

VALUE, BYTES_PER_S = random.Random(1).randbytes(1_000_000), 10_000
TRANSFER_S = 1.2 * len(VALUE) / BYTES_PER_S
SILENCE_S = 15  # half of remote.storage.timeout.ms
TO_STORE, FROM_STORE = MODEL.links[1][0], MODEL.links[0][1]


class Objects(dict):
    """As much of S3 as these stories need. It deletes nothing."""

    def answer(self, request):
        url = urllib.parse.urlsplit(request.path)
        key, query = url.path[len(f"/{BUCKET}/"):], dict(urllib.parse.parse_qsl(url.query))
        if request.method == "PUT":
            self[key] = request.body
            return Message(200, headers={"etag": "any"})
        if request.method != "GET":
            return Message(200, b"<DeleteResult></DeleteResult>")
        if "list-type" in query:
            found = "".join(f"<Contents><Key>{key}</Key><Size>{len(body)}</Size></Contents>"
                            for key, body in sorted(self.items())
                            if key.startswith(query.get("prefix", "")))
            return Message(200, f"<ListBucketResult>{found}</ListBucketResult>".encode())
        if key not in self:
            return refusal(404, "NoSuchKey")
        if "range" not in request.headers:
            return Message(200, self[key])
        first, last = map(int, re.findall(r"\d+", request.headers["range"]))
        return Message(206, self[key][first:last + 1],
                       {"content-range": f"bytes {first}-{last}/{len(self[key])}"})


@pytest.fixture
def tier(make_cluster):
    """The store runs on the driver's host."""
    objects = Objects()
    MODEL.window_bytes = 64 << 10  # the kernel keeps small buffers for a slow connection
    with Web(objects.answer, host=address(0)) as store:
        cluster = make_cluster(
            1, remote_log_storage_system_enable="true", remote_storage_url=f"s3://{BUCKET}",
            remote_storage_endpoint=store.endpoint, remote_storage_region=REGION,
            remote_storage_access_key_id=KEY_ID, remote_storage_secret_access_key=SECRET,
            remote_storage_upload_interval_ms=200, remote_log_manager_task_interval_ms=500,
            log_retention_check_interval_ms=1000)
        yield Tier(cluster, objects)


def write(tier):
    tier.create_topic("old", replicas=1)
    tier.nodes.write("old", [VALUE])


def has_value(tier):
    return any(VALUE in body for body in list(tier.store.values()))


def begin_slow_download(tier):
    write(tier)
    tier.await_only_in_store("old", 1)
    FROM_STORE.bytes_per_s, before = BYTES_PER_S, FROM_STORE.bytes
    answer = tier.fetch("old", 0, patient=False)
    assert (answer.error, bool(answer.records)) == (0, False)
    until(lambda: FROM_STORE.bytes - before > len(VALUE) / 10, TRANSFER_S)


def test_a_slow_upload_ends_well(tier):
    TO_STORE.bytes_per_s = BYTES_PER_S
    write(tier)
    until(lambda: has_value(tier), TRANSFER_S, "the upload")


def test_a_slow_download_ends_well(tier):
    begin_slow_download(tier)
    with tier.nodes.connect(1, timeout_s=2 * TRANSFER_S) as conn:
        answer = api.fetch(conn, [("old", 0, 0)], 11, max_wait_ms=int(TRANSFER_S * 1000))
    assert answer.partitions[0].error == 0 and VALUE in answer.partitions[0].records


def test_a_slow_download_holds_up_no_stop(tier):
    begin_slow_download(tier)
    before = FROM_STORE.bytes
    tier.nodes.stop(1)
    assert FROM_STORE.bytes - before < len(VALUE) / 10


def test_silence_ends_a_download(tier):
    begin_slow_download(tier)
    FROM_STORE.is_cut = True
    until(lambda: "no answer for" in tier.nodes.log(1), 3 * SILENCE_S, "the cause")
