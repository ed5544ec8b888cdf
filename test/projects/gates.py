"""Holds the application at a known moment, for as long as an event needs.

Each version asks this server before it passes one of these gates:

    migrate   its migration has yet to write
    start     its server has yet to listen
    answer    its server has a request for /
    stop      its server has got SIGTERM

The gates are outside the data center, so no restore or lost node changes them.
"""
import threading
from collections import Counter
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

ADDRESS = ("10.77.0.9", 8098)

arrivals = Counter()  # by page and gate
misfits = []  # the page and the schemas of each server that has started on data that does not fit
closed = {}


class Gate:
    def __init__(self, page, name):
        self.page, self.name = page, name
        self.reached, self.opened = threading.Event(), threading.Event()

    def open(self):
        self.opened.set()

    def await_while(self, client):
        client.until(self.reached.is_set, f"version {self.page} to reach its gate '{self.name}'")


@contextmanager
def held(page, name):
    closed[page, name] = gate = Gate(page, name)
    try:
        yield gate
    finally:
        gate.open()
        del closed[page, name]


class Keeper(BaseHTTPRequestHandler):
    def do_GET(self):
        page, name, fit, schemas = self.path[1:].split("/")
        arrivals[page, name] += 1
        if name == "start" and fit != "fits":
            misfits.append((page, schemas))
        if gate := closed.get((page, name)):
            gate.reached.set()
            gate.opened.wait()
        try:
            self.send_response(200)
            self.end_headers()
        except OSError:
            pass  # its container has been stopped meanwhile

    def log_message(self, *_):
        pass


class Server(ThreadingTCPServer):
    """HTTPServer would wait for DNS to name its address."""
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64


def serve():
    threading.Thread(target=Server(ADDRESS, Keeper).serve_forever, daemon=True).start()
