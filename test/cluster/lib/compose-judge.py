"""Runs drawn Compose projects on dockerd and with `triton deploy`, and compares what they saw.

Usage: compose-judge.py TRITON DOCKERD FIRST-SEED LAST-SEED, in an empty folder, with docker aimed
at triton. Each seed draws a few services, and all seeds of one run share a project. Where triton
differs on purpose, dockerd is made to do the same, under a name from the file compose-differences.
"""

import json
import os
import random
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

TRITON, DOCKERD = sys.argv[1:3]
PROJECT = Path.cwd().name
OURS = dict(os.environ)
THEIRS = {**OURS, "DOCKER_HOST": DOCKERD, "DOCKER_TLS_VERIFY": "", "DOCKER_CERT_PATH": ""}
DIFFERENCES = Path(__file__).with_name("compose-differences").read_text()
KINDS = {
    "serves": ["late", "needs", "binds", "asks", "beside", "into", "slow", "inherits", "checked"],
    "works": ["late", "needs", "locks", "beside", "into", "slow", "inherits"],
    "ends": ["late", "beside", "into", "inherits"],
    "fails": ["beside", "into"],
}


def intended(name, services):
    assert f"{name}: " in DIFFERENCES
    return services


def plain(script):
    return {"image": "judge", "stop_signal": "SIGKILL", "command": ["sh", "-c", script]}


def draw_service(rng, name, servers, services):
    kind = rng.choice(["serves"] * 3 + ["works"] * 3 + ["ends", "fails"]) if servers else "serves"
    traits = [t for t in KINDS[kind] if rng.random() < 0.4 and (servers or t != "needs")]
    it = {
        "image": "judge-checked" if "inherits" in traits else "judge",
        "init": True,
        "command": ["sh", "/program", kind, *traits],
        "environment": {"NAME": name, "NEIGHBOUR": rng.choice(servers or [""])},
        "x-crashes": kind in ("serves", "works") and rng.random() < 0.5,
    }
    if rng.random() < 0.75:
        it["environment"]["VERSION"] = "${VERSION}"
    if {"needs", "locks"} & {*traits} or (kind in ("serves", "works") and rng.random() < 0.6):
        it["restart"] = rng.choice(["always", "unless-stopped", "on-failure"])
    if "into" in traits:
        it["volumes"] = [f"{name}:/data"]
    if "checked" in traits:
        it["healthcheck"] = {"test": f"wget -qO- {name}:8000", "interval": "3s", "retries": 20}
    if kind == "serves" and rng.random() < 0.3:
        it["expose"] = [8000]
    if servers and rng.random() < 0.5:
        on = rng.choice(servers)
        healthy = "healthcheck" in services[on] and "needs" not in services[on]["command"]
        it["depends_on"] = {on: {"condition": "service_healthy" if healthy else "service_started"}}
    return it


def draw_names(rng, name):
    """Returns keys that change resolv.conf and hosts."""
    keys = {
        "hostname": f"of-{name}.example.com",
        "dns_search": ["one.test", "two.test"],
        "dns_opt": rng.choice([["timeout:3"], ["attempts:3", "ndots:0"]]),
        "extra_hosts": ["mail.example.com:192.0.2.25"],
    }
    # Docker would pass the machine's ndots on, and triton never does.
    needed = "dns_opt" if "ndots" in Path("/etc/resolv.conf").read_text() else None
    return {key: value for key, value in keys.items() if rng.random() < 0.4 or key == needed}


def draw(seeds):
    services = {"visitor": plain("sleep 9999")}
    for seed in seeds:
        rng, servers = random.Random(seed), []
        for letter in "abcd"[: rng.randint(2, 4)]:
            name = f"s{seed}{letter}"
            services[name] = it = draw_service(rng, name, servers, services)
            it.update(draw_names(random.Random(name), name))
            if "serves" in it["command"]:
                servers.append(name)
            if "locks" in it["command"]:
                services[f"{name}-lock"] = plain("while :; do nc -l -p 7000 -e cat; done")
    return services


SERVICES = draw(range(int(sys.argv[3]), int(sys.argv[4]) + 1))


def having(*traits):
    return [name for name, it in SERVICES.items() if {*traits} & {*it["command"]}]


def run(env, *argv):
    done = subprocess.run(argv, env=env, capture_output=True, text=True, timeout=400, check=False)
    if done.returncode:
        sys.exit(f"{' '.join(argv)}: {done.stdout[-6000:]}{done.stderr[-2000:]}")
    return done.stdout


def compose(env, *argv):
    return run(env, "docker", "compose", *argv)


def container(name):
    return f"{PROJECT}-{name}-1"


def look(env):
    """Returns each program's state, its last line, and what a neighbour gets from it."""
    seen = {name: ["", "", ""] for name in SERVICES}
    for line in compose(env, "ps", "-a", "--format", "{{.Service}} {{.State}}").splitlines():
        name, state = line.split()
        seen[name][0] = state
    for line in compose(env, "logs", "--no-color", "--tail=1").splitlines():
        name, text = line.split("|", 1)
        seen[name.strip().removesuffix("-1")][1] = text.strip()
    ask = "for name; do echo $name=$(timeout 3 wget -qO- $name:8000 2>/dev/null) & done; wait"
    visit = ["docker", "exec", container("visitor"), "sh", "-c", ask, "-", *having("serves")]
    for line in run(env, *visit).splitlines():
        name, text = line.split("=")
        seen[name][2] = text
    return {name: seen[name] for name in having(*KINDS)}


def is_settled(seen):
    return all(
        state == ("exited" if name in having("ends", "fails") else "running")
        and line.startswith("saw")
        and bool(answer) == (name in having("serves"))
        for name, (state, line, answer) in seen.items()
    )


def look_until(env, done):
    deadline = time.monotonic() + 90
    while not done(seen := look(env)) and time.monotonic() < deadline:
        time.sleep(2)
    return seen


def compare(event):
    theirs = look_until(THEIRS, is_settled)
    assert is_settled(theirs), f"after {event}, dockerd has {theirs}"
    ours = look_until(OURS, lambda seen: seen == theirs)
    for name, right in theirs.items():
        if ours[name] != right:
            print(f"{name}: {SERVICES[name]}\n  dockerd: {right}\n  triton:  {ours[name]}")
    assert ours == theirs, f"they differ after {event}"


def deploy(version, left_alone):
    OURS["VERSION"] = THEIRS["VERSION"] = version
    compose(THEIRS, "up", "-d", *(name for name in SERVICES if name not in left_alone))
    run(OURS, TRITON, "deploy", "--yes", "--no-snapshot")


def starts(name):
    return run(THEIRS, "docker", "logs", container(name)).count("starting")


@contextmanager
def restarting(names):
    """Waits for each to start anew on dockerd: until then, its former run looks settled."""
    before = {name: starts(name) for name in names}
    yield
    deadline = time.monotonic() + 90
    for name, count in before.items():
        while starts(name) == count:
            assert time.monotonic() < deadline, f"dockerd has not restarted {name}"
            time.sleep(0.5)


def crash(victims):
    for env in THEIRS, OURS:
        for name in victims:
            run(env, "docker", "exec", "-d", container(name), "sh", "-c", "kill -9 $(cat /tmp/pid)")
    for name in intended("restart-by-default", victims):
        if "restart" not in SERVICES[name]:
            run(THEIRS, "docker", "wait", container(name))
            run(THEIRS, "docker", "start", container(name))
    time.sleep(1)


def stops_refuse():
    """Where dockerd would leave a container stopped, triton must not let it run again."""
    for name in intended("stop-refused", having("serves")[:1]):
        its_id = run(OURS, "docker", "inspect", "-f", "{{.Id}}", container(name)).strip()
        for verb in "stop", "kill":
            for word in its_id, container(name):
                argv = ["docker", verb, word]
                done = subprocess.run(argv, env=OURS, capture_output=True, timeout=60, check=False)
                assert b"docker service scale" in done.stderr, f"{argv} was not refused"


def main():
    volumes = dict.fromkeys(having("into"))
    Path("compose.yaml").write_text(json.dumps({"services": SERVICES, "volumes": volumes}))
    deploy("1", [])
    compare("the first deploy")
    stops_refuse()
    victims = [name for name, it in SERVICES.items() if it.get("x-crashes")]
    with restarting(victims):
        crash(victims)
    compare("a crash")
    for env in THEIRS, OURS:
        compose(env, "restart", *intended("ended-stay-ended", having("serves", "works")))
    compare("a restart")
    same = [name for name in having("ends") if "VERSION" not in SERVICES[name]["environment"]]
    for name in intended("failed-replaced", having("fails")):
        run(THEIRS, "docker", "rm", container(name))
    deploy("2", intended("unchanged-stay-ended", same))
    compare("a second version")
    # The network stays: dockerd 20.10 can miscount its endpoints, and then refuses to remove it.
    run(THEIRS, "docker", "rm", "-f", *map(container, SERVICES))
    run(OURS, "docker", "stack", "rm", PROJECT)
    print(f"seeds {sys.argv[3]} to {sys.argv[4]}: {len(having(*KINDS))} programs saw the same")


main()
