"""Handles of processes. A Python that was built for old kernels, such as conda-forge's, lacks
os.pidfd_open() and signal.pidfd_send_signal()."""
import ctypes
import os

SEND_SIGNAL, OPEN = 424, 434  # the same on x86-64 and ARM64


def _call(*words):
    result = ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, words))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def of(pid):
    """Returns a descriptor that becomes readable when the process ends."""
    return _call(OPEN, pid, 0)


def send(handle, number):
    _call(SEND_SIGNAL, handle, number, 0, 0)
