"""The one way in which tests wait for a state."""
import os
import time

SLOWER = int(os.environ.get("MILLRACE_TEST_SLOWER", "1"))  # multiplies timeouts (sanitizers)
WATCHES = []  # each is called in every round, and raises if waiting has become pointless


class Late(AssertionError):
    """The state did not come in time."""


def until(attempt, timeout_s=20, what="the expected state", passing=(), pause_s=0.02):
    """Calls `attempt` until it returns a true value, and returns that value. The exceptions in
    `passing` count as "not yet"."""
    deadline = time.monotonic() + timeout_s * SLOWER
    while True:
        try:
            answer = attempt()
        except passing as error:
            answer, last = None, f"; last: {error!r}"
        else:
            last = ""
        if answer:
            return answer
        if time.monotonic() >= deadline:
            raise Late(f"{what} did not come within {timeout_s * SLOWER} s{last}")
        for watch in WATCHES:
            watch(what)
        time.sleep(pause_s)
