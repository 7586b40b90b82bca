#!/usr/bin/env python3
"""A faulty TCP proxy between one node and the others: data passes late or not at all.

It runs in the node's network namespace, where nft redirects outgoing connections to its port. It
reads commands from standard input:

    flow                 everything passes at once
    late SECONDS         each chunk is delayed by one to two times SECONDS
    hold out|in          connections stay open, but nothing passes in that direction
    break                every connection is cut in the middle of its data, on one side only
"""
import collections
import contextlib
import os
import random
import selectors
import socket
import struct
import sys
import time

PORT, MARK = 19000, 7
ORIGINAL_DST = 80  # netfilter's SO_ORIGINAL_DST
PIECE, QUEUED_MAX = 1 << 16, 1 << 20
TICK_S = 0.005


class Way:
    """One direction of a connection."""

    def __init__(self, source, sink, name):
        self.source, self.sink, self.name = source, sink, name
        self.queue, self.queued = collections.deque(), 0  # of (due, bytes)
        self.ended = False  # the source reached end of file


class Wires:
    def __init__(self):
        self.selector, self.ways = selectors.DefaultSelector(), {}
        self.late_s, self.held = 0, None
        self.listener = socket.create_server(("0.0.0.0", PORT), backlog=64)
        self.selector.register(self.listener, selectors.EVENT_READ, self.accept)
        self.selector.register(sys.stdin, selectors.EVENT_READ, self.command)

    def accept(self, _):
        near, _ = self.listener.accept()
        wanted = near.getsockopt(socket.SOL_IP, ORIGINAL_DST, 16)
        _, port, address = struct.unpack("!HH4s8x", wanted)
        far = socket.socket()
        far.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, MARK)
        far.settimeout(1)
        try:
            far.connect((socket.inet_ntoa(address), port))
        except OSError:
            near.close()
            return
        for a, b, name in ((near, far, "out"), (far, near, "in")):
            a.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            a.setblocking(False)
            self.ways[a] = Way(a, b, name)
            self.selector.register(a, selectors.EVENT_READ, self.readable)

    def command(self, _):
        words = sys.stdin.buffer.raw.readline().decode().split()  # buffering would hide a line
        if not words:
            os._exit(0)  # the controlling process is gone
        if words[0] == "break":
            self.break_all()
            return
        self.late_s = float(words[1]) if words[0] == "late" else 0
        self.held = words[1] if words[0] == "hold" else None

    def readable(self, source):
        way = self.ways[source]
        if way.queued > QUEUED_MAX:
            return
        try:
            data = source.recv(PIECE)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        if not data:
            way.ended = True
            self.selector.unregister(source)
            return
        late_s = self.late_s * (1 + random.random()) if self.late_s else 0
        due = max(time.monotonic() + late_s, way.queue[-1][0] if way.queue else 0)
        way.queue.append((due, data))
        way.queued += len(data)

    def pass_on(self, way, now):
        while way.queue and way.queue[0][0] <= now and way.name != self.held:
            _, data = way.queue.popleft()
            way.queued -= len(data)
            try:
                sent = way.sink.send(data)
            except BlockingIOError:
                sent = 0
            except OSError:
                self.end(way)
                return
            if sent < len(data):
                way.queue.appendleft((now, data[sent:]))
                way.queued += len(data) - sent
                return
        if way.ended and not way.queue:
            self.end(way)

    def end(self, way):
        for s in (way.source, way.sink):
            if self.ways.pop(s, None) is not None:
                if s in self.selector.get_map():
                    self.selector.unregister(s)
                s.close()

    def break_all(self):
        """Sends half of the next chunk, then shuts down the near side. The far side is not closed
        until it sends something itself."""
        for way in list(self.ways.values()):
            if way.name == "in" and way.sink in self.ways:
                if way.queue:
                    data = way.queue[0][1]
                    try:
                        way.sink.send(data[:len(data) // 2])
                    except OSError:
                        pass
                near = way.sink
                if near in self.selector.get_map():
                    self.selector.unregister(near)
                with contextlib.suppress(OSError):  # the node has closed it already
                    near.shutdown(socket.SHUT_RDWR)

    def run(self):
        while True:
            waiting = any(way.queue or way.ended for way in self.ways.values())
            for key, _ in self.selector.select(TICK_S if waiting else None):
                if key.fileobj in self.ways or key.data != self.readable:
                    key.data(key.fileobj)
            now = time.monotonic()
            for way in list(self.ways.values()):
                if way.source in self.ways:
                    self.pass_on(way, now)


if __name__ == "__main__":
    Wires().run()
