"""Prunes, a stack that is removed by mistake, and a node that is removed after its loss."""
import checks
import history
from events import NotNow, event, live_without, pick
from services import serial
from shell import TRUTH, ask, ask_triton, eventually, require, run

FAILING_OVER = ["failover_data", "quiet_rows"]


@event
def prune_volumes(world, rng):
    run("docker system prune --all --volumes --force; docker volume prune --all --force")


def containers_of(service):
    return ask(f"docker ps -aq -f label=com.docker.stack.namespace={service.kind}").split()


@event
def mistaken_removal(world, rng):
    """The visitors stay away meanwhile, since the door forgets the name with the stack."""
    service = pick(rng, [s for s in world.services if s.writes])
    before = world.clients[service]
    before.stop()
    history.check_requests(world, before)
    run(f"docker stack rm {service.kind}")
    eventually(lambda: checks.agree("docker ps -a", containers_of(service), []))
    run("docker system prune --force; docker volume prune --all --force")
    removed = [volume["name"] for volume in ask_triton("triton volume list --removed")]
    require(service.volume in removed, TRUTH, f"{service.volume} is not among {removed}")
    former = world.snapshot_times(service)
    run(f"triton volume undelete {service.volume}")
    service.deploy()
    world.clients[service] = before.successor()
    eventually(lambda: checks.all_work(world, [service]))
    world.clients[service].start()
    if service in world.schedules:
        world.schedules[service] = history.Schedule(service, former)


@event
def lose_and_remove(world, rng):
    """Only volumes that fail over stay on the node, so its removal needs no --force."""
    homes = {volume["name"]: volume["node"] for volume in ask_triton("triton volume list")}
    node = world.named(homes[pick(rng, [name for name in FAILING_OVER if name in homes])])
    if len(world.active()) < len(world.nodes) or len(set(world.managers()) - {node}) < 3:
        raise NotNow
    world.allow_outage(world.services)
    for name, home in homes.items():
        if name in FAILING_OVER:
            run(f"triton volume snapshot {name} s{next(serial)}")
        elif home == str(node):
            run(f"triton volume move {name}")
    residents = world.with_data_on(node)
    world.avoid(node)
    for service in residents:
        checks.allow_return_to_snapshot(world, service)
    node.down = True
    run(f"cut_power {node.number}")
    eventually(lambda: checks.is_lost(node))
    live_without(world, rng, node, residents)
    eventually(lambda: run(f"operator node remove {node}"))
    world.nodes.remove(node)
    run(f"discard_machine {node.number}")
    world.add_node()
