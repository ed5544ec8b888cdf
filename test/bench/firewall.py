"""The measurements of firewall.sh. Usage: firewall.py ROUNDS (CLIENT-PID SERVER-PID ADDRESS)x3"""
import ctypes
import os
import socket
import sys
import time
from statistics import median

PORT = 7000
LIBC = ctypes.CDLL(None)


def enter(pid):
    with open(f"/proc/{pid}/ns/net") as netns:
        assert LIBC.setns(netns.fileno(), 0) == 0


def stream_rate(server):
    data = bytearray(1 << 17)
    with socket.create_connection(server.getsockname(), 5) as client, server.accept()[0] as peer:
        client.settimeout(None)
        start, received = time.monotonic(), 0
        if os.fork() == 0:
            while time.monotonic() < start + 0.2:
                client.sendall(data)
            client.shutdown(socket.SHUT_WR)
            os._exit(0)
        while count := peer.recv_into(data):
            received += count
        seconds = time.monotonic() - start
    os.wait()
    return received * 8 / 1e6 / seconds


def connection_rate(server):
    start = time.monotonic()
    for _ in range(100):
        with socket.create_connection(server.getsockname(), 5):
            server.accept()[0].close()
    return 100 / (time.monotonic() - start)


def measure(rate, client_pid, server_pid, address):
    enter(server_pid)
    with socket.create_server((address, PORT)) as server:
        enter(client_pid)
        return rate(server)


def compare(title, rate, goal=None):
    rounds = [[measure(rate, *sys.argv[i:i + 3]) for i in (2, 5, 8)]
              for _ in range(int(sys.argv[1]))]
    print(f"{title:32} {'1000 rules':>10} {'peer':>10} {f'>= {goal}' if goal else 'ratio':>10}")
    for i, peer in (1, ". beside one rule"), (2, ". beside no firewall"):
        ratio = median(r[0] / r[i] for r in rounds)
        verdict = "" if not goal else "ok" if ratio >= goal else "missed"
        print(f"{peer:32} {median(r[0] for r in rounds):10.0f} "
              f"{median(r[i] for r in rounds):10.0f} {ratio:10.3f}  {verdict}")


compare("firewall, stream, Mbit/s", stream_rate, 0.95)
compare("firewall, connections/s", connection_rate)
