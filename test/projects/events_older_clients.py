"""The clients of 0.6.0 (`older`) and 0.7.0 (`former`), which drive their own steps."""
import fcntl
import os
import select

import gates
from actions import (DEPLOY, catch_up, copy_begin, deploy, deploy_attempt, older_deploy,
                     require_outcome, restore_words, snapshot_and_move_on, traces_of)
from events import event
from findings import check, check_has, eventually
from invariants import await_site
from people import ci, former, older


@event(2)
def older_client_deploys(project):
    project.edit()
    older_deploy(project, older)


@event(2)
def former_client_deploys(project):
    project.edit()
    deploy(project, person=former)


def kill_at(page, at, *words, **options):
    with gates.held(page, at) as gate:
        client = former.start(*words, **options)
        gate.await_while(client)
        client.kill()


def await_its_end(project):
    """Either end will do. The plans of 0.7.0 say whether there has been one."""
    words = ("deploy", "--rollback", "--dry-run", "-p", project.name)
    eventually(lambda: former.attempt(*words), "the data center to end what 0.7.0 has left",
               lambda plan: "has not come to its end" not in plan.said)
    await_site(project)
    project.page_before = None


@event(1)
def former_deploy_is_killed(project):
    catch_up(project)
    page = project.version_add()
    kill_at(page, project.draw.choice(["migrate", "start"]), *DEPLOY, cwd=project.folder.path)
    await_its_end(project)
    if project.look()["page"] == page:
        project.seen["page"] = page


@event(1)
def former_restore_is_killed(project):
    label, before = snapshot_and_move_on(project)
    at = project.draw.choice(["stop", "start"])
    kill_at((project.seen if at == "stop" else before[0])["page"], at,
            *restore_words(project, label))
    await_its_end(project)
    if at == "start" or project.look()["page"] == before[0]["page"]:
        project.recall(before)


@event(1)
def former_removal_is_killed(project):
    copy, flags = copy_begin(project)
    require_outcome(deploy_attempt(former, project.folder, *flags, "--online"), "deployed")
    kill_at(project.seen["page"], "stop", "project", "remove", copy.name, "--yes")
    eventually(lambda: traces_of(copy), f"the data center to remove {copy.name}",
               lambda left: not left)


def is_blocked_in_its_output(client):
    with open(f"/proc/{client.process.pid}/syscall") as call:
        return call.read().split()[1:2] == ["0x1"]


@event(1)
def former_client_wakes_late(project):
    """It sleeps at the worst moment: it has checked its lock, and is about to send web's spec.

    Between the two it prints "web: updating". Its output is a pipe with room for one line, which
    "migrate: done" has taken."""
    catch_up(project)
    page = project.version_add()
    ours, its = os.pipe2(os.O_DIRECT)
    fcntl.fcntl(its, fcntl.F_SETPIPE_SZ, os.sysconf("SC_PAGE_SIZE"))
    said = []

    def read():
        while select.select([ours], [], [], 0.05)[0] and (line := os.read(ours, 1 << 16)):
            said.append(line.decode())

    with open(ours), open(its, "w") as output:
        with gates.held(page, "migrate") as gate:
            client = former.start(*DEPLOY, cwd=project.folder.path, popen={"stdout": output})
            client.until(lambda: read() or gate.reached.is_set(), "its migration")
        client.until(lambda: client.status is None and is_blocked_in_its_output(client),
                     "it to be held at its next line")
        client.sleep()
        read()
        check_has(said[-1], "migrate: done", "the last line before its sleep")

        project.edit(spared=project.written)
        checkout = project.checkout()
        deploy(project, person=ci, folder=checkout, SECRET=project.secret)
        starts = gates.arrivals[page, "start"]
        client.wake()
        eventually(lambda: read() or client, "its end", lambda _: client.status is not None)
    check(client.wait().status == 1, f"expected the status 1 of {client}{''.join(said)}")
    check(gates.arrivals[page, "start"] == starts,
          f"expected it to change nothing, but it has started {page}: {''.join(said[-4:])}")
    project.page_before = None
