"""Events with what stack files from Swarm rely on."""
import json

from events import NotNow, complete, event, pick, update
from shell import LAPTOP, TASKS, ask, ask_docker, ask_triton, eventually, require, run


@event
def deploy_unchanged(world, rng):
    """The same file again leaves the tasks alone, and the spec to which a rollback returns."""
    service = pick(rng, complete(world, world.services))
    update(world, service)  # other events may have changed the service with flags

    def seen():
        found, = ask_docker(f"docker service inspect {service.name}")
        # Version.Index rises with every update, as in Swarm.
        return (found["Spec"], found.get("PreviousSpec"),
                sorted(container.id for container in world.containers(service)))

    before = seen()
    service.deploy()
    require(seen() == before, TASKS, f"an unchanged file has changed {service.name}")


@event
def swarm_stack(world, rng):
    """Two services share a host port and are spread by a label; each task renders a template."""
    if len(world.active()) < 2 or ask_triton("operator status")["records"] < 10:
        raise NotNow
    service = {"image": pick(rng, world.services).image, "command": ["sleep", "1000"],
               "stop_grace_period": "0s", "configs": ["slot"],
               "ports": [{"mode": "host", "published": 9100, "target": 80, "protocol": "udp"}],
               "deploy": {"placement": {"preferences": [{"spread": "node.labels.rack"}]}}}
    (LAPTOP / "slot").write_text("{{.Service.Name}} {{.Node.Hostname}}")
    (LAPTOP / "pair.yaml").write_text(json.dumps({
        "version": "3.8", "services": {"a": service, "b": service},
        "configs": {"slot": {"file": "slot", "template_driver": "golang"}}}))
    run("docker stack deploy --detach --resolve-image never -c pair.yaml pair")

    def apart():
        tasks = ask("docker ps -q -f label=com.docker.stack.namespace=pair").split()
        words = [word for task in tasks for word in ask(f"docker exec {task} cat /slot").split()]
        require(len(set(words)) == 4, TASKS, f"pair_a and pair_b should be apart: {words}")

    eventually(apart)
    run("docker stack rm pair")
