"""The rule of truth beside one harm, as pure functions. truth.py gathers the facts for them."""
import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from hardware import HARDWARE
from plan import PLAIN, Plan

TOLD_S = 6.5  # so long after a harm has begun, the reports must be true
LOSSES_TOLD_S = 12.0  # packets are lost by chance, so this is twice the manual's "about 6 s"
DOCTOR, STATUS = COMMANDS = ("doctor", "cluster status")

PROBLEM = re.compile(r"(?m)^(?:BAD +|problem: )(.*)")
NOT_WHOLE = re.compile(r": (?!0 offline, 0 behind)(\d+ offline, \d+ behind)")
NOT_UP = re.compile(r"(?m)^ +(\d+)  (?!up )(\w+)")  # a row in the table of brokers
UP = re.compile(r"(?m)^ +(\d+)  up ")
NODES = re.compile(r"\b(?:broker|node)s? (\d+(?:(?:, | and )\d+)*)")
SEGMENT_FILE = re.compile(r"[^/]+-\d+/\d+\.(log|index|timeindex|txnindex)")
STATE = re.compile(r"broker (\d+) is (down|fenced|unreachable|unknown|demoted)")


class Promise(NamedTuple):
    """What the manual says about a harmed node. For a link, either end may be that node."""
    named_by: tuple[str, ...] = ()  # these commands report it as a problem
    is_ready: bool | None = None  # None: the manual allows both
    may_be_demoted: bool = True
    within_s: float = TOLD_S


class Known(NamedTuple):
    members: set[int]
    harmed: set[int]
    running: set[int]  # without a break since the harm began
    out_of_sync: set[int]  # harmed nodes that run, and have lost their place in an ISR
    promise: Promise
    has_spare_replica: bool = True  # beyond min.insync.replicas
    crowded: frozenset[str] = frozenset()  # these topics were seen with too few racks


class Said(NamedTuple):
    live: Mapping[int, int | None]  # the HTTP status of each node; None: no answer
    ready: Mapping[int, int | None]
    commands: Mapping[str, tuple[int | None, str]]  # the exit status and the output


def promise_of(plan: Plan, kind: str, strength: float = 0, only_votes: bool = False) -> Promise:
    """From docs/recovery.md, and "Probes" in docs/console.md. `strength` is the milliseconds of a
    slow sync, the share of lost packets, 1 if a node runs on with a lasting disk error, 1 if a
    disk is still full, or 1 if the disk that hangs has the metadata."""
    if kind == "full" and not strength:
        return Promise()
    if only_votes and kind in ("hang", "freeze") and strength:
        return Promise(COMMANDS)
    if only_votes and kind not in (*PLAIN, "deaf", "far", "thin"):
        return Promise()  # a node that only votes is never demoted, nor asked for its time
    usual_sync_ms = 1.5 * HARDWARE[plan.hardware].sync_ms  # with the most jitter
    return {
        **dict.fromkeys(("kill", "power", "stop", "pause", "isolate", "deaf", "closed", "mute",
                         "unreached", "cut", "oneway"), Promise(COMMANDS, is_ready=False)),
        **dict.fromkeys(("hang", "freeze", "full"),
                        Promise(COMMANDS, is_ready=False if plan.disks == 1 else None)),
        **dict.fromkeys(("far", "thin"), Promise(is_ready=True, may_be_demoted=False)),
        "clock": Promise((DOCTOR,), is_ready=True, may_be_demoted=False),
        "eio": Promise(COMMANDS if strength else ()),
        "slow": Promise(COMMANDS if strength > max(25, 8 * usual_sync_ms) else (), is_ready=True),
        "lossy": Promise(COMMANDS if strength >= 0.1 else (), within_s=LOSSES_TOLD_S),
    }[kind]


def is_reported_file(name: str, had_journal: bool) -> bool:
    """Whether one failed sync of this file of a log directory must be reported. Others are simply
    written again: checkpoints, a journal that begins, and the copies of moves and compactions."""
    return bool(SEGMENT_FILE.fullmatch(name)) or had_journal and name == ".millrace-journal"


def _problems(output: str) -> list[str]:
    return [*PROBLEM.findall(output), *NOT_WHOLE.findall(output),
            *(f"broker {node} is {state}" for node, state in NOT_UP.findall(output))]


def _named(problem: str) -> set[int]:
    return {int(node) for nodes in NODES.findall(problem) for node in re.findall(r"\d+", nodes)}


def _may_follow(known: Known, problem: str) -> bool:
    """The problems that name no node. The members of groups freeze now and then."""
    if problem.startswith("replicas of a partition share a rack"):
        return set(problem.split(": ")[1].split(" and ")[0].split(", ")) <= known.crowded
    return problem.startswith(("0 offline, ", "groups that are stuck in a rebalance")) or (
        problem.startswith("acks=all is refused") and not known.has_spare_replica)


def _is_false(known: Known, problem: str) -> bool:
    if not (state := STATE.match(problem)):
        return not (_named(problem) & known.harmed or _may_follow(known, problem))
    if int(state[1]) not in known.harmed:
        return True
    promise = known.promise
    return not promise.may_be_demoted if state[2] == "demoted" else bool(promise.is_ready)


def _of_probes(known: Known, said: Said) -> Iterator[str]:
    for node in sorted(known.running):
        if said.live[node] != 200:
            yield f"/livez of node {node} says {said.live[node]}"
    for node in sorted(known.members if known.promise.is_ready else known.members - known.harmed):
        if said.ready.get(node) != 200:
            yield f"/readyz of node {node} says {said.ready.get(node)}"
    answers = {node: said.ready[node] for node in sorted(known.harmed & known.running)}
    if known.promise.is_ready is False and answers and 503 not in answers.values():
        yield f"/readyz of no harmed node says 503: {answers}"


def _of_command(known: Known, command: str, status: int | None, output: str) -> Iterator[str]:
    problems = _problems(output)
    if status != (1 if problems else 0):
        yield f"has status {status}"
    yield from (f'wrongly says "{problem}"' for problem in problems if _is_false(known, problem))
    gone = known.harmed - known.running if known.promise.is_ready is False else set()
    yield from (f"shows node {node} as up" for node in UP.findall(output) if int(node) in gone)
    named = {node for problem in problems for node in _named(problem)}
    if command in known.promise.named_by and not named & known.harmed:
        yield "names no harmed node"
    elif unnamed := known.out_of_sync - named:
        yield f"does not name node {min(unnamed)}, which is out of sync"


def contradictions(known: Known, said: Said) -> Iterator[str]:
    yield from _of_probes(known, said)
    for command, (status, output) in said.commands.items():
        if wrong := list(_of_command(known, command, status, output)):
            yield f"`millrace {command}` {', and '.join(wrong)}:\n{output}"


def may_get_equal(verified: str, rotten: set[int]) -> bool:
    """The balancer may be moving a replica, which cannot be compared before it has everything. And
    a bit that the world has flipped may still wait for its repair. No other difference may end."""
    damaged = map(int, re.findall(r"the replica on broker (\d+) is damaged", verified))
    return f" {sum(node in rotten for node in damaged)} different" in verified
