"""The failover switch, and servers that die or are cut off while it is on."""
import random

import operations
from actions import (deploy, deploy_held, deployed, own_volume, restore_words,
                     snapshot_and_move_on)
from cluster import harness
from events import event
from findings import check, check_has, check_is, eventually, log, part
from invariants import await_end, await_site, check_whole
from people import ci, owner
from world import SEED, shown

draw = random.Random(SEED)


def switch(project, word):
    own_volume(project)
    owner.triton("project", "failover", project.name, word, "--yes")
    check_is(shown(project.name)["failover"], word == "on", f"the failover of {project.name}")


def standby_await(project):
    """Afterwards a failover loses nothing that the model has."""
    label = project.word()
    owner.triton("volume", "snapshot", project.volume()["name"], label)
    eventually(project.volume, "a standby that is up to date",
               lambda it: it.get("copies") == "up to date")


@event(1)
def failover_is_turned_on(project):
    """It stays on for the events that follow."""
    own_volume(project)
    ci.start("project", "failover", project.name, "off" if shown(project.name)["failover"] else "on",
             "--yes").check_refused()
    switch(project, "on")


def node_goes(project, goes, returns, meanwhile):
    """A role of the standby's node dies in the failover. The old copy must have no writer by the
    time that the new one has."""
    harness(goes, 3)
    try:
        harness("failover_disturb", draw.choice(("node", "state", "blob", "peer")),
                f"{draw.random() / 2:.2f}")
        eventually(lambda: owner.attempt("volume", "list").status or project.volume()["node"],
                   "a failover", lambda node: node in ("n1", "n2"))
        harness("none_has_variable", 3, f"SECRET={project.secret}")
        meanwhile()
    finally:
        harness(returns, 3)
        harness("until_ok", 30, "none_is_lost")


def cut_off_while_idle(project):
    node_goes(project, "link_down", "link_up", lambda: await_site(project))


def dies_in_a_migration(project):
    """The new code must not start before its migration. The old one may, as it may keep running."""
    project.version_add()
    with deploy_held(project, "migrate") as operation:
        def end():
            operation.gate.open()
            phase = await_end(project.name)["operation"]["phase"]
            log(f"the deploy has ended as {phase}")
            check(phase != "failed", f"expected a site that runs, saw {shown(project.name)}")
            await_site(project)
            if phase == "done":
                deployed(project, project.folder, {"deleted": set(), "snapshots": []})
        node_goes(project, "power_off", "power_on", end)
    project.version_add()


def dies_in_a_restore(project):
    """Its services are stopping, so the restore can only go back."""
    label, _ = snapshot_and_move_on(project)
    standby_await(project)
    with operations.held(project.name, "restore", owner, restore_words(project, label),
                         project.seen["page"], "stop") as operation:
        node_goes(project, "power_off", "power_on", lambda: operation.finish("gone-back"))
    ended = shown(project.name)["operation"]
    check_has(ended["error"], "node n3 is lost", "the error of the restore")
    check_is(ended.get("snapshots") or [], [], "snapshots that a doomed restore has waited for")


def dies_after_a_switch(project):
    """The code has gone back and the files have not, so the failover must complete the restore."""
    label, before = snapshot_and_move_on(project)
    standby_await(project)
    with operations.held(project.name, "restore", owner,
                         restore_words(project, label, "--no-snapshot"), project.seen["page"],
                         "stop") as operation:
        harness("transfers_freeze", 3)
        try:
            operation.gate.open()
            operation.await_phase("installing", operation.client)
        finally:
            node_goes(project, "power_off", "power_on", operation.finish)
    project.recall(before)


def fail_over(project, moment):
    deploy(project)
    if project.volume()["node"] != "n3":
        owner.triton("volume", "move", own_volume(project), "n3")
    switch(project, "on")
    standby_await(project)
    with part(moment.__name__):
        moment(project)
        check_whole(project, "after the failover")
    switch(project, "off")


@event(2, alone=True)
def server_fails_over(project):
    moments = (cut_off_while_idle, dies_in_a_migration, dies_in_a_restore)
    fail_over(project, moments[SEED % len(moments)])


@event(1, alone=True)
def server_dies_in_a_restore_that_has_switched(project):
    fail_over(project, dies_after_a_switch)
