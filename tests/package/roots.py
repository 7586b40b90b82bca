"""Clean Debian systems for tests. They are changed only in layers on top. Needs root."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[2]
PATH = "/usr/local/bin:/usr/bin:/usr/sbin"
CACHE = pathlib.Path(os.environ.get("MILLRACE_BUILD_DIR", TOP / "build")) / "roots"
NO_UPSTREAM = {**os.environ, "LIBRAFT_UPSTREAM": ""}  # tests download from package mirrors only
UBUNTU = {"noble"}

# $1 is the layer's folder, $2 the layers below it, $3 the folder that is /shared, $4 the script.
ENTER = r"""
mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" "$1/merged"
mkdir -p "$1/merged/proc" "$1/merged/dev" "$1/merged/shared"
mount -t proc proc "$1/merged/proc"
mount --rbind /dev "$1/merged/dev"
mount --bind "$3" "$1/merged/shared"
exec chroot "$1/merged" /bin/bash -euo pipefail -c "$4"
"""

# For scripts in a root. `start` returns when the node serves.
NODE = r"""
start() {
    exec {said}< <(exec "$@" --announce serving)
    node=$!
    read -r -t 60 -u "$said"
}
stop() {
    kill "$node"
    wait "$node"
}
"""
# Prints "hello" if a record goes in and out.
ROUND_TRIP = """
echo hello | millrace produce greetings --compression snappy >&2
millrace consume greetings --exit
"""
FIRST_RECORD = NODE + "cd /tmp\nstart millrace dev" + ROUND_TRIP + "stop\n"


def output(*command: object, **options: object) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          check=False, **options)
    assert done.returncode == 0, f"{command}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def installed_with(depends: str) -> list[str]:
    """This machine's essential packages, those in a Depends line, and all that they depend on."""
    needs, providers, wanted = {}, {}, depends.split(",")
    form = "${db:Status-Status};${Package};${Essential};${Provides};${Pre-Depends},${Depends}\n"
    for line in output("dpkg-query", "-W", "-f", form).splitlines():
        status, name, essential, provides, needed = line.split(";")
        if status == "installed":
            needs[name] = needed.split(",")
            providers |= {other: name for other in re.findall(r"(?:^|, )([^ ,]+)", provides)}
            wanted += [name] if essential == "yes" else []
    providers |= {name: name for name in needs}
    found = set()
    while wanted:
        choices = re.findall(r"(?:^|\|) *([^ :|]+)", wanted.pop())
        name = next((providers[choice] for choice in choices if choice in providers), None)
        if name is not None and name not in found:
            found.add(name)
            wanted += needs[name]
    return sorted(found)


def assemble(folder: pathlib.Path, depends: str = "") -> pathlib.Path:
    """Makes a minimal Debian from this machine's files. It takes a second, and no network."""
    packages = installed_with(depends)
    for name in "bin", "sbin", "lib", "lib64":
        (folder / "usr" / name).mkdir(parents=True)
        (folder / name).symlink_to(f"usr/{name}")
    paths = output("dpkg-query", "-L", *packages).splitlines()
    # ldconfig may have turned a library's link to a newer file, which no package has.
    paths += [os.path.realpath(path) for path in paths if ".so." in path]
    for path in paths:
        target = folder / path[1:]
        if not re.match(r"/(?!usr/share/|.*/(perl|gconv))", path) or os.path.lexists(target):
            continue
        if os.path.isdir(path):
            target.mkdir(parents=True)
        elif os.path.lexists(path):
            shutil.copy(path, target, follow_symlinks=False)
    for name in "passwd", "group":
        shutil.copy(f"/usr/share/base-passwd/{name}.master", folder / "etc" / name)
    (folder / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (folder / "var/lib/dpkg/status").write_text(output("dpkg-query", "-s", *packages))
    for name in packages:
        (folder / f"var/lib/dpkg/info/{name}.list").touch()
    (folder / "tmp").chmod(0o1777)
    return folder


def mirror() -> str:
    """The Debian mirror that this machine uses."""
    uris = output("apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages")
    return next(uri for uri in uris.split() if uri.rstrip("/").endswith("/debian"))


def raft_archive(file: pathlib.Path) -> pathlib.Path:
    output(TOP / "deploy/libraft", "--fetch", file, env=NO_UPSTREAM)
    return file


def bootstrap(suite: str) -> pathlib.Path:
    """Makes a minimal Debian or Ubuntu with apt, from the mirror. It is kept for the next run."""
    folder, new = CACHE / suite, CACHE / f"{suite}.new"
    if not folder.is_dir():
        output(TOP / "deploy/install", "debootstrap", "zstd", env=NO_UPSTREAM)
        shutil.rmtree(new, ignore_errors=True)
        new.mkdir(parents=True)
        # debootstrap knows Ubuntu's mirror. One script serves all of Ubuntu's releases.
        words = ["--components=main,universe", suite, new, "", "gutsy"] if suite in UBUNTU else [
            suite, new, mirror()]
        output("unshare", "--mount", "debootstrap", "--variant=minbase", *words)
        (new / "etc/dpkg/dpkg.cfg.d/quick").write_text("force-unsafe-io\n")
        new.rename(folder)
    for name in "etc/hosts", "etc/resolv.conf":
        shutil.copyfile(f"/{name}", folder / name)
    return folder


def build_tools(folder: pathlib.Path) -> pathlib.Path:
    """Makes a layer with GCC 16 and CMake 4.4, which deploy/install expects to find."""
    output(TOP / "tests/lib/gcc-layer", folder)
    cmake = pathlib.Path(output(TOP / "tests/lib/conda", "cmake=4.4").strip()).parent
    shutil.copytree(cmake, folder / "opt/cmake", symlinks=True)
    (folder / "usr/local/bin/cmake").symlink_to("/opt/cmake/bin/cmake")
    return folder


def copy_source(target: pathlib.Path) -> pathlib.Path:
    """Copies the tree as in a release archive: without .git and without build results."""
    def left_out(folder: str, names: list[str]) -> list[str]:
        at_top = [name for name in names if folder == str(TOP) and (
            name.startswith("build") or name in (".git", ".cluster", "packages", "millrace-data"))]
        return [*at_top, "__pycache__", "node_modules", "target", "corpus"]
    return shutil.copytree(TOP, target, symlinks=True, ignore=left_out)


def publish(source: pathlib.Path, repository: pathlib.Path) -> None:
    """Makes a git repository with one commit."""
    git = ["git", f"--git-dir={repository}", "--work-tree=.", "-c", "core.compression=0",
           "-c", "user.name=test", "-c", "user.email=test@localhost"]
    output("git", "init", "--bare", repository)
    output(*git, "add", ".", cwd=source)
    output(*git, "commit", "-qm", "all", cwd=source)


class Root:
    """A layer on top of others. All roots of one `work` folder see its part `shared` as /shared."""

    def __init__(self, work: pathlib.Path, *below: pathlib.Path):
        self.work, self.below = work, below
        self.dir = pathlib.Path(tempfile.mkdtemp(dir=work))
        for name in "upper", "work", "merged", "../shared":
            (self.dir / name).mkdir(exist_ok=True)

    def copy(self) -> "Root":
        return Root(self.work, self.dir / "upper", *self.below)

    def run(self, script: str, online: bool = False) -> str:
        """Returns the script's output. Its processes end with it. Unless it is `online`, it has a
        loopback of its own and no other network."""
        jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", str(os.cpu_count()))
        return output(
            "setpriv", "--pdeathsig=KILL", "unshare", "--mount", "--pid", "--fork", "--kill-child",
            *([] if online else ["--net"]), "sh", "-ec",
            ENTER if online else "ip link set lo up" + ENTER, "enter", self.dir,
            ":".join(map(str, self.below)), self.work / "shared", script, stdin=subprocess.DEVNULL,
            env={"PATH": PATH, "HOME": "/root", "CMAKE_BUILD_PARALLEL_LEVEL": jobs,
                 "LIBRAFT_UPSTREAM": ""})


def are_possible() -> bool:
    """An overlay needs root, and not every container allows one."""
    with tempfile.TemporaryDirectory() as work:
        mount = "mkdir l u w r && mount -t overlay overlay -o lowerdir=l,upperdir=u,workdir=w r"
        return subprocess.run(["unshare", "--mount", "--net", "sh", "-c", mount], cwd=work,
                              capture_output=True, check=False).returncode == 0
