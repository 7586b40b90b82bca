"""Measures one row of the table, in a world of its own. It takes and prints JSON."""
import dataclasses
import json
import os
import re
import sys
import traceback
from pathlib import Path

from cases import CASES, Run
from hardware import HARDWARE
from rig import Rig


def main(case: str, binary: str, settings: dict[str, str], model: str | None, consumers: int,
         tls: bool, seconds: float | None, logs: bool) -> int:
    rig = Rig(Path(binary), settings, tls)
    try:
        rig.start_all()
        for key in sorted(set(re.findall(r"unknown configuration key.* key=(\S+)", rig.logs()))):
            print(f"warning: {binary} ignores the unknown setting {key}", file=sys.stderr)
        run = Run(rig, HARDWARE[model or CASES[case].model], consumers, seconds)
        print(json.dumps(dataclasses.asdict(CASES[case].measure(run))), flush=True)
    except Exception:
        print(traceback.format_exc(limit=-1) + rig.logs(0 if logs else 5), file=sys.stderr)
        return 1
    if logs:
        print(rig.logs(), file=sys.stderr)
    return 0


os._exit(main(**json.loads(sys.argv[1])))  # the clients never end
