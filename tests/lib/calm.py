"""The calm profile, which nodes under test have unless a timer or a disk is the test's subject.

Production's timers take a node that waits for a processor for dead or slow, and move its roles. On
a crowded machine that happens in any test. Calm nodes change roles only when the test makes them.
Their timers are Apache Kafka's. A killed node is still noticed at once, by its closed port.
"""
import os
import shutil
import tempfile

CALM_TIMERS = {"broker.session.timeout.ms": 9000, "controller.quorum.election.timeout.ms": 1000}
CALM = {
    **CALM_TIMERS,
    "broker.slow.detection.enable": "false",
    "auto.balance": "false",
    "leader.imbalance.check.interval.seconds": 3600,
}
PAUSED_STAY = {"broker.session.timeout.ms": 60000}  # for a test that needs them in their roles
MEMORY, MEMORY_BYTES_MIN = "/dev/shm", 4 << 30


def calm_folder():
    """A new folder whose syncs wait for nobody, or None if this machine has no room for one."""
    if not os.access(MEMORY, os.W_OK) or shutil.disk_usage(MEMORY).free < MEMORY_BYTES_MIN:
        return None
    return tempfile.mkdtemp(prefix="millrace-test-", dir=MEMORY)
