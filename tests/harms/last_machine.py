"""Two of three machines are silent. The last broker cannot tell that from being cut off, so it
sends its clients away. kcat must wait for the quorum all the same."""
import contextlib
import subprocess

import harms
from harms import links_to
from millrace_cluster import SLOWER, until
from network import HOME
from raw import api
from raw.wire import Closed

TOPIC, LAST, OTHERS = "t", 1, (2, 3)
PATIENCE_S = 60 * SLOWER
# kcat ends when it has given up every broker. By default that takes 30 s for a silent one.
IMPATIENT = ["-X", "socket.connection.setup.timeout.ms=1000"]


def await_sending_away(rig):
    def is_closed():
        with contextlib.suppress(Closed):
            api.metadata(conn, [TOPIC])
            return False
        return True

    with rig.connect(LAST) as conn:
        until(is_closed)


@contextlib.contextmanager
def kcat(rig, *words):
    with subprocess.Popen(["kcat", "-b", rig.address(LAST), "-t", TOPIC, *IMPATIENT, *words],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def ended(new_rig):
    """Returns the kcats that do not get the record through."""
    rig = new_rig()
    rig.create_on(TOPIC, [LAST, *OTHERS])
    silence = [link for node in OTHERS for link in links_to(node, [HOME, *rig.ids()])]
    with contextlib.ExitStack() as kcats:
        with harms.dropped(silence + links_to(LAST, OTHERS)):
            until(lambda: "clients reason=no_lease" in rig.log(LAST))
            reader = kcats.enter_context(kcat(rig, "-C", "-o", "0", "-c", "1"))
            writer = kcats.enter_context(kcat(rig, "-P", "-X", "enable.idempotence=true"))
            writer.stdin.write(b"late\n")
            writer.stdin.close()
            for _ in range(3):
                await_sending_away(rig)
        has_written = writer.wait(PATIENCE_S) == 0
        has_read = has_written and reader.communicate(timeout=PATIENCE_S)[0] == b"late\n"
    found = [name for name, done in {"kcat writes": has_written, "kcat reads": has_read}.items()
             if not done]
    for name in found:
        print(f"  NOT TRUE: {name}", flush=True)
    return found + rig.faults()
