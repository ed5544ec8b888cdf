"""Saves what is needed to find the cause of a failure."""
import json
import os
import shutil
from datetime import datetime
from pathlib import Path

from shell import BEGAN, LAPTOP, PLACE, execute, stamp, transcript

DIRECTORY = Path(os.environ["ROOT"]) / "build/year" / os.environ["SEED"]
VIEWS = ["operator status", "triton volume list", "triton volume snapshots", "triton volume moves",
         "operator door status", "docker service ls",
         "docker service ps --no-trunc $(docker service ls -q)", "docker ps -a",
         "operator state dump --json"]
NOISE = {"v", "name", "role", "hostname", "pid", "time", "msg", "req_id", "level"}


def save_state(label):
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    with open(DIRECTORY / f"state-{label}", "w") as file:
        for command in VIEWS:
            result = execute(command)
            print(f"$ {command}\n{result.stdout}{result.stderr}", file=file)


def log_lines(path):
    when = BEGAN
    for line in path.read_text(errors="replace").splitlines():
        try:
            entry = json.loads(line)
            logged = datetime.fromisoformat(entry["time"]).timestamp()
            # A wrong clock is off by whole hours.
            when = logged - round((logged - when) / 3600) * 3600
            facts = " ".join(f"{key}={value}" for key, value in entry.items() if key not in NOISE)
            line = f"{entry['role']}: {'WARNING ' * (entry['level'] > 30)}{entry['msg']} {facts}"
        except (ValueError, KeyError, TypeError):
            pass
        yield when, f"  n{path.parent.name} {line}"


def save_timeline(world):
    lines = list(transcript)
    lines += [(request.began, f"  {'FAILED' if request.error else 'visit'} {request}")
              for client in world.clients.values() for request in client.requests]
    for path in PLACE.glob("*/serve.err"):
        lines += log_lines(path)
    lines.sort(key=lambda line: line[0])
    DIRECTORY.mkdir(parents=True, exist_ok=True)
    (DIRECTORY / "timeline").write_text("".join(f"{stamp(t):>6} {text}\n" for t, text in lines))
    for path in [*LAPTOP.glob("*.yaml"), *LAPTOP.glob("*.secret")]:
        shutil.copy(path, DIRECTORY)
