"""Apache Kafka's Java producer, in its own process, behind the calls of librdkafka's producer."""
import collections
import queue
import subprocess
import threading
import time

import jvm

Message = collections.namedtuple("Message", "partition offset")
SETTINGS = {
    "acks": "all", "linger.ms": 1, "delivery.timeout.ms": 120000, "request.timeout.ms": 3000,
    "max.block.ms": 120000, "metadata.max.age.ms": 1000, "reconnect.backoff.ms": 20,
    "reconnect.backoff.max.ms": 200, "retry.backoff.ms": 20,
    "socket.connection.setup.timeout.ms": 1000, "socket.connection.setup.timeout.max.ms": 2000}
END_S = 150  # longer than delivery.timeout.ms


def is_there():
    """Returns True if `run` has built the Java clients."""
    return (jvm.build_dir() / "clients-java" / "done").exists()


class JavaProducer:
    def __init__(self, bootstrap, topic):
        words = [f"{k}={v}" for k, v in SETTINGS.items()]
        self.process = subprocess.Popen(
            jvm.command("java", "millrace.clients.Sender", topic, bootstrap, *words),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self.count, self.waiting, self.answers = 0, {}, queue.SimpleQueue()
        self.reader = threading.Thread(target=self._read, name="java answers", daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.answers.put(line.split(" ", 2))

    def produce(self, _topic, value, key, partition, on_delivery):
        self.count += 1
        self.waiting[self.count] = on_delivery
        self.process.stdin.write(f"{self.count} {partition} {key} {value}\n")

    def poll(self, timeout_s):
        """Runs the callbacks of answered records. Waits at most `timeout_s` for the first."""
        try:
            self._deliver(self.answers.get(timeout=timeout_s))
            while True:
                self._deliver(self.answers.get_nowait())
        except queue.Empty:
            pass

    def _deliver(self, words):
        done = self.waiting.pop(int(words[0]))
        if len(words) == 3 and words[1].isdigit():
            partition, offset = int(words[1]), int(words[2])
            done(None, Message(lambda: partition, lambda: None if offset < 0 else offset))
        else:
            done(" ".join(words[1:]).strip(), None)

    def flush(self, _timeout_s):
        """Ends the producer. Returns the number of records that got no response."""
        if not self.process.stdin.closed:
            self.process.stdin.close()
        end = time.monotonic() + END_S
        while self.waiting and time.monotonic() < end and self.reader.is_alive():
            self.poll(0.1)
        self.poll(0.1)
        self.process.kill()
        self.process.wait()
        return len(self.waiting)
