"""Prunes, a stack that is removed by mistake, and a node that is removed after its loss."""
import checks
import history
from events import NotNow, event, live_without, pick
from residents import IMAGE
from services import serial
from shell import TRUTH, WRITES, ask, ask_triton, eventually, require, run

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


def start_plain_container(node):
    """It has a named and an anonymous volume, and no option. Both get a default snapshot."""
    def copies():
        return [v["newest_copy"] for v in ask_triton("triton volume list") if v["name"] in names]

    run(f"docker run -d --name diary -e constraint:node=={node} -v diary:/named -v /anonymous "
        f"{IMAGE} sleep 10000")
    run("docker exec diary sh -c 'echo one >/named/file; echo two >/anonymous/file'")
    names = ask("docker inspect -f '{{range .Mounts}}{{.Name}} {{end}}' diary").split()
    run("operator datacenter set default-snapshot 1s")
    eventually(lambda: checks.agree("triton volume list", copies(), ["snapshot"] * 2))
    run("operator datacenter set default-snapshot 5m")


def plain_container_is_whole():
    files = ask("docker exec diary cat /named/file /anonymous/file").split()
    require(files == ["one", "two"], WRITES, f"the container diary came back with {files}")


@event
def lose_and_remove(world, rng):
    """Only volumes that fail over or have a copy stay on the node, so its removal needs no --force."""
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
    start_plain_container(node)
    residents = world.with_data_on(node)
    world.avoid(node)
    for service in residents:
        checks.allow_return_to_snapshot(world, service)
    node.down = True
    run(f"cut_power {node.number}")
    eventually(lambda: checks.is_lost(node))
    live_without(world, rng, node, residents)
    announced = ask_triton(f"operator node remove {node} --dry-run").get("deleted_volumes", [])
    before = set(ask("docker volume ls -q").split())
    eventually(lambda: run(f"operator node remove {node}"))
    gone = before - set(ask("docker volume ls -q").split()) - {v["name"] for v in announced}
    require(not gone, WRITES, f"the removal has deleted {gone} unannounced")
    eventually(plain_container_is_whole)
    run("docker rm -fv diary; docker volume rm diary")
    world.nodes.remove(node)
    run(f"discard_machine {node.number}")
    world.add_node()
