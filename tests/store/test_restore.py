"""The tests of restore points, with a bucket in place of the folder."""
import itertools
import json
import os

import pytest

import test_restore_points as base
import test_tier_compaction as compaction
from s3 import KEY_ID, SECRET, Message, Proxy, Web, refusal
from test_one_backup import come_back, said
from tiers import Tier


class Bucket:
    def __init__(self, server, prefix):
        self.server, self.prefix, self.settings = server, prefix + "/", server.settings(prefix)

    def keys(self):
        return {key.removeprefix(self.prefix) for key in self.server.keys(self.prefix)}

    def read(self, key):
        return self.server.ask("GET", self.prefix + key)[1]

    def write(self, key, data):
        assert self.server.ask("PUT", self.prefix + key, data)[0] == 200

    def remove(self, key):
        assert self.server.ask("DELETE", self.prefix + key)[0] == 204


@pytest.fixture
def store(server, request):
    return Bucket(server, request.node.name)


def test_a_compacted_topic_comes_back(make_cluster, store):
    compaction.comes_back_from_the_store(make_cluster, store)


def test_a_backup_in_a_bucket_has_several_tails_and_comes_back(make_cluster, store, tmp_path):
    cluster, url, file = make_cluster(1), store.settings["remote_storage_url"], tmp_path / "keys"
    file.write_text("".join(f"{k.replace('_', '.')}={v}\n" for k, v in store.settings.items()))
    cluster.create_topic("t", replicas=1)
    values = [b"%2d" % number * 450000 for number in range(21)]
    for part in values[:20], values[20:]:
        with cluster.connect(1) as conn:
            for value in part:
                assert base.api.produce(conn, "t", base.records.batch([value])).error == 0
        said("backup", "create", url, "--keep", 1, "--store-config", file, "-b", cluster.address(1))
    assert [sum(key.endswith(end) for key in store.keys()) for end in (".point", ".tail")] == [1, 3]
    come_back(cluster, url, "--store-config", file)
    said("topic", "restore", "t", url, "--as", "u", "--store-config", file,
         "-b", cluster.address(1))
    assert base.values_of(cluster, "t") == base.values_of(cluster, "u") == [values]


def test_a_backup_outlasts_refusals_and_needs_no_archived_object(make_cluster, server, store,
                                                                 tmp_path, monkeypatch):
    cluster, url, file = make_cluster(1), store.settings["remote_storage_url"], tmp_path / "store"
    Tier(cluster, None).fill(cluster.create_topic("t", replicas=1), 5)
    keys = json.dumps({"AccessKeyId": KEY_ID, "SecretAccessKey": SECRET}).encode()
    roles = itertools.chain([Message(500)], itertools.repeat(Message(200, keys)))
    refusals = iter([refusal(503, "SlowDown")] * 5 + [refusal(400, "Throttling")])
    create = "backup", "create", url, "--store-config", file, "-b", cluster.address(1)
    with Proxy(server) as proxy, Web(lambda _: next(roles)) as role:
        file.write_text(f"remote.storage.endpoint={proxy.endpoint}\n"
                        f"remote.storage.region={store.settings['remote_storage_region']}\n")
        monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role.endpoint)
        proxy.fault = lambda r: next(refusals, None) if r.path.endswith(".tail") else None
        assert "Trying again for up to" in said(*create)
        old, = (key for key in store.keys() if key.endswith(".tail"))
        proxy.fault = lambda r: refusal(403, "InvalidObjectState") if old in r.path else None
        assert "the object is archived" in said(*create)
        said("backup", "verify", url, "--store-config", file)


make = base.make
test_damage = base.test_damage_and_wrong_keys_are_named
if os.environ.get("MILLRACE_S3") == "garage":  # a long test
    test_twice = base.test_a_cluster_comes_back_twice_with_whole_transactions_and_its_placement
    test_replaced = base.test_a_rehearsal_writes_nothing_and_a_replaced_cluster_deletes_nothing
