"""The steps of which events are made. Each checks its result, and brings the model up to date."""
import gates
import operations
from findings import check, check_has, check_is, require
from invariants import await_site, check_whole
from people import ci, owner
from world import files_of

DEPLOY = ("deploy", "--yes")


def container_writes(project):
    draw, script = project.draw, ["mkdir -p /data/uploads"]
    for _ in range(draw.randint(1, 3)):
        known = sorted(files_of(project.seen))
        action = draw.choice(["add", "change", "remove"] if known else ["add"])
        path = f"./uploads/{project.word()}" if action == "add" else draw.choice(known)
        if action == "remove":
            script.append(f"rm -f /data/{path}")
            del project.seen[path]
            project.written.discard(path)
            project.erased.add(path)
        else:
            project.seen[path] = project.word()
            script.append(f"printf {project.seen[path]} >/data/{path}")
            project.written.add(path)
    project.inside("; ".join(script))


# --- deploys ---

def result_of(client):
    result = client.wait().json()
    result["client"] = client
    result["deleted"] = {"." + path[len("./data"):] for path in result.get("deleted", [])}
    return result


def deploy_attempt(person, folder, *flags, **variables):
    return result_of(person.start(*DEPLOY, "--json", *flags, cwd=folder.path, **variables))


def require_outcome(result, *outcomes):
    status = int(outcomes[0] not in ("deployed", "unchanged", "planned"))
    require(result["outcome"] in outcomes and result["client"].status == status,
            f"expected {' or '.join(outcomes)} and the status {status}, saw {result['outcome']} "
            f"from {result['client'].command}, which has ended with {result['client'].status}: "
            f"{result['client'].stderr}")


def plan_of(project, *flags):
    return owner.triton("deploy", "--dry-run", *flags, cwd=project.folder.path)


def data_check(project, now, result, may_go):
    gone = files_of(project.seen) - files_of(now)
    for path in project.written:
        check_is(now.get(path), project.seen.get(path), f"a container's {path}")
    check_is(project.erased & files_of(now), set(), "files that are back although deleted")
    check_is(gone - result["deleted"], set(), "deleted files that the plan has not named")
    check_is(gone - may_go, set(), "deleted files that nobody has given up")
    check(not gone or result["snapshots"], f"expected a snapshot before {gone} were deleted")
    check_is(now["secret"], project.secret, "the secret")


def release_note(project, now, result, breaks=False):
    if now["page"] != project.seen.get("page"):
        project.page_before = None if breaks else project.seen.get("page")
    elif result.get("outcome") != "unchanged":
        project.page_before = None
    if "release" in result:
        check_is(now["page"], project.pages.setdefault(result["release"], now["page"]),
                 f"the page of release {result['release']}")
    project.seen = now
    project.erased -= files_of(now)


def deployed(project, folder, result, prunes=False):
    """After a deploy of the folder has succeeded. `result` may be its plan."""
    local, now = folder.data(), project.look()
    data_check(project, now, result, files_of(project.seen) if prunes else project.given_up)
    check_is(now["page"], folder.page, "the version that runs after the deploy")
    for path in set(local) - project.written - project.erased:
        check_is(now.get(path), local[path], f"the folder's {path}")
    if prunes:
        check_is(files_of(now) - set(local) - project.written, set(), "files that --prune has left")
    release_note(project, now, result, breaks=folder.version()["trait"] == "breaks")


def deploy(project, *flags, person=owner, folder=None, **variables):
    folder = folder or project.folder
    result = deploy_attempt(person, folder, *flags, **variables)
    if any("--overwrite" in refusal for refusal in result["refusals"]):
        local = set(folder.data())
        check(project.written & local, f"expected no conflict, saw {result['refusals']}")
        project.written -= local
        project.erased -= local
        result = deploy_attempt(person, folder, "--overwrite", "data", *flags, **variables)
    require_outcome(result, "deployed", "unchanged")
    deployed(project, folder, result, prunes="--prune" in flags)


def deploy_anew(project):
    project.edit()
    deploy(project)  # without the flags of the first deploy


def catch_up(project):
    """Afterwards the next deploy has no conflict, and no change but those that follow."""
    if not project.has_data_of_folder():
        deploy(project)


def prepare(project, trait=""):
    """Adds a version whose deploy nobody will watch. Returns its page, and its plan's result."""
    catch_up(project)
    page = project.edit(trait, spared=project.written)
    if not project.doomed():
        return page, {"deleted": set(), "snapshots": []}
    plan = deploy_attempt(owner, project.folder, "--dry-run")
    require_outcome(plan, "planned")
    return page, {"deleted": plan["deleted"], "snapshots": plan["snapshots"]}


def deploy_held(project, at, person=owner):
    return operations.held(project.name, "deploy", person, DEPLOY, project.folder.page, at,
                           cwd=project.folder.path)


def deployed_unattended(project, plan):
    await_site(project)
    deployed(project, project.folder, plan)
    check_is(gates.arrivals[project.folder.page, "migrate"], 1, "runs of the migration")


def rollback_words(project):
    return (*DEPLOY, "--rollback", "-p", project.name)


def rollback(project, person):
    page = project.page_before
    migrations = gates.arrivals[page, "migrate"]
    result = result_of(person.start(*rollback_words(project), "--json"))
    require_outcome(result, "deployed")
    rolled_back(project, result)
    check_is(gates.arrivals[page, "migrate"], migrations, "runs of the migration after a rollback")


def rolled_back(project, result):
    await_site(project)
    now = project.look()
    require(now["page"] == project.page_before,
            f"expected {project.page_before} after the rollback, saw {now['page']}")
    project.erased -= project.given_up  # nobody has a claim to those any more
    data_check(project, now, result, files_of(project.seen))
    release_note(project, now, result)


# --- snapshots and restores ---

def own_volume(project):
    if "." not in (name := project.volume()["name"]):
        deploy(project)
        name = project.volume()["name"]
    return name


def snapshot(project):
    """Returns the label, and what the project has now."""
    own_volume(project)
    label, person = project.word(), project.draw.choice([owner, ci])
    said = person.triton("project", "snapshot", project.name, label)
    if operations.EXIST:
        check_has("\n" + said, "\nOperation ", "the hand-over of a snapshot")
    operations.check_operation(project.name, kind="snapshot", phase="done", author=person.login)
    return label, project.remember()


def snapshot_and_move_on(project, writers=()):
    """The code of the snapshot does not fit the data that follows."""
    label, before = snapshot(project)
    for writer in writers or [project]:
        container_writes(writer)
    project.edit("breaks")
    deploy(project)
    return label, before


def restore_words(project, *words):
    return ("project", "restore", project.name, *words, "--yes")


def restore(project, memory, *words):
    """Returns the label that undoes it."""
    result = owner.json(*restore_words(project, *words))
    project.recall(memory)
    check_whole(project, "after the restore")
    check(result["taken"] != result["until"],
          f"expected a span of time in the plan, saw only {result['taken']}")
    return result["undo"]


# --- copies ---

def copy_begin(project):
    """Returns its model, and the flags that make it."""
    deploy(project)
    copy = project.copy(f"{project.name}-{project.word()}")
    return copy, ("-p", copy.name, "--from", project.name)


def traces_of(copy):
    listed = owner.triton("volume", "list") + owner.triton("project", "list")
    return [line for line in listed.splitlines() if copy.name in line]
