"""A service that sleeps beside another, under a path of its name."""
import checks
from events import drain, end_drains, event, pick, power_cut, reboot, wrong_clock
from services import serial
from shell import ask, ask_docker, eventually, run


def replicas_are(name, wanted):
    checks.agree("docker service ls",
                 [s["Replicas"] for s in ask_docker(f"docker service ls -f name={name}")], [wanted])


@event
def sleep_and_wake(world, rng):
    """It sleeps through a fault without an alert, and then a request wakes it at any door."""
    name = f"lazy{next(serial)}"
    service = pick(rng, [s for s in world.services if s.door])
    end_drains(world, rng)
    labels = {"http.host": service.host, "http.path": "/lazy", "http.strip": "true",
              "http.port": 8080, "http.allow": "10.77.0.0/24", "scale.min": 0, "scale.idle": "1s"}
    run(f"docker service create --detach --no-resolve-image --init --name {name} "
        + "".join(f"--label triton.{key}={value} " for key, value in labels.items())
        + f"--network {service.kind}_default {service.image} httpd -f -p 8080 -h /")
    version = str(service.version)
    eventually(lambda: replicas_are(name, "0/0"))
    rng.choice([drain, power_cut, reboot, wrong_clock])(world, rng)
    eventually(lambda: replicas_are(name, "0/0"))
    door = pick(rng, [node for node in world.managers() if not node.drained])
    checks.agree("a request to a sleeping service",
                 ask(f"laptop curl -sS --retry 5 --retry-connrefused --cacert door.crt "
                     f"--connect-to ::$(address_of {door.number}): "
                     f"https://{service.host}/lazy/version").strip(), version)
    run(f"docker service rm {name}")
