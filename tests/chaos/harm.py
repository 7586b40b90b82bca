"""Deletes or damages part of one partition's log, or any kind of file, while the node is down."""
import shutil

import file_harms

ZEROS = 64 << 10


def logs(folder):
    """Returns the non-empty segments, oldest first."""
    return [path for path in sorted(folder.glob("*.log")) if path.stat().st_size > 0]


def _segment(folder, _random):
    """Deletes the oldest segment and its indexes, unless it is the only one."""
    oldest, *others = logs(folder)
    if others:
        for path in folder.glob(f"{oldest.stem}.*"):
            path.unlink()


def _end(folder, random):
    newest = logs(folder)[-1]
    with open(newest, "r+b") as file:
        file.truncate(random.randrange(newest.stat().st_size))


def _zeros(folder, random):
    path = random.choice(logs(folder))
    size = path.stat().st_size
    begin = random.randrange(size)
    with open(path, "r+b") as file:
        file.seek(begin)
        file.write(bytes(min(ZEROS, size - begin)))


def _folder(folder, _random):
    shutil.rmtree(folder)


def _identity(folder, _random):
    (folder / "partition.metadata").write_bytes(b"")


KINDS = {"segment": _segment, "end": _end, "zeros": _zeros, "folder": _folder,
         "identity": _identity}


def harm(data, topics, random):
    """Damages one partition of `topics` in `data`. Returns a description, or None if the node has
    no such partition with records."""
    folders = [f for topic in topics for f in sorted(data.glob(f"{topic}-*"))
               if f.name.removeprefix(f"{topic}-").isdigit() and logs(f)]
    if not folders:
        return None
    folder, kind = random.choice(folders), random.choice(sorted(KINDS))
    KINDS[kind](folder, random)
    return f"{kind} of {folder.name}"


def harm_any(data, copies, random):
    """Damages all files of one kind. `copies` are older copies of `data`. Returns (kind, harm)."""
    kinds = file_harms.kinds(data)
    while True:
        kind, how = random.choice(sorted(kinds)), random.choice(file_harms.HARMS)
        paths = [path for path in kinds[kind] if file_harms.changes(how, data, path, copies)]
        if paths and (kind, how) != (".", "removed"):  # it may be a mount point
            break
    for path in paths:
        file_harms.do(how, data, path, copies, random)
    return kind, how
