"""Prunes, a stack that is removed by mistake, and a node that is removed after its loss."""
import checks
import history
from events import NotNow, event, live_without, pick
from residents import IMAGE, Sleeper
from services import DEFAULT_SNAPSHOT, serial
from shell import TRUTH, WRITES, ask, ask_triton, eventually, require, run
from world import seconds_of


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


def plain_container_is_whole():
    files = ask("docker exec diary cat /named/file /anonymous/file").split()
    require(files == ["one", "two"], WRITES, f"the container diary came back with {files}")


def have_copies(world, users):
    lacking = {user.volume for user in users} - world.announced_copies().keys()
    require(not lacking, WRITES, f"the volumes {lacking} get no copy on another node")


def removal_keeps_its_word(node, announced):
    """`announced` is from before the node was lost. The plan may be better, but no worse."""
    plan = ask_triton(f"operator node remove {node} --dry-run")
    for volume in plan.get("deleted_volumes", []):
        require(volume["name"] not in announced, WRITES, f"there was a copy of {volume}")
    for volume in plan.get("saved_volumes", []):
        require(seconds_of(volume["copy_time"]) >= announced.get(volume["name"], 0), WRITES,
                f"a newer copy was announced for {volume}")
    before = set(ask("docker volume ls -q").split())
    eventually(lambda: run(f"operator node remove {node}"))
    gone = before - set(ask("docker volume ls -q").split())
    gone -= {volume["name"] for volume in plan.get("deleted_volumes", [])}
    require(not gone, WRITES, f"the removal has deleted {gone} unannounced")


@event
def lose_and_remove(world, rng):
    """The volumes that clients write to stay on the node. They have copies, so its removal needs no
    --force, and may cost only the writes since those."""
    node = pick(rng, list(world.homes(world.writers()).values()))
    if len(world.active()) < len(world.nodes) or len(set(world.managers()) - {node}) < 3:
        raise NotNow
    world.allow_outage(world.services)
    writers = world.with_data_on(node, world.writers())
    for volume in ask_triton("triton volume list"):
        if volume["name"] == Sleeper.volume:
            run(f"triton volume snapshot {Sleeper.volume} s{next(serial)}")
        elif volume["node"] == str(node) and volume["name"] not in [w.volume for w in writers]:
            run(f"triton volume move {volume['name']}")
    start_plain_container(node)
    eventually(lambda: have_copies(world, writers))
    run(f"operator datacenter set default-snapshot {DEFAULT_SNAPSHOT}")
    residents, announced = world.with_data_on(node), world.announced_copies()
    world.avoid(node)
    for writer in writers:
        world.allow_announced_loss(writer)
    node.down = True
    run(f"cut_power {node.number}")
    eventually(lambda: checks.is_lost(node))
    live_without(world, rng, node, residents)
    removal_keeps_its_word(node, announced)
    eventually(plain_container_is_whole)
    run("docker rm -fv diary; docker volume rm diary")
    world.nodes.remove(node)
    run(f"discard_machine {node.number}")
    world.add_node()
