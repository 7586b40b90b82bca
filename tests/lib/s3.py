"""A real S3 server on loopback, a small client for it, and a proxy that brings faults."""
import contextlib
import dataclasses
import datetime
import hashlib
import hmac
import http.client
import http.server
import os
import pathlib
import re
import ssl
import subprocess
import threading
import time
import urllib.parse

from millrace_cluster import until
from ports import port_block

KEY_ID, SECRET, REGION, BUCKET = "GK" + "0a1b" * 6, "5ec2e7" * 10 + "beef", "eu-test-1", "records"
GARAGE = """metadata_dir = "{folder}/meta"
data_dir = "{folder}/data"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:{rpc}"
rpc_public_addr = "127.0.0.1:{rpc}"
rpc_secret = "{secret}"
[s3_api]
s3_region = "{region}"
api_bind_addr = "127.0.0.1:{port}"
"""


class Server:
    """A server with one bucket. `programs` is what tests/lib/conda prints."""

    def __init__(self, folder, programs, kind="minio"):
        self.folder, self.kind, self.port = folder, kind, port_block()
        self.program = f"{programs}/{kind.replace('seaweedfs', 'weed')}"
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self.process = None

    def __enter__(self):
        with contextlib.ExitStack() as undo:
            undo.push(self)
            getattr(self, f"_start_{self.kind}")()
            until(lambda: self.ask("PUT", "")[0] in (200, 409), 60, "a bucket")
            for _ in range(3):  # SeaweedFS holds one of its first uploads back for seconds
                until(lambda: self.ask("PUT", "ready", bytes(4096))[0] == 200, 60, "an object")
            undo.pop_all()
        return self

    def __exit__(self, *_):
        if self.process:
            self.process.kill()
            self.process.wait()
        for port in range(self.port, self.port + 8):  # it has no option for their folder
            for path in pathlib.Path("/tmp").glob(f"seaweedfs-*-grpc-{port}.sock"):
                path.unlink()

    def _start(self, *words, **variables):
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen([self.program, *map(str, words)], stdout=log,
                                            stderr=log, env={**os.environ, **variables})

    def _start_minio(self):
        self._start("server", self.folder / "data", "--address", f"127.0.0.1:{self.port}",
                    "--quiet", HOME=str(self.folder), MINIO_ROOT_USER=KEY_ID,
                    MINIO_ROOT_PASSWORD=SECRET, MINIO_SITE_REGION=REGION, MINIO_UPDATE="off",
                    MINIO_BROWSER="off", MINIO_CALLHOME_ENABLE="off")

    def _start_rclone(self):
        (self.folder / "data").mkdir()
        self._start("serve", "s3", self.folder / "data", "--addr", f"127.0.0.1:{self.port}",
                    "--auth-key", f"{KEY_ID},{SECRET}", HOME=str(self.folder))

    def _start_seaweedfs(self):
        names = [f"{part}.port{kind}" for part in ("s3", "master", "volume", "filer")
                 for kind in ("", ".grpc")]
        self._start("-logtostderr", "server", "-s3", f"-dir={self.folder}", "-ip=127.0.0.1",
                    "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0",
                    "-master.volumeSizeLimitMB=64", "-volume.max=30", "-volume.minFreeSpace=0",
                    *(f"-{name}={self.port + i}" for i, name in enumerate(names)),
                    *(f"-{part}.localSocket={self.folder}/{part}.sock" for part in ("s3", "filer")),
                    HOME=str(self.folder), AWS_ACCESS_KEY_ID=KEY_ID, AWS_SECRET_ACCESS_KEY=SECRET)

    def _start_garage(self):
        file = self.folder / "garage.toml"
        file.write_text(GARAGE.format(folder=self.folder, rpc=self.port + 1, port=self.port,
                                      secret=SECRET, region=REGION))
        self._start("-c", file, "server")

        def garage(*words):
            def attempt():
                done = subprocess.run([self.program, "-c", file, *words], capture_output=True,
                                      text=True, check=False)
                return done if done.returncode == 0 else None
            return until(attempt, what=f"garage {words[0]}").stdout

        garage("layout", "assign", "-z", "one", "-c", "10G", garage("node", "id", "-q")[:16])
        garage("layout", "apply", "--version", "1")
        garage("key", "import", "--yes", KEY_ID, SECRET)
        garage("key", "allow", "--create-bucket", KEY_ID)

    def settings(self, prefix, endpoint=None):
        return {"remote_storage_url": f"s3://{BUCKET}/{prefix}", "remote_storage_region": REGION,
                "remote_storage_endpoint": endpoint or self.endpoint,
                "remote_storage_access_key_id": KEY_ID, "remote_storage_secret_access_key": SECRET}

    def signed(self, method, path, query="", more=None):
        """The headers of a request."""
        now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
                   "x-amz-date": now}
        scope, names = f"{now[:8]}/{REGION}/s3/aws4_request", ";".join(headers)
        request = "\n".join([method, path, query, *(f"{k}:{v}" for k, v in headers.items()), "",
                             names, "UNSIGNED-PAYLOAD"])
        text = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
        key = f"AWS4{SECRET}".encode()
        for step in (*scope.split("/"), text):
            key = hmac.digest(key, step.encode(), "sha256")
        return {**headers, **(more or {}), "authorization":
                f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{scope},SignedHeaders={names},"
                f"Signature={key.hex()}"}

    def ask(self, method, key, body=b"", headers=None, **query):
        """Returns the status and the body. An empty key is the bucket."""
        path = f"/{BUCKET}/{key}".rstrip("/")
        text = urllib.parse.urlencode(sorted((k.replace("_", "-"), v) for k, v in query.items()),
                                      quote_via=urllib.parse.quote)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, 60)) as conn:
            conn.request(method, f"{path}?{text}".rstrip("?"), body,
                         self.signed(method, path, text, headers))
            answer = conn.getresponse()
            return answer.status, answer.read()

    def keys(self, prefix):
        found, more = [], {}
        while True:
            status, body = self.ask("GET", "", list_type=2, prefix=prefix, **more)
            assert status == 200, body
            found += re.findall("<Key>(.*?)</Key>", body.decode())
            token = re.search("<NextContinuationToken>(.+?)<", body.decode())
            if not token:
                return sorted(found)
            more = {"continuation_token": token[1]}


@dataclasses.dataclass
class Message:
    """A request or an answer. `status` is 0 for a request, and `method` empty for an answer."""
    status: int = 0
    body: bytes = b""
    headers: dict = dataclasses.field(default_factory=dict)
    method: str = ""
    path: str = ""


def refusal(status, code):
    return Message(status, f"<Error><Code>{code}</Code></Error>".encode())


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        headers = {k.lower(): v for k, v in self.headers.items() if k.lower() != "expect"}
        answer = self.server.answer(Message(0, body, headers, self.command, self.path))
        headers = {"content-length": len(answer.body), **answer.headers}
        self.send_response_only(answer.status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(answer.body)
        self.close_connection = int(headers["content-length"]) != len(answer.body)

    do_GET = do_PUT = do_POST = do_DELETE = serve


class Web(http.server.ThreadingHTTPServer):
    """A web server on loopback. answer(request) returns a Message."""
    request_queue_size = 128

    def __init__(self, answer, certificate=None, host="127.0.0.1"):
        super().__init__((host, 0), Handler)
        self.answer = answer
        self.endpoint = f"http{'s' if certificate else ''}://{host}:{self.server_port}"
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, request, client_address):
        """A node that has given up closes its connection."""

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Proxy(Web):
    """Passes requests to the server, each after `delay_s`. fault(request) may answer in its place.
    It returns None for a request that it leaves alone."""

    def __init__(self, server, certificate=None):
        self.store, self.fault, self.delay_s, self.hits = server, None, 0, 0
        super().__init__(self._answer, certificate)

    def _answer(self, request):
        time.sleep(self.delay_s)
        fault = self.fault
        answer = fault(request) if fault else None
        self.hits += answer is not None
        return answer or self.forward(request)

    def forward(self, request):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.store.port)) as conn:
            conn.request(request.method, request.path, request.body, request.headers)
            answer = conn.getresponse()
            headers = {k.lower(): v for k, v in answer.getheaders()
                       if k.lower() not in ("transfer-encoding", "content-length", "connection")}
            return Message(answer.status, answer.read(), headers)

    @contextlib.contextmanager
    def faulty(self, fault):
        self.fault, self.hits = fault, 0
        try:
            yield
        finally:
            self.fault = None

    def await_hits(self, count):
        until(lambda: self.hits >= count, what="requests that meet the fault")
