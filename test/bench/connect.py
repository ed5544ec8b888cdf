"""Prints how many TCP connections a second one process makes between two network namespaces.

Usage: connect.py CLIENT-NETNS SERVER-NETNS ADDRESS

The rate is that of the median connection. A second figure is that rate as a part of the rate over the
client's loopback. Those connections take turns, so it holds when the machine's speed changes.
"""
import ctypes
import os
import socket
import struct
import sys
import time
from statistics import median

CONNECTIONS = int(os.environ.get("CONNECTIONS", 500))
RESET = struct.pack("ii", 1, 0)  # for SO_LINGER: no port stays in TIME_WAIT
LIBC = ctypes.CDLL(None)


def enter(path):
    with open(path) as netns:
        assert LIBC.setns(netns.fileno(), 0) == 0


def connection_ns(server, address):
    start = time.perf_counter_ns()
    with socket.socket() as client:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        client.connect(address)
        peer = server.accept()[0]
    peer.close()
    return time.perf_counter_ns() - start


def main(client_netns, server_netns, host):
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    enter(server_netns)
    far = socket.create_server((host, 0))
    enter(client_netns)
    near = socket.create_server(("127.0.0.1", 0))
    servers = [(server, server.getsockname()) for server in (far, near)]
    times = [[connection_ns(*server) for server in servers] for _ in range(CONNECTIONS)]
    print(1e9 / median(ns for ns, _ in times), median(loopback / ns for ns, loopback in times))


main(*sys.argv[1:])
