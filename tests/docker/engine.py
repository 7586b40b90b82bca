"""A private Docker engine, and the images that the tests run on it."""
import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time
import zlib

from relay import GATEWAY, deny_names

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(f"{ROOT}/tests/lib")
import waiting  # noqa: E402

BASE = os.environ.get("BASE", "")
BUILDER = os.environ.get("BUILDER", "")
SUITE = "trixie"
BASE_KEPT_S = 7 * 24 * 3600
IMAGE_BYTES_MAX = 120 * 1000 * 1000
LEFT_OUT = ("doc", "man", "info", "locale", "lintian", "linda")
SKIPPED = 77
MIRROR_BROKEN = re.compile(r"Failed to fetch[^\n]*|Unable to fetch[^\n]*|Couldn't download[^\n]*|"
                           r"Failed getting release file[^\n]*|Temporary failure resolving[^\n]*")
TOOLS = ("dockerd", "docker", "debootstrap", "iptables", "ip", "nsenter", "kcat")


class Skip(Exception):
    """This machine cannot run the test; the message says why."""


class Failure(Exception):
    """The test has failed."""


def say(text):
    print(f"[{time.monotonic() - STARTED:5.0f} s] {text}", flush=True)


STARTED = time.monotonic()


def run(*command, timeout_s=1800, **options):
    """Standard output of a command that has to succeed."""
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=timeout_s, **options)
    except subprocess.TimeoutExpired as late:
        printed = ((late.stdout or b"") + (late.stderr or b"")).decode(errors="replace")
        raise Failure(f"{late}\n{printed[-3000:]}") from None
    if done.returncode != 0:
        raise Failure(f"{' '.join(command)}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout


def download(step):
    """Runs step(), which needs the Debian mirror. Skips the test after three broken downloads."""
    for left in (2, 1, 0):
        try:
            return step()
        except Failure as failure:
            broken = MIRROR_BROKEN.search(str(failure))
            if broken is None:
                raise
            if left == 0:
                raise Skip(f"the Debian mirror breaks off: {broken.group()}") from None
            say(f"the mirror broke off, once more: {broken.group()}")


def until(what, timeout_s, attempt):
    try:
        return waiting.until(attempt, timeout_s, what, pause_s=0.2)
    except waiting.Late as late:
        raise Failure(late) from None


class Engine:
    """A dockerd with all its state in one folder, outside or inside the network namespace."""

    def __init__(self, folder):
        self.dir = folder
        self.namespace = f"millrace-docker-{os.getpid()}"
        self.process = None
        self.environment = {**os.environ, "DOCKER_HOST": f"unix://{folder}/socket",
                            "DOCKER_BUILDKIT": "0"}
        for name in [n for n in self.environment if n.startswith(("MILLRACE", "COMPOSE"))]:
            del self.environment[name]

    def start(self, inside):
        command = ["dockerd", "--data-root", f"{self.dir}/data", "--exec-root", f"{self.dir}/exec",
                   "--host", f"unix://{self.dir}/socket", "--pidfile", f"{self.dir}/pid"]
        if not os.path.isdir("/run/systemd/system"):
            # Otherwise all containers together get the CPU share of one process of another test.
            command.append("--cgroup-parent=/")
        command = [*self.enter(), *command, f"--bip={GATEWAY}/16", f"--dns={GATEWAY}"] \
            if inside else command + ["--bridge=none", "--iptables=false"]
        command = ["unshare", "--mount", *command] # its mounts disappear when it exits
        with open(f"{self.dir}/dockerd.log", "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)

        def answers():
            return not subprocess.run(["docker", "info"], env=self.environment,
                                      capture_output=True).returncode
        with contextlib.suppress(Failure):
            until("dockerd", 60, lambda: answers() or self.process.poll() is not None)
        if not answers():
            with open(f"{self.dir}/dockerd.log", encoding="utf-8") as log:
                raise Skip(f"no Docker engine runs here: {log.read().strip()[-300:]}")
        if inside:
            deny_names(self.namespace)

    def stop(self):
        if self.process is not None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(90)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
            self.process = None

    def enter(self):
        return ["nsenter", f"--net=/run/netns/{self.namespace}"]

    def docker(self, *words, **options):
        return run("docker", *words, env=self.environment, **options)

    def remove(self):
        self.stop()
        subprocess.run(["ip", "netns", "del", self.namespace], capture_output=True)


def check_machine():
    if os.geteuid() != 0:
        raise Skip("a Docker engine needs root")
    download(lambda: run(os.path.join(ROOT, "deploy", "install"), "--docker"))
    missing = [tool for tool in TOOLS if shutil.which(tool) is None]
    if missing:
        raise Skip(f"not installed: {' '.join(missing)}")
    probe = subprocess.run(["unshare", "--net", "--mount", "true"], capture_output=True, text=True)
    if probe.returncode != 0:
        raise Skip(f"no new namespaces on this machine (CAP_SYS_ADMIN): {probe.stderr.strip()}")


def mirror():
    """The Debian mirror that this machine uses."""
    targets = run("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME) $(COMPONENT)",
                  "Created-By: Packages")
    for line in targets.splitlines():
        uri, _codename, component = line.split()
        if component == "main" and uri.rstrip("/").endswith("/debian"):
            return uri
    raise Skip("this machine's apt sources have no Debian mirror for debootstrap")


def slim(root):
    """Removes what Debian's -slim images leave out, and makes dpkg exclude it from now on."""
    with open(f"{root}/etc/dpkg/dpkg.cfg.d/slim", "w", encoding="ascii") as f:
        f.writelines(f"path-exclude /usr/share/{name}/*\n" for name in LEFT_OUT)
        f.write("force-unsafe-io\n")  # as in those images: dpkg does not sync each file
    for name in LEFT_OUT:
        shutil.rmtree(f"{root}/usr/share/{name}", ignore_errors=True)
    for name in ("var/cache/apt", "var/lib/apt/lists"):
        shutil.rmtree(f"{root}/{name}", ignore_errors=True)


def base_archive(root):
    """The files of the base image. Clones share them for a while, as they would a pulled image."""
    recipe = zlib.crc32(pathlib.Path(__file__).read_bytes() + mirror().encode())
    archive = f"{provided('lib/cache')}/base-{recipe}.tar"
    if os.path.exists(archive) and 0 <= time.time() - os.path.getmtime(archive) < BASE_KEPT_S:
        return archive

    def bootstrap():
        shutil.rmtree(root, ignore_errors=True)
        run("debootstrap", "--variant=minbase", SUITE, root, mirror())

    download(bootstrap)
    slim(root)
    say("base image made by debootstrap")
    new = f"{archive}.{os.getpid()}"
    run("tar", "-C", root, "-cf", new, ".")
    os.rename(new, archive)
    shutil.rmtree(root)
    return archive


def base_image(engine):
    """Returns the name of the image that stands in for Debian's."""
    base = BASE or "millrace-test-base"
    if not BASE and not engine.docker("images", "-q", base):
        engine.docker("import", base_archive(f"{engine.dir}/base"), base)
    return base


def builder_image(engine):
    """Returns the name of the image that stands in for GCC's."""
    builder = BUILDER or "millrace-test-gcc"
    if not BUILDER and not engine.docker("images", "-q", builder):
        context = pathlib.Path(engine.dir, "builder")
        provided("lib/gcc-layer", context / "layer")
        (context / "Dockerfile").write_text(
            f"FROM {base_image(engine)}\nCOPY layer /\nRUN ldconfig\n")
        engine.docker("build", "--network", "none", "-t", builder, str(context))
        shutil.rmtree(context)
        say("image with GCC made")
    return builder


def stand_ins(engine):
    """The Dockerfile's arguments for the images that cannot be pulled here."""
    return {"BASE": base_image(engine), "BUILDER": builder_image(engine)}


def build(engine, options):
    images = [f"--build-arg={name}={image}" for name, image in stand_ins(engine).items()]
    download(lambda: engine.docker("build", "--network", "host", *images,
                                   *options, "-t", "millrace", "-f", "deploy/Dockerfile", ".",
                                   cwd=ROOT))
    check_image(engine)


def check_image(engine, image="millrace"):
    size = int(engine.docker("image", "inspect", "-f", "{{.Size}}", image))
    say(f"image built, {size / 1e6:.0f} MB")
    if size > IMAGE_BYTES_MAX:
        raise Failure(f"the image has {size} bytes, at most {IMAGE_BYTES_MAX}")
    if engine.docker("run", "--rm", "--network", "none", image, "id", "-u").strip() == "0":
        raise Failure("the image runs as root")


def quick_image(engine, name, binary, deploy=f"{ROOT}/deploy"):
    """Makes an image around a program that is already built."""
    with open(f"{deploy}/Dockerfile", encoding="utf-8") as f:
        lines = re.findall(r"^(?:USER|WORKDIR|VOLUME|ENTRYPOINT|CMD) .*", f.read(), re.M)
    with subprocess.Popen([f"{ROOT}/tests/docker/quick-image", binary, deploy],
                          stdout=subprocess.PIPE) as tar:
        engine.docker("import", *(f"--change={line}" for line in lines), "-", name,
                      stdin=tar.stdout)
    if tar.returncode != 0:
        raise Failure(f"no image of {binary}")


def provided(script, *words):
    """The path that a script of tests/ prints after it has installed something."""
    done = subprocess.run([f"{ROOT}/tests/{script}", *words], capture_output=True, text=True)
    if done.returncode != 0:
        raise (Skip if done.returncode == SKIPPED else Failure)(done.stderr.strip())
    return done.stdout.strip()
