"""The end of each run: all machines are lost, and new ones take over from the last backup."""
import json

import checks
import history
from residents import IMAGE
from shell import TRUTH, ask, ask_triton, attempt, eventually, require, run, say
from world import Node


def back_up():
    run(f"docker volume create -o snapshot=1h kept; docker run --rm -v kept:/d {IMAGE} sh -c :")
    run("triton volume snapshot kept one")
    run("operator backup --data backups --key backup.key")


def restored_snapshots_have_two_copies():
    lines = ask("operator state dump --json obj/entry/ann/").split("\n")[:-1]
    copies = {record["value"].get("copies") for record in map(json.loads, lines)
              if "/restored-" in record["key"]}
    checks.agree("triton state dump", copies, {2})


def restore(world):
    say("== all machines are lost")
    for node in world.nodes:
        run(f"power_off {node.number}; discard_machine {node.number}")
    run("new_machine 1 new; restore_machine 1; boot_first 1")
    world.via = Node(1, "10.77.0.1")
    world.nodes = [world.via]
    for _ in range(2):
        world.add_node()
    old = next(n["name"] for n in ask_triton("operator status")["nodes"] if not n.get("server"))
    early = attempt(f"operator node remove {old}")
    require(early.returncode and "not restored yet" in early.stderr, TRUTH,
            f"an old node can be removed before its data is back: {early.stdout}{early.stderr}")
    run("operator restore --data backups --key backup.key")
    restored_snapshots_have_two_copies()
    run("connect 1")
    eventually(lambda: checks.all_work(world, world.services), 60)
    for container in world.plain:
        eventually(lambda: container.answers(world), 60)
    for client in world.all_clients():
        history.check_writes(world, client)
    world.residents.check()
    world.residents.job_runs_again()
