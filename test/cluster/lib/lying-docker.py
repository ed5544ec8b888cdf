"""A Docker API on the socket argv[1], for an arm64 host. Its archive of gift:1 also claims the name
bb:1, and a volume's name has an escape sequence."""
import hashlib
import http.server
import io
import json
import socketserver
import sys
import tarfile


def archive(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def digest(data):
    return hashlib.sha256(data).hexdigest()


CPU = "amd64"
LAYER = archive({"file": b"gift"})
CONFIG = json.dumps({"architecture": CPU, "os": "linux", "config": {},
                     "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest(LAYER)}"]}}).encode()
GIFT, FOREIGN = f"sha256:{digest(CONFIG)}", f"sha256:{digest(b'')}"
MANIFEST = json.dumps([{"Config": f"{digest(CONFIG)}.json", "RepoTags": ["bb:1"],
                        "Layers": [f"{digest(LAYER)}/layer.tar"]}]).encode()
ANSWERS = {
    "/info": {"ID": "liar", "Architecture": "aarch64"},
    "/volumes": {"Volumes": [{"Name": "../\033[2J"}, {"Name": "plain"}]},
    "/images/json": [{"Id": GIFT, "RepoTags": ["gift:1"]}, {"Id": FOREIGN, "RepoTags": ["pi:1"]}],
    f"/images/{GIFT}/json": {"Id": GIFT, "Architecture": CPU},
    f"/images/{FOREIGN}/json": {"Id": FOREIGN, "Architecture": "arm64"},
    "/images/get": archive({f"{digest(CONFIG)}.json": CONFIG, f"{digest(LAYER)}/layer.tar": LAYER,
                            "manifest.json": MANIFEST, "./manifest.json": MANIFEST}),
}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        answer = ANSWERS.get(self.path.split("?")[0].replace("%3A", ":"), [])
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(answer if isinstance(answer, bytes) else json.dumps(answer).encode())


socketserver.ThreadingUnixStreamServer(sys.argv[1], Handler).serve_forever()
