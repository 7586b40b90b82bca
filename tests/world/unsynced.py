"""Which bytes of a disk's files no sync covers at this moment."""
import model
import power


class Unsynced:
    """Follows the disk's list of changes, which begins anew after a power cut."""

    def __init__(self, host: int, number: int) -> None:
        self.disk = model.MODEL.hosts[host].disks[number]
        self.folder = model.disk_folder(host, number)
        self.recounts = self.read_bytes = 0
        self.writes: dict[int, list[tuple[int, int, int]]] = {}  # by inode: place, start and end

    def _follow(self) -> None:
        if self.recounts != model.RECOUNTS[self.folder]:
            self.recounts, self.read_bytes, self.writes = model.RECOUNTS[self.folder], 0, {}
        changes, at = model.changes_in_place(self.disk), self.read_bytes
        while at < len(changes):
            kind, inode, position, size, _, followed_by = power.HEAD.unpack_from(changes, at)
            if kind == power.WRITE:
                self.writes.setdefault(inode, []).append((at, position, position + size))
            elif kind == power.SYNC:
                for each in [inode] if inode else list(self.writes):
                    writes = self.writes.get(each, [])
                    self.writes[each] = [write for write in writes if write[0] >= position]
            at += power.HEAD.size + followed_by
        self.read_bytes = at

    def touches(self, inode: int, start: int, end: int) -> bool:
        self._follow()
        return any(first < end and start < last for _, first, last in self.writes.get(inode, ()))
