"""The cluster of docker-compose.yml on a private engine, and its clients."""
import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import textwrap

from engine import ROOT, Failure, provided, run, say, until

READY = "millrace-ready"  # the image that the stories' Dockerfile copies, once there is one
OLDEST = "2.26.0"  # of Compose that reads the files
STEADY = "2.38.1"  # the oldest here whose `up` leaves unchanged brokers running


def compose_programs(older):
    """The newest Compose, and an older version."""
    return [provided("lib/conda", package) + "/docker-compose"
            for package in ("docker-compose", f"docker-compose={older}")]


def check_out_as_on_windows(folder):
    """Writes the files of this tree with CRs, unless .gitattributes forbids it, and no links."""
    with tempfile.TemporaryDirectory() as store:
        git = ["git", f"--git-dir={store}", "-c", "core.compression=0"]
        run(*git, "init", "-q")
        run(*git, f"--work-tree={ROOT}", "add", "-A", cwd=ROOT)
        run(*git, f"--work-tree={folder}", "-c", "core.autocrlf=true", "-c", "core.symlinks=false",
            "checkout-index", "-af", cwd=folder)


def blocks(page, heading):
    """The indented blocks of one section of a page."""
    text = pathlib.Path(ROOT, page).read_text(encoding="utf-8")
    section = re.search(rf"^#+ {heading}\n(.*?)(?=^#|\Z)", text, re.M | re.S)[1]
    return [textwrap.dedent(block) for block in re.findall(r"(?:^    .*\n)+", section, re.M)]


class Cluster:
    """It begins in a checkout of its own."""

    def __init__(self, engine, program, name="millrace"):
        """`program` becomes `docker compose`. `name` is that of the checkout's folder."""
        self.engine, self.program = engine, program
        self.login = []  # options of kcat
        self.host = "127.0.0.1"
        self.folder = "."  # where commands run, relative to the checkout
        home = pathlib.Path(tempfile.mkdtemp(dir=engine.dir), "home")  # it may name a project
        self.dir = home / name
        self.dir.mkdir(parents=True)
        self.environment = {**engine.environment, "DOCKER_CONFIG": str(home)}
        (home / "cli-plugins").mkdir()
        (home / "cli-plugins/docker-compose").symlink_to(program)
        self.compiles = not engine.docker("images", "-q", READY)
        self.check_out()
        say(run(program, "version").strip())

    def check_out(self):
        check_out_as_on_windows(self.dir)
        if not self.compiles:
            (self.dir / "deploy/Dockerfile").write_text(f"FROM {READY}\n")

    def check_out_release(self, source):
        shutil.copy(f"{source}/docker-compose.yml", self.dir)
        shutil.copytree(f"{source}/deploy", self.dir / "deploy", dirs_exist_ok=True)

    def shell(self, lines, timeout_s=600):
        """Runs commands as a user types them."""
        return run(*self.engine.enter(), "bash", "-eo", "pipefail", "-O", "expand_aliases", "-c",
                   lines, cwd=self.dir / self.folder, env=self.environment,
                   stdin=subprocess.DEVNULL, timeout_s=timeout_s)

    def attempt(self, line):
        """The status of a command that may fail, and all that it printed."""
        printed, _, status = self.shell(f"set +e; {line} 2>&1; echo -n $'\\n'$?").rpartition("\n")
        return int(status), printed

    def become_admin(self):
        authority, password = (
            self.shell(f"docker compose exec -T broker-1 cat /etc/millrace/secrets/{name}").strip()
            for name in ("authority.pem", "admin.password"))
        self.login = ["-Xsecurity.protocol=SASL_SSL", f"-Xssl.ca.pem={authority}",
                      "-Xsasl.mechanism=SCRAM-SHA-512", "-Xsasl.username=admin",
                      f"-Xsasl.password={password}"]

    def cli(self, words):
        return self.shell(f"docker compose run --rm -T cli {words}")

    def starts(self):
        """When each of the first three brokers was started."""
        return self.engine.docker("inspect", "-f", "{{.State.StartedAt}}",
                                  *map(self.container, (1, 2, 3))).split()

    def container(self, number):
        label, folder = "label=com.docker.compose", (self.dir / self.folder).resolve()
        return self.engine.docker("ps", "-aq", "-f", f"{label}.service=broker-{number}",
                                  "-f", f"{label}.project.working_dir={folder}").strip()

    def inspect(self, template):
        """What the engine knows of the container of broker 1."""
        return self.engine.docker("inspect", "-f", template, self.container(1)).strip()

    def network(self):
        return self.inspect('{{index .Config.Labels "com.docker.compose.project"}}') + "_default"

    def await_healthy(self, *numbers):
        def healthy():
            states = [self.engine.docker("inspect", "-f", "{{.State.Health.Status}}",
                                         self.container(n)).strip() for n in numbers]
            return all(state == "healthy" for state in states)
        try:
            until(f"brokers {numbers} healthy", 90, healthy)
        except Failure as failure:
            raise Failure(f"{failure}\n{self.logs(numbers)}") from None
        say(f"healthy: {' '.join(map(str, numbers))}")

    def logs(self, numbers=(1, 2, 3)):
        return "\n".join(
            f"--- broker {n}\n" + subprocess.run(
                ["docker", "logs", "--tail", "30", self.container(n)], env=self.engine.environment,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout
            for n in numbers)

    def host_kcat(self, *words, **options):
        return run(*self.engine.enter(), "kcat", "-b", "127.0.0.1:9092,127.0.0.1:9094", *words,
                   *self.login, timeout_s=60, **options)

    def container_kcat(self, *words, **options):
        return self.engine.docker("run", "--rm", "-i", "--network", self.network(), "--entrypoint",
                                  "kcat", "millrace-quick", "-b", "broker-1:19092,broker-3:19092",
                                  *words, *self.login, timeout_s=60, **options)

    def metadata(self, kcat, *words):
        return json.loads(kcat("-L", "-J", *words))


def consume(kcat, topic):
    return kcat("-t", topic, "-C", "-o", "beginning", "-e", "-q").split()


def expect(what, found, wanted):
    if found != wanted:
        raise Failure(f"{what}: {str(found)[:500]}, expected {str(wanted)[:500]}")
    say(what)


def numbered(prefix, count=300):
    return [f"{prefix}{i}" for i in range(count)]


class Load:
    """A producer on the host that numbers its records. At the end, each must be there once."""

    def __init__(self, cluster, topic):
        self.cluster, self.topic = cluster, topic
        self.process = subprocess.Popen(
            [*cluster.engine.enter(), provided("lib/venv"), f"{ROOT}/tests/docker/numbering.py",
             topic, *(option[2:] for option in cluster.login)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def answer(self):
        line = self.process.stdout.readline()
        if not line:
            raise Failure("the producer gave up")
        return int(line)

    def gap_ms(self):
        print(file=self.process.stdin, flush=True)
        return self.answer()

    @contextlib.contextmanager
    def step(self, name):
        self.gap_ms()
        yield
        say(f"{name}: the longest gap was {self.gap_ms()} ms")

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        try:
            if failure is None:
                self.process.stdin.close()
                count = self.answer()
                expect(f"each of {count} records is there once",
                       sorted(map(int, consume(self.cluster.host_kcat, self.topic))),
                       list(range(count)))
        finally:
            self.process.kill()
            self.process.wait()
