"""The steps of test/bench/scale. Usage: scale.py DIRECTORY RUN NAMESPACE NODES STEP [ARGUMENT...]

CPU time is that of a node's roles, without shims and containers. The last node has containers on
the network, but gets no new ones: it is the one that is not involved. Rows for single operations
have the idle cost of their duration taken off.

The image and the service belong to an ordinary account, which uses the docker command. So does the
client whose responses are timed during a storm. Starts are timed on the API, without that command.
"""
import contextlib
import http.client
import itertools
import json
import os
import random
import socket
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

DIRECTORY, RUN, NAMESPACE, NODES = sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])
CLIENTS = 8
SAMPLE = int(os.environ.get("SAMPLE", 150))  # starts and stops in a measurement
IDLE_S = 20  # the period of a node's housekeeping
MEMORY = 128 << 20
CROWD_ON_NODE = 2000
own = threading.local()


class Connection(http.client.HTTPConnection):
    def __init__(self, node):
        super().__init__("d", timeout=300)
        self.path = f"{RUN}/{node}/docker.sock"

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


def call(method, path, body=None):
    own.connection = getattr(own, "connection", None) or Connection(1)
    try:
        own.connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = own.connection.getresponse()
        data = response.read()
    except (OSError, http.client.HTTPException):
        own.connection = None
        raise
    if response.status >= 400:
        raise OSError(f"{method} {path}: {data.decode()}")
    return json.loads(data) if data[:1] in (b"[", b"{") else data


def docker(*arguments: str) -> str:
    client = {"DOCKER_HOST": "tcp://127.0.0.1:2376", "DOCKER_TLS_VERIFY": "1", "DOCKER_CERT_PATH": f"{DIRECTORY}/clients/ann"}
    done = subprocess.run(["nsenter", f"--net=/run/netns/{NAMESPACE}-1", "docker", *arguments],
                          env=os.environ | client, capture_output=True, text=True)
    if done.returncode:
        raise OSError(f"docker {' '.join(arguments)}: {done.stderr}")
    return done.stdout.strip()


def read(path):
    try:
        with open(path) as f:
            return f.read()
    except OSError:
        return ""


def roles_ms(node):
    """By role, so that a role that was started again is not counted backwards."""
    pids = [line.split()[1] for line in read(f"{RUN}/{node}/roles").splitlines()]
    pids += [read(f"{RUN}/{node}/{name}.pid").strip() for name in ("serve", "watchdog")]
    times = {}
    for pid in set(pids) - {"", "0"}:
        try:  # the process's CPU clock, which includes threads that have ended
            times[pid] = time.clock_gettime((~int(pid) << 3) | 2) * 1000
        except OSError:
            pass
    return times


def sample():
    links = subprocess.check_output(["ip", "-n", f"{NAMESPACE}-sw", "-s", "-j", "link"])
    moved = {link["ifname"]: link["stats64"]["rx"]["bytes"] + link["stats64"]["tx"]["bytes"] for link in json.loads(links)}
    return {"at": time.monotonic(), "nodes": [[roles_ms(i), moved.get(f"p{i}", 0)] for i in range(1, NODES + 1)]}


def used(before):
    """Seconds, and [CPU ms, bytes] for each node."""
    now = sample()
    then = before["nodes"] + [[{}, 0]] * NODES
    return now["at"] - before["at"], [
        [sum(ms - old[0].get(pid, 0) for pid, ms in new[0].items()), new[1] - old[1]]
        for old, new in zip(then, now["nodes"])]


def leader():
    server = call("GET", "/triton/v1/status?local=1")["state"]["leader_server"]
    for i in range(1, NODES + 1):
        connection = Connection(i)
        try:
            connection.request("GET", "/triton/v1/status?local=1")
            if json.load(connection.getresponse())["state"]["server"] == server:
                return i
        except OSError:
            pass
    return 1


def row(name, costs, count=1, note=""):
    median = [statistics.median(cost[k] for cost in costs) for k in (0, 1)]
    cells = [f"{ms / count:10.2f} {moved / count:9.0f}" for ms, moved in (costs[leader() - 1], median, costs[-1])]
    print(f"{name:28}", *cells, note, flush=True)


def head():
    print(f"{'CPU ms, bytes':28} {'the leader':>20} {'the median node':>20} {'one not involved':>20}")


def containers():
    return call("GET", "/containers/json?all=1")


def start(where=f"!=n{NODES}", memory=MEMORY):
    made = call("POST", "/containers/create", {
        "Image": "bb:1", "Cmd": ["sleep", "1000000"], "StopSignal": "SIGKILL", "Env": [f"constraint:node{where}"],
        "HostConfig": {"NetworkMode": "scale", "Memory": memory, "RestartPolicy": {"Name": "always"}}})["Id"]
    call("POST", f"/containers/{made}/start")
    return made


def together(work, items):
    with ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(work, items))


def fill(count):
    if not os.environ.get("NODE_GROUPS"):
        start(where=f"==n{NODES}")
    left = int(count) - len(containers())
    while left > 0:
        some, began = min(left, 1000), time.monotonic()
        together(lambda _: start(), range(some))
        left -= some
        print(f"up to {int(count) - left} containers: {some / (time.monotonic() - began):.1f} starts a second", flush=True)


def scrape():
    client = f"{DIRECTORY}/clients/boss"
    subprocess.run(["ip", "netns", "exec", f"{NAMESPACE}-1", "curl", "-sfS", "--noproxy", "*", "--cacert", f"{client}/ca.pem",
                    "--cert", f"{client}/cert.pem", "--key", f"{client}/key.pem", "https://127.0.0.1:9163/metrics"],
                   check=True, stdout=subprocess.PIPE)


def costs():
    before = sample()
    time.sleep(IDLE_S)
    seconds, idle = used(before)
    row("idling, each second", idle, seconds)

    def cost(name, count, work):
        before = sample()
        result = work()
        took = time.monotonic() - before["at"]
        time.sleep(0.5)  # replicas catch up
        span, spent = used(before)
        row(name, [[spent[i][k] - idle[i][k] * span / seconds for k in (0, 1)] for i in range(NODES)], count,
            f"{took / count * 1000:.1f} ms")
        return result

    made = cost("a start", SAMPLE, lambda: together(lambda _: start(), range(SAMPLE)))
    cost("a stop and removal", SAMPLE, lambda: together(lambda it: call("DELETE", f"/containers/{it}?force=1"), made))
    # The limit differs, so that the list is not the cached one.
    cost("docker ps", 10, lambda: [call("GET", f"/containers/json?limit={1000000 + i}") for i in range(10)])
    cost("triton status", 10, lambda: [call("GET", "/triton/v1/status") for _ in range(10)])
    cost("a scrape of node 1's metrics", 10, lambda: [scrape() for _ in range(10)])


def log_position() -> dict[str, int]:
    """Empty while the first node is down."""
    own.connection = None  # the node closes an idle one
    try:
        state = call("GET", "/triton/v1/status?local=1")["state"]
    except OSError:
        return {}
    return {"term": state["term"], "revision": state["revision"]}


def mark():
    with open(f"{DIRECTORY}/mark", "w") as f:
        json.dump(sample() | log_position() | {"time": time.strftime("%FT%T", time.gmtime())}, f)


def since(name, note=""):
    then, now = json.loads(read(f"{DIRECTORY}/mark")), log_position()
    seconds, spent = used(then)
    if "term" in then and now:
        note = f"{now['revision'] - then['revision']} entries, {now['term'] - then['term']} elections, {note}".rstrip(", ")
    row(name, spent, 1, f"{seconds:.1f} s, {note}")


def lost():
    return {it["node"]["name"] for it in call("GET", "/triton/v1/nodes") if it["node"].get("state") == "lost"}


def declared_lost():
    """Since the mark, however briefly, by the logs of all nodes."""
    began = json.loads(read(f"{DIRECTORY}/mark"))["time"]
    lines = [json.loads(line) for i in range(1, NODES + 1) for line in read(f"{DIRECTORY}/{i}/serve.err").splitlines()
             if '"state":"lost"' in line]
    return {it["node"] for it in lines if it["time"] >= began}


def hosts():
    return {it["node"]["name"] for it in call("GET", "/triton/v1/nodes") if it["room"].get("containers")}


def watch(name, done, may_be_lost=frozenset()):
    """Waits for `done`, and notes the slowest response of the API and who else was declared lost."""
    slowest, refused, until = 0, 0, time.monotonic() + 900
    while time.monotonic() < until:
        began = time.monotonic()
        try:
            docker("service", "ls")
            slowest = max(slowest, time.monotonic() - began)
            if done():
                since(name, f"slowest response {slowest:.2f} s, {refused} refused")
                wrongly = declared_lost() - may_be_lost
                return wrongly and sys.exit(f"bench: declared lost, but healthy: {' '.join(sorted(wrongly))}")
        except OSError:
            refused += 1
        time.sleep(1)
    sys.exit(f"bench: {name} did not settle")


def all_run():
    info = call("GET", "/info")
    return info["ContainersRunning"] == info["Containers"]


def replaced(name, *nodes):
    gone = {f"n{i}" for i in nodes}
    watch(name, lambda: gone <= lost() and not gone & hosts() and all_run(), gone)


def settled(name, *returning):
    watch(name, lambda: not lost() and all_run(), {f"n{i}" for i in returning})


def upgraded():
    watch("a rolling upgrade", lambda: all("next" in it["node"]["version"] for it in call("GET", "/triton/v1/nodes")) and all_run())


def pss_kb(pid):
    return sum(int(line.split()[1]) for line in read(f"/proc/{pid}/smaps_rollup").splitlines() if line.startswith("Pss:"))


def run_in(container, *command):
    made = call("POST", f"/containers/{container}/exec", {"Cmd": command, "AttachStdout": True})["Id"]
    call("POST", f"/exec/{made}/start", {"Detach": False})
    if call("GET", f"/exec/{made}/json")["ExitCode"] != 0:
        sys.exit(f"bench: {' '.join(command)} fails in {container[:12]}")


def machine_cpu_ms() -> float:
    user, nice, system, _, _, irq, softirq = map(int, read("/proc/stat").split()[1:8])
    return (user + nice + system + irq + softirq) * 1000 / os.sysconf("SC_CLK_TCK")


def namespaces_held() -> int:
    listing = subprocess.run(["find", *(f"/proc/{pid}/fd" for i in range(1, NODES + 1) for pid in roles_ms(i)), "-lname", "net:*"],
                             capture_output=True)
    return listing.stdout.count(b"\n")


def await_rest(held: int):
    """Namespaces and cgroups are destroyed after the API has responded."""
    for _ in range(300):
        before = machine_cpu_ms()
        time.sleep(0.3)
        if machine_cpu_ms() - before < 90 and namespaces_held() <= held:
            return


@contextlib.contextmanager
def profiled(name: str):
    if "PROFILES" not in os.environ:
        yield
        return
    record = ["perf", "record", "-qagNB", "-F", "999", "-o", f"{os.environ['PROFILES']}/{name}", "--", "sh", "-c", "echo; cat"]
    with subprocess.Popen(record, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        perf.stdout.readline()
        yield


def crowd_start(where: str = "==n2") -> str:
    return start(where, memory=8 << 20)


def crowd_starts(size: int) -> list[str]:
    made, times = [], []
    with profiled(f"starts-{size}"):
        before = machine_cpu_ms()
        for _ in range(SAMPLE):
            began = time.monotonic()
            made.append(crowd_start())
            times.append(time.monotonic() - began)
        cpu = machine_cpu_ms() - before
    print(f"  create and start: {statistics.median(times) * 1000:.1f} ms, and {cpu / SAMPLE:.1f} ms of CPU", flush=True)
    return made


def crowd_memory(made: list[str], size: int):
    """That of the containers' shims, and of the node's roles."""
    shims = [read(f"/proc/{call('GET', f'/containers/{it}/json')['State']['Pid']}/stat").split()[3] for it in made]
    print(f"  for each: {sum(map(pss_kb, shims)) / len(shims):.0f} kB of shim, {sum(map(pss_kb, roles_ms(2))) / size:.0f} kB of roles")


def crowd_removals(gone: list[str], size: int) -> str:
    """Returns a container that was started right after them."""
    held = namespaces_held()
    with profiled(f"removals-{size}"):
        before, began = machine_cpu_ms(), time.monotonic()
        together(lambda it: call("DELETE", f"/containers/{it}?force=1"), gone)
        answered = time.monotonic()
        following = crowd_start()
        started = time.monotonic()
    await_rest(held)
    rested, cpu = time.monotonic(), machine_cpu_ms() - before
    print(f"  removals a second: {len(gone) / (answered - began):.1f}, and the next start takes {started - answered:.2f} s; "
          f"the kernel rests after {rested - began:.1f} s, and {cpu / len(gone):.0f} ms of CPU for each", flush=True)
    return following


def crowd(*sizes):
    """Fills node 2, and beyond CROWD_ON_NODE the others. At each size it times the last starts, and removals on all nodes."""
    made, draw = [], random.Random(1)
    for size in map(int, sizes):
        began = time.monotonic()
        made += together(lambda i: crowd_start("==n2" if i < CROWD_ON_NODE else "!=n2"), range(len(made), size - SAMPLE))
        print(f"{size} containers, after {time.monotonic() - began:.0f} s", flush=True)
        await_rest(namespaces_held())
        made += crowd_starts(size)
        crowd_memory(made[-SAMPLE:], min(size, CROWD_ON_NODE))
        made.append(crowd_removals([made.pop(draw.randrange(len(made))) for _ in range(SAMPLE)], size))
    ends = [start(where="==n1"), made[0], *made[-33::16]]
    for one, other in itertools.permutations(ends, 2):
        run_in(one, "ping", "-c", "1", "-W", "5", other[:12])


def image(name):
    mark()
    docker("pull", "-q", name)
    with ThreadPoolExecutor(NODES) as pool:
        starts = [pool.submit(docker, "run", "-d", "-m", str(MEMORY), "-e", f"constraint:node==n{i}", name, "sleep", "1000000")
                  for i in range(1, NODES + 1)]
        watch("all nodes fetch one image", lambda: all(it.done() for it in starts))
    moved = [cost[1] for cost in used(json.loads(read(f"{DIRECTORY}/mark")))[1]]
    print(f"  the busiest node's link carried {max(moved) / 1e6:.0f} MB, of {sum(moved) / 2e6:.0f} in all")
    docker("rm", "-f", *(it.result() for it in starts))


def service(tasks):
    mark()
    docker("service", "create", "-d", "--no-resolve-image", "--name", "many", "--replicas", tasks, "--network", "net",
           "--limit-memory", str(MEMORY), "--stop-signal", "KILL", "--update-parallelism", "50", "--update-monitor", "1s",
           "bb:1", "sleep", "1000000")
    watch(f"a service of {tasks} tasks", lambda: docker("service", "ls", "--format", "{{.Replicas}}") == f"{tasks}/{tasks}")
    mark()
    docker("service", "update", "-d", "--force", "many")
    watch("its update", lambda: docker("service", "inspect", "-f", "{{with .UpdateStatus}}{{.State}}{{end}}", "many") == "completed")
    mark()
    docker("service", "rm", "many")
    watch("its removal", lambda: docker("info", "-f", "{{.Containers}}") == "0")


{step.__name__: step for step in (head, fill, costs, mark, since, replaced, settled, image, service, upgraded, crowd)}[sys.argv[5]](*sys.argv[6:])
