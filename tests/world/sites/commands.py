"""The operator's commands. One may fail only beside a harm, or as the model expects."""
import json
import re
import time
from collections.abc import Callable

from nodes import Outcome
from watch import until

from .pair import Pair, Site

RECOVERY_S = 15  # after a harm, a site may need so long until it serves again
PATIENCE_S = 240
AGAIN_S = 1.0
TOLD_S = 30  # a mirror looks at its source every 5 s, and may wait for a silent one


def _told(site: Site, *words: object) -> Outcome:
    site.story.tell("millrace " + " ".join(map(str, words)))
    outcome = site.run(*words)
    site.story.tell(f"status {outcome.status}: " + " / ".join(outcome.text.splitlines()))
    return outcome


def may_fail(pair: Pair, began_at: float, alone: Site | None = None) -> bool:
    """A command that needs one site `alone` has no excuse in the other one, or in the link."""
    return pair.was_disturbed(max(pair.well_at, began_at - RECOVERY_S), alone)


def do(pair: Pair, site: Site, *words: object,
       is_done: Callable[[], bool] = lambda: False) -> list[Outcome]:
    """Repeats a command that fails beside a harm, as an operator would. Returns all tries. A try
    without an answer may go on in the broker, and `is_done` looks whether it has succeeded."""
    first_at, tries, is_open = time.monotonic(), [], False
    alone = None if "--source" in words else site
    while True:
        began_at = first_at if is_open else time.monotonic()
        tries.append(_told(site, *words))
        is_open = is_open or tries[-1].status in (3, None)
        if tries[-1].status == 0 or is_open and may_fail(pair, began_at, alone) and is_done():
            return tries
        if (tries[-1].status not in (1, 3, None) or not may_fail(pair, began_at, alone)
                or time.monotonic() > first_at + PATIENCE_S):
            raise site.give_up("refused", f"`millrace {' '.join(map(str, words))}` has status "
                               f"{tries[-1].status}: {tries[-1].text}")
        time.sleep(AGAIN_S)


def asked_for(text: str) -> set[str]:
    """Returns the names that a refusal wants to have accepted."""
    return set(re.findall(r"add --accept (\S+)\.$", text, re.M))


def status(site: Site) -> list[dict]:
    """Returns the mirrors, or none if the site does not answer."""
    text = site.run("mirror", "status", "--partitions", "--json").text
    return [json.loads(line) for line in text.splitlines() if line.startswith("{")]


def await_reports(site: Site, text: str | None) -> None:
    """`mirror status` and `doctor` must both name this problem, or with None have none."""
    said = []

    def agrees(*words: str) -> bool:
        outcome = site.run(*words)
        said.append(f"`millrace {' '.join(words)}` has status {outcome.status}:\n{outcome.text}")
        if text is None:
            return outcome.status == 0
        return outcome.status == 1 and re.search(text, outcome.text, re.I) is not None

    limit_s = TOLD_S if text else 4 * TOLD_S  # a demotion may have to end
    if not until(lambda: agrees("mirror", "status") and agrees("doctor"), limit_s, 1.5):
        raise site.give_up("truth", f"{f'the problem is {text!r}' if text else 'all is well'}, "
                           f"but after {limit_s} s {said[-1]}")
