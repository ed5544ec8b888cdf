"""Sets up the data center, plays the events and prints the verdict. test/year/run starts it."""
import os
import shutil
import sys
import time
from importlib import import_module
from pathlib import Path
from random import Random

import alerts
import checks
import disaster
import evidence
import history
import plain
from clients import Client
from events import EVENTS, WEIGHTS, NotNow, upgrade
from residents import Residents
from services import DEFAULT_SNAPSHOT, KINDS, Service
from shell import OPTIONS, REQUESTS, TASKS, TRUTH, WRITES, Finding, findings, report, run, say
from world import World

SEED = os.environ["SEED"]
UPGRADE = os.environ["UPGRADE"] == "1"


def words(variable, known):
    given = os.environ.get(variable, "").replace(",", " ").split()
    for word in given:
        if word.split(":")[0] not in known:
            sys.exit(f"{variable} has {word}, which is none of: {' '.join(known)}")
    return given


def drawn_events(kinds):
    """Deals the kinds like cards, so that a short run has as many different ones as it can."""
    rng, end = Random(f"{SEED} events"), time.time() + float(os.environ["MINUTES"]) * 60
    deck = [kind for kind in kinds for _ in range(WEIGHTS.get(kind, 1))]
    while True:
        for kind in rng.sample(deck, len(deck)):
            if time.time() > end:
                return
            yield f"{kind}:{rng.randrange(1000)}"
        time.sleep(1)  # it may be that none of them fits


def create(world, services):
    for service in services:
        say(f"== {service}")
        service.build()
        if service.kind == "binds":
            service.sync()
        if service.interval:
            world.schedules[service] = history.Schedule(service)
        service.deploy()
        world.services.append(service)
        world.clients[service] = Client(service, world.entrances)
    checks.settle(world)
    for service in services:
        world.clients[service].start()


def begin(world, kinds):
    services = [Service(kind, Random(f"{SEED} {kind}")) for kind in kinds]
    release = "old" if UPGRADE else "new"
    for _ in range(4):
        world.add_node(release)
    run(f"open_account; open_door {release}")
    create(world, services)
    for service in services:
        checks.is_spread(world, service)
    world.residents = Residents(world)
    plain.begin(world)
    if UPGRADE:
        say("== upgrade")
        upgrade(world, Random(f"{SEED} upgrade"))
        world.residents.check()
    run(f"operator datacenter set default-snapshot {DEFAULT_SNAPSHOT}")
    alerts.begin()


def placement(world):
    return ", ".join(f"{service.kind} on {' '.join(map(str, world.hosts(service)))}" +
                     (f" (home {home})" if home else "") for service, home in world.homes().items())


def play(world, name):
    known = len(findings)
    before = {service: set(world.containers(service)) for service in world.services}
    say(f"== {name}; {placement(world)}")
    try:
        EVENTS[name.split(":")[0]](world, Random(name))
    except NotNow:
        say("it does not fit now")
        return
    checks.settle(world)
    world.residents.check()
    for service in world.services:
        # Of two active nodes, only one may have been up when the tasks were placed.
        if set(world.containers(service)) - before[service] and len(world.active()) > 2:
            checks.is_spread(world, service)
    if len(findings) > known:
        evidence.save_state(name)


def end(world):
    say("== the end")
    for client in world.all_clients():
        client.stop()
    checks.settle(world)
    world.residents.job_runs_again()
    disaster.back_up()
    checks.nothing_leaks(world)
    disaster.restore(world)


def verdict(world, again, finished):
    requests = [request for client in world.all_clients() for request in client.requests]
    writes = sum(len(history.acknowledged(client)) for client in world.all_clients())
    say(f"{len(requests)} requests, {sum(bool(r.error) for r in requests)} failed; "
        f"{writes} acknowledged writes")
    failed = {finding.check for finding in findings}
    # Failures come first, because test/run shows only what precedes them.
    for check in sorted([WRITES, REQUESTS, TASKS, TRUTH], key=lambda check: check not in failed):
        name = f"year/{SEED}/{check}"
        if check in failed:
            first = next(finding for finding in findings if finding.check == check)
            say(f"again: {again}\nevidence: {evidence.DIRECTORY}\n{first}")
            print(f"not ok {name}")
        else:
            print(f"ok {name}" if finished else f"skip {name} the run ended early")


def main():
    for module in sorted(Path(__file__).parent.glob("events_*.py")):
        import_module(module.stem)
    kinds = words("SERVICES", KINDS) or KINDS
    events = words("EVENTS", EVENTS) or drawn_events(words("ONLY", EVENTS) or list(EVENTS))
    world, played, finished = World(), [], False
    shutil.rmtree(evidence.DIRECTORY, ignore_errors=True)
    say(f"seed {SEED}")
    try:
        begin(world, kinds)
        for name in events:
            played.append(name)
            play(world, name)
        end(world)
        finished = True
    except Finding as finding:
        report(finding)
        evidence.save_state("last")
        for client in world.clients.values():
            history.check_requests(world, client)
    checks.no_role_crashed()
    if findings:
        evidence.save_timeline(world)
    verdict(world, f"make year SEED={SEED} UPGRADE={UPGRADE:d} OPTIONS={OPTIONS:d} "
                   f"SERVICES={','.join(kinds)} EVENTS={','.join(played)}", finished)
    return bool(findings)


sys.exit(main())
