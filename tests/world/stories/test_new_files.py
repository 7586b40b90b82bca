"""An acknowledgement waits for one sync, whatever else has changed in the logs' folders."""
import sys
from pathlib import Path

import pytest

import simulated
from hardware import HARDWARE

sys.path.append(str(Path(__file__).resolve().parents[2] / "bench" / "stepping"))
from new_files import AIM_MS, CHANGES  # noqa: E402


@pytest.mark.parametrize("change", CHANGES)
def test_300_partitions_acknowledge_within_50_ms(cluster, change):
    simulated.apply(HARDWARE["cloud"])
    took_ms = CHANGES[change](cluster) * 1000
    assert took_ms <= AIM_MS
