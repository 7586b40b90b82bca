#!/usr/bin/env python3
"""Write the console's files as a C source with the table of web/files.h.

usage: pack.py OUTPUT FILE ...

The page is served at "/", all other files below "/static/HASH/". HASH covers every file, so a
browser never mixes modules of two versions. The same files give the same output.
"""
import gzip
import hashlib
import pathlib
import sys

WEB = pathlib.Path(__file__).resolve().parent
PAGE = "index.html"
TYPES = {".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
         ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}
BYTES_A_LINE = 24


def c_array(name: str, data: bytes) -> str:
    lines = (",".join(map(str, data[at:at + BYTES_A_LINE]))
             for at in range(0, len(data), BYTES_A_LINE))
    return f"static const unsigned char {name}[] = {{\n" + ",\n".join(lines) + "};\n"


def c_source(files: dict[str, bytes]) -> str:
    version = hashlib.sha256(repr(files).encode()).hexdigest()[:12]
    arrays, rows = [], []
    for number, (name, data) in enumerate(files.items()):
        path, immutable = f"/static/{version}/{name}", "true"
        if name == PAGE:
            # Links stay relative, so the console also works below a proxy's path.
            data = data.replace(b'="./', f'="./static/{version}/'.encode())
            path, immutable = "/", "false"
        plain, packed = f"PLAIN_{number}", f"GZIP_{number}"
        arrays += [c_array(plain, data), c_array(packed, gzip.compress(data, mtime=0))]
        rows.append(f'{{"{path}", "{TYPES[pathlib.Path(name).suffix]}", "W/\\"{version}\\"", '
                    f"{immutable}, {plain}, sizeof {plain}, {packed}, sizeof {packed}}},\n")
    return (f'#include "web/files.h"\n{"".join(arrays)}'
            f'const struct web_file WEB_FILES[] = {{\n{"".join(rows)}}};\n'
            f"const size_t WEB_FILE_COUNT = {len(rows)};\n")


def main() -> None:
    out, *sources = (pathlib.Path(word).resolve() for word in sys.argv[1:])
    files = {str(path.relative_to(WEB)): path.read_bytes() for path in sorted(sources)}
    out.parent.mkdir(parents=True, exist_ok=True)
    out.write_text(c_source(files), encoding="ascii")


if __name__ == "__main__":
    main()
