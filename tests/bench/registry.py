"""Look-ups and changes in a small and in a large registry, and many clients that start at once."""
import argparse
import http.client
import json
import pathlib
import random
import resource
import statistics
import tempfile
import time

from cluster_fixtures import clusters
from registries import Registry, at_once, avro, with_registry

SMALL = 100


def body(i: int) -> dict:
    return {"schema": avro(f"R{i}", id="long", item="string", price=("double", 0))}


def fill(r: Registry, numbers: range) -> int:
    """Registers these schemas at once, and returns how many got an id."""
    answers = at_once([(r, "POST", f"/subjects/s{i}/versions", body(i)) for i in numbers])
    return sum(status == 200 for status, _ in answers)


def timed_us(conn: http.client.HTTPConnection, path: str, sent: dict | None) -> float:
    text = json.dumps(sent).encode() if sent else None
    began = time.perf_counter()
    conn.request("POST" if sent else "GET", path, text)
    answer = conn.getresponse()
    assert answer.read() and answer.status == 200
    return (time.perf_counter() - began) * 1e6


def compare(registries: dict[int, Registry]) -> None:
    """The two take turns, so that both meet the same noise."""
    conns = {n: http.client.HTTPConnection("127.0.0.1", r.port) for n, r in registries.items()}
    chance = random.Random(1)
    print(f"{'median us, with schemas':24}", *(f"{n:8}" for n in conns), "   ratio")
    for name, path, rounds in (("by id", "/schemas/ids/{}", 2000),
                               ("latest version", "/subjects/s{}/versions/latest", 2000),
                               ("by text", "/subjects/s{}", 2000),
                               ("a new schema", "/subjects/s{}/versions", 100)):
        times = {n: [] for n in conns}
        for turn in range(rounds):
            for n, conn in conns.items():
                i = n + turn if name == "a new schema" else chance.randrange(1, n)
                sends = name in ("by text", "a new schema")
                times[n].append(timed_us(conn, path.format(i), body(i) if sends else None))
        small, large = map(statistics.median, times.values())
        print(f"{name:24} {small:8.0f} {large:8.0f} {large / small:8.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--schemas", type=int, default=100_000, help=f"more than {SMALL}")
    parser.add_argument("--clients", type=int, default=2000)
    args = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    with tempfile.TemporaryDirectory() as folder:
        made = clusters(pathlib.Path(folder), lambda: False)
        make = next(made)
        try:
            registries = {n: Registry(with_registry(make, 1)) for n in (SMALL, args.schemas)}
            for n, r in registries.items():
                assert sum(fill(r, range(n)[i:i + 500]) for i in range(0, n, 500)) == n
            compare(registries)
            began, first = time.perf_counter(), 2 * args.schemas
            served = fill(registries[args.schemas], range(first, first + args.clients))
            print(f"{served} of {args.clients} clients registered a new schema each, "
                  f"in {time.perf_counter() - began:.2f} s")
        finally:
            next(made, None)


if __name__ == "__main__":
    main()
