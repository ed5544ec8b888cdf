"""The checks of the present state: what runs, what the commands say of it, and what is left."""
import collections
import json
import os
import re
from pathlib import Path

import alerts
import history
import plain
import residents
from shell import (TASKS, TRUTH, Finding, ask, ask_docker, ask_triton, attempt, eventually,
                   execute, report, require, run)


def names(services):
    return " ".join(service.name for service in services)


def runs(world, service):
    found, count = world.containers(service), world.possible(service)
    if count < world.wanted(service):  # a drained node may keep a task that has no other room
        found = [container for container in found if not container.node.drained]
    listing = "".join(f"\n  {c.node} {c.id[:12]} {c.identity}" for c in found) or " nothing"
    require([c.identity for c in found] == [service.identity()] * count, TASKS,
            f"{count} of \"{service.identity()}\" should run, but the nodes run:{listing}")
    nodes = {container.node for container in found}
    if service.pinned:
        require(len(nodes) <= 1, TASKS, f"the users of a local volume are apart:{listing}")
    else:
        require(not any(n.drained for n in nodes), TASKS, f"a drained node keeps a task:{listing}")
    if service.is_global or service.one_per_node:
        require(len(nodes) == count, TASKS, f"a node has more than its one task:{listing}")


def is_spread(world, service):
    hosts = world.hosts(service)
    if not service.pinned and len(hosts) > 1 and len(set(hosts)) == 1:
        report(Finding(TASKS, f"all {len(hosts)} tasks of {service.name} run on {hosts[0]}"))


def answers(world, service):
    """Every entrance must lead to the service, and every task must answer."""
    client = world.clients[service]
    nodes = [n for n in world.managers() if not n.drained] if service.door else world.up()
    silent = {container.id[:12] for container in world.containers(service)}
    for _ in range(10):
        for node in nodes:
            request = client.visit(node)
            require(not request.error, TASKS, f"no answer: {request}")
            require(not service.page or request.lines == [f"page {service.page}"], TASKS,
                    f"{request} has {request.lines}, but page {service.page} is synced")
            silent.discard(request.container)
        if not silent:
            return
    raise Finding(TASKS, f"the containers {silent} of {service.name} get no requests")


def updates(services):
    return [found.get("UpdateStatus") or {}
            for found in ask_docker(f"docker service inspect {names(services)}")]


def all_work(world, services):
    for service in services:
        runs(world, service)
    for service, update in zip(services, updates(services) if services else []):
        if world.possible(service) == world.wanted(service):
            require(update.get("State", "completed").endswith("completed"), TASKS,
                    f"the update of {service.name} is not complete: {update}")
        answers(world, service)


def errors_of(service):
    """The errors of the tasks that should run, and of the newest task of each slot."""
    tasks = ask_docker(f"docker service ps --no-trunc {service.name}")
    newest = {task["Name"]: task for task in reversed(tasks)}.values()
    return [task["Error"] for task in tasks
            if task["Error"] and (task in newest or task["DesiredState"] == "Running")]


def runs_or_says_why(world, service):
    count, wanted = len(world.containers(service)), world.wanted(service)
    require(count >= wanted or errors_of(service), TASKS,
            f"{service.name} has {count} of {wanted} tasks, and `docker service ps` has no error")


def follow_remedy(world, service):
    """Types the first command that the service's errors name. Returns whether there was one."""
    remedy = re.search(r"`((?:triton|docker) [\w@=:./ -]+)`", " ".join(errors_of(service)))
    if not remedy:
        return False
    command = re.sub("^triton node", "operator node", remedy[1])
    if "volume restore" in command and any(node.down for node in world.nodes):
        world.allow_announced_loss(service)
    result = attempt(command)
    require(result.returncode == 0, TASKS, f"the remedy `{command}` fails: {result.stderr}")
    if "node activate" in command:
        world.named(command.split()[-1]).drained = False
    return True


def agree(command, said, real):
    require(said == real, TRUTH, f"`{command}` says {said}, not {real}")


def drain_names_what_stays(world, node, move_data, result):
    said = result.stdout + result.stderr
    stays = [user.volume for user in world.with_data_on(node, world.services + world.plain)]
    if move_data:
        stays += [service.name for service in world.services if node in world.hosts(service)]
    no_room = [s.name for s in world.services if world.possible(s) < world.wanted(s)]
    wrongly = [name for name in stays if name not in said or (move_data and name not in no_room)]
    if wrongly or result.returncode != int(move_data and bool(stays)):
        report(Finding(TRUTH, f"{node} keeps {stays}, and the drain ended with status "
                              f"{result.returncode}:\n{said}"))


def is_lost(node):
    states = {n["name"]: n["state"] for n in ask_triton("operator status")["nodes"]}
    agree("triton status", f"{node} is {states[str(node)]}", f"{node} is lost")


def nodes_agree(world):
    status = ask_triton("operator status")
    agree("triton status",
          {n["name"]: (n["state"], n["availability"]) for n in status["nodes"]},
          {str(n): ("up", "drain" if n.drained else "active") for n in world.nodes})
    agree("triton status", f"{status['state']['voters']} voters",
          f"{5 if len(world.managers()) >= 5 else 3} voters")
    short = {"images": status["images_short_of_copies"], "objects": status["storage"]["lost"]}
    require(not any(short.values()), TRUTH, f"`triton status` lacks copies of {short}")


def tasks_agree(world):
    real = {service: world.containers(service) for service in world.services}
    agree("docker service ls",
          {s["Name"]: s["Replicas"].split()[0] for s in ask_docker("docker service ls")
           if not residents.is_ours(s["Name"])},
          {s.name: f"{len(real[s])}/{world.wanted(s)}" for s in real})
    agree("docker service ps",
          sorted((task["Name"].split(".")[0], task["Node"])
                 for task in ask_docker(f"docker service ps {names(real)}")
                 if task["CurrentState"].startswith("Running")),
          sorted((s.name, str(c.node)) for s in real for c in real[s]))
    agree("docker ps",
          sorted(c["ID"] for c in ask_docker("docker ps")
                 if not residents.is_ours(c["Names"]) and not plain.is_ours(c["Names"])),
          sorted(c.id[:12] for s in real for c in real[s]))
    agree("triton door status",
          {route["name"]: route["ready"] for route in ask_triton("triton door status")["routes"]
           if route["name"] != residents.Sleeper.host},
          {s.host: len(real[s]) for s in real if s.door})


def volumes_agree(world):
    for service, home in world.homes().items():
        if service.writes:
            rows = f"fs/volumes/ann/{service.volume}/_data/rows"
            require(home and (home.data / rows).exists(), TRUTH,
                    f"`triton volume list` has {service.volume} on {home}, which lacks its files")
        if service.pinned:
            require(set(world.hosts(service)) == {home}, TASKS,
                    f"{service.name} runs away from its local volume on {home}")


def is_healthy(world):
    all_work(world, world.services)
    for service in world.services:
        runs_or_says_why(world, service)
    for container in world.plain:
        container.answers(world)
    nodes_agree(world)
    tasks_agree(world)
    volumes_agree(world)


def settle(world):
    """Ends an event: waits until all is well again, and judges what the clients saw."""
    try:
        eventually(lambda: is_healthy(world))
    except Finding as finding:
        if finding.check != TASKS or not [s for s in world.services if follow_remedy(world, s)]:
            raise
        eventually(lambda: is_healthy(world))
    alerts.settle(world)
    world.end_event()
    for client in world.all_clients():
        history.check_writes(world, client)
    for client in world.clients.values():
        history.check_requests(world, client)
    for schedule in world.schedules.values():
        eventually(lambda: schedule.check(world))


def no_role_crashed():
    if crashes := execute('cat "$C"/*/serve.err | crashes').stdout:
        report(Finding(TRUTH, f"a role crashed:\n{crashes}"))


def leftovers(world, node):
    ask(f"kill -USR1 $(role_pid {node.number} node)")  # collects garbage now
    run_dir = Path(os.environ["RUN"]) / str(node.number)
    networks = ask(f"docker_at {world.via.number} network ls -q --no-trunc")  # the operator's
    networks += ask("docker network ls -q --no-trunc -f name=^bridge$")
    processes = execute(f'ps -o comm= $(ip netns pids "$NS-{node.number}")').stdout.split()
    return [*node.cgroups(), *node.data.glob("containers/*"), *node.data.glob("fs/containers/*"),
            *node.data.glob("fs/volumes/ann/*"), *node.data.glob("fs/removed/*"),
            *run_dir.glob("shim/*"),
            *(path for path in run_dir.glob("netns/" + "?" * 64) if path.name not in networks),
            *(f"{name} on {node}" for name in processes if re.search("shim|share|mount|openers", name))]


def nothing_is_left(world):
    # Records have random bytes, and splitlines() would break at a U+0085 among them.
    keys = [json.loads(line)["key"] for line in ask("operator state dump --json").split("\n")[:-1]]
    left = [key for key in keys if re.match("(c|v|O|service|template|task|snapplan|standby|removed)/", key)]
    left += [str(thing) for node in world.nodes for thing in leftovers(world, node)]
    require(not left, TRUTH, "these are left:\n  " + "\n  ".join(left))


def billed_minutes():
    """By the bill's first day and the kind, since a month may end meanwhile."""
    bill, minutes = ask_triton("triton bill"), collections.Counter()
    for line in bill["lines"]:
        minutes[bill["from"], line["kind"]] += line["minutes"]
    return minutes


def bill_has_not_shrunk(before):
    """The open bill may show only what is charged in the end."""
    now = billed_minutes()
    months = {month for month, _ in now}
    lower = {key: (before[key], now[key]) for key in before - now if key[0] in months}
    require(not lower, TRUTH, f"the removals have taken minutes off the bill: {lower}")


def nothing_leaks(world):
    billed = billed_minutes()
    run(f"docker stack rm {residents.STACK} {' '.join(service.kind for service in world.services)}")
    run(f"docker rm -f {names(world.plain)}; operator door disable")
    eventually(lambda: agree("docker ps -a", ask("docker ps -aq").split(), []))
    run("for volume in $(docker volume ls -q); do docker volume rm $volume; done")
    for name in {volume["name"] for volume in ask_triton("triton volume list --removed")}:
        run(f"triton volume purge {name}")
    eventually(lambda: nothing_is_left(world))
    bill_has_not_shrunk(billed)
