"""A fault that lasts is alerted and later resolved, and planned events alert nothing."""
import atexit
import json
import math
import os
import subprocess
import sys

import residents
from shell import PLACE, TRUTH, Finding, ask_triton, eventually, report, require, run

AFTER_SECONDS = 10
HOOKS = PLACE / "hooks"

judged = 0        # so many entries have been compared with their events
faulty = False    # the present event has injected a fault


def begin():
    HOOKS.mkdir()
    mock = subprocess.Popen([sys.executable, f"{os.environ['ROOT']}/test/cluster/lib/receiver.py", HOOKS])
    atexit.register(mock.kill)
    eventually(lambda: require((HOOKS / "requests").exists(), TRUTH, "the receiver does not start"))
    run(f"operator alert add http://10.77.0.9:8099/operator --after {AFTER_SECONDS}s")


def entries():
    lines = (HOOKS / "requests").read_text().split("\n")[:-1]
    return [problem for line in lines for problem in json.loads(line)["body"]["problems"]]


def firing():
    """A node that restarts does not resolve its alert about the quorum."""
    last = {(p["type"], p["account"], p["name"]): p for p in entries() if p["type"] != "quorum"}
    return [problem for problem in last.values() if problem["status"] == "firing"]


def allow():
    """An event calls this if it causes problems, but allows no outage."""
    global faulty
    faulty = True


def wait_for(kind, name):
    """Keeps a fault until a problem of this type has been alerted for the object."""
    allow()
    if HOOKS.exists():
        eventually(lambda: require((kind, str(name)) in [(p["type"], p["name"]) for p in firing()],
                                   TRUTH, f"there is no alert of type {kind} for {name}"))


def may_last(world, problem):
    """A service may have no room for a task. Crash loops and lost writes are remembered."""
    if problem["type"] == "lost-writes":
        return any(loss.service.volume == problem["name"] for loss in world.losses) or \
            residents.is_ours(problem["name"])
    no_room = [s.name for s in world.services if world.possible(s) < world.wanted(s)]
    return problem["severity"] == "notice" or problem["name"] in no_room or "crash loop" in problem["text"]


def all_resolved(world):
    listed = ask_triton("operator status")["problems"]
    lasting = {(p["type"], p["name"]) for p in listed if may_last(world, p)}
    repairing = ("images", "objects")  # these wait long before they are alerted
    left = [p for p in firing() + [p for p in listed if p["type"] not in repairing]
            if (p["type"], p["name"]) not in lasting and "loss" not in p]  # a loss is never resolved
    require(not left, TRUTH, f"all is well, but these problems are not resolved: {left}")


def settle(world):
    global judged, faulty
    if not HOOKS.exists():
        return
    eventually(lambda: all_resolved(world))
    new = entries()[judged:]
    judged += len(new)
    harmful = faulty or any(outage.ended == math.inf for outage in world.outages)
    ours = [service.name for service in world.services]
    for problem in new:
        # Other events have services of their own, and some of those are meant to fail.
        excused = may_last(world, problem) or (problem["kind"] == "service" and problem["name"] not in ours)
        if problem["status"] == "firing" and not harmful and not excused:
            report(Finding(TRUTH, f"nothing was wrong, but this was alerted: {problem}"))
    faulty = False
