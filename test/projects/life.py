"""Draws the life of three projects from a seed, and checks src/model/project.h after each event.

Usage: life.py SEED COUNT|EVENT,...

test/cluster/39-project-lives.sh sets it up. $PEOPLE has the home directories `owner`, `ci` (a deploy key)
and `guest` (one that is limited to another host name), $OLDER is the client of 0.6.0, and $LINK the
command for the wire between the nodes. $CLUSTER has their disks, and $RUN their sockets. It goes on
after a finding, and lists them all.
"""
import json
import os
import random
import re
import shutil
import subprocess
import sys
from contextlib import contextmanager

from world import DATABASE, Person, Project, eventually

BAD_MIGRATION = """  migrate:
    image: bb:1
    command: sh -c 'touch /data/damage; echo damaged; until [ -e /data/end ]; do sleep 0.2; done; exit 1'
    volumes: [./data:/data]
  www:
    depends_on: {migrate: {condition: service_completed_successfully}}
"""
SEED = int(sys.argv[1])
TOP = os.path.join(os.environ["PEOPLE"], f"folders-{SEED}")
draw = random.Random(SEED)
owner, ci, guest = (Person(os.path.join(os.environ["PEOPLE"], name), os.environ["TRITON"])
                    for name in ("owner", "ci", "guest"))
older = Person(ci.env["HOME"], os.environ["OLDER"])
events, findings = {}, []


def event(weight):
    def add(function):
        events[function.__name__] = (function, weight)
        return function
    return add


def check(holds, finding):
    if not holds:
        findings.append(finding)
        print("  FINDING:", finding, flush=True)
    return holds


def word():
    return f"{draw.getrandbits(32):08x}"


def files_of(seen):
    return {path for path in seen if path.startswith("./")}


# --- what people and containers do to files ---

def edit(project):
    folder = project.folder
    folder.write("static/index.html", word())
    for _ in range(draw.randint(0, 3)):
        known = sorted(set(folder.data()) - {"./code/kept"})
        action = draw.choice(["add", "change", "remove"] if known else ["add"])
        new = f"./{draw.choice(['code', 'code/deep', 'uploads'])}/{word()}"
        path = new if action == "add" else draw.choice(known)
        if action == "remove":
            os.remove(os.path.join(folder.path, "data", path))
            project.given_up.add(path)
        else:
            folder.write("data/" + path, word())
    folder.commit()


@contextmanager
def changed_file(project, *changes):
    good = text = project.folder.read("compose.yaml")
    for old, new in changes:
        text = text.replace(old, new)
    project.folder.write("compose.yaml", text)
    yield
    project.folder.write("compose.yaml", good)


@event(5)
def container_writes(project):
    for _ in range(draw.randint(1, 3)):
        known = sorted(files_of(project.seen))
        action = draw.choice(["add", "change", "remove"] if known else ["add"])
        path = f"./uploads/{word()}" if action == "add" else draw.choice(known)
        if action == "remove":
            project.inside(owner, f"rm -f /data/{path}")
            del project.seen[path]
            project.written.discard(path)
            project.erased.add(path)
        else:
            project.seen[path] = word()
            project.inside(owner, f"mkdir -p /data/uploads; printf {project.seen[path]} >/data/{path}")
            project.written.add(path)


# --- deploys ---

def deploy_attempt(person, folder, *flags, **variables):
    done = person.attempt("deploy", "--yes", "--json", *flags, cwd=folder.path, **variables)
    result = json.loads(done.stdout or '{"outcome": "misused", "refusals": []}')
    result["said"] = done.stderr
    result["deleted"] = {"." + path[len("./data"):] for path in result.get("deleted", [])}
    return result


def data_check(project, now, result, may_go):
    gone = files_of(project.seen) - files_of(now)
    for path in project.written:
        check(now.get(path) == project.seen.get(path), f"a container's {path} has changed")
    check(not project.erased & files_of(now), "a file that a container has deleted is back")
    check(gone <= result["deleted"], f"the plan has not named {gone - result['deleted']}")
    check(gone <= may_go, f"nobody has given up {gone - may_go}")
    check(not gone or result["snapshots"], "files were deleted without a snapshot")
    check(now["secret"] == project.secret, f"the secret has become '{now['secret']}'")


def release_note(project, now, result):
    if now["page"] != project.seen.get("page"):
        project.page_before = project.seen.get("page")
    if "release" in result:
        check(project.pages.setdefault(result["release"], now["page"]) == now["page"],
              f"release {result['release']} has changed")
    project.seen = now
    project.erased -= files_of(now)


def deploy(project, person, folder, *flags, named=frozenset(), **variables):
    """`named`: what the plan of an interrupted deploy has said that it deletes."""
    local = folder.data()
    result = deploy_attempt(person, folder, *flags, **variables)
    if any("--overwrite" in refusal for refusal in result["refusals"]):
        check(project.written & set(local), "a conflict although no container has written")
        project.written -= set(local)
        project.erased -= set(local)
        result = deploy_attempt(person, folder, "--overwrite", "data", *flags, **variables)
    if not check(result["outcome"] in ("deployed", "unchanged"), f"no deploy: {result['said']}"):
        return
    result["deleted"] |= named
    result["snapshots"] += named
    now = project.look(owner)
    data_check(project, now, result, files_of(project.seen) if "--prune" in flags else project.given_up)
    check(now["page"] == folder.read("static/index.html"), "the site does not run this folder")
    for path in set(local) - project.written - project.erased:
        check(now.get(path) == local[path], f"{path} is not that of the folder")
    if "--prune" in flags:
        check(files_of(now) <= set(local) | project.written, "--prune has left a file")
    release_note(project, now, result)


@event(4)
def owner_deploys(project):
    edit(project)
    deploy(project, owner, project.folder)  # without the flags of the first deploy


def checkout(project):
    return project.folder.clone(os.path.join(TOP, "ci", project.name))


@event(4)
def ci_deploys(project):
    edit(project)
    deploy(project, ci, checkout(project), SECRET=project.secret)


@event(1)
def ci_prunes(project):
    deploy(project, ci, checkout(project), "--prune", "--env-file", "/dev/null", SECRET=project.secret)
    edit(project)
    deploy(project, owner, project.folder, "--env-file", project.env_file)


@event(1)
def ci_lacks_the_variables(project):
    for variables in {}, {"SECRET": ""}:
        result = deploy_attempt(ci, checkout(project), **variables)
        check(result["outcome"] == "refused", f"a deploy with only {variables} is not refused")


@event(1)
def checkout_is_stale(project):
    def plan():
        return ci.attempt("deploy", "--dry-run", cwd=folder.path, SECRET=project.secret).stdout

    owner_deploys(project)
    folder = checkout(project)
    project.folder.write("static/index.html", word())
    project.folder.commit()
    deploy(project, owner, project.folder)
    check("lacks commit" in plan(), "a stale checkout gets no warning")
    check(" of commit " in owner.triton("deploy", "--rollback", "--dry-run", "-p", project.name),
          "a rollback does not say where it leads")
    folder.git("pull")
    folder.write("static/index.html", word())
    check("lacks commit" not in plan(), "a current checkout is called stale")


def older_deploy(project, *flags):
    """It brings deleted files back, and names none that it deletes, so less is asked of it."""
    older.triton("deploy", "--yes", "--env-file", project.env_file, *flags, cwd=project.folder.path)
    now = project.look(owner)
    for path in files_of(project.seen) - project.given_up:
        check(path in now, f"the older client has lost {path}")
    for path in project.written:
        check(now.get(path) == project.seen[path], f"the older client has changed {path}")
    check(now["page"] == project.folder.read("static/index.html"), "its version does not run")
    release_note(project, now, {})


@event(2)
def older_client_deploys(project):
    edit(project)
    older_deploy(project)


def interrupt(process, at):
    next((line for line in process.stdout if at in line), None)
    process.kill()
    process.communicate()


@event(2)
def deploy_is_interrupted(project):
    edit(project)
    named = deploy_attempt(owner, project.folder, "--dry-run")["deleted"]
    interrupt(owner.start("deploy", "--yes", cwd=project.folder.path),
              draw.choice(["Sending", "Taking", "updating"]))
    deploy(project, owner, project.folder, named=named)


@event(1)
def deploy_fails(project):
    edit(project)
    with changed_file(project, ("httpd -f", "false")):
        result = deploy_attempt(owner, project.folder)
    check(result["outcome"] in ("rolled-back", "refused"), f"it has not gone back: {result['said']}")


@event(0)
def deploy_fails_without_a_deleted_file(project):
    project.folder.write("data/code/doomed", word())
    deploy(project, owner, project.folder)
    project.inside(owner, "rm /data/code/doomed")
    del project.seen["./code/doomed"]
    os.remove(os.path.join(project.folder.path, "data/code/doomed"))
    deploy_fails(project)


@event(1)
def mount_is_mistyped(project):
    deploy(project, owner, project.folder)
    for wrong in "", ", ./data:/date", ", ./date:/data", ", ./data:/data, /data/uploads":
        with changed_file(project, (", ./data:/data", wrong)):
            plan = owner.triton("deploy", "--dry-run", cwd=project.folder.path)
        check("no longer see the data that it has in /data" in plan, f"'{wrong}' hides the data: {plan}")
    with changed_file(project, ("./data:/data", "./data:/data, ./data/code:/data/code")):
        plan = owner.triton("deploy", "--dry-run", cwd=project.folder.path)
    check("no longer" not in plan, f"a mount of the same files is called a loss: {plan}")
    with changed_file(project, ("./data:/data", "./data:/data:ro")):
        plan = owner.triton("deploy", "--dry-run", cwd=project.folder.path)
    check(re.search("no longer (write to|see the data that it has in) /data", plan), f"':ro' gets no warning: {plan}")
    project.inside(owner, "mkdir -p /more; touch /more/row")
    with changed_file(project, ("./data:/data", "./data:/data, /more")):
        plan = owner.triton("deploy", "--dry-run", cwd=project.folder.path)
    check("has written to /more" in plan, f"a new mount loses files: {plan}")


@event(1)
def bad_migration_is_interrupted(project):
    """The renamed service waits for it, so the site is gone meanwhile."""
    def problems():
        return owner.attempt("status", "--run-dir", os.environ["RUN"] + "/1").stdout

    deploy(project, owner, project.folder)
    before = project.remember()
    flags = ("deploy", "--yes", "--prune", "--host", f"{project.host}=www:80")
    with changed_file(project, ("  web:\n", BAD_MIGRATION)):
        plan = owner.triton(*flags, "--dry-run", cwd=project.folder.path)
        check("connections fail until its successor" in plan, f"a rename hides its pause: {plan}")
        interrupt(owner.start(*flags, cwd=project.folder.path), "migrate | damaged")
    eventually(lambda: f"service {project.name}_web is gone" in problems())
    eventually(lambda: "migrate is still running" in
               owner.triton("deploy", "--rollback", "--dry-run", "-p", project.name))
    owner.attempt("service", "exec", f"{project.name}_migrate", "--", "sh", "-c", "touch /data/end")
    plan = owner.triton("deploy", "--dry-run", "--prune", cwd=project.folder.path)
    check(f"https://{project.host}" in plan, f"the host name has gone with its service: {plan}")
    with changed_file(project, ("  web:\n", BAD_MIGRATION)):
        said = owner.attempt(*flags, cwd=project.folder.path).stdout
    remedy = re.search(r"^  triton project restore \S+ (\S+)", said, re.MULTILINE)
    assert remedy, f"no way back: {said}"
    restore(project, before, remedy[1])


@event(1)
def folder_is_renamed(project):
    path = project.folder.path
    project.folder.path = shutil.move(path, path + "-renamed")
    twin = deploy_attempt(owner, project.folder, "--host", f"{project.host}=web:80")
    if not check(any(f"-p {project.name}" in why for why in twin["refusals"]), "a twin gets the name"):
        owner.docker("stack", "rm", project.name + "-renamed")
    edit(project)
    deploy(project, owner, project.folder, "-p", project.name)
    project.folder.path = shutil.move(project.folder.path, path)


@event(3)
def rollback_after_a_prune(project):
    if not project.page_before:
        owner_deploys(project)
    assert owner.docker("system", "prune", "-af", "--volumes").returncode == 0
    result = deploy_attempt(draw.choice([owner, ci]), project.folder, "--rollback", "-p", project.name)
    if check(result["outcome"] == "deployed", f"no rollback: {result['said']}"):
        now = project.look(owner)
        check(now["page"] == project.page_before, "a rollback has gone to another version")
        project.erased -= project.given_up  # nobody has a claim to those any more
        data_check(project, now, result, files_of(project.seen))
        release_note(project, now, result)


# --- another's key ---

@event(2)
def guest_tries(project):
    name, path = project.name, f"/deploy/{project.name}"
    mounts = json.loads(owner.docker("service", "inspect", f"{name}_web").stdout)[0]
    mounts = mounts["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"]
    attempts = [
        guest.attempt("deploy", "--yes", "--rollback", "-p", name),
        guest.attempt("bind", "list", path),
        guest.attempt("bind", "remove", "--force", path + "/files/data/uploads"),
        guest.docker("config", "create", f"{name}.deploy-history", "/etc/passwd"),
        guest.docker("create", "-l", f"com.docker.compose.project={name}", "bb:1", "true"),
        guest.docker("create", "--network", f"{name}_default", "bb:1", "true"),
        guest.docker("service", "create", "-d", "--network", f"{name}_default", "bb:1", "true"),
        guest.attempt("project", "show", name),
        guest.attempt("deploy", "--yes", "-p", "stolen", "--from", name, cwd=project.folder.path),
        guest.docker("create", "-v", f"{project.volume(owner)['name']}:/v", "bb:1", "true"),
        *(guest.docker("create", "--mount", f"type={m['Type']},src={m['Source']},dst=/m", "bb:1", "true")
          for m in mounts),
    ]
    for way in ("service", "ls"), ("ps",), ("system", "df", "-v"), ("events", "--until=0s", "-f", "type=container"):
        check(f"{name}_web" in ci.docker(*way).stdout, f"CI cannot list with {way}")
        seen = guest.docker(*way)
        check(seen.returncode == 0 and f"{name}_web" not in seen.stdout, f"the guest can list with {way}")
    for done in attempts:
        check(done.returncode and ("usehostname" in done.stderr or "host names" in done.stderr),
              f"the guest may {done.args[-5:]}: {done.stderr}")


# --- going back in time, and losses ---

def own_volume(project):
    if "." not in project.volume(owner)["name"]:
        deploy(project, owner, project.folder)
    return project.volume(owner)["name"]


@event(2)
def volume_is_restored(project):
    volume, label = own_volume(project), word()
    owner.triton("volume", "snapshot", volume, label)
    before = project.remember()
    for other in projects:
        container_writes(other)
    owner_deploys(project)
    after = project.remember()
    owner.triton("volume", "restore", volume, label)
    project.recall_data(before)
    check(project.look(owner) == project.seen, "the restore has given other files")
    if draw.random() < 0.5:
        owner.triton("volume", "undelete", volume, "--replace")
        project.recall_data(after)
    else:
        deploy(project, owner, project.folder)


@event(1)
def node_is_lost(project):
    def wire(cut):
        for ends in ("3", "*"), ("*", "3"):
            subprocess.run([*os.environ["LINK"].split("\n"), "set", *ends, f"cut={cut}"], check=True)

    def state():
        return project.volume(owner)["state"]

    volume = own_volume(project)
    if project.volume(owner)["node"] != "n3":
        owner.triton("volume", "move", volume, "n3")
    label = word()
    owner.triton("project", "snapshot", project.name, label)
    wire(1)
    eventually(lambda: owner.attempt("volume", "list").returncode == 0 and state() == "unreachable")
    if SEED % 2:
        for it in shown(project.name)["volumes"]:
            owner.triton("volume", "restore", it["name"], "--if-down")
    else:
        restore(project, project.remember(), label)
    check(project.look(owner) == project.seen, "the loss has cost more than its snapshot")
    wire(0)
    eventually(lambda: "Down" not in (owner.docker("node", "ls").stdout or "Down"))


# --- where the volumes are ---

def homes(project):
    return {v["node"] for v in json.loads(owner.triton("volume", "list", "--json"))
            if v["name"] in (f"{project.name}_rows", f"triton-binds.{project.name}") and v["node"]}


def is_called_divided(project):
    status = owner.attempt("status", "--run-dir", os.environ["RUN"] + "/1").stdout
    return f"triton volume gather {project.name} " in status


@event(2)
def volumes_move(project):
    """The database's volume stays with the project, so each later event must keep the two together."""
    own_volume(project)
    with changed_file(project, ("{monitor: 100ms}}\n", "{monitor: 100ms}}\n" + DATABASE)):
        deploy(project, owner, project.folder)
        check(len(homes(project)) == 1, "a new volume has gone to another node")
        owner.triton("volume", "move", f"{project.name}_rows")
        check(len(homes(project)) == 1, "a move has divided the project")
        owner.triton("volume", "move", f"{project.name}_rows", "--alone")
        eventually(lambda: is_called_divided(project))
        owner.triton("volume", "gather", project.name)
    deploy(project, owner, project.folder)


# --- whole projects ---

def shown(name):
    return json.loads(owner.triton("project", "show", name, "--json"))


def snapshot_and_move_on(project):
    """Returns the label, and what the project had then."""
    own_volume(project)
    label, before = word(), project.remember()
    draw.choice([owner, ci]).triton("project", "snapshot", project.name, label)
    for other in projects:
        container_writes(other)
    owner_deploys(project)
    return label, before


def restore(project, memory, *words):
    result = json.loads(owner.triton("project", "restore", project.name, *words, "--yes", "--json"))
    project.recall(memory)
    check(project.look(owner) == project.seen, "the restore has given other code or data")
    check(result["taken"] != result["until"], "the plan does not know when the copy has ended")
    return result["undo"]


@event(2)
def project_is_restored(project):
    label, before = snapshot_and_move_on(project)
    after = project.remember()
    undo = restore(project, before, label)
    if draw.random() < 0.5:
        restore(project, after, undo)


@event(0)
def containers_are_left_behind(project):
    label, before = snapshot_and_move_on(project)
    run = ("compose", "--project-directory", project.folder.path, "run", "-T", "web", "sh", "-c", ":")
    check("triton service run" in ci.docker(*run).stderr, "CI is not told why it cannot run this")
    assert owner.docker(*run).returncode == 0
    other = owner.docker("create", "-v", f"{own_volume(project)}:/v", "bb:1", "true").stdout.strip()
    check(owner.attempt("project", "restore", project.name, label, "--yes").returncode,
          "a restore of no data succeeds")
    owner.docker("rm", other)
    restore(project, before, label)
    project_is_removed_and_comes_back(project)
    check("-run-" not in owner.docker("ps", "-a").stdout, "a removal leaves a container")


@event(2)
def restore_is_interrupted(project):
    label, before = snapshot_and_move_on(project)
    for at in draw.sample(["Unpacking", "Stopping", "Taking", "updating"], 2):
        interrupt(owner.start("project", "restore", project.name, label, "--yes"), at)
        if shown(project.name)["health"] == "unfinished":
            status = owner.attempt("status", "--run-dir", os.environ["RUN"] + "/1").stdout
            check(f"--rollback -p {project.name} --as ann" in status, "the status names no remedy")
            owner.triton("deploy", "--rollback", "--yes", "-p", project.name)
        now = project.look(owner)
        check(now in (project.seen, before[0]), f"interrupted at '{at}', code and data are mixed")
        if now != project.seen:
            project.recall(before)
    restore(project, before, label)


@event(1)
def disk_is_full(project):
    own_volume(project)
    project.inside(owner, "dd if=/dev/urandom of=/data/ballast bs=1M count=40")
    label, before = snapshot_and_move_on(project)
    disk = os.path.join(os.environ["CLUSTER"], project.volume(owner)["node"][1:], "data")
    with open(os.path.join(disk, "filler"), "w") as filler:
        os.remove(filler.name)
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - (20 << 20))
        done = owner.attempt("project", "restore", project.name, label, "--yes")
        copy = deploy_attempt(owner, project.folder, "-p", f"full{SEED}", "--from", f"{project.name}@{label}")
    if done.returncode == 0:  # the node has given up removed volumes for room
        project.recall(before)
    else:
        check("nothing" in done.stderr, f"a full disk has changed something: {done.stderr}")
    check(project.look(owner) == project.seen, "a full disk has mixed code and data")
    print(f"  {done.stderr.strip()}\n  {copy.get('error')}")
    owner.attempt("project", "remove", f"full{SEED}", "--yes")
    eventually(lambda: owner.docker("run", "--rm", "-v", f"/deploy/{project.name}:/v", "bb:1", "true").returncode == 0)
    restore(project, before, label)
    project.inside(owner, "rm /data/ballast")


def backup_take():
    def schedule(*words):
        return owner.triton("backup", "schedule", *words, "--run-dir", os.environ["RUN"] + "/1")

    def last():
        return json.loads(schedule("--json")).get("last_good")

    dest, before = os.path.join(os.environ["CLUSTER"], "dest"), last()
    if os.listdir(dest):
        schedule("--now")
    else:
        schedule(dest, "--key", os.path.join(os.environ["CLUSTER"], "key"))
    eventually(lambda: last() != before, 180)


@event(1)
def backup_is_restored(project):
    own_volume(project)
    before = project.remember()
    backup_take()
    for other in projects:
        container_writes(other)
    owner_deploys(project)
    restore(project, before, "--backup")


def copy_make_and_remove(project, at):
    deploy(project, owner, project.folder)
    copy = project.copy(f"{project.name}-copy")
    flags = ("-p", copy.name, "--from", project.name)
    if at:
        interrupt(ci.start("deploy", "--yes", *flags, cwd=project.folder.path), at)
    result = deploy_attempt(ci, project.folder, *flags)
    outcomes = ("deployed", "unchanged") if at else ("deployed",)  # the signal may come too late
    if check(result["outcome"] in outcomes, f"no copy: {result['said']}"):
        check(copy.look(owner) == project.seen, "the copy has other files")
        container_writes(copy)
    check(ci.attempt("project", "remove", project.name, "--yes").returncode, "CI removes the original")
    if at:
        interrupt(ci.start("project", "remove", copy.name, "--yes"), "Waiting")
    ci.attempt("project", "remove", copy.name, "--yes")
    check(copy.name not in owner.triton("volume", "list") + owner.triton("project", "list"),
          "the copy is still there")


@event(1)
def copy_goes_back(project):
    """Each way back has the rules and the warnings of a deploy."""
    name = f"{project.name}-back"
    host = f"{name}.example.test"
    deploy(project, owner, project.folder)
    flags = ("deploy", "--yes", "-p", name, "--from", project.name, "--host", f"{host}=web:80")
    owner.triton(*flags, cwd=project.folder.path)
    for way in (("project", "snapshot", name, "open"), ("project", "restore", name, "open", "--dry-run"),
                ("deploy", "--dry-run", "-p", "further", "--from", name)):
        check("this snapshot will be" in owner.triton(*way, cwd=project.folder.path),
              f"{way} puts a copy into the backups unannounced")
    project.folder.write("static/index.html", word())
    with changed_file(project, ("    image:", "    labels: {triton.http.allow: 192.0.2.0/24}\n    image:")):
        owner.triton(*flags, cwd=project.folder.path)
    for way in ("deploy", "--rollback", "-p", name), ("project", "restore", name, "open"):
        plan = owner.triton(*way, "--dry-run")
        check(f"{host} has no password" in plan and "Snapshots first" not in plan, f"it is no copy to {way}: {plan}")
        check("no pause" not in plan, f"{way} hides a pause: {plan}")
        check(f"{host} will no longer be limited" in plan, f"{way} opens the site unannounced: {plan}")
    owner.triton("project", "remove-snapshot", name, "open", "--yes")
    owner.triton("project", "remove", name, "--yes")
    deploy(project, owner, project.folder)


@event(2)
def project_is_copied(project):
    copy_make_and_remove(project, None)


@event(1)
def copy_is_interrupted(project):
    copy_make_and_remove(project, draw.choice(["Taking", "Copying", "starting"]))


@event(1)
def project_is_removed_and_comes_back(project):
    volume = own_volume(project)
    deploy(project, owner, project.folder, "--pull")
    owner.triton("project", "remove", project.name, "--yes")
    owner.triton("volume", "undelete", volume)
    deploy(project, owner, project.folder, "--host", f"{project.host}=web:80")
    project.page_before = None


@event(1)
def stack_is_removed_and_comes_back(project):
    users = os.path.join(TOP, "users")
    with open(users, "w") as file:
        file.write("ann:$2y$05$" + "a" * 53 + "\n")
    owner.docker("secret", "create", "users", users)
    with changed_file(project, ("    image:", "    labels: {triton.http.users: users}\n    image:")):
        deploy(project, owner, project.folder)
    owner.docker("stack", "rm", project.name)
    eventually(lambda: f"{project.name}_" not in owner.docker("ps", "-a").stdout)
    plan = owner.triton("deploy", "--dry-run", cwd=project.folder.path)
    check(f"{project.host} will no longer ask for a password" in plan, f"the site opens unannounced: {plan}")
    deploy(project, owner, project.folder)
    check(shown(project.name)["hosts"] == [project.host], "the host name has gone with the stack")
    project.page_before = None


def step(name, project):
    print(f"{name}: {project.name}", flush=True)
    events[name][0](project)
    for each in projects:
        now = each.look(owner)
        check(now == each.seen, f"after {name} of {project.name}, {each.name} has lost "
                                f"{sorted(each.seen.items() - now.items())} and gained "
                                f"{sorted(now.items() - each.seen.items())}")
        check(len(homes(each)) <= 1, f"after {name} of {project.name}, {each.name} is divided")
        each.seen = now
        each.written &= files_of(now)


projects = [Project(f"{name}{SEED}", TOP, env_file)
            for name, env_file in (("shop", ".env"), ("blog", "live.env"), ("wiki", ".env"))]
if SEED % 2 == 0:  # two have run under Compose, and one still does
    for it in projects[1:]:
        owner.triton("sync", it.folder.path)
    assert owner.docker("compose", "--project-directory", projects[1].folder.path, "up", "-d").returncode == 0
    check(deploy_attempt(ci, projects[1].folder)["outcome"] == "refused", "CI begins a takeover that it cannot end")
for it in projects[:2]:
    deploy(it, owner, it.folder, "--host", f"{it.host}=web:80", "--env-file", it.env_file)
older_deploy(projects[2], "--host", f"{projects[2].host}=web:80")
if sys.argv[2].isdigit():
    names = draw.choices(list(events), [weight for _, weight in events.values()], k=int(sys.argv[2]))
else:
    names = sys.argv[2].split(",")
for chosen in names:
    step(chosen, draw.choice(projects))
for it in projects:
    owner.docker("stack", "rm", it.name)
sys.exit("\n".join([f"seed {SEED} has {len(findings)} findings:", *findings]) if findings else 0)
