"""An acknowledgement waits for one sync, whatever else has changed in the logs' folders."""
import sys
import time
from pathlib import Path

import pytest

import simulated
from hardware import HARDWARE

sys.path.append(str(Path(__file__).resolve().parents[2] / "bench" / "stepping"))
import new_files  # noqa: E402


@pytest.mark.parametrize("change", new_files.CHANGES)
def test_300_partitions_acknowledge_within_50_ms(cluster, change):
    simulated.apply(HARDWARE["cloud"])
    took_ms = new_files.CHANGES[change](cluster) * 1000
    assert took_ms <= new_files.AIM_MS


def test_a_disk_that_ends_only_a_few_flushes_a_second_begins_its_journal(cluster, monkeypatch):
    """Each flush has a new segment, so without the journal a round takes seconds."""
    monkeypatch.setattr(new_files, "PARTITIONS", 12)
    new_files.create(cluster, **{"segment.ms": "100"})
    simulated.apply(HARDWARE["slow25"])
    for _ in range(4):
        time.sleep(0.2)
        took_s = new_files.one_round(cluster)
    assert took_s <= 0.5


def test_the_first_records_of_a_few_partitions_begin_no_journal(cluster, monkeypatch):
    """A disk that does many syncs at once serves a light load sooner without one."""
    monkeypatch.setattr(new_files, "PARTITIONS", 30)
    new_files.create(cluster)
    simulated.apply(HARDWARE["cloud"]._replace(sync_ms=10))
    cluster.write(cluster.create_topic("other", 1), [b"a record"])  # all nodes measure that
    for _ in range(3):
        time.sleep(2)
        took_s = new_files.one_round(cluster)
    assert took_s < 0.02
    assert not any("journal begun" in cluster.log(node) for node in cluster.ids())
