"""Data that goes back in time, moves, or is lost."""
import os
import shutil

import operations
from actions import (DEPLOY, container_writes, deploy, deploy_anew, deploy_attempt, own_volume,
                     require_outcome, restore, restore_words, rollback, snapshot,
                     snapshot_and_move_on)
from application import DATABASE, QUICK, Folder
from cluster import AS_OPERATOR, CLUSTER, harness
from events import event
from findings import Finding, check, check_has, check_is, eventually, log, part, record
from invariants import check_whole
from people import ci, owner
from world import SEED, TOP, projects, shown

REFUSAL_SECONDS = 20  # for one that comes at once
STATELESS = """services:
  web:
    image: bb:1
    command: sleep 1000
    stop_signal: SIGKILL
    environment: [VERSION]
    depends_on: [db]
    deploy: {placement: {constraints: [node.hostname != n3]}, %s}
""" % QUICK


def backup_take():
    def schedule(*words):
        return ("backup", "schedule", *words, *AS_OPERATOR)

    dest, before = os.path.join(CLUSTER, "dest"), owner.json(*schedule()).get("last_good")
    if os.listdir(dest):
        owner.triton(*schedule("--now"))
    else:
        owner.triton(*schedule(dest, "--key", os.path.join(CLUSTER, "key")))
    eventually(lambda: owner.json(*schedule()), "a new backup",
               lambda status: status.get("last_good") != before, 180)


@event(1, alone=True)
def backup_is_restored(project):
    """It comes first among all events, since a backup also stores each snapshot."""
    own_volume(project)
    before = project.remember()
    backup_take()
    for other in projects:
        container_writes(other)
    deploy_anew(project)
    restore(project, before, "--backup")


@event(2, alone=True)
def volume_is_restored(project):
    """Both times the data lacks the last migration."""
    volume, label = own_volume(project), project.word()
    owner.triton("volume", "snapshot", volume, label)
    before = project.remember()
    for other in projects:
        container_writes(other)
    deploy_anew(project)
    after = project.remember()
    with part("after `volume restore`"):
        owner.triton("volume", "restore", volume, label)
        project.recall_data(before)
        check_whole(project, "the restored files")
    deploy_anew(project)
    with part("after `volume undelete`"):
        owner.triton("volume", "undelete", volume, "--replace")
        project.recall_data(after)
        check_whole(project, "the undeleted files")


@event(2, alone=True)
def project_is_restored(project):
    label, before = snapshot_and_move_on(project, writers=projects)
    after = project.remember()
    undo = restore(project, before, label)
    operations.check_operation(project.name, kind="restore", phase="done")
    if project.draw.random() < 0.5:
        restore(project, after, undo)


@event(1)
def only_the_data_is_restored(project):
    label, before = snapshot_and_move_on(project)
    owner.triton(*restore_words(project, label, "--to", str(shown(project.name)["release"])))
    project.recall_data(before)


@event(1)
def containers_are_left_behind(project):
    label, before = snapshot_and_move_on(project)
    run = ("compose", "--project-directory", project.folder.path, "run", "--no-deps", "-T", "web",
           "sh", "-c", ":")
    check_has(ci.docker_attempt(*run).stderr, "triton service run", "CI's `docker compose run`")
    owner.docker(*run)
    other = owner.docker("create", "-v", f"{own_volume(project)}:/v", "bb:1", "true").strip()
    owner.start(*restore_words(project, label)).check_refused()
    owner.docker("rm", other)
    restore(project, before, label)
    project_is_removed_and_comes_back(project)
    check_is(owner.docker("ps", "-aqf", f"name=^{project.name}-web-run-"), "",
             "the one-off containers after a removal")


@event(1)
def project_is_removed_and_comes_back(project):
    volume = own_volume(project)
    deploy(project, "--pull")
    owner.triton("project", "remove", project.name, "--yes")
    owner.triton("volume", "undelete", volume)
    project.pages.clear()
    deploy(project, *project.host_flag)
    project.page_before = None


@event(2)
def volumes_move(project):
    """The database's volume stays with the project, so each later event must keep them together."""
    own_volume(project)
    with project.changed_file((QUICK + "}\n", QUICK + "}\n" + DATABASE)):
        deploy(project)
        check_is(len(project.homes()), 1, "its nodes after it has got a new volume")
        owner.triton("volume", "move", f"{project.name}_rows")
        check_is(len(project.homes()), 1, "its nodes after a move")
        owner.triton("volume", "move", f"{project.name}_rows", "--alone")
        eventually(lambda: owner.attempt("status", *AS_OPERATOR).stdout, "the advice to gather",
                   lambda status: f"triton volume gather {project.name} " in status)
        owner.triton("volume", "gather", project.name)
    deploy(project)


def database_deploy(project):
    """Returns the folder of a new project whose only volume is on node 3, unlike its server."""
    folder = Folder(os.path.join(TOP, f"{project.name}-{project.word()}"))
    folder.write("compose.yaml", STATELESS + DATABASE.replace(
        "deploy: {", "deploy: {placement: {constraints: [node.hostname == n3]}, "))
    require_outcome(deploy_attempt(owner, folder, VERSION="1"), "deployed")
    return folder


def check_refused_for_node_3(folder):
    name = os.path.basename(folder.path)
    number = operations.number_of(name)
    client = owner.start(*DEPLOY, cwd=folder.path, VERSION="2")
    try:
        client.wait(REFUSAL_SECONDS).check_refused("n3")
    except Finding as finding:  # the event can go on
        record(str(finding))
        client.kill()
    check_is(operations.number_of(name), number, f"the last operation of {name} after a refusal")


@event(1, alone=True)
def node_is_lost(project):
    """The data comes back from before the last migration."""
    volume, database = own_volume(project), database_deploy(project)
    owner.triton("project", "failover", project.name, "off", "--yes")
    if project.volume()["node"] != "n3":
        owner.triton("volume", "move", volume, "n3")
    label, before = snapshot_and_move_on(project)
    harness("link_down", 3)
    try:
        harness("until_ok", 20, "another_leads", 3)
        eventually(lambda: owner.attempt("volume", "list").status or project.volume()["state"],
                   f"{volume} to be unreachable", lambda state: state == "unreachable")
        check_refused_for_node_3(database)
        project.version_add()
        check_refused_for_node_3(project.folder)
        if SEED % 2:
            for it in shown(project.name)["volumes"]:
                owner.triton("volume", "restore", it["name"], label, "--if-down")
            project.recall_data(before)
            check_whole(project, "after the restore on another node")
        else:
            restore(project, before, label)
    finally:
        harness("link_up", 3)
        harness("until_ok", 30, "none_is_lost")
    owner.triton("project", "remove", os.path.basename(database.path), "--yes")


@event(1, alone=True)
def disk_is_full(project):
    own_volume(project)
    project.inside("dd if=/dev/urandom of=/data/ballast bs=1M count=40")
    label, before = snapshot_and_move_on(project)
    disk = os.path.join(CLUSTER, project.volume()["node"][1:], "data")
    with open(os.path.join(disk, "filler"), "w") as filler:
        os.remove(filler.name)
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - (20 << 20))
        done = owner.attempt(*restore_words(project, label))
        copy = deploy_attempt(owner, project.folder, "-p", f"full{SEED}", "--from",
                              f"{project.name}@{label}")
    log(f"the restore: {done.stderr.strip()}; the copy: {copy.get('error')}")
    if done.status == 0:  # the node has given up removed volumes for room
        project.recall(before)
    else:
        check("nothing" in done.stderr, f"expected to hear that nothing has changed from {done}")
    check_whole(project, "after a restore onto a full disk")
    owner.attempt("project", "remove", f"full{SEED}", "--yes")
    eventually(lambda: owner.docker_attempt("run", "--rm", "-v", f"/deploy/{project.name}:/v",
                                            "bb:1", "true"),
               "room for a container", lambda run: run.returncode == 0)
    restore(project, before, label)
    project.inside("rm /data/ballast")


@event(1)
def service_is_scaled_to_zero(project):
    """Neither the snapshot nor the deploy may take that for a release."""
    own_volume(project)
    owner.docker("service", "scale", "-d", f"{project.name}_web=0")
    eventually(lambda: [s for s in shown(project.name)["services"] if s["alive"]], "no task",
               lambda alive: not alive)
    label, before = snapshot(project)
    deploy_anew(project)
    with part("after the rollback"):
        rollback(project, owner)
    with part("after the restore"):
        restore(project, before, label)
