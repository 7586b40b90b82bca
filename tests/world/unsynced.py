"""Which bytes of a disk's files no sync covers at this moment."""
from collections import deque

import model
import power

RECENT_WRITES = 24


class Unsynced:
    """Follows the disk's list of changes, which begins anew after a power cut."""

    def __init__(self, host: int, number: int) -> None:
        self.disk = model.MODEL.hosts[host].disks[number]
        self.folder = model.disk_folder(host, number)
        self.recounts = self.read_bytes = 0
        self.writes: dict[int, list[tuple[int, int, int]]] = {}  # by inode: place, start and end
        self.recent: dict[int, deque[tuple[int, int]]] = {}  # by inode: start and end

    def _follow(self) -> None:
        if self.recounts != model.RECOUNTS[self.folder]:
            self.recounts, self.read_bytes, self.writes = model.RECOUNTS[self.folder], 0, {}
        changes, at = model.changes_in_place(self.disk), self.read_bytes
        while at < len(changes):
            kind, inode, position, size, _, followed_by = power.HEAD.unpack_from(changes, at)
            if kind == power.WRITE:
                self.writes.setdefault(inode, []).append((at, position, position + size))
                if inode not in self.recent:
                    self.recent[inode] = deque(maxlen=RECENT_WRITES)
                self.recent[inode].appendleft((position, position + size))
            elif kind == power.SYNC:
                for each in [inode] if inode else list(self.writes):
                    writes = self.writes.get(each, [])
                    self.writes[each] = [write for write in writes if write[0] >= position]
            at += power.HEAD.size + followed_by
        self.read_bytes = at

    def last_writes(self, inode: int) -> list[tuple[int, int]]:
        """Returns their spans, the newest first, whether they are synced or not."""
        self._follow()
        return list(self.recent.get(inode, ()))

    def touches(self, inode: int, start: int, end: int) -> bool:
        self._follow()
        return any(first < end and start < last for _, first, last in self.writes.get(inode, ()))
