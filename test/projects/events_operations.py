"""Operations whose client, leader or driver fails, that are cancelled, or that meet others."""
import os
import pty
import time

import gates
import operations
from actions import (DEPLOY, catch_up, deploy_anew, deploy_held, deployed, deployed_unattended,
                     own_volume, prepare, require_outcome, restore, restore_words, result_of,
                     rollback_words, rolled_back, snapshot, snapshot_and_move_on)
from cluster import alerts, harness, visit
from events import event
from findings import check, check_has, check_is, eventually, log, part, require
from invariants import await_end, await_site, check_whole, state_of
from operations import HAND_OVER
from people import ci, laptops, owner
from world import files_of, shown

WAITERS_MAX = 8


def cancel(project):
    return owner.start("project", "cancel", project.name)


# --- the client dies ---

@event(1)
def client_dies_before_the_hand_over(project):
    """It has shown its plan, and asks."""
    page, _ = prepare(project, "breaks")
    number, (terminal, its_end) = operations.number_of(project.name), pty.openpty()
    os.set_blocking(terminal, False)
    with open(terminal, "rb", buffering=0) as screen, open(its_end) as keyboard:
        client = owner.start("deploy", cwd=project.folder.path,
                             popen={"launcher": ("setsid", "--ctty"), "stdin": keyboard})
        asked = []
        client.until(lambda: asked.append(screen.read(4096) or b"") or b"[y/N]" in b"".join(asked),
                     "its question")
        client.kill()
    check("\nOperation " not in client.said, f"expected no hand-over by {client}")
    check_is(operations.number_of(project.name), number, "the last operation")
    check_is(gates.arrivals[page, "migrate"], 0, "runs of its migration")


@event(3)
def deploy_is_interrupted(project):
    """The old code does not fit the new schema, so only the end of the deploy mends the site."""
    for at in HAND_OVER, "migrate", "start", "answer":
        with part(f"killed at '{at}'"):
            page, plan = prepare(project, "breaks")
            operations.interrupt(project.name, "deploy", owner, DEPLOY, page, at,
                                 cwd=project.folder.path)
            deployed_unattended(project, plan)


@event(1)
def erring_deploy_is_interrupted(project):
    page, _ = prepare(project, "errs")
    told = len(alerts())
    operations.interrupt(project.name, "deploy", owner, DEPLOY, page, "start", end="gone-back",
                         cwd=project.folder.path)
    project.version_add()
    check_whole(project, "after it has gone back")
    if operations.EXIST:
        check(shown(project.name)["operation"].get("error"), "expected the operation's error")
    eventually(lambda: alerts()[told:], f"an alert with '{project.name}' and 'runs again'",
               lambda new: any(project.name in it and "runs again" in it for it in new))


@event(1)
def bad_migration_is_interrupted(project):
    """The renamed service waits for it, and the old one keeps its host name."""
    own_volume(project)
    page, _ = prepare(project, "damages")
    before, earlier = project.remember(), shown(project.name)["snapshots"]
    words = (*DEPLOY, "--host", f"{project.host}=www:80")
    with project.changed_file(("  web:\n", "  www:\n")):
        check_has(owner.triton(*words, "--dry-run", cwd=project.folder.path),
                  "connections fail until its successor", "the plan of a rename")
        operations.interrupt(project.name, "deploy", owner, words, page, "migrate",
                             end="gone-back", cwd=project.folder.path)
    project.version_add()
    project.seen["./damage"] = "damage"
    check_whole(project, "after it has gone back")
    check("web: removing" not in str(shown(project.name)["operation"]["log"]),
          "expected the old service to serve while the migration runs")
    known = {it["label"] for it in earlier}
    labels = [it["label"] for it in shown(project.name)["snapshots"]
              if it["label"] not in known and it["label"].startswith("before-deploy")]
    require(labels, f"expected a new snapshot before-deploy.*, saw only {sorted(known)}")
    restore(project, before, labels[0])


@event(2)
def restore_is_interrupted(project):
    """It goes to and fro between two snapshots, neither of whose code fits the other's data."""
    first = snapshot_and_move_on(project)
    second = snapshot(project)
    for at, (label, memory) in zip((HAND_OVER, "stop", "start", "answer"), (first, second) * 2):
        with part(f"killed at '{at}'"):
            page = (memory[0] if at in ("start", "answer") else project.seen)["page"]
            operations.interrupt(project.name, "restore", owner, restore_words(project, label),
                                 page, at)
            project.recall(memory)
            check_whole(project, "after the restore")


@event(2)
def rollback_is_repeated(project):
    """Once while it runs, and once after it has ended unwatched."""
    if not project.page_before:
        deploy_anew(project)
    words = rollback_words(project)
    with operations.held(project.name, "rollback", ci, words, project.page_before, "start") as it:
        it.client.kill()
        if operations.EXIST:
            follower = ci.start(*words)
            it.await_follower(follower)
            follower.kill()
    await_end(project.name)
    ci.triton(*words)
    rolled_back(project, {"deleted": files_of(project.seen), "snapshots": True})
    it.check_end("done")
    project.page_before = None


# --- the data center fails ---

@event(1, alone=True)
def leader_changes(project):
    """The client talks to another node, and watches to the end."""
    _, plan = prepare(project, "breaks")
    leader = int(harness("leader"))
    with deploy_held(project, "migrate", laptops[leader % 3 + 1]) as operation:
        harness("leader_freeze", leader)
        try:
            operation.gate.open()
            harness("until_ok", 20, "another_leads", leader)
        finally:
            harness("leader_thaw", leader)
        operation.client.ends_with(0)
        operation.check_end("done")
    deployed_unattended(project, plan)


@event(1, alone=True)
def driver_dies(project):
    """Its client goes with it. The data is on another node."""
    own_volume(project)
    _, plan = prepare(project, "breaks")
    node = 2 if project.volume()["node"] == "n3" else 3
    with deploy_held(project, "migrate", laptops[node]) as operation:
        operation.client.kill()
        harness("power_off", node)
        try:
            died = time.monotonic()
            operation.gate.open()
            if operations.EXIST:
                eventually(lambda: owner.attempt("project", "show", project.name, "--json"),
                           f"another driver than n{node}", lambda it: it.status == 0 and
                           it.json()["operation"]["node"] not in ("", f"n{node}"))
                log(f"another node drives after {time.monotonic() - died:.0f} s")
            else:
                harness("until_ok", 20, "another_leads", node)
            operation.finish()
            deployed_unattended(project, plan)
        finally:
            harness("power_on", node)
            harness("until_ok", 30, "none_is_lost")


def is_going_back(operation, service):
    """Its step has sent the spec, and says what it waits for."""
    return operation["phase"] == "going-back" and any(
        it["name"] == service and it["message"] for it in operation["steps"])


@event(1, alone=True)
def home_is_cut_off_in_a_deploy(project):
    """The old spec must be back before n3 is, or the failed version would start with the data."""
    owner.triton("project", "failover", project.name, "off", "--yes")
    if project.volume()["node"] != "n3":
        owner.triton("volume", "move", own_volume(project), "n3")
    catch_up(project)
    page = project.version_add()
    with operations.held(project.name, "deploy", owner, (*DEPLOY, "--timeout", "3s"), page, "start",
                         cwd=project.folder.path):
        harness("link_down", 3)
        try:
            eventually(lambda: owner.attempt("project", "show", project.name, "--json"),
                       "the old spec of web", lambda it: it.status == 0 and
                       is_going_back(it.json()["operation"], "web"))
        finally:
            harness("link_up", 3)
            harness("until_ok", 30, "none_is_lost")
    project.version_add()
    eventually(lambda: await_site(project), "the old version", {project.seen["page"]}.__eq__)


# --- somebody cancels ---

@event(1)
def stack_is_removed_in_a_deploy(project):
    catch_up(project)
    project.version_add()
    with deploy_held(project, "migrate") as operation:
        owner.docker_attempt("stack", "rm", project.name)
        operation.finish("gone-back")
    check_is(shown(project.name)["services"], [], "the services after `docker stack rm`")
    deploy_anew(project)
    project.page_before = None


@event(1)
def deploy_is_cancelled(project):
    """The gate stays closed, so the migration ends only if it is stopped."""
    prepare(project, "breaks")
    answer = visit(project.host)
    with deploy_held(project, "migrate") as operation:
        cancel(project).ends_with(0)
        operation.check_end("gone-back")
        operation.client.ends_with(1)
        eventually(lambda: [s for s in shown(project.name)["services"] if s["name"] == "migrate"],
                   "the migration to be stopped", lambda jobs: not any(s["alive"] for s in jobs))
        operation.finish("gone-back")
    project.version_add()
    cancel(project).check_refused()
    await_site(project)
    check_is(visit(project.host), answer, "the site's version and schema after the cancel")


@event(1)
def restore_is_cancelled(project):
    label, before = snapshot_and_move_on(project)
    words = restore_words(project, label)
    with part("before its switch"):
        with operations.held(project.name, "restore", owner, words, project.seen["page"],
                             "stop") as operation:
            canceller = cancel(project)
            operation.await_phase("going-back", canceller)
            operation.gate.open()
            canceller.ends_with(0)
            operation.client.ends_with(1)
            operation.check_end("gone-back")
        check_whole(project, "after the cancel")
    with part("too late"):
        with operations.held(project.name, "restore", owner, words, before[0]["page"],
                             "start") as operation:
            cancel(project).check_refused()
            operation.finish()
            operation.client.ends_with(0)
    project.recall(before)


# --- several at once ---

@event(1)
def deploys_meet(project):
    """The last one that waits wins, although all that waited before it have died."""
    catch_up(project)
    project.version_add()
    path = project.folder.path
    with deploy_held(project, "migrate") as operation:
        follower = owner.start(*DEPLOY, cwd=path)
        operation.await_follower(follower)
        page, checkout = project.version_add(), project.checkout()
        dying = [owner.start(*DEPLOY, cwd=path, SECRET=f"of-waiter-{i}")
                 for i in range(WAITERS_MAX - 1)]
        for client in dying:
            client.line("^Waiting for")
        last = ci.start(*DEPLOY, "--json", cwd=checkout.path, SECRET=project.secret)
        last.line("^Waiting for")
        ninth = owner.start(*DEPLOY, cwd=path, SECRET="one-too-many")
        ninth.until(lambda: ninth.status is not None or "Waiting for" in ninth.said, "its refusal")
        require(ninth.status == 1, f"expected {WAITERS_MAX} to wait, and the refusal of {ninth}")
        for client in dying:
            client.kill()
        check_is(gates.arrivals[page, "migrate"], 0, "migrations of a deploy that waits")
        check_is(state_of(project.name)["operation"]["number"], operation.number,
                 "the operation that runs")
    operation.client.ends_with(0)
    follower.ends_with(0)
    require_outcome(result := result_of(last), "deployed")
    operations.check_operation(project.name, number=operation.number + 1, phase="done", author="ci")
    deployed(project, checkout, result)
    project.page_before = operation.gate.page
