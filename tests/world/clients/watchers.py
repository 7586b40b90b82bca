"""Asks for offsets: the latest, the last stable one, and the first at or after a time."""
import time
from struct import pack

from . import errors
from .client import Client, Shared
from .history import NO_OFFSET, End, Partition, Search
from .readers import LATEST, LIST_OFFSETS
from .wire import Lost, array, string


class Watcher(Client):
    """Asks one broker, whether it leads the partitions or not. So it also asks a leader that was
    replaced, and does not know that yet. Each list has the partitions of one topic."""

    def __init__(self, shared: Shared, broker: int, ended: list[Partition],
                 searched: list[list[Partition]], stable: list[list[Partition]]) -> None:
        super().__init__(shared, f"watcher of broker {broker}")
        self.broker, self.ended, self.searched, self.stable = broker, ended, searched, stable

    def work(self) -> None:
        while not self.shared.is_ending:
            self.pause(self.rng.uniform(0.3, 1.2))
            try:
                self._ask_ends(self.ended, False)
                if self.stable:
                    self._ask_ends(self.rng.choice(self.stable), True)
                self._search(self.rng.choice(self.searched))
            except Lost:
                pass

    def _ask(self, times: dict[Partition, int],
             is_committed: bool) -> dict[Partition, tuple[int, int]]:
        """Returns the timestamp and the offset of each partition without an error."""
        topic, found = next(iter(times)).topic, {}
        wanted = array(pack(">iq", p.index, time_ms) for p, time_ms in times.items())
        answer = self.call(self.broker, LIST_OFFSETS,
                           pack(">ib", -1, is_committed) + array([string(topic) + wanted]))
        answer.take(">ii"), answer.string()
        for _ in answer.structures():
            index, error, time_ms, offset = answer.take(">ihqq")
            self.expect(LIST_OFFSETS, self.broker, error, errors.READ_AGAIN)
            if not error:
                found[self.shared.topics[topic][index]] = time_ms, offset
        return found

    def _ask_ends(self, partitions: list[Partition], is_stable: bool) -> None:
        known = {p: p.stable_end if is_stable else p.committed_end for p in partitions}
        for p, (_, offset) in self._ask(dict.fromkeys(partitions, LATEST), is_stable).items():
            p.ends.append(End(self.broker, offset, known[p], time.monotonic(), is_stable))
            p.note_committed(offset)
            if is_stable:
                p.note_stable(offset)
            self.count("stable ends" if is_stable else "ends")

    def _some_time_ms(self, p: Partition) -> int:
        """Most are that of a record or next to it. The others may be after all committed ones."""
        if p.times and self.rng.random() < 0.7:
            return self.rng.choice(list(p.times.values())) + self.rng.choice((-1, 0, 0, 1))
        return int((time.time() - self.rng.random() ** 2) * 1000)

    def _search(self, partitions: list[Partition]) -> None:
        times = {p: self._some_time_ms(p) for p in partitions}
        known = {p: p.committed_end for p in partitions}
        for p, (found_ms, offset) in self._ask(times, self.rng.random() < 0.5).items():
            p.searches.append(Search(self.broker, times[p], offset, found_ms, known[p]))
            self.count("searches by time")
            if offset != NO_OFFSET:
                p.note_committed(offset + 1)
