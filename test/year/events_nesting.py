"""A CI runner with the grant nesting lives through a fault."""
from events import NotNow, drain, end_drains, event, partition, pick, power_cut, reboot
from services import serial
from shell import TASKS, ask_triton, attempt, eventually, require, run


def has_mounted(name):
    task = f"$(docker service ps -q -f desired-state=running {name})"
    container = f"$(docker inspect -f '{{{{.Status.ContainerStatus.ContainerID}}}}' {task})"
    mounts = attempt(f"docker exec {container} cat /proc/mounts").stdout
    require("scratch /tmp tmpfs" in mounts, TASKS, f"{name} has no task that has mounted")


@event
def nested_runner(world, rng):
    if ask_triton("operator status")["records"] < 11:
        raise NotNow
    name, service = f"runner{next(serial)}", pick(rng, world.services)
    end_drains(world, rng)
    run("operator account allow ann nesting")
    run(f"docker service create --quiet --no-resolve-image --name {name} --init --cap-add ALL "
        f"--network {service.kind}_default {service.image} "
        "sh -c 'busybox mount -t tmpfs scratch /tmp && exec sleep 100000'")
    eventually(lambda: has_mounted(name))
    try:
        rng.choice([drain, reboot, power_cut, partition])(world, rng)
        eventually(lambda: has_mounted(name), 60)
    finally:
        run(f"docker service rm {name}")
