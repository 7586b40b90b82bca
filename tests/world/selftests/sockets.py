"""Prints what some calls on sockets give. It runs on the real kernel, and in a world."""
import ctypes
import errno
import json
import select
import socket
import struct
import sys

if "world" in sys.argv:
    import model
    model.begin()

PATIENCE_MS = 10_000
READABLE = select.POLLIN | select.POLLRDHUP
SO_ATTACH_FILTER, SO_DETACH_FILTER, TCP_THIN_LINEAR_TIMEOUTS = 26, 27, 16
DROP_ALL = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))  # a filter: "return 0"


def outcome(call, *arguments):
    try:
        return repr(call(*arguments))
    except OSError as error:
        return errno.errorcode[error.errno]


def events(sock, wanted, timeout_ms=PATIENCE_MS):
    polled = select.poll()
    polled.register(sock, wanted)
    return [found for _, found in polled.poll(timeout_ms)]


def pair():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        near = socket.create_connection(listener.getsockname())
        return near, listener.accept()[0]


def refused():
    with socket.socket() as unused, socket.socket() as sock:
        unused.bind(("127.0.0.1", 0))
        sock.setblocking(False)
        sock.connect_ex(unused.getsockname())
        return [events(sock, select.POLLOUT), sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)]


def port_in_use():
    with socket.create_server(("127.0.0.1", 0)) as first:
        return outcome(socket.create_server, first.getsockname())


def close_after_data():
    near, far = pair()
    far.send(b"abc")
    far.close()
    events(near, select.POLLRDHUP)
    return [events(near, READABLE), near.recv(2, socket.MSG_PEEK).decode(), outcome(near.recv, 9),
            outcome(near.recv, 9), outcome(near.send, b"x"), events(near, 0) != [],
            outcome(near.send, b"x")]


def close_with_unread_data():
    near, far = pair()
    near.send(b"abc")
    events(far, select.POLLIN)
    far.close()
    return [events(near, READABLE), outcome(near.recv, 9), outcome(near.recv, 9),
            outcome(near.send, b"x"), outcome(near.getpeername)]


def close_without_linger():
    near, far = pair()
    far.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    far.send(b"abc")
    events(near, select.POLLIN)
    far.close()
    return [events(near, 0), outcome(near.recv, 9), outcome(near.recv, 9)]


def half_close():
    near, far = pair()
    near.shutdown(socket.SHUT_WR)
    return [outcome(far.recv, 9), outcome(far.send, b"abc"), outcome(near.recv, 9),
            outcome(near.send, b"x")]


def listener_closes():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        near = socket.create_connection(listener.getsockname())
        events(listener, select.POLLIN)
    return outcome(near.recv, 9)


def reader_that_waits():
    near, far = pair()
    near.setblocking(False)
    sent = 0
    while (result := outcome(near.send, bytes(1 << 16))).isdigit():
        sent += int(result)
    while sent:
        sent -= len(far.recv(1 << 20))
    return [result, events(near, select.POLLOUT), outcome(far.recv, 1, socket.MSG_DONTWAIT)]


def edges():
    near, far = pair()
    watched = select.epoll()
    watched.register(near, select.EPOLLIN | select.EPOLLET)
    seen = [len(watched.poll(0))]
    for _ in range(2):
        far.send(b"x")
        seen += len(watched.poll(PATIENCE_MS / 1000)), len(watched.poll(0))
    return [seen, outcome(watched.register, near), outcome(watched.unregister, far)]


def lose_packets_to(sock):
    if "world" in sys.argv:
        model.MODEL.links[0][0].is_cut = True
    sock.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER,
                    struct.pack("HP", 1, ctypes.addressof(DROP_ALL)))


def stop_losing_packets_to(sock):
    if "world" in sys.argv:
        model.MODEL.links[0][0].is_cut = False
    sock.setsockopt(socket.SOL_SOCKET, SO_DETACH_FILTER, 0)


def lossy_pair():
    """All packets to the second socket are lost."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        near = socket.socket()
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")
        near.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        near.connect(listener.getsockname())
        far = listener.accept()[0]
    lose_packets_to(far)
    return near, far


def pauses_that_do_not_double():
    seen = []
    for is_wanted, size in (False, 1), (True, 1), (True, 3 * 1448), (True, 3 * 1460 + 1):
        near, far = lossy_pair()
        near.setsockopt(socket.IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, is_wanted)
        near.send(bytes(size))
        doublings = 0
        while doublings == 0:
            assert events(near, 0, 10) == []
            repeats, _, doublings = near.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 5)[2:]
        seen.append(repeats - doublings)
        stop_losing_packets_to(far)
    return seen


def fill(sock):
    """Sends until there is no room any more, and returns the error."""
    sock.setblocking(False)
    while (result := outcome(sock.send, bytes(1 << 16))).isdigit() or (
            result == "EAGAIN" and events(sock, select.POLLOUT, 300)):
        pass
    return result


def full_window_and_a_peer_that_is_gone():
    near, far = pair()
    full = fill(near)
    lose_packets_to(near)
    far.close()
    unaware = events(near, 0, 100)
    stop_losing_packets_to(near)
    return [full, unaware, events(near, 0), outcome(near.send, b"x")]


def full_window_and_a_user_timeout():
    near, _far = pair()
    near.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 1000)
    result = fill(near)
    events(near, 0)
    return outcome(near.send, b"x") if result == "EAGAIN" else result


print(json.dumps({case.__name__: case() for case in (
    refused, port_in_use, close_after_data, close_with_unread_data, close_without_linger,
    half_close, listener_closes, reader_that_waits, edges, pauses_that_do_not_double,
    full_window_and_a_peer_that_is_gone, full_window_and_a_user_timeout)}))
