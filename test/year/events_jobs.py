"""Events of scheduled jobs and backups, and of a pipeline with `triton service`."""
import time
from datetime import datetime, timezone

import checks
from events import allow_gaps, complete, event, partition, pick, power_cut, reboot, wrong_clock
from services import serial
from shell import PLACE, TASKS, TRUTH, ask_docker, ask_triton, attempt, eventually, require, run

EVERY_SECONDS = 4


def runs_of(name):
    job = ask_docker(f"docker service inspect {name}")[0]["JobStatus"]
    return job["JobIteration"].get("Index", 0)


def succeeds_after(name, count):
    state = ask_triton(f"triton service list {name}")[0]["state"]
    require(runs_of(name) > count and state == "succeeded", TASKS,
            f"job {name} has no successful run after its {count}th: it is {state}")


@event
def scheduled_jobs(world, rng):
    """Through a fault, one job goes on at its rate, and one that is due in hours does not run."""
    often, nightly = f"often{next(serial)}", f"nightly{next(serial)}"
    service, began = pick(rng, world.services), time.time()
    hour = (datetime.now(timezone.utc).hour + 6) % 24
    for name, schedule in (often, f"@every {EVERY_SECONDS}s"), (nightly, f"0 {hour} * * *"):
        run(f"docker service create --quiet --no-resolve-image --name {name} "
            f"--mode replicated-job --label 'triton.schedule={schedule}' "
            f"--network {service.kind}_default {service.image} sleep 1")
    eventually(lambda: succeeds_after(often, 0))
    rng.choice([wrong_clock, wrong_clock, reboot, power_cut, partition])(world, rng)
    count = runs_of(often)
    require(count <= (time.time() - began) / EVERY_SECONDS + 1, TRUTH,
            f"job {often} has run {count} times in {time.time() - began:.0f} s")
    eventually(lambda: succeeds_after(often, count))
    checks.agree(f"docker service inspect {nightly}", runs_of(nightly), 0)
    run(f"docker service rm {often} {nightly}")


@event
def pipeline(world, rng):
    service = pick(rng, complete(world, world.services))
    service.build()
    if service.writes:
        run(f"triton volume snapshot {service.volume} s{next(serial)}")
    result = attempt(f"triton service run {service.name} --image {service.image} -- "
                     "sh -c 'cat /version /run/secrets/word; exit 7'")
    checks.agree("triton service run", (result.returncode, result.stdout.split()),
                 (7, f"{service.version} {service.secret}".split()))
    allow_gaps(world, [service])
    service.deploy()
    run(f"triton service wait {service.kind}")
    checks.runs(world, service)


def is_backed_up_since(moment):
    now = ask_triton("operator backup schedule")
    good = datetime.fromisoformat(now["last_good"]).timestamp() if "last_good" in now else 0
    require(good > moment and now["state"] == "succeeded", TASKS, f"no new backup: {now}")


@event
def scheduled_backup(world, rng):
    if not (PLACE / "backup.tar").exists():
        run('"$ROOT/packaging/backup" >"$C/backup.tar"; operator system add "$C/backup.tar"')
    began = time.time()
    run("operator backup schedule backups --key backup.key --every 24h --keep 2")
    if rng.random() < 0.5:
        wrong_clock(world, rng)
    eventually(lambda: is_backed_up_since(began), 60)
    run("operator backup schedule --off")
    run('laptop "$TRITON" backup verify backups --key backup.key')
