"""A container moves in from a Docker host while the services run (docs/setup/moving.md)."""
import checks
from events import event
from services import serial
from shell import ask, eventually, run

HOST = 8


@event
def import_container(world, rng):
    """Its last write, at the stop signal, must arrive."""
    name = f"guest{next(serial)}"
    script = 'trap "echo stopped >>/data/runs; exit" TERM; echo started >>/data/runs; sleep 1000 & wait'
    run(f"dockerd_start {HOST} old-host")
    try:
        run(f"OLD={HOST} old network create {name}")
        run(f"OLD={HOST} old run -d --name {name} --network {name} -m 100m -v {name}:/data "
            f"busybox:1 sh -c '{script}'")
        run(f"triton import $RUN/old{HOST}.sock --yes")
    finally:
        run(f"dockerd_stop {HOST}")
    checks.agree(f"cat /data/runs in {name}", ask(f"docker exec {name} cat /data/runs").split(),
                 ["started", "stopped", "started"])
    run(f"docker rm -f {name}")
    eventually(lambda: run(f"docker volume rm {name}"))
    run(f"docker network rm {name}")
    run("docker rmi busybox:1")
