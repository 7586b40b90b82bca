"""The released versions: their servers and their sources."""
import functools
import pathlib
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
RELEASES = (HERE / "before").read_text().split()  # the newest first
LAST, *OLDER = RELEASES  # only the last one runs beside today's version
# The second release brought the client's commands and backups, the third the journal and tiers.
FIRST, SECOND, THIRD = RELEASES[:-4:-1]
UPGRADING = " ".join((HERE.parents[1] / "docs/upgrading.md").read_text().split())


def since(release):
    return RELEASES[:RELEASES.index(release) + 1]


def short(release):
    return release[:7]


def output(*words):
    return subprocess.run(words, cwd=HERE.parents[1], stdout=subprocess.PIPE, text=True,
                          check=True).stdout


@functools.cache
def server(release):
    return output(HERE / "build", release).strip()


def sources(release, *patterns):
    """Returns the text of the release's files that match."""
    files = output("git", "ls-tree", "-r", "--name-only", release, "broker").split()
    return "".join(output("git", "show", f"{release}:{file}") for file in files
                   if any(pathlib.PurePath(file).match(pattern) for pattern in patterns))
