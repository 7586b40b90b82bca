"""What seeds of two sites (../sites) would draw only rarely."""
import socket
import subprocess
import time

import pytest

from commands import BINARY
from model import MODEL


@pytest.mark.parametrize("returns, limit_s", [(True, 4), (False, 31)])
def test_a_command_ends_soon_after_its_broker_has_lost_its_power(make_cluster, returns, limit_s):
    """The broker waits for a silent source meanwhile, so no packet is on its way."""
    cluster = make_cluster(1)
    with socket.create_server(("127.0.1.0", 9092)) as source:
        command = subprocess.Popen([BINARY, "mirror", "check", "--source", "127.0.1.0:9092",
                                    "-b", cluster.address(1)], text=True)
        with command, source.accept()[0]:
            MODEL.hosts[1].is_off = True
            cluster.kill(1)
            time.sleep(1)
            MODEL.hosts[1].is_off = not returns
            assert "did not answer" in command.communicate(timeout=limit_s)[1]
            assert command.returncode == 3
