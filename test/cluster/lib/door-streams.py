"""Sends many requests at once over few HTTP/2 connections, and prints each one's status as it comes.

Usage: door-streams.py ADDRESS NAME PATH CONNECTIONS [USER]
Each connection carries 100 requests. With USER, each has another wrong password. It ends when all are
answered.
"""
import base64
import selectors
import socket
import ssl
import struct
import sys

STREAMS = 100
HEADERS, SETTINGS = 1, 4
END_STREAM, END_HEADERS = 1, 4
STATIC_STATUS = {0x88: "200", 0x89: "204", 0x8A: "206", 0x8B: "304", 0x8C: "400", 0x8D: "404", 0x8E: "500"}

address, name, path, connections, *user = sys.argv[1:]


def frame(kind, flags, stream, body):
    return struct.pack(">I", len(body))[1:] + struct.pack(">BBI", kind, flags, stream) + body


def string(text):
    """RFC 7541, 5.2, without Huffman's code."""
    if len(text) < 127:
        return bytes([len(text)]) + text.encode()
    rest, length = len(text) - 127, b"\x7f"
    while rest >= 128:
        length += bytes([rest % 128 + 128])
        rest //= 128
    return length + bytes([rest]) + text.encode()


def request(stream):
    head = {":method": "GET", ":scheme": "https", ":authority": name, ":path": path}
    if user:
        head["authorization"] = "Basic " + base64.b64encode(f"{user[0]}:guess{stream}".encode()).decode()
    block = b"".join(b"\0" + string(key) + string(value) for key, value in head.items())
    return frame(HEADERS, END_STREAM | END_HEADERS, stream, block)


def connect():
    context = ssl._create_unverified_context()
    context.set_alpn_protocols(["h2"])
    tls = context.wrap_socket(socket.create_connection((address, 443), 20), server_hostname=name)
    tls.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0, b""))
    tls.sendall(b"".join(request(2 * i + 1) for i in range(STREAMS)))
    tls.setblocking(False)
    return tls


def answers(unread):
    """Takes the whole frames off `unread`. HAProxy writes a status first, and as plain digits."""
    while len(unread) >= 9 and len(unread) >= (end := 9 + int.from_bytes(unread[:3], "big")):
        if unread[3] == HEADERS:
            yield STATIC_STATUS.get(unread[9]) or unread[11:14].decode()
        del unread[:end]


waiting = selectors.DefaultSelector()
for _ in range(int(connections)):
    waiting.register(connect(), selectors.EVENT_READ, bytearray())
left = int(connections) * STREAMS
while left and waiting.get_map():
    for key, _ in waiting.select():
        try:
            got = key.fileobj.recv(1 << 16)
        except ssl.SSLWantReadError:
            continue
        if not got:
            waiting.unregister(key.fileobj)
        key.data.extend(got)
        for status in answers(key.data):
            print(status, flush=True)
            left -= 1
