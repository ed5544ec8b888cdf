"""Times a container's life cycle or a deploy over one connection, and prints the median in ms.

Usage: deploys.py CERTIFICATES life|deploy ROUNDS
It asks node 1 at its loopback. A deploy updates the service `shop`, and lasts until that has completed.
"""
import http.client
import json
import ssl
import statistics
import sys
import time

certificates, what, rounds = sys.argv[1:]
context = ssl._create_unverified_context()
context.load_cert_chain(certificates + "/cert.pem", certificates + "/key.pem")
node = http.client.HTTPSConnection("127.0.0.1", 2376, context=context, timeout=120)


def call(method, path, body=None):
    node.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
    response = node.getresponse()
    text = response.read()
    assert response.status < 400, f"{method} {path}: {text}"
    return json.loads(text) if text.strip() else None


def life():
    body = {"Image": "bb:1", "Cmd": ["true"], "Env": ["constraint:node==n1"]}
    path = "/containers/" + call("POST", "/containers/create", body)["Id"]
    call("POST", path + "/start")
    call("POST", path + "/wait")
    call("DELETE", path)


def deploy():
    service = call("GET", "/services/shop")
    service["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"] = [f"VERSION={time.time_ns()}"]
    call("POST", f"/services/shop/update?version={service['Version']['Index']}", service["Spec"])
    while True:
        status = call("GET", "/services/shop").get("UpdateStatus") or {}
        if status != service.get("UpdateStatus") and status.get("State") == "completed":
            return
        time.sleep(0.005)


def timed(action):
    began = time.monotonic()
    action()
    return (time.monotonic() - began) * 1000


print(f"{statistics.median(timed({'life': life, 'deploy': deploy}[what]) for _ in range(int(rounds))):.1f}")
