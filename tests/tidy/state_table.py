#!/usr/bin/env python3
"""The tables of docs/state.md must match the STATE() clauses of the source (broker/state.c).

    state_table.py            compare; status 1 when they do not agree
    state_table.py --write    regenerate the tables
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/state.md"
SOURCES = {"On each node": "broker/state.c", "Of features": "broker/subsystems.def",
           "In the metadata": "coord/image/tables.def"}
HEAD = "| state | a deleted topic | a backup | a restore | a mirror |\n|---|---|---|---|---|\n"
TEXT = r'\(\s*((?:"(?:\\.|[^"\\])*"\s*)+)'
STATE = re.compile(rf"\bSTATE{TEXT}" + "".join(
    rf",\s*{question}{TEXT}\)" for question in ("DELETED_TOPIC", "BACKUP", "RESTORE", "MIRROR")))


def rows(path):
    code = re.sub(r'("(?:\\.|[^"\\\n])*")|/\*.*?\*/', lambda match: match[1] or "",
                  (ROOT / path).read_text(), flags=re.S)
    found = STATE.findall(code)
    assert len(found) == len(re.findall(r'\bSTATE\(\s*"', code)), f"{path}: a STATE is malformed"
    return [["".join(re.findall(r'"((?:\\.|[^"\\])*)"', cell)) for cell in row] for row in found]


def main():
    text = PAGE.read_text()
    wanted = text[:text.index("\n## ")] + "".join(
        f"\n## {title}\n\n{HEAD}" + "".join(f"| {' | '.join(row)} |\n" for row in rows(path))
        for title, path in SOURCES.items())
    if sys.argv[1:] == ["--write"]:
        PAGE.write_text(wanted)
    elif text != wanted:
        print("docs/state.md does not say what the source says (tests/tidy/state_table.py --write)")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
