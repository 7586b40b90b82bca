"""The three set-ups of docs/security.md work as they are written. Settings and commands come from
the page; only hosts, ports and folders are the test's."""
import contextlib
import http.server
import json
import os
import pathlib
import subprocess
import textwrap
import threading

import manual
from confluent_kafka import Producer
from machines import BINARY, machines
from millrace_cluster import SLOWER
from tokens import Issuer

NOT_ALLOWED = 4


def texts(heading, page="security.md"):
    return [textwrap.dedent("\n".join(block)) + "\n" for block in manual.blocks(page, heading)]


def shell(cluster, script, status=0):
    """Runs the commands on the administrator's machine. She types one password when asked."""
    for old, new in {"kafka1.example:9092": cluster.address(1),
                     "root@kafka$n.example:/etc/millrace/secrets/": "../etc-$n/", "scp ": "cp ",
                     **{f"kafka{n}.example": "127.0.0.1" for n in (1, 2, 3)}}.items():
        script = script.replace(old, new)
    assert ".example" not in script
    path = f"{pathlib.Path(BINARY).resolve().parent}:{os.environ['PATH']}"
    typing = 'millrace() { if [ "$1" = user ]; then command millrace "$@" <<<her-password; ' \
             'else command millrace "$@"; fi; }\n'
    done = subprocess.run(["bash", "-eo", "pipefail", "-c", typing + script], text=True,
                          cwd=cluster.secrets.parent, env={**os.environ, "PATH": path},
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=120 * SLOWER,
                          check=False)
    assert done.returncode == status, script + done.stdout + done.stderr
    return done.stdout


@contextlib.contextmanager
def set_up(folder, listener, settings):
    secrets, common = texts("A new cluster")
    with machines(folder, listener) as cluster:
        for name in "admin", "etc-1", "etc-2", "etc-3":
            (folder / name).mkdir()
        cluster.secrets = folder / "admin" / "secrets"
        shell(cluster, secrets)
        cluster.password = (cluster.secrets / "admin.password").read_text().strip()
        for node in 1, 2, 3:
            cluster.configure(node, (common + settings).replace("/etc/millrace/secrets",
                                                                f"{folder}/etc-{node}"))
            cluster.place(node, listener)
        cluster.start(1, 2, 3)
        yield cluster


def check_that_alice_may_use_her_topic_only(cluster, client_file, commands):
    (cluster.secrets.parent / "alice.properties").write_text(client_file)
    assert shell(cluster, commands) == "hello\n"
    shell(cluster, "millrace topic create other -b kafka1.example:9092 -F alice.properties",
          NOT_ALLOWED)


def test_passwords(tmp_path):
    settings, prepare, client_file, commands = texts("Passwords")
    with set_up(tmp_path, "SASL_SSL", settings) as cluster:
        shell(cluster, prepare)
        check_that_alice_may_use_her_topic_only(cluster, client_file, commands)
        assert "bob" in shell(cluster, texts("Users", "authentication.md")[0])
        assert "bob." in shell(cluster, texts("ACLs", "acls.md")[1])


def test_client_certificates(tmp_path):
    settings, prepare, client_file, commands = texts("Client certificates")
    with set_up(tmp_path, "SSL", settings) as cluster:
        shell(cluster, prepare)
        check_that_alice_may_use_her_topic_only(cluster, client_file, commands)


@contextlib.contextmanager
def token_endpoint(token):
    """Yields the address of a server on loopback that answers each request with the token."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps({"access_token": token}).encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/token"
        finally:
            server.shutdown()


def swap(text, old, new):
    """Fails if the page has changed, so that no example address is ever contacted."""
    assert old in text
    return text.replace(old, new)


def test_an_identity_provider(tmp_path):
    issuer = Issuer(tmp_path / "issuer")
    changes, prepare, client_file = texts("An identity provider")
    changes = swap(changes, "https://login.example/keys", f"file://{issuer.keys}")
    with set_up(tmp_path, "SASL_SSL", texts("Passwords")[0] + changes) as cluster, \
            token_endpoint(issuer.token("alice", iss="https://login.example")) as endpoint:
        shell(cluster, prepare)
        client_file = swap(client_file, "https://login.example/token", endpoint)
        client_file = client_file.replace("secrets/", f"{cluster.secrets}/")
        producer = Producer({"bootstrap.servers": cluster.bootstrap(),
                             **dict(line.split("=", 1) for line in client_file.splitlines())})
        errors = {}
        for topic in "orders", "other":
            producer.produce(topic, b"hello",
                             on_delivery=lambda error, m: errors.update({m.topic(): error}))
        assert producer.flush(30 * SLOWER) == 0
        del producer
        assert errors["orders"] is None
        assert errors["other"].name() == "TOPIC_AUTHORIZATION_FAILED"
