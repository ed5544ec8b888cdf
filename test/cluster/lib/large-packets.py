"""Usage: large-packets.py <PATHS

Sends more than fits into a packet along each path and back, and names those where it does not arrive.
A line of the input is: NAME PROTOCOLS CLIENT-NETNS ADDRESS PORT SERVER-NETNS. This program is also
the server, at port 80. Both ends forget the MTUs that they have learned before each exchange.
"""
import contextlib
import itertools
import socket
import subprocess
import sys
import threading
import time

from traffic import PATIENCE_S, PAYLOAD, inside

WAIT_S = PATIENCE_S / 4
BODY = PAYLOAD * 2  # enough packets for the flow cache
REQUEST, ANSWER = "POST / HTTP/1.1\r\nHost: large.example.test\r\nX-Forwarded-Proto: https", "HTTP/1.1 200 OK"
DATAGRAMS = (1232, 1252, 1342, 1400, 1452, 6000)  # each fills the packets of some link
TRIES = 8  # a datagram is lost for each link that tells its MTU
low_ports, high_ports = itertools.count(20000), itertools.count(40000)


def socket_in(netns, family, kind):
    with inside(netns):
        return socket.socket(family, kind)


def message(head, body):
    return f"{head}\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


def body_of(sock):
    length = 0
    with sock.makefile("rb") as stream:
        while line := stream.readline().strip().lower():
            if line.startswith(b"content-length:"):
                length = int(line.split()[1])
        return stream.read(length)


def answer_stream(sock):
    with sock, contextlib.suppress(OSError):
        sock.sendall(message(ANSWER, body_of(sock)))


def in_background(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


def serve_streams(listener):
    while True:
        in_background(answer_stream, listener.accept()[0])


def serve_datagrams(sock):
    """It answers from the address that was asked, which may be one of several."""
    while True:
        data, notes, _, client = sock.recvmsg(65536, 100)
        with contextlib.suppress(OSError):
            sock.sendmsg([data], notes, 0, client)


def serve(netns):
    listener = socket_in(netns, socket.AF_INET6, socket.SOCK_STREAM)
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listener.bind(("::", 80))
    listener.listen()
    in_background(serve_streams, listener)
    sock = socket_in(netns, socket.AF_INET6, socket.SOCK_DGRAM)
    sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)
    sock.bind(("::", 80))
    in_background(serve_datagrams, sock)


class Path:
    def __init__(self, line):
        self.name, protocols, self.client, address, port, self.server = line.split()
        self.protocols, self.to = protocols.split(","), (address, int(port))
        self.family = socket.AF_INET6 if ":" in address else socket.AF_INET

    def forget_mtus(self):
        for netns in self.client, self.server:
            with inside(netns):
                subprocess.run(("ip", "-6" if self.family == socket.AF_INET6 else "-4",
                                "route", "flush", "cache"), check=True)

    def connect(self, kind, port, timeout_s):
        sock = socket_in(self.client, self.family, kind)
        sock.settimeout(timeout_s)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind(("", port))
        sock.connect(self.to)
        return sock

    def carries_stream(self, port, body, timeout_s):
        with contextlib.suppress(OSError), self.connect(socket.SOCK_STREAM, port, timeout_s) as sock:
            sock.sendall(message(REQUEST, body))
            return body_of(sock) == body

    def await_answer(self):
        deadline = time.monotonic() + PATIENCE_S
        while not self.carries_stream(0, b"small", 1):
            if time.monotonic() > deadline:
                sys.exit(f"{self.name} to {self.to[0]} does not answer")
            time.sleep(0.1)

    def carries_datagram(self, size):
        with self.connect(socket.SOCK_DGRAM, next(high_ports), 0) as sock:
            for attempt in range(TRIES):
                sock.settimeout(WAIT_S if attempt == TRIES - 1 else 0.02)
                with contextlib.suppress(OSError):
                    sock.send(PAYLOAD[:size])
                    return sock.recv(65536) == PAYLOAD[:size]

    def faults(self):
        self.await_answer()
        for port in next(high_ports), next(low_ports):
            self.forget_mtus()
            if not self.carries_stream(port, BODY, WAIT_S):
                yield f"TCP from port {port}"
        for size in DATAGRAMS if "udp" in self.protocols else ():
            self.forget_mtus()
            if not self.carries_datagram(size):
                yield f"UDP of {size} bytes"


paths = [Path(line) for line in sys.stdin]
for server in {path.server for path in paths}:
    serve(server)
failed = False
for path in paths:
    if faults := list(path.faults()):
        print(f"{path.name} to {path.to[0]} does not carry", ", ".join(faults), flush=True)
        failed = True
sys.exit(failed or not paths)
