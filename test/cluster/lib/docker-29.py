"""A Docker API on the socket argv[1], like Docker 29 with containerd's image store. It has one
container with a chosen MAC address. The archive of its image lacks the layer, but the image is also
in a registry, as argv[2]."""
import hashlib
import http.server
import io
import json
import platform
import re
import socketserver
import sys
import tarfile

MAC = "02:00:00:aa:bb:cc"
CPU = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
CONFIG = json.dumps({"architecture": CPU, "os": "linux", "config": {},
                     "rootfs": {"type": "layers", "diff_ids": ["sha256:" + "1" * 64]}}).encode()
HEX = hashlib.sha256(CONFIG).hexdigest()
IMAGE, CONTAINER = f"sha256:{HEX}", "c" * 64


def archive():
    manifest = [{"Config": f"blobs/sha256/{HEX}", "Layers": ["blobs/sha256/" + "1" * 64]}]
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in (f"blobs/sha256/{HEX}", CONFIG), ("manifest.json", json.dumps(manifest).encode()):
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def container(minor):
    config = {"Image": "licensed:1", "Cmd": ["sleep", "1000"]}
    if minor < 52:
        config["MacAddress"] = MAC
    return {"Id": CONTAINER, "Name": "/licensed", "Image": IMAGE, "Config": config,
            "State": {"Status": "exited"}, "HostConfig": {"NetworkMode": "bridge"},
            "NetworkSettings": {"Networks": {"bridge": {"MacAddress": MAC}}}}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        minor, path = re.match(r"(?:/v1\.(\d+))?([^?]*)", self.path.replace("%3A", ":")).groups()
        answer = {
            "/info": {"ID": "29", "Architecture": platform.machine()},
            "/version": {"ApiVersion": "1.52", "MinAPIVersion": "1.44"},
            "/containers/json": [{"Id": CONTAINER}],
            f"/containers/{CONTAINER}/json": container(int(minor or 52)),
            f"/images/{IMAGE}/json": {"Id": IMAGE, "Architecture": CPU, "RepoDigests": [sys.argv[2]]},
            "/images/get": archive(),
        }.get(path, [])
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(answer if isinstance(answer, bytes) else json.dumps(answer).encode())

    def do_POST(self):
        self.send_response_only(204)
        self.end_headers()


socketserver.ThreadingUnixStreamServer(sys.argv[1], Handler).serve_forever()
