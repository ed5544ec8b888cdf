"""Usage: slow-server.py. Answers one request at a time on port 80, so a burst fills its backlog."""
import contextlib
import socket
import time

listener = socket.create_server(("", 80), backlog=128)
listener.settimeout(200)
while True:
    with listener.accept()[0] as client, contextlib.suppress(OSError):
        client.settimeout(30)
        client.recv(4096)
        time.sleep(0.01)
        client.sendall(b"HTTP/1.0 200 OK\r\n\r\nslow\n")
