"""Usage: held-connections.py SERVER-NETNS ADDRESS PORT FILE

Holds both ends of connections that lead to port 80 in that namespace, and prints "open". Some stay
busy and the others silent until FILE exists. Then each goes on in its own way, and all close.
"""
import ctypes
import os
import socket
import sys
import time

netns, address, port, signal_file = sys.argv[1:]
socket.setdefaulttimeout(30)


def passes(sender, receiver):
    sender.sendall(b"x")
    assert receiver.recv(1) == b"x"


def ends(sender, receiver):
    sender.shutdown(socket.SHUT_WR)
    assert receiver.recv(1) == b""


clients = [socket.socket() for _ in range(70)]
assert ctypes.CDLL(None).setns(os.open(netns, os.O_RDONLY), 0) == 0
listener = socket.create_server(("", 80))
pairs = []
for client in clients:
    client.connect((address, int(port)))
    pairs.append((client, listener.accept()[0]))
pairs[::2] = [pair[::-1] for pair in pairs[::2]]  # in these, the server acts first
busy, speaking, closing, half_closed = pairs[:10], pairs[10:30], pairs[30:50], pairs[50:]
for first, second in half_closed:
    ends(first, second)
print("open", flush=True)

deadline = time.monotonic() + 300
while not os.path.exists(signal_file):
    assert time.monotonic() < deadline
    for first, second in busy:
        passes(first, second)
    time.sleep(0.005)

for first, second in busy + speaking:
    passes(first, second)
for first, second in busy + speaking + closing:
    ends(first, second)
for first, second in pairs:
    passes(second, first)
    ends(second, first)
