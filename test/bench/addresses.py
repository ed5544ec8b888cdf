"""Starts containers with and without an own address, in turn. Runs on a machine of the LAN.

Usage: addresses.py DOCKER_SOCKET
Prints medians in ms: a start without, a start with, and from there to the first connection.
"""
import http.client
import json
import socket
import statistics
import sys
import time

api = http.client.HTTPConnection("d")
api.sock = socket.socket(socket.AF_UNIX)
api.sock.connect(sys.argv[1])


def call(method, path, body=None):
    api.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
    response = api.getresponse()
    text = response.read()
    if response.status >= 300:
        sys.exit(f"{path}: {text}")
    return text and json.loads(text)


def connect(address):
    deadline = time.monotonic() + 5
    while time.monotonic() < deadline:
        try:
            return socket.create_connection((address, 80), 5).close()
        except ConnectionRefusedError:
            time.sleep(0.0002)
    sys.exit(f"{address} does not answer")


def timed(function, *args):
    begin = time.monotonic()
    function(*args)
    return (time.monotonic() - begin) * 1000


without, own, first = [], [], []
for number in range(110, 141):
    address = f"10.77.0.{number}"
    for ports in {}, {"80/tcp": [{"HostIp": address}]}:
        call("POST", "/containers/create?name=timed", {
            "Image": "bb:1", "Cmd": ["/bin/httpd", "-f"], "Env": ["constraint:node==n1"],
            "HostConfig": {"PortBindings": ports}})
        time.sleep(0.1)  # the kernel is still removing the last one's namespace
        (own if ports else without).append(timed(call, "POST", "/containers/timed/start"))
        if ports:
            first.append(timed(connect, address))
        call("DELETE", "/containers/timed?force=1")
print(*(f"{statistics.median(times):.2f}" for times in (without, own, first)))
