"""Runs the command line, and stands in for another vendor's registry."""
import contextlib
import http.server
import json
import os
import subprocess
import threading

from commands import BINARY
from millrace_cluster import SLOWER


def run(*words, stdin=b"", status=0, **variables):
    """Returns the standard output after status 0, and otherwise both outputs."""
    done = subprocess.run([BINARY, *map(str, words)], capture_output=True, check=False,
                          input=stdin.encode() if isinstance(stdin, str) else stdin,
                          env={**os.environ, **variables}, timeout=120 * SLOWER)
    assert done.returncode == status, (words, done.stdout, done.stderr)
    return (done.stdout + (done.stderr if status else b"")).decode(errors="replace")


@contextlib.contextmanager
def other_registry(answers, tls=None):
    """`answers` has a body or a status for each path, with or without its query. Yields the URL,
    and a list of the paths and logins that arrive."""
    asked = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            asked.append((self.path, self.headers["Authorization"]))
            found = answers.get(self.path, answers.get(self.path.partition("?")[0], 404))
            status = found if isinstance(found, int) else 200
            self.send_response(status)
            body = json.dumps(found if status == 200 else {"error_code": status, "message": "No."})
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body.encode())

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}", asked
        finally:
            server.shutdown()
