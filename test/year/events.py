"""The events. Each is a function of the world and of random numbers of its own.

An event types commands with run(), and changes the world to what should then be true. No request
may fail and no write may be lost unless it calls allow_outage() or allow_loss(). All checks follow
each event. One that does not fit the present world raises NotNow before it changes anything.
"""
import copy
import time

import alerts
import checks
import history
from services import INTERVALS, serial
from shell import PATIENCE, TASKS, TRUTH, WRITES, ask_docker, attempt, eventually, require, run

# The longest outage of a service whose local volume moves, or whose only task stops first.
PAUSE_SECONDS = 10 * PATIENCE
EVENTS = {}
WEIGHTS = {"reboot": 3, "crash": 2, "amid_deploy": 2}  # all others have 1


class NotNow(Exception):
    pass


def event(function):
    EVENTS[function.__name__] = function
    return function


def pick(rng, choices):
    if not choices:
        raise NotNow
    return choices[int(rng.random() * len(choices))]


def pick_node(world, rng):
    """Draws a node by what it does, since the seed does not decide placement or elections."""
    role = rng.choice(["home", "home", "task", "task", "leader"])
    fitting = world.writers() if role == "home" else [s for s in world.services if not s.pinned]
    service = pick(rng, fitting or world.services)
    home = world.homes([service])[service]
    host = pick(rng, [node for node in world.hosts(service) if node is not home] or [home])
    return {"home": home, "task": host, "leader": world.leader()}[role] or host or world.via


def allow_gaps(world, services):
    world.allow_outage([service for service in services if service.has_gap()], PAUSE_SECONDS)


def complete(world, services):
    """An update waits for a task that has no room, so only these services can finish one."""
    return [service for service in services if world.possible(service) == world.wanted(service)]


def update(world, service):
    allow_gaps(world, [service])
    service.deploy()
    eventually(lambda: checks.all_work(world, [service]))


# --- what a developer does ---

@event
def deploy(world, rng):
    service = pick(rng, complete(world, world.services))
    service.build()
    update(world, service)


@event
def broken_deploy(world, rng):
    service = pick(rng, complete(world, world.services))
    broken, before = copy.copy(service), checks.updates([service])[0]
    broken.image = f"localhost/{service.kind}:broken"
    allow_gaps(world, [service])
    alerts.allow()
    run(f"build_image {broken.image} broken")
    broken.deploy()
    outcome = "paused" if service.on_failure == "pause" else "rollback_completed"

    def has_failed():
        now = checks.updates([service])[0]
        require(now != before and now.get("State") == outcome, TASKS,
                f"the update of {service.name} is not {outcome}: {now}")
    eventually(has_failed)
    if outcome == "paused":
        run(f"docker service rollback --detach {service.name}")


@event
def rollback(world, rng):
    service = pick(rng, [s for s in complete(world, world.services) if not s.moving_tag])
    before = service.version, service.image
    service.build()
    update(world, service)
    if rng.random() < 0.5:
        run("docker system prune --all --force")
    run(f"docker service rollback --detach {service.name}")
    service.version, service.image = before


@event
def rollback_secret(world, rng):
    """A restart afterwards must not bring the newer secret back."""
    service = pick(rng, complete(world, world.services))
    before, service.secret = service.secret, f"word{next(serial)}"
    update(world, service)
    service.secret = before
    for command in "rollback", "update --force":
        run(f"docker service {command} --detach {service.name}")
        time.sleep(1)
        eventually(lambda: checks.all_work(world, [service]))


@event
def edit(world, rng):
    service = pick(rng, complete(world, world.services))
    if rng.random() < 0.5:
        service.setting = next(serial)
    else:
        service.secret = f"word{next(serial)}"
    update(world, service)


@event
def edit_schedule(world, rng):
    service = pick(rng, complete(world, world.schedules))
    service.interval = rng.choice([i for i in INTERVALS if i != service.interval])
    if rng.random() < 0.3:
        run(f"triton volume set {service.volume} snapshot={service.interval}s")
    else:
        update(world, service)
    command = f"docker volume inspect {service.volume}"
    eventually(lambda: checks.agree(command, ask_docker(command)[0]["Options"],
                                    service.volume_options()))


@event
def sync(world, rng):
    pick(rng, [service for service in world.services if service.page]).sync()


@event
def scale(world, rng):
    service = pick(rng, [s for s in complete(world, world.services) if not s.is_global])
    before = service.replicas
    while service.replicas == before:
        service.replicas = service.draw_replicas(rng)
    run(f"docker service scale --detach {service.name}={service.replicas}")


@event
def prune(world, rng):
    idle = pick(rng, [service for service in world.services if not service.is_global])
    world.allow_outage([idle])
    run(f"docker service scale --detach {idle.name}=0")
    eventually(lambda: require(not world.containers(idle), TASKS, f"{idle.name} still runs"))
    run("docker system prune --all --force")
    run(f"docker service scale --detach {idle.name}={idle.replicas}")


@event
def snapshot(world, rng):
    service, label = pick(rng, [s for s in world.services if s.writes]), f"s{next(serial)}"
    run(f"triton volume snapshot {service.volume} {label}")
    require(label in world.snapshot_times(service), TRUTH, f"snapshot {label} is not listed")


@event
def restore(world, rng):
    service, label = pick(rng, [s for s in world.services if s.writes]), f"s{next(serial)}"
    client = world.clients[service]
    world.allow_loss(service, time.time())
    run(f"triton volume snapshot {service.volume} {label}")
    taken = time.time()
    run("sleep 2")
    later = {write.argument for write in history.acknowledged(client) if write.began > taken}
    world.allow_outage([service], PAUSE_SECONDS)
    run(f"triton volume restore {service.volume} {label}")
    world.losses[-1].ended = time.time()
    kept = later & history.stored_rows(world, client)
    require(not kept, WRITES, f"the restore kept rows that are newer than its snapshot: {kept}")


@event
def move(world, rng):
    service = pick(rng, [s for s in world.services if s.volume])
    home = world.homes()[service]
    target = pick(rng, [node for node in world.active() if node is not home])
    if service.pinned:
        world.allow_outage([service], PAUSE_SECONDS)
    elif home in world.hosts(service):
        allow_gaps(world, [service])
    run(f"triton volume move {service.volume} {target}")
    checks.agree("triton volume list", str(world.homes()[service]), str(target))


# --- what an operator does ---

def start_download(world, rng, node):
    """Opens a slow request through the node's door, and returns the threads to wait for."""
    seconds = rng.choice([2, 2, 15])
    services = [s for s in world.services if s.door and not s.pinned and not s.has_gap()]
    if node.worker or node.drained:
        return []
    downloads = [world.clients[service].download(node, seconds) for service in services[:1]]
    time.sleep(0.5)
    return downloads


def end_drains(world, rng, but=None):
    """checks.settle() knows only the world's services, so an event calls this before it adds one."""
    for other in world.nodes:
        if other.drained and other is not but:
            activate(world, rng)
            checks.settle(world)


def drain_node(world, rng, node, move_data):
    end_drains(world, rng, but=node)
    allow_gaps(world, [s for s in world.services if not s.pinned and node in world.hosts(s)])
    residents = world.with_data_on(node)
    if move_data:
        world.allow_outage([service for service in residents if service.pinned], PAUSE_SECONDS)
    downloads = start_download(world, rng, node)
    result = attempt(f"operator node drain {node}{' --move-data' * move_data}")
    node.drained = True
    checks.drain_names_what_stays(world, node, move_data, result)
    for download in downloads:
        download.join()


@event
def drain(world, rng):
    drain_node(world, rng, pick_node(world, rng), move_data=False)


@event
def drain_with_data(world, rng):
    drain_node(world, rng, pick_node(world, rng), move_data=True)


@event
def activate(world, rng):
    node = pick(rng, [node for node in world.nodes if node.drained])
    run(f"operator node activate {node}")
    node.drained = False


def switch_off(node):
    run(f"shut_down {node.number}")
    node.down = True
    run(f"power_off {node.number}")


@event
def reboot(world, rng):
    node = pick_node(world, rng)
    world.avoid(node)
    for service in world.with_data_on(node):
        if service.kind == "local":
            world.allow_outage([service])  # it waits for the node
        elif service.pinned:
            world.allow_outage([service], PAUSE_SECONDS)
    allow_gaps(world, [service for service in world.services if node in world.hosts(service)])
    downloads = start_download(world, rng, node)
    switch_off(node)
    run(f"sleep {rng.choice([1, 30])}; switch_on {node.number}")
    node.down = False
    for download in downloads:
        download.join()


@event
def join(world, rng):
    if len(world.nodes) > 4:
        raise NotNow
    world.add_node(worker=rng.random() < 0.4)


@event
def remove(world, rng):
    node = pick_node(world, rng)
    if len([other for other in world.managers() if other is not node]) < 3:
        raise NotNow
    drain_node(world, rng, node, move_data=True)
    checks.settle(world)
    world.avoid(node)
    first = attempt(f"sleep 1; operator node remove {node}")
    if first.returncode:
        require("can still be undeleted" in first.stderr, TRUTH, f"{node} was not removed")
        run(f"operator node remove {node} --force")
    world.nodes.remove(node)
    switch_off(node)
    run(f"discard_machine {node.number}")


@event
def backup(world, rng):
    run("operator backup --data backups --key backup.key")
    run('laptop "$TRITON" backup verify backups --key backup.key')


@event
def rotation(world, rng):
    run("operator datacenter rotate")
    run(f"connect {world.via.number}")


def upgrade(world, rng):
    """This is not drawn. A run that begins on the last release begins with it."""
    for i, node in enumerate(rng.sample(world.nodes, len(world.nodes))):
        run(f"node_stop {node.number}; install_triton {node.number} new; start_triton {node.number}")
        checks.settle(world)
        if i == 1:
            edit(world, rng)
    run("open_door new")


# --- what goes wrong ---

@event
def crash(world, rng):
    service = pick(rng, world.services)
    container = pick(rng, world.containers(service))
    world.allow_outage([service])
    run(f"docker kill {container.id[:12]}")


def live_without(world, rng, node, residents):
    """Services that can do without the node must recover, and the others must say why not."""
    stranded = [s for s in residents if s.kind != "failover" or node.drained
                or not world.snapshot_times(s)]
    others = [service for service in world.services if service not in stranded]
    eventually(lambda: checks.all_work(world, others))
    for service in stranded:
        eventually(lambda: checks.runs_or_says_why(world, service))
    deploys, impatient = rng.random() < 0.4, rng.random() < 0.5
    if deploys and complete(world, others):
        service = pick(rng, complete(world, others))
        service.build()
        update(world, service)
    for service in stranded:
        if impatient and checks.follow_remedy(world, service):
            eventually(lambda: checks.all_work(world, [service]))
    for container in world.with_data_on(node, world.plain):
        if container.kind == "failover" and not node.drained:
            eventually(lambda: container.answers(world))
        elif (remedy := eventually(container.remedy)) and impatient:
            container.follow(world, remedy)


def lose_node(world, rng, fault, repair):
    node = pick_node(world, rng)
    world.avoid(node)
    residents = world.with_data_on(node)
    world.allow_failovers([node])
    world.allow_outage(world.services)
    node.down = True
    run(f"{fault} {node.number}")
    if rng.random() < 0.25:
        run(f"sleep {rng.randint(1, 12)}")
    else:
        eventually(lambda: checks.is_lost(node))
        live_without(world, rng, node, residents)
        alerts.wait_for("node", node)
    run(f"{repair} {node.number}")
    node.down = False


@event
def power_cut(world, rng):
    lose_node(world, rng, "cut_power", "switch_on")


@event
def partition(world, rng):
    lose_node(world, rng, "link_down", "link_up")


@event
def new_address(world, rng):
    node = pick_node(world, rng)
    world.avoid(node)
    world.allow_outage(world.services)
    node.address = f"10.77.0.{rng.randint(1, 24) * 10 + node.number}"
    number = node.number
    run(f"node_stop {number}; set_address {number} {node.address}; start_triton {number}")


def endure(rng, problem, node):
    """Lets a fault last for a while. One that outlasts the alert's wait must be alerted."""
    seconds = rng.randint(5, 15)
    alerts.allow()
    run(f"sleep {seconds}")
    if seconds >= alerts.AFTER_SECONDS:
        alerts.wait_for(problem, node)


@event
def wrong_clock(world, rng):
    node, offset = pick_node(world, rng), rng.choice([86400, 86400, 3600, -3600])
    run(f"clock_set {node.number} {offset} 1000")
    endure(rng, "clock", node)
    run(f"clock_set {node.number} 0 1000")


@event
def amid_deploy(world, rng):
    service = pick(rng, [service for service in world.services if not service.one_per_node])
    allow_gaps(world, [service])
    service.build()
    service.deploy()
    rng.choice([drain, drain_with_data, reboot, rotation, power_cut, partition])(world, rng)


@event
def full_disk(world, rng):
    node = pick_node(world, rng)
    world.allow_outage(world.with_data_on(node))
    run(f"fill_disk {node.number}")
    endure(rng, "disk", node)
    run(f"free_disk {node.number}")
