"""No request is dearer than its size: in memory, in what stays, and in time that others wait.

The requests come from proto/schema and from the console's routes. A run takes a sample of them.
"""
import contextlib
import json
import os
import random
import re
import select
import time

import pytest

import multiplying
from console_api import Api, example
from guarded import PASSWORDS
from messages import APIS, ask
from millrace_cluster import ROOT, SLOWER
from multiplying import LONG, MINE
from raw.wire import Closed
from watched import watched_node

PEAK_TIMES, LASTING_TIMES = 256, 32  # docs/limits.md states these
ANSWER_TIMES = 20
SLACK = 4 << 20
WAIT_S_MAX = 0.5  # for 256 KiB. Work that grows with the square of a list takes longer
SHARED_S_MAX = 0.015  # of the thread that other clients use, which only reads the request
USERS = ("alice", "admin")  # without any right, and with all
REPEATS = 100


def sample(cases, size):
    """MILLRACE_CASES chooses by name instead."""
    cases, wanted = list(cases), os.environ.get("MILLRACE_CASES")
    if wanted:
        return [case for case in cases if re.search(wanted, str(case))]
    return random.Random(os.environ.get("MILLRACE_SEED", "1")).sample(cases, min(size, len(cases)))


class Target:
    def __init__(self, watched):
        self.watched, self.faults, self.waited_s = watched, [], 0
        self.witness = self.connect("admin")
        own = re.findall(r"(\d+), HANDLER_OWN", (ROOT / "broker/handlers/handlers.def").read_text())
        self.served = dict.fromkeys(map(int, own), 0) | {
            key["api_key"]: key["max_version"]
            for key in ask(self.witness, "ApiVersions", 0)["api_keys"]}

    def stay_aside(self):
        """A large request keeps the witness on the side thread for five seconds."""
        ask(self.witness, "Fetch", 12, replica_id=-1, forgotten_topics_data=[{"topic": LONG}] * 5)

    def topic_id(self):
        """Creates the topic again, if a request has deleted it."""
        self.stay_aside()
        ask(self.witness, "CreateTopics", 7, timeout_ms=10000, topics=[
            {"name": MINE, "num_partitions": 1, "replication_factor": 1}])
        return ask(self.witness, "Metadata", 12, topics=[{"name": MINE}])["topics"][0]["topic_id"]

    def connect(self, user):
        conn = self.watched.node.as_user(user, mechanism="PLAIN")
        conn.sock.settimeout(60 * SLOWER)
        return conn

    def watch(self, sock):
        """Asks on the same network thread until the socket has an answer. The wait is measured in
        the node's CPU time, which a busy machine does not change."""
        renewed_s = time.monotonic()
        while True:
            if time.monotonic() > renewed_s + 2:
                self.stay_aside()
                renewed_s = time.monotonic()
            before_s = self.watched.cpu_s()
            assert ask(self.witness, "Heartbeat", 0)
            self.waited_s = max(self.waited_s, self.watched.cpu_s() - before_s)
            if select.select([sock], [], [], 0.005)[0]:
                return

    def call(self, conn, api, version, body):
        """Returns the answer's size."""
        conn.send(api.key, version, body)
        self.watch(conn.sock)
        with contextlib.suppress(Closed):
            return len(conn.receive_frame())
        return 0

    def judge(self, what, cost, size, answer_size=0):
        waited_s, self.waited_s = self.waited_s * (not self.watched.sanitized), 0
        print(f"peak {cost.peak / size:.0f} lasting {cost.lasting / size:.0f} "
              f"wait {waited_s:.2f} {what}")
        if cost.peak > PEAK_TIMES * size + ANSWER_TIMES * answer_size + SLACK or \
                cost.lasting > LASTING_TIMES * size + SLACK or waited_s > WAIT_S_MAX:
            self.faults.append(f"{what}: {size} bytes cost {cost}, and others {waited_s:.2f} s")


@pytest.fixture(scope="module")
def watched(request):
    yield from watched_node(request, num_network_threads=1, auto_create_topics_enable="false",
                            client_telemetry_enable="true")


@pytest.fixture
def target(watched):
    made = Target(watched)
    yield made
    made.witness.close()


def test_a_request_with_a_long_list_costs_a_multiple_of_its_size(target):
    for case in sample(multiplying.cases(target.served), 150):
        for user in USERS:
            body = case.body(target.topic_id())
            with target.watched.cost() as cost, target.connect(user) as conn:
                before_s = target.watched.thread_cpu_s("net-1")
                answer_size = target.call(conn, case.api, case.version, body)
                shared_s = target.watched.thread_cpu_s("net-1") - before_s
            print(f"shared {shared_s:.4f} {case} as {user}")
            if shared_s > SHARED_S_MAX and not target.watched.sanitized:
                target.faults.append(f"{case} as {user}: {shared_s:.3f} s of the shared thread")
            # Only an answer that describes what exists may be much larger than the request.
            describes = user == "admin" and case.shape == "same"
            target.judge(f"{case} as {user}", cost, len(body), answer_size * describes)
    assert not target.faults, "\n".join(target.faults)


def test_nothing_stays_of_the_long_names_of_a_user_without_rights(target):
    newest = {api.name: version for api, version in multiplying.versions_of(target.served)}
    for name in sample(newest, 20):
        api, topic_id = APIS[name], target.topic_id()
        with target.connect("alice") as conn, target.watched.cost() as cost:
            for number in range(REPEATS):
                conn.client_id = f"{name}{number}{LONG[:32000]}"
                body = multiplying.with_long_names(api, newest[name], number, topic_id)
                if not target.call(conn, api, newest[name], body):
                    break
        if cost.lasting > REPEATS * len(LONG) / 2:
            target.faults.append(f"{name}: {cost}")
    assert not target.faults, "\n".join(target.faults)


def console_cases(api):
    """Yields (name, method, target, body) for each argument of each route."""
    many = 100_000
    values = {"numbers": [0] * many * 10, "lists": [[]] * many, "pairs": [["", ""]] * 10_000,
              "keys": {f"{n:x}": "" for n in range(30_000)}, "long": LONG, "zeros": "\0" * many,
              "deep": json.loads("[" * 30 + "0," * 20_000 + "0" + "]" * 30)}
    for method, pattern, operation in api.routes():
        path, body, query = example(method, pattern)
        path = path.replace("example", MINE)
        name = f"{method} {pattern}"
        yield f"{name}:body", method, api.target(path, query), {"x": values["numbers"]}
        for field in operation.get("requestBody", {}).get("content", {}).get(
                "application/json", {}).get("schema", {}).get("properties", ()):
            for shape, value in values.items():
                yield f"{name}:{field}:{shape}", method, api.target(path, query), \
                    {**(body or {}), field: value}
        for parameter in operation["parameters"]:
            key = parameter["name"]
            long = api.target(path, {**query, key: LONG}) if parameter["in"] == "query" else \
                api.target(path.replace(MINE, LONG), query)
            yield f"{name}:{key}:long", method, long, body
            yield f"{name}:{key}:again", method, api.target(path, query) + f"&{key}" * 10_000, body


def test_a_call_of_the_console_costs_a_multiple_of_its_size(target):
    apis = {user: Api(target.watched.cluster, login=f"{user}:{PASSWORDS[user]}") for user in USERS}
    calls = {name: rest for name, *rest in console_cases(apis["admin"])}
    for name in sample(calls, 60):
        method, path, body = calls[name]
        body = body and json.dumps(body, separators=(",", ":")).encode()
        for user, api in apis.items():
            target.topic_id()
            with target.watched.cost() as cost, api.open(method, path, body) as answer:
                if answer.headers["Content-Type"] == "application/json":
                    answer.read()
            target.judge(f"{name} as {user}", cost, len(path) + len(body or ""))
    assert not target.faults, "\n".join(target.faults)
