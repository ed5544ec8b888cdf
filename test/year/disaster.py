"""The end of each run: all machines are lost, and new ones take over from the last backup."""
import checks
import history
from shell import TRUTH, ask_triton, attempt, eventually, require, run, say
from world import Node


def back_up():
    run("operator backup --data backups --key backup.key")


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
    run("connect 1")
    eventually(lambda: checks.all_work(world, world.services), 60)
    for client in world.clients.values():
        history.check_writes(world, client)
    world.residents.check()
    world.residents.job_runs_again()
