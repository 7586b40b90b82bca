"""Changes the cluster's metadata, and reads it back from every broker."""
from collections.abc import Callable, Container
from struct import pack

from . import checks, errors
from .client import Client, Shared
from .history import Changes, MetadataView
from .topics import ALTER_CONFIGS, CREATE_TOPICS, new_topic
from .wire import Api, Lost, Reader, array, string

METADATA = Api("Metadata", 3, 1)
DELETE_TOPICS = Api("DeleteTopics", 20, 3)
DESCRIBE_CONFIGS = Api("DescribeConfigs", 32, 1)
DESCRIBE_QUOTAS = Api("DescribeClientQuotas", 48, 0)
ALTER_QUOTAS = Api("AlterClientQuotas", 49, 0)
RESOURCE = b"\2" + string("idempotent")  # a topic
SETTING, FIRST_VALUE = "max.message.bytes", 2_000_000
TIMEOUT_MS = 2500
NO_CONTROLLER = frozenset({errors.REQUEST_TIMED_OUT, errors.NOT_CONTROLLER})


def _first_error(answer: Reader) -> int:
    return answer.number(">8xh")


def _topic_error(answer: Reader) -> int:
    answer.take(">ii"), answer.string()
    return answer.number(">h")


class Admin(Client):
    """Raises a setting, adds quotas for absent clients, and creates and deletes topics."""

    def __init__(self, shared: Shared, changes: Changes, replicas: int, repeats: bool) -> None:
        super().__init__(shared, "admin")
        self.changes, self.replicas, self.repeats = changes, replicas, repeats

    def work(self) -> None:
        number, topic = 0, ""
        while not self.shared.is_ending:
            number += 1
            self.rng.choice((self._set, self._add_quota))(number)
            if self.takes_chance(0.25):
                topic = self._delete(topic) if topic else self._create(f"passing-{number}")
            self.pause(self.rng.uniform(0.6, 1.4))

    def _try(self, api: Api, body: bytes, parse: Callable[[Reader], int],
             refusals: Container[int] = ()) -> int | None:
        """Returns 0 or one of the refusals. Returns None if the change may still take effect."""
        try:
            broker, answer = self.call_any(api, body)
        except Lost:
            return None
        error = parse(answer)
        self.expect(api, broker, error, refusals if error in refusals else NO_CONTROLLER)
        self.count("changes of metadata", not error)
        return error if not error or error in refusals else None

    def _set(self, number: int) -> None:
        value = str(FIRST_VALUE + number)
        self.changes.unanswered_values.append(value)
        change = string(SETTING) + b"\0" + string(value)
        if self._try(ALTER_CONFIGS, array([RESOURCE + array([change])]) + b"\0", _first_error) == 0:
            self.changes.value = self.changes.unanswered_values.pop()

    def _add_quota(self, number: int) -> None:
        name = f"absent {number}"
        entry = (array([string("client-id") + string(name)])
                 + array([string("producer_byte_rate") + pack(">d?", 1e6, False)]))
        if self._try(ALTER_QUOTAS, array([entry]) + b"\0", _first_error) == 0:
            self.changes.quotas.append(name)

    def _create(self, topic: str) -> str:
        """Returns the topic if it exists now."""
        body = array([new_topic(topic, 1, self.replicas, {})]) + pack(">i?", TIMEOUT_MS, False)
        refusals = {errors.TOPIC_ALREADY_EXISTS, errors.INVALID_REPLICATION_FACTOR}
        while (error := self._try(CREATE_TOPICS, body, _topic_error, refusals)) is None:
            self.changes.may_return.append(topic)
            self.back_off()
        if error == errors.INVALID_REPLICATION_FACTOR:  # too few brokers are up
            return ""
        self.changes.topics[topic] = True
        return topic

    def _delete(self, topic: str) -> str:
        """Returns the topic if it should be deleted again later."""
        body = array([string(topic)]) + pack(">i", TIMEOUT_MS)
        error = self._try(DELETE_TOPICS, body, _topic_error, {errors.UNKNOWN_TOPIC_OR_PARTITION})
        if error is None:
            self.changes.topics.pop(topic, None)
            return topic if self.repeats else ""
        if not error:
            self.changes.topics[topic] = False
        # A broker that is behind does not know the topic, though it exists.
        return topic if self.changes.topics.get(topic) else ""


class MetadataReader(Client):
    """Asks all brokers until each has the changes. One that is behind gets time to catch up."""

    def __init__(self, shared: Shared, changes: Changes) -> None:
        super().__init__(shared, "final reader of metadata")
        self.changes = changes

    def work(self) -> None:
        while True:
            try:
                brokers, _ = metadata_names(self.call_any(METADATA, array([]))[1])
                self.changes.views = [self._view(broker) for broker in brokers]
                if brokers and not any(checks.changes_last(self.changes)):
                    return
            except Lost:
                pass
            self.back_off()

    def _view(self, broker: int) -> MetadataView:
        _, topics = metadata_names(self.call(broker, METADATA, pack(">i", -1)))
        answer = self.call(broker, DESCRIBE_CONFIGS,
                           array([RESOURCE + array([string(SETTING)])]) + b"\0")
        _first_error(answer), answer.string(), answer.take(">b"), answer.string()
        value = (answer.string(), answer.string())[1] if answer.size() > 0 else ""
        answer = self.call(broker, DESCRIBE_QUOTAS, array([]) + b"\0")
        answer.take(">ih"), answer.string()
        quotas = []
        for _ in answer.structures():
            quotas += [(answer.string(), answer.string())[1] for _ in answer.structures()]
            for _ in answer.structures():
                answer.string(), answer.take(">d")
        return MetadataView(broker, value, quotas, topics)


def metadata_names(answer: Reader) -> tuple[list[int], list[str]]:
    """Returns the brokers and the topics of a Metadata answer."""
    brokers, topics = [], []
    for _ in answer.structures():
        brokers.append(answer.number(">i"))
        answer.string(), answer.take(">i"), answer.string()
    answer.take(">i")
    for _ in answer.structures():
        _, topic, _ = answer.take(">h"), answer.string(), answer.take(">b")
        topics.append(topic)
        for _ in answer.structures():
            answer.take(">hii"), answer.numbers(), answer.numbers()
    return brokers, topics
