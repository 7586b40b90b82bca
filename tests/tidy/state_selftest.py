#!/usr/bin/env python3
"""A table or a subsystem without all its answers does not compile.

    state_selftest.py COMPILER
"""
import pathlib
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
ROWS = [("coord/image/tables.def", 'LIST(trial, "", NONE, NONE, NONE%s)'),
        ("coord/image/tables.def", 'TABLE(trial, "", NONE, NONE, NONE, NONE, NONE, NONE%s)'),
        ("broker/subsystems.def", "SUBSYSTEM(trial, TRIAL, struct trial%s)")]
ANSWERS = ['DELETED_TOPIC("a")', 'BACKUP("b")', 'RESTORE("c")', 'MIRROR("d")']
WHOLE = f', STATE("it", {", ".join(ANSWERS)})'
WRONG = ["", ",", ", NONE", ", WITH(nothing)", WHOLE.replace("BACKUP", "MIRROR"),
         *(WHOLE.replace(f", {answer}", "") for answer in ANSWERS),
         *(WHOLE.replace(f'"{text}"', '""') for text in "abcd")]


def compile_with(path, row):
    head, undef, rest = (ROOT / path).read_text().partition("#undef")
    with tempfile.TemporaryDirectory() as folder:
        changed = pathlib.Path(folder, path)
        changed.parent.mkdir(parents=True)
        changed.write_text(f"{head}{row}\n{undef}{rest}")
        return subprocess.run([sys.argv[1], "-std=c23", "-D_GNU_SOURCE", "-fsyntax-only",
                               "-I", folder, "-I", ROOT, ROOT / "broker/state.c"],
                              capture_output=True, text=True, check=False)


def main():
    for path, row in ROWS:
        done = compile_with(path, row % WHOLE)
        assert done.returncode == 0, done.stderr
        for state in WRONG:
            assert compile_with(path, row % state).returncode != 0, f"{row % state} compiles"


if __name__ == "__main__":
    main()
