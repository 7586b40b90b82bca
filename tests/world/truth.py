"""Compares what `cluster status`, `doctor` and the probes say with what the world knows."""
import contextlib
import time

import model
import power
from claims import (COMMANDS, STATUS, TOLD_S, Known, Said, contradictions, is_reported_file,
                    may_get_equal, promise_of)
from harms import describe, failing_syncs, loses_one_in, slow_sync_ns
from nodes import Cluster, Node
from story import Harm, Partition
from watch import LOOK_S, Watch, probe, until

FORGOTTEN_S = 120  # so long after the cluster is whole again, nothing may be reported
CHECKPOINT_S = 5
RESERVE_BYTES = 16 << 20  # with twice this room, a log directory takes writes again


def _isrs_without(watch: Watch, asked: int, nodes: tuple[int, ...]) -> set[tuple[int, Partition]]:
    view = watch.view(asked)
    return {(node, name) for name, state in (view.partitions if view else {}).items()
            for node in nodes if node in state.replicas and node not in state.in_sync}


def _await_lasting_error(node: Node, harm: Harm, wait_s: float) -> bool:
    """Whether the disk fails a sync within this time, and that must be reported."""
    disk, folder = node.host.disks[harm.other], node.folders[harm.other] / "logs"
    meta, before_bytes = folder / "meta.properties", disk.changes_bytes
    had_journal = meta.exists() and " journal=" in meta.read_text()
    time.sleep(wait_s)
    if 0 < disk.failing_syncs < failing_syncs(harm.choice):
        return True  # it keeps failing
    failed = {change.inode for change in power.parse(model.changes_of(disk)[before_bytes:])
              if change.kind == power.FAILED_SYNC}
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            if path.stat().st_ino in failed and is_reported_file(str(path.relative_to(folder)),
                                                                 had_journal):
                return True
    return False


def _is_still_full(node: Node, harm: Harm) -> bool:
    """A preallocated segment gives back much room when it ends."""
    disk = node.host.disks[harm.other]
    held_bytes = RESERVE_BYTES * (node.folders[harm.other] / "logs/.millrace-reserve").exists()
    return bool(disk.capacity_bytes - disk.used_bytes + held_bytes < 2 * RESERVE_BYTES)


def _crowded(cluster: Cluster) -> frozenset[str]:
    """A topic that is created while a rack is down has no replica there."""
    plan = cluster.plan
    return frozenset(
        topic for (topic, _), placements in cluster.story.placements.items() for it in placements
        if len(set(map(plan.rack_of, it.replicas))) < min(len(it.replicas), plan.racks))


def _look(cluster: Cluster, watch: Watch, harm: Harm, has_disk_error: bool) -> tuple[Known, Said]:
    """The commands take time. Only what was true before and after them counts as known."""
    nodes = [cluster.nodes[number] for number in cluster.everybody()]
    asked = next(node for node in cluster.members if node not in harm.nodes())
    missing = _isrs_without(watch, asked, harm.nodes())
    live, ready = ({node.id: probe(cluster.place.address(node.id), name) for node in nodes
                    if node.process and not node.is_paused} for name in ("livez", "readyz"))
    said = Said(live, ready, {command: cluster.run(*command.split(), at=[asked], limit_s=60)
                              for command in COMMANDS})
    missing &= _isrs_without(watch, asked, harm.nodes())
    running = {node.id for node in nodes
               if node.process and not node.is_paused and node.started_at <= harm.began_at}
    strength = {"slow": slow_sync_ns(harm.choice) / 1e6, "lossy": 1 / loses_one_in(harm.choice),
                "hang": harm.other == 0, "freeze": harm.other == 0,
                "full": harm.kind == "full" and _is_still_full(cluster.nodes[harm.node], harm),
                "eio": has_disk_error and harm.node in running}.get(harm.kind, 0)
    return Known(set(cluster.everybody()), set(harm.nodes()), running,
                 {node for node, _ in missing} & running,
                 promise_of(cluster.plan, harm.kind, strength,
                            any(cluster.nodes[node].only_votes for node in harm.nodes())),
                 cluster.plan.clients.replicas > cluster.plan.clients.min_isr,
                 _crowded(cluster)), said


def check_reported(cluster: Cluster, watch: Watch, harm: Harm) -> None:
    """The harm is the only one, and has just begun. It lasts until this function returns."""
    began_at = time.monotonic()
    # A disk fails only at its next sync, and the report needs time as well.
    has_disk_error = harm.kind == "eio" and _await_lasting_error(cluster.nodes[harm.node], harm,
                                                                 TOLD_S / 2)
    time.sleep(began_at + TOLD_S + cluster.plan.later_s - time.monotonic())
    if harm.kind == "hang" and cluster.plan.has_write_caching:
        time.sleep(CHECKPOINT_S)  # there may be no sync before the next checkpoint
    while True:
        after_s = round(time.monotonic() - began_at, 1)
        known, said = _look(cluster, watch, harm, has_disk_error)
        wrong = list(contradictions(known, said))
        if not wrong or after_s >= known.promise.within_s:
            break
        time.sleep(LOOK_S)
    cluster.story.tell(f"the reports after {after_s:.1f} s are checked: {describe(harm)}")
    for text in wrong:
        cluster.story.find("truth", f"{after_s:.1f} s into the harm ({describe(harm)}), {text}")


def await_no_reports(cluster: Cluster) -> None:
    """A broker is ready before its demotion ends, so the probes alone do not tell."""
    await_ready(cluster)
    if cluster.story.harms and not until(
            lambda: cluster.run(*STATUS.split(), at=cluster.members).status == 0, FORGOTTEN_S, 2.5):
        cluster.story.find("truth", f"all is well, but `millrace {STATUS}` reports a problem")


def await_ready(cluster: Cluster) -> None:
    """The cluster is whole, and no harm is left. A demotion may still have to end."""
    def waiting() -> list[int]:
        return [node for node in cluster.everybody()
                if probe(cluster.place.address(node), "readyz") != 200]

    if not until(lambda: not waiting(), FORGOTTEN_S):
        cluster.story.find("truth", f"all is well, but the nodes {waiting()} are not ready")


def check_all_well(cluster: Cluster) -> None:
    """The cluster is whole, and no harm is left."""
    said: list[str] = []

    def is_content(*words: str) -> bool:
        outcome = cluster.run(*words, at=cluster.members)
        said.append(f"`millrace {' '.join(words)}` has status {outcome.status}:\n{outcome.text}")
        return outcome.status == 0

    await_ready(cluster)
    if not until(lambda: is_content("cluster", "status") and is_content("doctor"),
                 FORGOTTEN_S, 2.5):
        cluster.story.find("truth", f"all is well, but {said[-1]}")
    rotten = {harm.node for harm in cluster.story.harms if harm.kind == "rot"}
    if not until(lambda: is_content("cluster", "verify") or not may_get_equal(said[-1], rotten),
                 FORGOTTEN_S) or "has status 0" not in said[-1]:
        cluster.story.find("replicas-differ", said[-1])
