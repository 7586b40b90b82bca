"""Runs in a world, and prints how long bytes take to an echo on host 1, in milliseconds."""
import json
import socket
import struct
import sys
import threading
import time

import model
from model import MODEL, MS

ECHO = """
import socket
listener = socket.create_server(("", 7))
while sock := listener.accept()[0]:
    while data := sock.recv(1 << 20):
        sock.sendall(b"." * data.count(b"!"))
"""


def start():
    process = model.Process(1, [sys.executable, "-c", ECHO], model.ROOT / "echo")
    time.sleep(1)
    return process


def took_ms(sock, size=0):
    began_at = time.monotonic()
    sock.sendall(bytes(size) + b"!")
    try:
        return sock.recv(1) and round((time.monotonic() - began_at) * 1000)
    except OSError as error:
        return type(error).__name__


def retransmissions(sock):
    return struct.unpack("100xI", sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104))[0]


def is_repeated(sock):
    before = retransmissions(sock)
    took_ms(sock)
    return retransmissions(sock) > before


model.begin()
out, back, seen = MODEL.links[0][1], MODEL.links[1][0], {}
out.delay_ns = back.delay_ns = 5 * MS
echo = start()
sock = socket.create_connection((model.address(1), 7), timeout=30)
seen["plain"] = took_ms(sock)
out.bytes_per_s = 10**6
seen["thin"] = took_ms(sock, 10**6)
out.bytes_per_s, out.is_cut = 0, True
threading.Timer(1, lambda: setattr(out, "is_cut", False)).start()
seen["cut"] = took_ms(sock)
out.loses_one_in = back.loses_one_in = 10
seen["repeated in 20"] = round(sum(is_repeated(sock) for _ in range(4000)) / 200)
out.loses_one_in = back.loses_one_in = 0
MODEL.hosts[1].is_off = True
echo.kill()
seen["off"] = took_ms(sock)
MODEL.hosts[1].is_off = False
start()
sock.settimeout(120)
seen["on again"] = took_ms(sock)
print(json.dumps(seen))
