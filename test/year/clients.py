"""The visitors of a service. They record every request, and never repeat one."""
import http.client
import itertools
import socket
import ssl
import threading
import time

from shell import LAPTOP, stamp

THINK_SECONDS = 0.3
TIMEOUT_SECONDS = 9


class Request:
    def __init__(self, service, node, action, argument):
        self.service, self.node, self.action, self.argument = service, node, action, argument
        self.began = self.ended = time.time()
        self.stage = "connect"  # then "handshake" and "answer"
        self.error = None
        self.container = ""
        self.lines = []

    def __str__(self):
        return (f"{stamp(self.began)}-{stamp(self.ended)} {self.service.name} {self.action} "
                f"{self.argument} through {self.node}: {self.error or 'ok ' + self.container}")

    def exchange(self, tls):
        connection = http.client.HTTPConnection(self.service.host)
        try:
            connection.sock = socket.create_connection((self.node.address, self.service.port), 4)
            slow = self.argument if self.action == "download" else 0
            connection.sock.settimeout(TIMEOUT_SECONDS + slow)
            if self.service.door:
                self.stage = "handshake"
                connection.sock = tls.wrap_socket(connection.sock, server_hostname=connection.host)
            self.stage = "answer"
            connection.request("POST" if self.action == "write" else "GET",
                               f"/cgi-bin/do?{self.action}={self.argument}")
            response = connection.getresponse()
            self.judge(response.status, response.read().decode(errors="replace"))
        except (OSError, http.client.HTTPException) as error:
            self.error = f"{self.stage}: {error!r}"
        finally:
            connection.close()
            self.ended = time.time()
        return self

    def judge(self, status, body):
        if status == 200 and body.startswith(self.service.name) and body.endswith("done\n"):
            first, *self.lines, _ = body.splitlines()
            self.container = first.split()[-1]
        else:
            self.error = f"it ends in {body[-120:]!r}" if status == 200 else f"status {status}"


class Client(threading.Thread):
    def __init__(self, service, entrances):
        super().__init__(daemon=True)
        self.service, self.entrances = service, entrances
        self.tls = ssl.create_default_context(cafile=LAPTOP / "door.crt")
        self.numbers = itertools.count()
        self.stopping = threading.Event()
        self.requests = []  # in the order of their ends
        self.judged = 0     # how many of them check_requests() has seen
        self.lost = set()   # rows that check_writes() has missed before

    def successor(self):
        """A thread starts only once. This returns one that goes on where this one stopped."""
        client = Client(self.service, self.entrances)
        client.numbers, client.requests = self.numbers, self.requests
        client.judged, client.lost = self.judged, self.lost
        return client

    def request(self, node, action, argument):
        return Request(self.service, node, action, argument).exchange(self.tls)

    def visit(self, node):
        if self.service.writes:
            # A row of eight bytes never spans two blocks, so a full disk cannot tear it.
            return self.request(node, "write", f"{next(self.numbers):07}")
        return self.request(node, "read", "/site/page" if self.service.volume else "/version")

    def download(self, node, seconds):
        """Starts one slow request, and returns its thread."""
        thread = threading.Thread(daemon=True, target=lambda: self.requests.append(
            self.request(node, "download", seconds)))
        thread.start()
        return thread

    def run(self):
        for turn in itertools.count():
            if self.stopping.wait(THINK_SECONDS):
                return
            nodes = self.entrances(self.service)
            for i in range(len(nodes)):
                request = self.visit(nodes[(turn + i) % len(nodes)])
                # A browser tries the name's next address if a door takes no connection.
                if request.stage != "connect" or not self.service.door:
                    break
            self.requests.append(request)

    def stop(self):
        self.stopping.set()
        if self.is_alive():
            self.join()
