"""A preview site gets its certificate from a CA of the test's own, and then another one."""
import shutil

import events
from events import NotNow, event, pick
from shell import TRUTH, ask, eventually, require, run

NAME = "preview.year.test"


def serial(node):
    return ask(f"on 9 openssl s_client -connect $(address_of {node.number}):443 -servername {NAME}"
               ' -CAfile "$C/issuer.crt" -verify_return_error </dev/null 2>/dev/null'
               " | openssl x509 -noout -serial 2>/dev/null || true").strip()


def all_have_a_new_one(doors, seen):
    serials = {serial(node) for node in doors}
    require(len(serials) == 1 and not serials & seen, TRUTH, f"the doors show {serials}")
    seen |= serials


@event
def certificate(world, rng):
    doors = [node for node in world.active() if node in world.managers()]
    if not shutil.which("pebble") or len(world.active()) < len(world.nodes):
        raise NotNow
    seen = {""}
    run(f"pebble_start $(address_of {pick(rng, doors).number})")
    run('operator door enable --acme https://10.77.0.9:14000/dir --acme-ca "$C/pebble.crt"')
    run("build_image localhost/preview:1 preview; docker network create preview")
    run(f"docker run -d --init --name preview --network preview -l triton.http.host={NAME}"
        " localhost/preview:1 sleep 999")
    eventually(lambda: all_have_a_new_one(doors, seen), 60)
    if rng.random() < 0.7:
        run(f"triton door renew {NAME}")
    else:
        events.rotation(world, rng)
    eventually(lambda: all_have_a_new_one(doors, seen), 60)
    run("docker rm -f preview; docker network rm preview; docker rmi localhost/preview:1")
    run("operator door enable --acme none; laptop_jobs_end")
