"""The metadata has a disk of its own, so the records' syncs do not show its faults."""
import dataclasses
import time

import pytest

from clients import ClientPlan
from plan import draw_usual

PLAN = dataclasses.replace(
    draw_usual(1), nodes=3, voters=3, disks=2, has_metadata_disk=True, settings={}, released=(),
    hardware="sites", clients=ClientPlan(3, 2, 3, kinds=("idempotent", "acks1")))


@pytest.mark.parametrize("layout", [{}, {"nodes": 6, "controllers": (1, 2, 3)}],
                         ids=["brokers", "controllers"])
def test_a_voter_that_stores_nothing_is_named_and_not_relied_on(playing, layout):
    with playing(dataclasses.replace(PLAN, **layout)) as play:
        def run(*words):
            return play.cluster.run(*words, at=play.cluster.members)

        for victim, other in (1, 2), (2, 3), (3, 1):
            with play.harms.doing("hang", play.cluster.nodes[victim]):
                assert run("topic", "create", f"shows-the-hang-{victim}").status == 0
                time.sleep(6)
                assert run("cluster", "restart-check", other).status == 1
                assert run("cluster", "restart-check", victim).status == 0
                for status, text in run("cluster", "status"), run("doctor"):
                    assert status == 1 and f"node {victim} cannot store the metadata log" in text
            assert run("cluster", "restart-check", other, "--wait").status == 0


def test_a_leader_whose_metadata_disk_is_full_loses_no_record_with_acks_1(playing):
    with playing(PLAN) as play:
        for node in play.nodes():
            with play.harms.doing("full", node):
                time.sleep(6)
            assert "this broker is fenced" in node.log_since_start()
            time.sleep(10)
    assert not play.clients.lost_acks1


def test_a_node_starts_although_that_disk_is_full(playing):
    with playing(PLAN) as play:
        for node in play.nodes() * 2:  # the second time, it must have made its reserve anew
            node.stop()
            with play.harms.doing("full", node):
                node.release()
                time.sleep(3)
                assert "node: started" in node.log_since_start()
            with play.harms.doing("stop", node):
                pass
            assert play.await_whole()


def test_a_large_reserve_for_the_records_does_not_fill_that_disk(playing):
    with playing(dataclasses.replace(PLAN, settings={"log.dir.reserve.bytes": 1 << 30})) as play:
        for node in play.nodes():
            metadata, records = node.host.disks[:2]
            assert 16 << 20 < metadata.used_bytes < 1 << 30 < records.used_bytes
