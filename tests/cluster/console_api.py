"""A client of /api/v1 that checks every answer against the node's own OpenAPI description."""
import base64
import contextlib
import http.client
import json
import re
import ssl
import urllib.parse
from collections.abc import Iterator
from typing import Any

from millrace_cluster import SLOWER, Cluster

TYPES = {"string": (str,), "integer": (int,), "number": (int, float), "boolean": (bool,),
         "null": (type(None),), "array": (list,), "object": (dict,)}
LINES = "application/x-ndjson"


def quote(name: str) -> str:
    return urllib.parse.quote(name, safe="")


def faults(value: Any, schema: dict, named: dict, where: str) -> Iterator[str]:
    """Stricter than JSON Schema: a field that is not described is a fault, too."""
    schema = named[schema["$ref"].rpartition("/")[2]] if "$ref" in schema else schema
    if "anyOf" in schema:
        if all(list(faults(value, one, named, where)) for one in schema["anyOf"]):
            yield f"{where}: {value!r} fits nothing"
        return
    kinds = schema["type"] if isinstance(schema["type"], list) else [schema["type"]]
    if not any(type(value) in TYPES[kind] for kind in kinds) or \
            value not in schema.get("enum", [value]) or \
            isinstance(value, str) and not re.search(schema.get("pattern", ""), value):
        yield f"{where}: {value!r} is not {schema}"
    elif isinstance(value, list):
        for item in value:
            yield from faults(item, schema["items"], named, f"{where}[]")
    elif "properties" in schema:
        fields = schema["properties"]
        optional = fields.keys() - schema["required"]
        yield from (f"{where}.{key} is on one side only"
                    for key in (value.keys() ^ fields.keys()) - optional)
        for key in value.keys() & fields.keys():
            yield from faults(value[key], fields[key], named, f"{where}.{key}")


class Api:
    description: dict = {}

    def __init__(self, cluster: Cluster, node: int = 1, login: str = "",
                 tls: ssl.SSLContext | None = None, **headers: str):
        """`login` is user:password."""
        self.address, self.tls = cluster.http_address(node), tls
        self.port = int(self.address.rpartition(":")[2])
        self.headers = {name.replace("_", "-"): value for name, value in headers.items()}
        if login:
            self.headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
        if not Api.description:
            with self.open("GET", "/api/v1/openapi.json") as answer:
                Api.description = json.load(answer) if answer.status == 200 else {}

    def connect(self) -> http.client.HTTPConnection:
        if self.tls:
            return http.client.HTTPSConnection(self.address, timeout=30 * SLOWER, context=self.tls)
        return http.client.HTTPConnection(self.address, timeout=30 * SLOWER)

    @contextlib.contextmanager
    def open(self, method: str, target: str, body: Any = None,
             **headers: str) -> Iterator[http.client.HTTPResponse]:
        if body is not None:
            headers["Content-Type"] = "application/json"
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        with contextlib.closing(self.connect()) as connection:
            connection.request(method, target, body, {**headers, **self.headers})
            with connection.getresponse() as answer:
                yield answer

    def routes(self) -> list[tuple[str, str, dict]]:
        return [(method.upper(), path[1:], operation)
                for path, methods in self.description["paths"].items()
                for method, operation in methods.items()]

    def checked(self, method: str, path: str, answer: http.client.HTTPResponse, text: bytes) -> Any:
        (operation,) = (operation for known, pattern, operation in self.routes() if known == method
                        and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", pattern), path))
        content = operation["responses"]["200" if answer.status == 200 else "default"]["content"]
        value = json.loads(text.decode())
        wrong = list(faults(value, content[answer.headers["Content-Type"]]["schema"],
                            self.description["components"]["schemas"], path))
        assert not wrong, wrong[:5]
        return value

    @staticmethod
    def target(path: str, query: dict) -> str:
        given = {name.rstrip("_"): value for name, value in query.items() if value is not None}
        return f"/api/v1/{path}?{urllib.parse.urlencode(given)}"

    def ask(self, method: str, path: str, body: Any = None, **query: Any) -> tuple[int, Any]:
        """Returns (status, body). The body is None for a stream."""
        with self.open(method, self.target(path, query), body) as answer:
            if answer.headers["Content-Type"] == LINES:
                return answer.status, None
            return answer.status, self.checked(method, path, answer, answer.read())

    def do(self, method: str, path: str, body: Any = None, **query: Any) -> Any:
        status, answer = self.ask(method, path, body, **query)
        assert status == 200, (method, path, answer)
        return answer

    def get(self, path: str, **query: Any) -> Any:
        return self.do("GET", path, **query)

    def refusal(self, method: str, path: str, body: Any = None, **query: Any) -> tuple[int, str]:
        status, answer = self.ask(method, path, body, **query)
        return status, (answer or {}).get("error")

    def all(self, path: str, **query: Any) -> list:
        """The items of all pages."""
        items, after = [], None
        while True:
            page = self.get(path, after=after, **query)
            items, after = items + page["items"], page["next"]
            if after is None:
                return items

    @contextlib.contextmanager
    def lines(self, path: str, **query: Any) -> Iterator[Iterator[Any]]:
        def each() -> Iterator[Any]:
            blanks = 0
            for line in answer:
                blanks = 0 if line.strip() else blanks + 1
                assert blanks < 15 * SLOWER, f"nothing more comes of {path}"
                if blanks == 0:
                    yield self.checked("GET", path, answer, line)

        with self.open("GET", self.target(path, query), Accept=LINES) as answer:
            assert answer.status == 200, answer.read()
            yield each()


ACL = {"principal": "User:someone", "resource_type": "TOPIC", "name": "x", "operation": "READ"}
BODIES = {
    "POST topics": {"name": "example-2"}, "PATCH topics/{topic}": {"partitions": 5},
    "PUT topics/{topic}/partitions/{partition}/replicas": {"replicas": [1, 2, 3]},
    "POST topics/{topic}/messages": {"value": "v"}, "PUT users/{user}": {"password": "p"},
    "POST groups/{group}/offsets": {"to": "oldest", "topic": "example", "dry_run": False},
    **dict.fromkeys(("PATCH brokers", "PATCH brokers/{broker}"),
                    {"settings": {"log.roll.jitter.ms": 0}}),
    "PATCH quotas": {"entity": {"user": "someone"}, "quotas": {"producer_byte_rate": 1000}},
    "POST acls": ACL, "POST sql": {"query": "SELECT 1"},
    "POST session": {"user": "example", "password": "p"}}
QUERIES = {"POST topics/{topic}/redrive": {"group": "example-queue"},
           "DELETE topics/{topic}/messages": {"before": "end"}, "DELETE acls": ACL,
           "GET acls/check": {**ACL, "operation": None}}


def example(method: str, pattern: str) -> tuple[str, dict | None, dict]:
    """Path, body and query of a valid call of a route."""
    group = "example-queue" if pattern.startswith("queues") else "example"
    path = pattern.format(topic="example", group=group, user="example", subject="example",
                          resource="topic", broker=3, partition=0)
    return path, BODIES.get(f"{method} {pattern}"), QUERIES.get(f"{method} {pattern}", {})
