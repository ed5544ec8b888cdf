"""Deploys and rollbacks that somebody watches, and what their plans say."""
import os
import re
import shutil

import actions
import operations
from actions import (catch_up, deploy, deploy_anew, deploy_attempt, plan_of, require_outcome,
                     rollback)
from events import event
from findings import check, check_has, check_is, eventually
from invariants import check_whole
from people import ci, owner
from world import TOP, Project, shown

event(5)(actions.container_writes)


@event(4)
def owner_deploys(project):
    deploy_anew(project)


@event(4)
def ci_deploys(project):
    project.edit()
    deploy(project, person=ci, folder=project.checkout(), SECRET=project.secret)


@event(1)
def ci_prunes(project):
    deploy(project, "--prune", "--env-file", "/dev/null", person=ci, folder=project.checkout(),
           SECRET=project.secret)
    project.edit()
    deploy(project, "--env-file", project.env_file)


@event(1)
def ci_lacks_the_variables(project):
    checkout = project.checkout()
    for variables in {}, {"SECRET": ""}:
        require_outcome(deploy_attempt(ci, checkout, **variables), "refused")


@event(1)
def checkout_is_stale(project):
    def plan():
        return ci.attempt("deploy", "--dry-run", cwd=folder.path, SECRET=project.secret).said

    deploy_anew(project)
    folder = project.checkout()
    project.version_add()
    deploy(project)
    check_has(plan(), "lacks commit", "the plan of a stale checkout")
    check_has(plan_of(project, "--rollback", "-p", project.name), " of commit ", "the way back")
    folder.git("pull")
    folder.write("static/news", project.word())
    check("lacks commit" not in (said := plan()), f"a current checkout is called stale: {said}")


@event(1)
def deploy_fails(project):
    catch_up(project)
    fail_and_go_back(project)


def fail_and_go_back(project):
    project.edit("crashes", spared=project.written)
    result = deploy_attempt(owner, project.folder)
    project.version_add()
    require_outcome(result, "rolled-back")
    operations.check_operation(project.name, kind="deploy", phase="gone-back")
    if f"triton-binds.{project.name}@{result['snapshot']}" in result["snapshots"]:
        check_has(result["client"].said, f"triton project restore {project.name} "
                                         f"{result['snapshot']}", "the way back for the data")


@event(1)
def deploy_fails_without_a_deleted_file(project):
    project.folder.write("data/code/doomed", project.word())
    deploy(project)
    project.inside("rm /data/code/doomed")
    del project.seen["./code/doomed"]
    os.remove(os.path.join(project.folder.path, "data/code/doomed"))
    fail_and_go_back(project)


@event(1)
def first_deploy_fails(project):
    """Its migration fails, so no service has had the host name."""
    new = Project(f"{project.name}-{project.word()}")
    new.version_add("damages")
    require_outcome(deploy_attempt(owner, new.folder, *new.host_flag), "failed")
    operations.check_operation(new.name, kind="deploy", phase="failed")
    if operations.EXIST:
        owner.start("project", "wait", new.name).ends_with(1)
    new.version_add()
    deploy(new)
    if check_is(shown(new.name)["hosts"], [new.host], "the host names of the failed first deploy"):
        check_whole(new, "after the second deploy")
    owner.triton("project", "remove", new.name, "--yes")


@event(1)
def mount_is_mistyped(project):
    def plan(new):
        with project.changed_file((", ./data:/data", new)):
            return plan_of(project)

    deploy(project)
    for wrong in "", ", ./data:/date", ", ./date:/data", ", ./data:/data, /data/uploads":
        check_has(plan(wrong), "no longer see the data that it has in /data", f"with '{wrong}'")
    said = plan(", ./data:/data, ./data/code:/data/code")
    check("no longer" not in said, f"a mount of the same files is called a loss: {said}")
    said = plan(", ./data:/data:ro")
    check(re.search("no longer (write to|see the data that it has in) /data", said),
          f"expected a warning for ':ro' in: {said}")
    for task in owner.docker("ps", "-qf", f"name=^{project.name}_web").split():
        owner.docker("exec", task, "sh", "-c", "mkdir -p /more; touch /more/row")
    check_has(plan(", ./data:/data, /more"), "has written to /more", "with a new mount")


@event(1)
def folder_is_renamed(project):
    path = project.folder.path
    project.folder.path = shutil.move(path, path + "-renamed")
    try:
        twin = deploy_attempt(owner, project.folder, *project.host_flag)
        if not check_has(str(twin["refusals"]), f"-p {project.name}", "the refusals of a twin"):
            owner.docker_attempt("stack", "rm", project.name + "-renamed")
        project.edit()
        deploy(project, "-p", project.name)
    finally:
        project.folder.path = shutil.move(project.folder.path, path)


@event(3, alone=True)
def rollback_after_a_prune(project):
    if not project.page_before:
        deploy_anew(project)
    owner.docker("system", "prune", "-af", "--volumes")
    rollback(project, project.draw.choice([owner, ci]))


@event(1)
def stack_is_removed_and_comes_back(project):
    users = os.path.join(TOP, f"users-{project.name}-{project.word()}")
    with open(users, "w") as file:
        file.write("ann:$2y$05$" + "a" * 53 + "\n")
    secret = os.path.basename(users)
    owner.docker("secret", "create", secret, users)
    with project.labelled(f"triton.http.users: {secret}"):
        deploy(project)
    owner.docker("stack", "rm", project.name)
    eventually(lambda: owner.docker("ps", "-aqf", f"name=^{project.name}_"), "no container",
               lambda left: not left)
    check_has(plan_of(project), f"{project.host} will no longer ask for a password", "the plan")
    deploy(project)
    check_is(shown(project.name)["hosts"], [project.host], "the host names after `stack rm`")
    project.page_before = None
