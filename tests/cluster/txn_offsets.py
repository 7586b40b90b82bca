"""Transactions that commit only a group's offsets, made of single requests."""
import itertools

from messages import ask
from millrace_cluster import until
from raw import api

LOADING, NOT_AVAILABLE, NOT_COORDINATOR, CONCURRENT, UNSTABLE = 14, 15, 16, 51, 88
PASSING = (LOADING, NOT_AVAILABLE, NOT_COORDINATOR, CONCURRENT, UNSTABLE)


class TxnOffsets:
    """The transactional id is the group's name, so that both have one coordinator."""

    def __init__(self, cluster, group):
        self.cluster, self.group = cluster, group

    def _final(self, request, error_of):
        def attempt():
            with self.cluster.connect(self.cluster.coordinator(self.group)) as conn:
                answer = request(conn)
            return error_of(answer) not in PASSING and [answer]
        return until(attempt, what="an answer of the coordinator")[0]

    def commit(self, member, epoch, offsets):
        """`offsets` maps (topic, partition) to an offset. Returns the error that they all get."""
        producer = self._final(lambda conn: api.init_producer_id(conn, 4, self.group, 60000),
                               lambda answer: answer.error)
        who = {"transactional_id": self.group, "producer_id": producer.id,
               "producer_epoch": producer.epoch}
        topics = [{"name": name, "partitions": [
            {"partition_index": p, "committed_offset": offsets[name, p]} for _, p in places]}
            for name, places in itertools.groupby(sorted(offsets), lambda place: place[0])]

        def send(conn):
            answer = ask(conn, "TxnOffsetCommit", 5, **who, group_id=self.group, member_id=member,
                         generation_id_or_member_epoch=epoch, topics=topics)
            error, = {p["error_code"] for topic in answer["topics"] for p in topic["partitions"]}
            return error
        error = self._final(send, int)
        ended = self._final(lambda conn: ask(conn, "EndTxn", 5, **who, committed=error == 0),
                            lambda answer: answer["error_code"])
        assert ended["error_code"] == 0
        return error

    def committed(self, topic, partition):
        """Waits until no transaction holds the offset."""
        def fetch(conn):
            answer = ask(conn, "OffsetFetch", 7, group_id=self.group, require_stable=True,
                         topics=[{"name": topic, "partition_indexes": [partition]}])
            return answer if answer["error_code"] else answer["topics"][0]["partitions"][0]
        return self._final(fetch, lambda answer: answer["error_code"])["committed_offset"]
