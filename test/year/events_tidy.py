"""Nodes make room on their disks, and services spread to a node that is back."""
from collections import Counter

import alerts
import checks
import events
from events import NotNow, event, pick, pick_node
from shell import TASKS, TRUTH, ask, eventually, require, run


def holders(image):
    return ask(f"operator state dump --json H/ | grep -c ann/{image} || true").strip()


def has_copies(image, count):
    ask("kill -USR1 $(cat \"$RUN\"/*/roles | awk '$1 == \"node\" && $2 { print $2 }') || true")
    require(holders(image) == str(count), TRUTH, f"{image} has {holders(image)} copies, not {count}")


@event
def short_disk(world, rng):
    """All disks run short at once, and every node has a copy of an image that nothing uses."""
    nodes = world.active()
    if len(nodes) < 3:
        raise NotNow
    image = run(f"build_image localhost/unused:1 unused{rng.randrange(10**6)}").strip()
    for node in nodes:
        run(f"docker run --rm --net none -e constraint:node=={node} localhost/unused:1 sleep 0")
    eventually(lambda: has_copies(image, len(nodes)))
    alerts.allow()
    run("; ".join(f"fallocate -l 112G '{node.data}/ballast'" for node in nodes))
    eventually(lambda: has_copies(image, 2))
    run(f"docker run --rm --net none -e constraint:node=={pick(rng, nodes)} localhost/unused:1 sleep 0")
    run("; ".join(f"free_disk {node.number}" for node in nodes))
    run("docker rmi localhost/unused:1")


def is_even(world, service):
    counts = Counter(world.hosts(service))
    spread = [counts[node] for node in world.active()]
    require(max(spread) - min(spread) <= 1, TASKS, f"{service.name} stays crowded: {spread}")


@event
def rebalance(world, rng):
    free = [s for s in world.services if not s.pinned and not s.is_global]
    if not free or len(world.active()) < len(world.nodes):
        raise NotNow
    service, node = pick(rng, free), pick_node(world, rng)
    events.drain_node(world, rng, node, move_data=False)
    if not service.one_per_node:
        service.replicas = len(world.nodes)
        run(f"docker service scale --detach {service.name}={service.replicas}")
    checks.settle(world)
    pinned = {s: set(world.containers(s)) for s in world.services if s.pinned and not s.is_global}
    events.activate(world, rng)
    eventually(lambda: is_even(world, service), 60)
    for other, before in pinned.items():
        require(before <= set(world.containers(other)), TASKS, f"{other.name} has left its data")
