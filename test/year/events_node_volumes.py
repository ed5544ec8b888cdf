"""Events of volumes with scope=node."""
import checks
from events import event, pick
from services import serial
from shell import TASKS, ask, ask_docker, eventually, require, run


def marks_by_node(name):
    tasks = ask_docker(f"docker ps --filter label=com.docker.swarm.service.name={name}")
    return sorted(ask(f"docker exec {task['ID']} cat /state/marks").split() for task in tasks)


@event
def agent_on_each_node(world, rng):
    """Each start of a task adds its node's name to a file, so no file may have another's."""
    name, image = f"agent{next(serial)}", pick(rng, world.services).image
    nodes = sorted(str(node) for node in world.active())
    run(f"docker service create --quiet --no-resolve-image --name {name} --mode global --init "
        f"--update-monitor 100ms --update-parallelism 0 --env 'NODE={{{{.Node.Hostname}}}}' "
        f"--mount src={name},dst=/state,volume-opt=scope=node {image} "
        "sh -c 'echo $NODE >>/state/marks; exec sleep 1000'")
    run(f"docker service update --quiet --force --no-resolve-image {name}")
    eventually(lambda: checks.agree(f"cat /state/marks in {name}", marks_by_node(name),
                                    [[node, node] for node in nodes]))
    run(f"docker service rm {name}")
    eventually(lambda: run(f"docker volume rm {name}"))
    require(name not in ask("triton volume list"), TASKS, f"a node keeps its volume {name}")
