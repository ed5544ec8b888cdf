"""The copies of `triton deploy --from`, and their removal."""
import operations
from actions import (DEPLOY, container_writes, copy_begin, deploy_attempt, plan_of,
                     require_outcome, traces_of)
from events import event
from findings import check, check_has, part
from invariants import check_whole
from people import ci, owner


def check_gone(copy):
    check(not (left := traces_of(copy)), f"expected nothing of {copy.name}, saw {left}")


@event(2)
def project_is_copied(project):
    copy, flags = copy_begin(project)
    require_outcome(deploy_attempt(ci, project.folder, *flags), "deployed")
    check_whole(copy, "the copy's files")
    container_writes(copy)
    ci.start("project", "remove", project.name, "--yes").check_refused()
    ci.triton("project", "remove", copy.name, "--yes")
    check_gone(copy)


@event(1)
def copy_and_removal_are_interrupted(project):
    """The copy is online, since it could not reach its gates otherwise."""
    copy, flags = copy_begin(project)
    page = project.seen["page"]
    with part("the copy is killed at its hand-over"):
        operations.interrupt(copy.name, "deploy", ci, (*DEPLOY, *flags, "--online"), page,
                             operations.HAND_OVER, cwd=project.folder.path)
        check_whole(copy, "the copy's files")
    with part("its removal is killed at 'stop'"):
        operations.interrupt(copy.name, "remove", ci, ("project", "remove", copy.name, "--yes"),
                             page, "stop")
        check_gone(copy)


@event(1)
def copy_goes_back(project):
    """Each way back has the rules and the warnings of a deploy."""
    copy, flags = copy_begin(project)
    name, host, path = copy.name, f"{copy.name}.example.test", project.folder.path
    words = (*DEPLOY, *flags, "--public", "--host", f"{host}=web:80")
    owner.triton(*words, cwd=path)
    for way in (("project", "snapshot", name, "open"),
                ("project", "restore", name, "open", "--dry-run"),
                ("deploy", "--dry-run", "-p", "further", "--from", name)):
        check_has(owner.triton(*way, cwd=path), "this snapshot will be", f"the warning of {way}")
    project.version_add()
    with project.labelled("triton.http.allow: 192.0.2.0/24"):
        owner.triton(*words, cwd=path)
    for plan in (plan_of(project, "--rollback", "-p", name),
                 owner.triton("project", "restore", name, "open", "--dry-run")):
        check_has(plan, f"{host} has no password", "the plan for a copy")
        check_has(plan, f"{host} will no longer be limited", "the plan that opens a site")
        check("Snapshots first" not in plan, f"expected no snapshot of a copy in: {plan}")
        check("no pause" not in plan or project.replicas > 1, f"expected a pause in: {plan}")
    owner.triton("project", "remove-snapshot", name, "open", "--yes")
    owner.triton("project", "remove", name, "--yes")
