"""A token server for docker-registry, and images laid out as on a public registry.

hub.py tokens DIR PORT                 serves tokens; the first request gets 429; logs each status
hub.py push DIR URL NAME CONFIG LAYER...   pushes NAME:latest; a LAYER is a tar file or "empty"

DIR has cert.pem and key.pem (RSA), for TLS and for signing tokens."""
import base64
import gzip
import hashlib
import http.server
import json
import pathlib
import platform
import ssl
import subprocess
import sys
import time
import urllib.parse
import urllib.request

CERT, KEY = (pathlib.Path(sys.argv[2], name) for name in ("cert.pem", "key.pem"))
OCI = "application/vnd.oci.image."


def encode(value):
    return value if isinstance(value, bytes) else json.dumps(value).encode()


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def token(names, actions):
    def part(value):
        return base64.urlsafe_b64encode(encode(value)).rstrip(b"=")

    chain = [base64.b64encode(ssl.PEM_cert_to_DER_cert(CERT.read_text())).decode()]
    now = int(time.time())
    text = part({"typ": "JWT", "alg": "RS256", "x5c": chain}) + b"." + part({
        "iss": "hub", "aud": "hub", "sub": "", "iat": now, "nbf": now, "exp": now + 300,
        "access": [{"type": "repository", "name": name, "actions": actions} for name in names]})
    signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", KEY], input=text)
    return (text + b"." + part(signature)).decode()


class Tokens(http.server.BaseHTTPRequestHandler):
    status = 429

    def do_GET(self):
        status, Tokens.status = Tokens.status, 200
        scopes = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query).get("scope", [])
        names = [scope.split(":")[1] for scope in scopes]
        body = encode({"token": token(names, ["pull"]), "expires_in": 300} if status == 200 else {})
        print(status, flush=True)
        self.send_response(status)
        self.send_header("Retry-After", 1)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)


def tokens(port):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERT, KEY)
    server = http.server.ThreadingHTTPServer(("", int(port)), Tokens)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    server.serve_forever()


def push(url, name, config, *files):
    bearer = "Bearer " + token([name], ["pull", "push"])
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}),
        urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=CERT)))

    def call(method, target, data=b"", kind="application/octet-stream"):
        target = urllib.parse.urljoin(f"{url}/v2/{name}/", target)
        headers = {"Authorization": bearer, "Content-Type": kind}
        return opener.open(urllib.request.Request(target, data, headers, method=method)).headers

    def blob(kind, value):
        data = encode(value)
        call("PUT", call("POST", "blobs/uploads/")["Location"] + "&digest=" + digest(data), data)
        return {"mediaType": kind, "digest": digest(data), "size": len(data)}

    def manifest(kind, members, tag=None):
        data = encode({"schemaVersion": 2, "mediaType": kind, **members})
        call("PUT", "manifests/" + (tag or digest(data)), data, kind)
        return {"mediaType": kind, "digest": digest(data), "size": len(data)}

    def image(system, settings, contents, layers):
        rootfs = {"type": "layers", "diff_ids": [digest(data) for data in contents]}
        described = blob(OCI + "config.v1+json", {**system, "config": settings, "rootfs": rootfs})
        members = {"config": described, "layers": layers}
        return {**manifest(OCI + "manifest.v1+json", members), "platform": system}

    tars = [bytes(1024) if file == "empty" else pathlib.Path(file).read_bytes() for file in files]
    arch = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
    real = image({"os": "linux", "architecture": arch}, json.loads(config), tars,
                 [blob(OCI + "layer.v1.tar+gzip", gzip.compress(t, 0, mtime=0)) for t in tars])
    statement = encode({"_type": "https://in-toto.io/Statement/v0.1", "subject": []})
    attestation = image({"os": "unknown", "architecture": "unknown"}, {}, [statement],
                        [blob("application/vnd.in-toto+json", statement)])
    attestation["annotations"] = {"vnd.docker.reference.type": "attestation-manifest",
                                  "vnd.docker.reference.digest": real["digest"]}
    manifest(OCI + "index.v1+json", {"manifests": [attestation, real]}, "latest")


{"tokens": tokens, "push": push}[sys.argv[1]](*sys.argv[3:])
