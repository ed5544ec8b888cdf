"""A mock receiver of alerts on port 8099. Usage: receiver.py DIRECTORY.

Each request that it accepts becomes a line of JSON in DIRECTORY/requests. While the file
DIRECTORY/NAME exists, the path /NAME/... is answered with the status in that file instead.
"""
import json
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

DIRECTORY = Path(sys.argv[1])


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        name = self.path.split("/")[1]
        status = int((DIRECTORY / name).read_text()) if (DIRECTORY / name).is_file() else 200
        if status == 200:
            request = {"to": name, "path": self.path, "method": self.command, "time": time.time(),
                       "headers": dict(self.headers), "body": json.loads(body or "{}")}
            with open(DIRECTORY / "requests", "a") as log:
                log.write(json.dumps(request) + "\n")
        self.send_response(status)
        self.send_header("Location", "/redirected")
        self.end_headers()

    do_GET = do_POST

    def log_message(self, *_):
        pass


server = HTTPServer(("", 8099), Receiver)
(DIRECTORY / "requests").touch()
server.serve_forever()
