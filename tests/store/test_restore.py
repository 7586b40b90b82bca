"""The tests of restore points, with a bucket in place of the folder."""
import os

import pytest

import test_restore_points as base
import test_tier_compaction as compaction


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


make = base.make
test_damage = base.test_damage_and_wrong_keys_are_named
if os.environ.get("MILLRACE_S3") == "garage":  # a long test
    test_twice = base.test_a_cluster_comes_back_twice_with_whole_transactions_and_its_placement
    test_replaced = base.test_a_rehearsal_writes_nothing_and_a_replaced_cluster_deletes_nothing
