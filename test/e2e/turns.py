"""An account whose changes are much work for the leader, and a neighbour. Usage: turns.py HOST:PORT CERTS LOGIN NEIGHBOUR: the first loads images with
long histories, then asks on 32 connections to remove the image busybox, which a container of its own has. Prints how many of these were refused while
the neighbour made 100 changes, one after the other."""
import hashlib, http.client, io, json, ssl, sys, tarfile, threading

address, certs, login, neighbour = sys.argv[1:]


def connect(who):
    context = ssl.create_default_context(cafile=f"{certs}/{who}/ca.pem")
    context.load_cert_chain(f"{certs}/{who}/cert.pem", f"{certs}/{who}/key.pem")
    return http.client.HTTPSConnection(address, context=context)


def ask(connection, status, method, path, body=None, kind="application/json"):
    connection.request(method, path, body, {"Content-Type": kind})
    answer = connection.getresponse()
    text = answer.read()
    assert answer.status == status and b'"error"' not in text, (path, answer.status, text[-300:])


def images(numbers):
    layer, out = bytes(1024), io.BytesIO()
    files = {"layer.tar": layer}
    for n in numbers:
        files[f"{n}.json"] = json.dumps({"architecture": "amd64", "os": "linux", "author": str(n), "history": [{"empty_layer": True}] * 500 + [{}],
                                         "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}).encode()
    files["manifest.json"] = json.dumps([{"Config": f"{n}.json", "Layers": ["layer.tar"]} for n in numbers]).encode()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, content in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(content)
            tar.addfile(info, io.BytesIO(content))
    return out.getvalue()


def flood(connection):
    ask(connection, 409, "DELETE", "/images/busybox")
    all_there.wait()
    while not done.is_set():
        ask(connection, 409, "DELETE", "/images/busybox")
        refused.append(1)


for first in range(0, 600, 100):
    ask(connect(login), 200, "POST", "/images/load", images(range(first, first + 100)), "application/x-tar")
refused, done, all_there, other = [], threading.Event(), threading.Barrier(33, timeout=120), connect(neighbour)
threads = [threading.Thread(target=flood, args=(connect(login),), daemon=True) for _ in range(32)]
for t in threads:
    t.start()
all_there.wait()
for _ in range(50):
    ask(other, 201, "POST", "/volumes/create", '{"Name": "turns"}')
    ask(other, 204, "DELETE", "/volumes/turns")
assert all(t.is_alive() for t in threads)
print(len(refused))
done.set()
for t in threads:
    t.join()
