"""Creates the topics, and keeps the clients' knowledge of their leaders up to date."""
from struct import pack

from . import errors
from .client import Client, Leader, Shared
from .wire import Api, Lost, Reader, array, compact_array, compact_string, string

METADATA = Api("Metadata", 3, 12, True)
CREATE_TOPICS = Api("CreateTopics", 19, 4)
ALTER_CONFIGS = Api("IncrementalAlterConfigs", 44, 0)
GROUP_RESOURCE = 32
METADATA_S = 0.5  # a broker that takes longer is given up, because writers wait for the answer
PAUSE_S = 0.2
AGE_S_MAX = 5.0


class Directory(Client):
    """Asks for metadata when a client has doubts. Any broker may be out of date, so it asks a
    random one, and believes the highest leader epoch."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared, "metadata")
        self.last_answer = b""

    def work(self) -> None:
        body = compact_array(bytes(16) + compact_string(name) for name in self.shared.topics)
        while True:
            self.shared.doubt.clear()
            try:
                self._learn(*self.call_any(METADATA, body + b"\0\0", METADATA_S))
            except Lost:
                self.shared.doubt.set()
                self.pause(0.05)
                continue
            self.pause(PAUSE_S)
            self.shared.doubt.wait(AGE_S_MAX)
            self.pause(0)

    def _learn(self, asked: int, answer: Reader) -> None:
        if answer.data[answer.at:] == self.last_answer:
            return
        self.last_answer = answer.data[answer.at:]
        answer.take(">i")
        for _ in answer.structures():
            answer.take(">i"), answer.string(), answer.take(">i"), answer.string()
        answer.string(), answer.take(">i")
        for _ in answer.structures():
            error, name, (topic_id,) = answer.number(">h"), answer.string(), answer.take(">16sx")
            self.expect(METADATA, asked, error, errors.NO_METADATA)
            if not error:
                self.shared.topic_ids[name] = topic_id
            for _ in answer.structures():
                error, index, broker, epoch = answer.take(">hiii")
                self.expect(METADATA, asked, error, {errors.LEADER_NOT_AVAILABLE})
                replicas, _, _ = answer.numbers(), answer.numbers(), answer.numbers()
                p = self.shared.topics[name][index]
                known = self.shared.leader(p)
                if epoch > known.epoch or epoch == known.epoch and broker >= 0:
                    self.shared.leaders[p] = Leader(broker, epoch, tuple(replicas))
            answer.take(">i")


def new_topic(name: str, partitions: int, replicas: int, settings: dict[str, str]) -> bytes:
    return (string(name) + pack(">ihi", partitions, replicas, 0)
            + array(string(key) + string(value) for key, value in settings.items()))


class Creator(Client):
    def __init__(self, shared: Shared, replicas: int, topic_settings: dict[str, dict[str, str]],
                 group_settings: dict[str, dict[str, str]]) -> None:
        super().__init__(shared, "creator")
        self.replicas = replicas
        self.topic_settings, self.group_settings = topic_settings, group_settings

    def work(self) -> None:
        topics = array(new_topic(name, len(self.shared.topics[name]), self.replicas, settings)
                       for name, settings in self.topic_settings.items())
        self._change(CREATE_TOPICS, topics + pack(">ib", 2500, 0))
        for name, settings in self.group_settings.items():
            changes = array(string(key) + b"\0" + string(value) for key, value in settings.items())
            resource = pack(">b", GROUP_RESOURCE) + string(name) + changes
            self._change(ALTER_CONFIGS, array([resource]) + b"\0")
        while any(self.shared.leader(p).broker < 0
                  for partitions in self.shared.topics.values() for p in partitions):
            self.shared.doubt.set()
            self.pause(0.05)

    def _change(self, api: Api, body: bytes) -> None:
        while True:
            try:
                _, answer = self.call_any(api, body)
            except Lost:
                self.back_off()
                continue
            answer.take(">i")
            results = [_result(api, answer) for _ in answer.structures()]
            failed = [one for one in results if one[0] not in (0, errors.TOPIC_ALREADY_EXISTS)]
            if not failed:
                return
            self.last_trouble = f"{api.name} failed with {failed[0]}"
            self.back_off()


def _result(api: Api, answer: Reader) -> tuple[int, str]:
    if api == CREATE_TOPICS:
        answer.string()
    result = answer.number(">h"), answer.string()
    if api == ALTER_CONFIGS:
        answer.take(">b"), answer.string()
    return result
