"""Users and ACLs change while one broker cannot learn of that. The clients of a seed judge it."""
import dataclasses
import time

import pytest

from clients import ClientPlan
from clients.checks import RIGHTS_LAG_S
from plan import draw_usual

PLAN = dataclasses.replace(
    draw_usual(1), nodes=3, voters=3, disks=1, hardware="cloud", settings={}, released=(),
    clients=ClientPlan(3, 2, 3, kinds=("idempotent",), has_logins=True))


@pytest.mark.parametrize("kind", ["isolate", "hang", "pause"])
def test_access_ends_also_at_a_broker_that_is_left_behind(playing, kind):
    with playing(PLAN) as play:
        time.sleep(5)
        with play.harms.doing(kind, play.cluster.nodes[1]):
            time.sleep(2.5 * RIGHTS_LAG_S)
    counts = play.clients.summary()
    assert counts["guests: served"] and counts["guests: no login"]
