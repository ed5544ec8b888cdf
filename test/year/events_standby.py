"""The standby of a volume with failover=snapshot."""
import alerts
import checks
from events import NotNow, drain_node, event, live_without, pick
from shell import TRUTH, ask_triton, eventually, require, run


def current_standby(world, service):
    """The node that `triton volume list` calls up to date. It must have the files."""
    listed = next(v for v in ask_triton("triton volume list") if v["name"] == service.volume)
    require(listed.get("copies") == "up to date", TRUTH,
            f"{service.volume} has no current standby: {listed}")
    node = world.named(listed["standby"])
    require(node in world.active() and listed["standby"] != listed["node"], TRUTH,
            f"{node} cannot be the standby of {service.volume}: {listed}")
    require(any(node.data.glob(f"fs/moves/*/volumes/{service.volume}/_data/rows")), TRUTH,
            f"the standby {node} lacks the files of {service.volume}")
    return node


def pick_service(world, rng):
    service = pick(rng, [s for s in world.services if s.kind == "failover"])
    if len(world.active()) < 3 or world.homes()[service].drained:
        raise NotNow
    return service


@event
def drain_standby(world, rng):
    service = pick_service(world, rng)
    node = eventually(lambda: current_standby(world, service))
    if any(other.drained for other in world.nodes):
        raise NotNow
    drain_node(world, rng, node, move_data=False)
    eventually(lambda: current_standby(world, service))


@event
def fail_over_to_standby(world, rng):
    """The checks that follow compare the rows on the new home with what was written."""
    service = pick_service(world, rng)
    standby = eventually(lambda: current_standby(world, service))
    home = world.homes()[service]
    world.avoid(home)
    residents = world.with_data_on(home)
    world.allow_failovers([home])
    world.allow_outage(world.services)
    home.down = True
    run(f"cut_power {home.number}")
    eventually(lambda: checks.is_lost(home))
    live_without(world, rng, home, residents)
    checks.agree("triton volume list", str(world.homes()[service]), str(standby))
    alerts.wait_for("lost-writes", service.volume)
    run(f"switch_on {home.number}")
    home.down = False
    eventually(lambda: current_standby(world, service))
