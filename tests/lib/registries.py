"""Clusters with a schema registry, and requests to it."""
import base64
import contextlib
import http.client
import json
import selectors
import socket
import urllib.parse

from millrace_cluster import SLOWER


def with_registry(make_cluster, count=3, **settings):
    """Returns a running cluster whose nodes all serve the registry."""
    cluster = make_cluster(0, **settings)
    cluster.settings["schema.registry.listener"] = f"http://127.0.0.1:{{{cluster.port + 509}+i}}"
    return cluster.up(count) if count else cluster


def quote(subject):
    return urllib.parse.quote(subject, safe="")


def avro(name="R", /, **fields):
    """The text of a record. A field is its type, or its type and its default."""
    return json.dumps({"type": "record", "name": name, "fields": [
        {"name": key, **(dict(zip(("type", "default"), value)) if isinstance(value, tuple)
                         else {"type": value})} for key, value in fields.items()]},
        separators=(",", ":"))


class Registry:
    def __init__(self, cluster, node=1, login="", tls=None, host="127.0.0.1"):
        """`login` is "user:password", and `tls` an ssl.SSLContext."""
        self.host, self.port, self.tls = host, cluster.port + 510 + node - 1, tls
        self.url = f"{'https' if tls else 'http'}://{host}:{self.port}"
        self.headers = {"Content-Type": "application/vnd.schemaregistry.v1+json"}
        if login:
            self.headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()

    def call(self, method, path, body=None, headers=None):
        """Returns the status and the JSON of the answer; for a bare schema, its text."""
        where = {"host": self.host, "port": self.port, "timeout": 60 * SLOWER}
        conn = http.client.HTTPSConnection(**where, context=self.tls) if self.tls \
            else http.client.HTTPConnection(**where)
        with contextlib.closing(conn):
            conn.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                         self.headers | (headers or {}))
            answer = conn.getresponse()
            text = answer.read().decode()
        assert answer.headers["Content-Type"] == "application/vnd.schemaregistry.v1+json"
        bare = answer.status == 200 and path.partition("?")[0].endswith("/schema")
        return answer.status, text if bare else json.loads(text)

    def ok(self, method, path, body=None):
        status, answer = self.call(method, path, body)
        assert status == 200, f"{method} {path}: {answer}"
        return answer

    def get(self, path):
        return self.ok("GET", path)

    def refusal(self, method, path, body=None, says="", headers=None):
        """Returns the error code."""
        status, answer = self.call(method, path, body, headers)
        assert status != 200 and says in answer["message"], f"{method} {path}: {answer}"
        assert str(answer["error_code"]).startswith(str(status))
        return answer["error_code"]

    def register(self, subject, schema, kind="AVRO", **more):
        """Returns the id. The schema is a text, or a value for JSON."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        return self.ok("POST", f"/subjects/{quote(subject)}/versions",
                       {"schema": text, "schemaType": kind, **more})["id"]


def at_once(requests):
    """Opens a connection for each (registry, method, path, body), and then sends all requests.
    Returns the status and the JSON of each answer."""
    with contextlib.ExitStack() as stack:
        waiting = stack.enter_context(selectors.DefaultSelector())
        sockets = [stack.enter_context(socket.create_connection((r[0].host, r[0].port), 60))
                   for r in requests]
        answers = [bytearray() for _ in requests]
        for sock, answer, (registry, method, path, body) in zip(sockets, answers, requests):
            text = json.dumps(body) if body else ""
            head = "".join(f"{key}: {value}\r\n" for key, value in registry.headers.items())
            sock.sendall(f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                         f"{head}Content-Length: {len(text)}\r\n\r\n{text}".encode())
            waiting.register(sock, selectors.EVENT_READ, answer)
        while waiting.get_map():
            ready = waiting.select(60 * SLOWER)
            assert ready, f"{len(waiting.get_map())} clients got no answer"
            for key, _ in ready:
                more = key.fileobj.recv(65536)
                key.data.extend(more)
                if not more:
                    waiting.unregister(key.fileobj)
    return [(int(a[9:12]), json.loads(a.partition(b"\r\n\r\n")[2])) for a in answers]
