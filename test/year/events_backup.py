"""Events that get a volume back from a backup."""
import time

import history
from events import PAUSE_SECONDS, event, pick
from services import serial
from shell import WRITES, ask, require, run

BACKUP = "operator backup --data backups --key backup.key --keep 2"
RESTORE = "operator restore --data backups --key backup.key --volume ann/"


def back_up(world, service):
    """Returns the rows that the backup must have, and those that it must not."""
    client = world.clients[service]
    earlier = {write.argument for write in history.acknowledged(client)}
    earlier &= history.stored_rows(world, client)
    run(BACKUP)
    ended = time.time()
    run("sleep 1")
    return earlier, {w.argument for w in history.acknowledged(client) if w.began > ended}


def compare(rows, earlier, later):
    require(earlier <= rows, WRITES, f"the backup lacks rows: {earlier - rows}")
    require(not later & rows, WRITES, f"rows that are newer than the backup: {later & rows}")


@event
def copy_from_backup(world, rng):
    service, copy = pick(rng, [s for s in world.services if s.writes]), f"copy{next(serial)}"
    earlier, later = back_up(world, service)
    run(f"{RESTORE}{service.volume} --to {copy}")
    rows = ask(f"docker run --rm --network none -v {copy}:/copy {service.image} cat /copy/rows")
    compare(set(rows.split()), earlier, later)
    run(f"docker volume rm {copy}")


@event
def restore_from_backup(world, rng):
    service = pick(rng, [s for s in world.services if s.writes])
    world.allow_loss(service, time.time())
    earlier, later = back_up(world, service)
    world.allow_outage([service], PAUSE_SECONDS)
    run(f"{RESTORE}{service.volume} --force")
    world.losses[-1].ended = time.time()
    compare(history.stored_rows(world, world.clients[service]), earlier, later)
