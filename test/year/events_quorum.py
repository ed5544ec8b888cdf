"""So many managers fail at once that there is no quorum."""
from events import event
from shell import TRUTH, attempt, eventually, require, run

COMMANDS = ["triton status", "triton volume list", "triton door status", "triton bill",
            "docker ps", "docker service ls"]


def names_the_cause(command):
    result = attempt(command)
    said = result.stdout + result.stderr
    require(result.returncode and "majority" in said, TRUTH,
            f"there is no quorum, but `{command}` says: {said}")


@event
def lose_quorum(world, rng):
    """Only the node that commands talk to stays. An ordinary account must be told the cause."""
    others = [node for node in world.managers() if node is not world.via]
    world.allow_failovers(world.nodes)
    world.allow_outage(world.services)
    faults = [rng.choice([("cut_power", "switch_on"), ("link_down", "link_up")]) for _ in others]
    for node, (fault, _) in zip(others, faults):
        world.avoid(node)
        node.down = True
        run(f"{fault} {node.number}")
    for command in [COMMANDS[0], rng.choice(COMMANDS[1:])]:
        eventually(lambda command=command: names_the_cause(command))
    for node, (_, repair) in rng.sample(list(zip(others, faults)), len(others)):
        run(f"{repair} {node.number}")
        node.down = False
    eventually(lambda: run("docker ps -q"))
