"""Writes an image's archive that has only the top layer, as Bazel's incremental loader does.

Usage: top-layer.py docker|oci BASE-LAYERS-AS-JSON TAG. The layer has the file /top.
"""

import hashlib
import io
import json
import platform
import sys
import tarfile

FORM, BASE, TAG = sys.argv[1], json.loads(sys.argv[2]), sys.argv[3]
OCI = "application/vnd.oci.image"
FILES = {}


def archive(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    return out.getvalue()


def path_of(digest):
    return "blobs/" + digest.replace(":", "/")


def blob(kind, data):
    digest = "sha256:" + hashlib.sha256(data).hexdigest()
    FILES[path_of(digest)] = data
    return {"mediaType": f"{OCI}.{kind}", "digest": digest, "size": len(data)}


def text(it):
    return json.dumps(it).encode()


top = blob("layer.v1.tar", archive({"top": f"{FORM}\n".encode()}))
ids = [*BASE, top["digest"]]
cpu = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
rootfs = {"type": "layers", "diff_ids": ids}
config = blob("config.v1+json", text({"architecture": cpu, "os": "linux", "config": {}, "rootfs": rootfs}))
if FORM == "docker":
    image = {"Config": path_of(config["digest"]), "RepoTags": [TAG], "Layers": [*map(path_of, ids)]}
    FILES["manifest.json"] = text([image])
else:
    layers = [{**top, "digest": digest} for digest in ids]
    image = blob("manifest.v1+json", text({"schemaVersion": 2, "config": config, "layers": layers}))
    image["annotations"] = {"io.containerd.image.name": TAG}
    FILES["index.json"] = text({"schemaVersion": 2, "manifests": [image]})
sys.stdout.buffer.write(archive(FILES))
