"""Asks for a container's figures, which its node answers in its loop, until a file is there. Prints the median, p90 and worst time in ms. Questions are
due every 10 ms, and count from then: a stall is as many slow answers as it is long.
Usage: stalls.py SOCKET CONTAINER FILE"""
import http.client
import os
import socket
import sys
import time

path, container, over = sys.argv[1:]
c = http.client.HTTPConnection("d")
c.sock = socket.socket(socket.AF_UNIX)
c.sock.connect(path)
took, due = [], time.monotonic()
while not took or not os.path.exists(over):
    c.request("GET", f"/containers/{container}/stats?stream=0&one-shot=1")
    answer = c.getresponse()
    answer.read()
    assert answer.status == 200
    while due <= time.monotonic():
        took.append(time.monotonic() - due)
        due += 0.01
    time.sleep(max(0, due - time.monotonic()))
took.sort()
print(", ".join(f"{1000 * took[i]:.0f}" for i in (len(took) // 2, len(took) * 9 // 10, -1)))
