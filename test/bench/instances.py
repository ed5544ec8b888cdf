"""Times a page of COUNT instances from CloudAPI beside the Docker API's list of the same ones.

Usage: instances.py COUNT DOCKER-ADDRESS CLOUDAPI-ADDRESS CERTIFICATES ECDSA-KEY KEY-ID"""
import http.client
import json
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, "test/e2e")
from cloudapi import signed
from engine import Engine

ROUNDS = 31
count, docker, cloudapi, certs, key, key_id = sys.argv[1:]
engine = Engine(docker, certs)


def measure(figure: str, address: str, path: str, headers: dict[str, str]) -> None:
    connection = http.client.HTTPSConnection(address, context=engine.tls)
    connection.connect()
    times = []
    for turn in range(ROUNDS):
        engine.call(f"POST /containers/{ids[0]}/rename?name={figure}{turn}")  # no cached list
        began = time.perf_counter()
        connection.request("GET", path, headers=headers)
        body = connection.getresponse().read()
        times.append(1000 * (time.perf_counter() - began))
        assert len(json.loads(body)) >= len(ids), body[:200]
    print(figure, "triton", sorted(times)[ROUNDS // 2], max(times), ROUNDS)


config = {"Image": "busybox", "Cmd": ["true"], "HostConfig": {"Memory": 6 << 20}}
ids = [engine.create("POST /containers/create", config) for _ in range(int(count))]
measure("instances", cloudapi, "/my/machines", signed(key, key_id))
measure("instances-ps", docker, "/containers/json?all=1", {})
for container in ids:
    engine.call(f"DELETE /containers/{container}")
