"""What another's key may not do."""
import json
import os

import operations
from actions import deploy_attempt, require_outcome
from application import DATABASE, Folder
from events import event
from findings import check, check_has, check_is
from people import ci, guest, owner
from world import TOP


@event(2)
def guest_tries(project):
    name, path, docker = project.name, f"/deploy/{project.name}", guest.docker_attempt
    mounts = json.loads(owner.docker("service", "inspect", f"{name}_web"))[0]
    mounts = mounts["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"]
    clients = [
        guest.attempt("deploy", "--yes", "--rollback", "-p", name),
        guest.attempt("bind", "list", path),
        guest.attempt("bind", "remove", "--force", path + "/files/data/uploads"),
        guest.attempt("deploy", "--yes", "-p", "stolen", "--from", name, cwd=project.folder.path),
        *(guest.attempt("project", verb, name)
          for verb in (("show", "wait", "cancel") if operations.EXIST else ("show",))),
    ]
    commands = [
        docker("config", "create", f"{name}.deploy-history", "/etc/passwd"),
        docker("create", "-l", f"com.docker.compose.project={name}", "bb:1", "true"),
        docker("create", "--network", f"{name}_default", "bb:1", "true"),
        docker("service", "create", "-d", "--no-resolve-image", "--network", f"{name}_default",
               "bb:1", "true"),
        docker("create", "-v", f"{project.volume()['name']}:/v", "bb:1", "true"),
        *(docker("create", "--mount", f"type={m['Type']},src={m['Source']},dst=/m", "bb:1", "true")
          for m in mounts),
    ]
    for what, status, said in ([(it.command, it.status, it.stderr) for it in clients] +
                               [(it.args[4:], it.returncode, it.stderr) for it in commands]):
        check(status and ("usehostname" in said or "host names" in said),
              f"expected {what} to be refused for its host names, saw the status {status}: {said}")
    for way in (("service", "ls"), ("ps",), ("system", "df", "-v"),
                ("events", "--until=0s", "-f", "type=container")):
        check(f"{name}_web" in ci.docker(*way), f"expected CI to see {name}_web with {way}")
        check(f"{name}_web" not in guest.docker(*way), f"the guest sees {name}_web with {way}")


@event(1)
def ci_changes_volume_options(project):
    """Only the gate knows this rule, so the plan must have asked it."""
    name = f"{project.name}-{project.word()}"
    folder = Folder(os.path.join(TOP, name))

    def schedule_set(schedule):
        options = f"rows: {{driver_opts: {{snapshot: '{schedule}'}}}}"
        folder.write("compose.yaml", "services:\n" + DATABASE.replace("rows: {}", options))

    schedule_set("1h,keep=24")
    require_outcome(deploy_attempt(owner, folder), "deployed")
    number = operations.number_of(name)
    schedule_set("off")
    result = deploy_attempt(ci, folder)
    if check(result["outcome"] == "refused", f"expected the plan to refuse it, saw "
                                             f"{result['outcome']}: {result['client'].stderr}"):
        check_has(str(result["refusals"]), f"{name}_rows", "the refusals")
    check_is(operations.number_of(name), number, "the last operation after a refusal")
    owner.triton("project", "remove", name, "--yes")
