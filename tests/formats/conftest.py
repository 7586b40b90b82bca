import os
import random

import pytest
from driver import Driver


@pytest.fixture
def driver():
    with Driver(os.environ["FORMATS_DRIVER"]) as process:
        yield process
    assert process.returncode == 0


@pytest.fixture
def rng():
    seed = int(os.environ.get("SEED", 1))
    print(f"SEED={seed}")
    return random.Random(seed)
