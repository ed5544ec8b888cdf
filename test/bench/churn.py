"""Times bob's `docker run --rm` on a quiet node, and while ann starts and removes 200 containers.

Usage: churn.py ACCOUNTS RUNS
ACCOUNTS has the certificates of both. Quiet and busy rounds alternate, so that a change in the
machine's speed affects both. Prints lines of FIGURE=VALUE.
"""
import http.client
import json
import multiprocessing
import os
import ssl
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

CONTAINERS = 200
ROUNDS = 2
PAUSE_S = 0.05

accounts, runs = sys.argv[1], int(sys.argv[2])
context = ssl._create_unverified_context()
context.load_cert_chain(accounts + "/ann/cert.pem", accounts + "/ann/key.pem")
cycles = multiprocessing.SimpleQueue()


def call(link, method, path, body=None):
    link.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
    response = link.getresponse()
    text = response.read()
    assert response.status < 400, f"{method} {path}: {text}"
    return json.loads(text) if text.strip() else None


def start(link):
    body = {"Image": "bb:1", "Cmd": ["sleep", "999"], "HostConfig": {"Memory": 16 << 20}}
    path = "/containers/" + call(link, "POST", "/containers/create", body)["Id"]
    call(link, "POST", path + "/start")
    return path


def churn(enough):
    """From another address than bob's, as on a machine of her own: her client leaves the CPUs to triton."""
    os.nice(19)
    links = [http.client.HTTPSConnection("127.0.0.1", 2376, source_address=("127.0.0.2", 0), context=context, timeout=120)
             for _ in range(CONTAINERS)]
    for link in links:
        link.connect()
    with ThreadPoolExecutor(CONTAINERS) as pool:
        while not enough.is_set():
            began = time.monotonic()
            paths = list(pool.map(start, links))
            list(pool.map(lambda link, path: call(link, "DELETE", path + "?force=1"), links, paths))
            cycles.put(time.monotonic() - began)


def run_ms():
    """A client would have a machine of its own, so it does not wait for a CPU."""
    env = dict(os.environ, DOCKER_HOST="tcp://127.0.0.1:2376", DOCKER_TLS_VERIFY="1", DOCKER_CERT_PATH=accounts + "/bob")
    time.sleep(PAUSE_S)
    began = time.monotonic()
    subprocess.run("nice -n -15 docker run --rm -m 16m bb:1 true".split(), env=env, check=True)
    return (time.monotonic() - began) * 1000


def runs_beside_churn():
    """They last for a whole cycle at least, and go on until ann's last removal."""
    enough, times = multiprocessing.Event(), []
    ann = multiprocessing.Process(target=churn, args=(enough,), daemon=True)
    ann.start()
    while ann.is_alive():
        times.append(run_ms())
        if len(times) >= runs // ROUNDS:
            enough.set()
    assert ann.exitcode == 0
    return times


def p99(times):
    return statistics.quantiles(times, n=100, method="inclusive")[98]


quiet, busy = [], []
run_ms()
for _ in range(ROUNDS):
    time.sleep(2)  # the kernel is still taking down ann's networks
    quiet += [run_ms() for _ in range(runs // ROUNDS)]
    busy += runs_beside_churn()
for name, times in (("on a quiet node", quiet), ("beside the neighbour", busy)):
    print(f"docker run --rm {name}, median, ms={statistics.median(times):.0f}")
    print(f"docker run --rm {name}, p99, ms={p99(times):.0f}")
print(f"their ratio at p99 (goal 2)={p99(busy) / p99(quiet):.2f}")
print(f"the neighbour's {CONTAINERS} starts and removals, s={cycles.get():.1f}")
