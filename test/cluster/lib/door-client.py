"""Sends requests on new connections until FILE exists, and prints each kind of outcome once.

Usage: door-client.py NAME FILE ADDRESS...
Like a browser, it goes on to the next address only if a connection is refused.
"""
import os
import socket
import ssl
import sys
import time

name, stop, *addresses = sys.argv[1:]
context = ssl._create_unverified_context()


def request():
    for address in addresses:
        try:
            plain = socket.create_connection((address, 443), 20)
        except ConnectionRefusedError:
            continue
        with context.wrap_socket(plain, server_hostname=name) as tls:
            tls.sendall(f"GET / HTTP/1.0\r\nHost: {name}\r\n\r\n".encode())
            return f"{address}:{tls.makefile().read()[9:12]}"
    return "refused"


seen = set()
while not os.path.exists(stop):
    try:
        outcome = request()
    except OSError as error:
        outcome = type(error).__name__
    if outcome not in seen:
        seen.add(outcome)
        print(outcome, flush=True)
    time.sleep(0.02)
