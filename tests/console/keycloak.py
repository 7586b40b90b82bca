"""A real Keycloak on loopback, with TLS. Maven fetches its distribution."""
import contextlib
import json
import os
import pathlib
import signal
import subprocess
from collections.abc import Iterator

from certificates import Authority
from millrace_cluster import until

VERSION = "26.5.0"


def unpack(folder: pathlib.Path) -> pathlib.Path:
    subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-DoutputDirectory={folder}",
                    f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz"],
                   cwd=folder, check=True)
    archive = folder / f"keycloak-quarkus-dist-{VERSION}.tar.gz"
    subprocess.run(["tar", "xf", archive, "-C", folder], check=True)
    archive.unlink()
    return folder / f"keycloak-{VERSION}"


@contextlib.contextmanager
def keycloak(folder: pathlib.Path, port: int, authority: Authority, realm: dict) -> Iterator[str]:
    """Yields the realm's issuer. A local cache keeps Keycloak from looking for other servers."""
    home, log, own = unpack(folder), folder / "keycloak.log", authority.sign("keycloak")
    (home / "data/import").mkdir(parents=True)
    (home / f"data/import/{realm['realm']}-realm.json").write_text(json.dumps(realm))
    with log.open("w") as out, subprocess.Popen(
            [home / "bin/kc.sh", "start", "--import-realm", "--db=dev-file", "--cache=local",
             "--http-host=127.0.0.1", f"--https-port={port}", "--hostname=127.0.0.1",
             f"--https-certificate-file={own}", f"--https-certificate-key-file={own}"],
            env=os.environ | {"JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1"},
            stdout=out, stderr=out, start_new_session=True) as server:
        try:
            until(lambda: "Listening on" in log.read_text() or server.poll() is not None, 900,
                  "Keycloak's start")
            assert server.poll() is None, log.read_text()
            yield f"https://127.0.0.1:{port}/realms/{realm['realm']}"
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)
