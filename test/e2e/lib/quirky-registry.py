"""A registry with the habits of public ones, chosen by the repository's name; or an HTTP proxy.

Usage: quirky-registry.py HOST PORT [CERT_AND_KEY [tls13 | CLIENT_CA]]
It listens on PORT and, as a second origin, on PORT+1. As a proxy it wants "user:p@ss", and
takes every name for HOST. Prints "PORT METHOD TARGET AUTHORIZATION" for each request."""
import base64
import gzip
import hashlib
import io
import json
import select
import socket
import ssl
import sys
import tarfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

HOST, PORT = sys.argv[1], int(sys.argv[2])
NAME = "localhost" if HOST == "0.0.0.0" else HOST  # in redirects
OCI = "application/vnd.oci.image."
objects, limited = {}, set()


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def put(kind, content):
    data = content if isinstance(content, bytes) else json.dumps(content).encode()
    objects[digest(data)] = OCI + kind, data
    return {"mediaType": OCI + kind, "digest": digest(data), "size": len(data)}


def archive(name):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as t:
        t.addfile(tarfile.TarInfo(name))
    return out.getvalue()


def publish(version):
    layer, manifests = archive(version), []
    for architecture in ("amd64", "arm64", "s390x"):
        platform = {"os": "linux", "architecture": architecture}
        config = {**platform, "rootfs": {"type": "layers", "diff_ids": [digest(layer)]}}
        manifests.append({"platform": platform, **put("manifest.v1+json", {
            "schemaVersion": 2, "config": put("config.v1+json", config),
            "layers": [put("layer.nondistributable.v1.tar+gzip", gzip.compress(layer))]})})
    index = put("index.v1+json", {"schemaVersion": 2, "manifests": manifests})
    objects["latest"] = objects[index["digest"]]


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *args):
        pass

    def handle(self):
        if len(sys.argv) <= 3 and self.rfile.peek(1)[:1] == b"\x16":  # a TLS handshake
            self.wfile.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
        else:
            super().handle()

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for key, value in {"Content_Length": len(body), **headers}.items():
            self.send_header(key.replace("_", "-"), value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)
        return True

    def tunnel(self):
        self.close_connection = True
        with socket.create_connection((HOST, int(self.path.rsplit(":", 1)[1]))) as far:
            self.wfile.write(b"HTTP/1.0 200 Connection established\r\n\r\n")
            while True:
                ready = select.select([far, self.connection], [], [])[0][0]
                data = ready.recv(65536)
                if not data:
                    return
                (self.connection if ready is far else far).sendall(data)

    def quirk(self, path):
        """Answers and returns True, or leaves the request to the ordinary registry."""
        authorization = self.headers.get("Authorization", "")
        is_first = self.server.server_port == PORT
        if "busy" in self.path and (self.command, path, authorization[:6]) not in limited:
            limited.add((self.command, path, authorization[:6]))
            return self.answer(429, Retry_After=0 if "blobs" in path else self.date_time_string())
        if "/exhausted/" in path:
            return self.answer(429, Retry_After=21600)
        if path == "/old/token":
            return self.answer(307, Location="../token?" + urlsplit(self.path).query)
        if path == "/far/token":
            return self.answer(302, Location=f"//{NAME}:{PORT + 1}/token")
        if path == "/token":
            token = {"token": f"from-{self.server.server_port}",
                     "expires_in": 1 if "expiring" in self.path else 300}
            return self.answer(200, json.dumps(token).encode())
        if "/auth/" in path and not authorization.startswith("Bearer"):
            realm = f"http://{self.headers['Host']}/{'far' if '/far/' in path else 'old'}/token"
            return self.answer(401, WWW_Authenticate=f'Bearer realm="{realm}",service="s"')
        if "/moved/" in path and is_first:
            return self.answer(307, Location=f"//{NAME}:{PORT + 1}{path}")
        if "/renamed/" in path:
            return self.answer(308, Location="../../new/" + path.split("/renamed/")[1])
        if "/expiring/manifests/latest" in path:
            time.sleep(1)
        if "/stuck/blobs/" in path:
            self.rfile.read()
            sys.stdout.write("hung up\n")
            return True
        if path.startswith("/cache/v2/uncached/blobs/"):
            return self.answer(404)
        return False

    def do_GET(self):
        authorization = self.headers.get("Authorization", "none")
        sys.stdout.write(f"{self.server.server_port} {self.command} {self.path} {authorization}\n")
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        password = "Basic " + base64.b64encode(b"user:p@ss").decode()
        if self.headers["Proxy-Authorization"] != (None if self.path[0] == "/" else password):
            return self.answer(407)
        if self.command == "CONNECT":
            return self.tunnel()
        path = urlsplit(self.path).path
        if path == "/publish":
            publish("second")
            return self.answer(200)
        if not self.headers.get("User-Agent", "").startswith("triton/"):
            return self.answer(403)
        if self.quirk(path):
            return True
        if self.command in ("POST", "PUT"):
            return self.answer(202, Location="1") if self.command == "POST" else self.answer(201)
        if path.endswith("/root.tgz"):
            return self.answer(200, gzip.compress(archive("downloaded")))
        kind, data = objects.get(path.rsplit("/", 1)[1], ("", b""))
        if not kind or "/pushed/" in path:
            return self.answer(200 if path == "/v2/" else 404)
        return self.answer(200, data, Content_Type=kind, Docker_Content_Digest=digest(data))

    do_HEAD = do_POST = do_PUT = do_CONNECT = do_GET


def listen(port):
    server = ThreadingHTTPServer((HOST, port), Handler)
    if len(sys.argv) > 3:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(sys.argv[3])
        if sys.argv[4:] == ["tls13"]:
            tls.minimum_version = ssl.TLSVersion.TLSv1_3
        elif sys.argv[4:]:
            tls.verify_mode = ssl.CERT_REQUIRED
            tls.load_verify_locations(sys.argv[4])
        server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever).start()


socket.getfqdn = str  # the server would look up its own address
publish("first")
listen(PORT)
listen(PORT + 1)
print("ready")
