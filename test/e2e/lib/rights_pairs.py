"""One principal writes something, and another then acts on it.

Usage: rights_pairs.py SEED COUNT      see 25-rights.sh, which prepares $TMP

Draws a writer, an actor, a request, and a right that the user "ci" loses in between. A model says
whether the request is allowed, and who is the author afterwards. The test then looks into the
running container to see whose rights it has. It reports every pair that differs from the model.
With OPERATOR=1, the account is an operator's.
"""
import itertools
import json
import os
import pathlib
import random
import sys
import time

from rights import CLOUD, DOCKER, STORE, TMP, Client, http_signer

OPERATOR = bool(os.environ.get("OPERATOR"))
BOUND = pathlib.Path(TMP, "bound")  # the node and the account's tree both have this directory
RULES = {
    "base": "CAN list*, *service, *machine, bindfiles, *object, putdirectory, *job and createvolume everything",
    "other host": "CAN usehostname /my/hostnames/staging.firm.test",
    "host": "CAN usehostname /my/hostnames/live.firm.test",
    "volume": "CAN getvolume /my/volumes/data",
}
docker = {name: Client(DOCKER, key=name) for name in ("owner", "ci", "peer")}
owner = docker["owner"]
cloud = Client(CLOUD, sign=http_signer("owner", "firm"))


def rules_set(user, without=None, more=()):
    cloud.do("POST", f"/my/policies/{user}", {"rules": [rule for name, rule in RULES.items() if name != without] + [*more]})
    docker[user].close()


def wait_for(find):
    deadline = time.monotonic() + 30
    while not (found := find()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)
    return found


def prepare():
    for user in "ci", "peer":
        cloud.do("POST", "/my/users", {"login": user})
        cloud.do("POST", f"/my/users/{user}/keys", {"key": pathlib.Path(TMP, f"{user}.pub").read_text()})
        cloud.do("POST", "/my/policies", {"name": user, "rules": [*RULES.values()]})
        cloud.do("POST", "/my/roles", {"name": user, "default_members": [user], "policies": [user]})
    owner.do("POST", "/volumes/create", {"Name": "data"})
    BOUND.mkdir()
    (BOUND / "of-the-node").touch()
    docker["ci"].do("POST", "/containers/create?name=first", {"Image": "box", "HostConfig": {"Binds": [f"{BOUND}:/bound"]}})
    docker["ci"].do("POST", "/containers/first/start")
    owner.do("POST", "/containers/first/wait")
    owner.do("POST", "/commit?container=first&repo=rebuilt", {})
    owner.do("POST", "/commit?container=first&repo=routed", {"Labels": {"triton.http.host": "live.firm.test"}})


# --- pairs on a service ---------------------------------------------------------------------------

REQUESTS = ["scale", "force", "force after a rebuild", "variable", "command", "image", "run", "rollback", "remove"]


def spec_of(replicas):
    mounts = [{"Type": "volume", "Source": "data", "Target": "/data"},
              {"Type": "bind", "Source": str(BOUND), "Target": "/bound", "ReadOnly": True}]
    if not OPERATOR:  # an operator would get the machine's own socket
        mounts.append({"Type": "bind", "Source": "/var/run/docker.sock", "Target": "/api.sock"})
    container = {"Image": "app", "Args": ["sleep", "99"], "Mounts": mounts, "StopSignal": "SIGKILL"}
    return {"Name": "web", "Labels": {"triton.http.host": "live.firm.test"},
            "Mode": {"Replicated": {"Replicas": replicas}}, "TaskTemplate": {"ContainerSpec": container}}


def update(client, spec, query=""):
    version = owner.do("GET", "/services/web")["Version"]["Index"]
    return client.send("POST", f"/services/web/update?version={version}{query}", spec)


def send(client, request):
    spec = spec_of(1)
    changes = {"variable": {"Env": ["A=1"]}, "command": {"Args": ["sleep", "98"]}, "image": {"Image": "box"}}
    spec["TaskTemplate"]["ContainerSpec"].update(changes.get(request, {}))
    spec["TaskTemplate"]["ForceUpdate"] = int(request.startswith("force"))
    if request == "force after a rebuild":
        owner.do("POST", "/images/rebuilt/tag?repo=app")
    if request == "run":
        return client.send("POST", "/triton/v1/services/web/run", {"Cmd": ["sleep", "98"]})
    if request == "remove":
        return client.send("DELETE", "/services/web")
    if request == "rollback":  # from a version that the account has taken over
        taken = spec_of(0)
        taken["TaskTemplate"]["ContainerSpec"].update(changes["command"])
        assert update(owner, taken)[0] == 200 and update(client, taken, "&rollback=previous")[0] == 200
    return update(client, spec)


def author_after(writer, actor, request):
    if actor == "owner":
        return actor if request in ("command", "image") else writer
    return writer if request in ("scale", "force") else actor


def is_allowed(actor, author, request, lost):
    if lost == "volume":
        return request == "remove" or "ci" not in (actor, author)
    if lost == "host":
        return request == "run" or not (actor == "ci" or (author == "ci" and request == "force after a rebuild"))
    return True


def rights_check(container, author):
    root = pathlib.Path(f"/proc/{owner.do('GET', f'/containers/{container}/json')['State']['Pid']}/root")
    assert (root / "bound/of-the-node").exists() == (OPERATOR and author == "owner"), "the bind shows the wrong files"
    if not OPERATOR:
        status, text = Client(unix=str(root / "api.sock")).send("DELETE", "/volumes/absent")
        assert status == 404 if author == "owner" else f"user {author} ".encode() in text, f"the socket says {text}"


def pair(writer, actor, request, lost):
    owner.do("POST", "/images/box/tag?repo=app")
    docker[writer].do("POST", "/services/create", spec_of(0))
    rules_set("ci", without=lost)
    author = author_after(writer, actor, request)
    status, text = send(docker[actor], request)
    assert status < 300 if is_allowed(actor, author, request, lost) else status == 403, f"{status} {text}"
    if status < 300 and request == "run":
        owner.do("POST", f"/containers/{json.loads(text)['ID']}/start")
    if status < 300 and request != "remove":
        rights_check(wait_for(lambda: owner.do("GET", "/containers/json"))[0]["Id"], author)


def pairs_draw(rng, count):
    """The account's requests on what a user wrote are always among them."""
    every = [(writer, actor, request, lost) for writer, actor in itertools.permutations(docker, 2)
             for request in REQUESTS for lost in (None, "volume", "host")
             if (request != "rollback" or actor == "owner") and (not lost or "ci" in (writer, actor))]
    fixed = [("ci", "owner", request, None) for request in REQUESTS] + [("owner", "ci", "remove", "host")]
    return fixed + rng.sample(every, min(count, len(every)))


# --- pairs in the object store --------------------------------------------------------------------

def store_of(name):
    return Client(STORE, "/firm", sign=http_signer(name, "firm" if name == "owner" else f"firm/{name}"))


def job_gets_no_route():
    rules_set("ci", without="host")
    store = store_of("ci")
    store.do("PUT", "/stor/input", b"x")
    store.do("POST", "/jobs", {"phases": [{"exec": "sleep 99", "image": "routed"}]})
    job = store_of("owner").do("GET", "/jobs")["name"]
    store.do("POST", f"/jobs/{job}/live/in", b"/firm/stor/input", {"Content-Type": "text/plain"})
    labels = wait_for(lambda: owner.do("GET", "/containers/json"))[0]["Labels"]
    store.do("POST", f"/jobs/{job}/live/cancel", b"")
    assert "triton.http.host" not in labels, labels


def snapshot_take(volume):
    path = f"/stor/volume-snapshots/{volume}/taken"
    owner.do("POST", "/containers/create?name=filler", {"Image": "box", "HostConfig": {"Binds": [f"{volume}:/v"]}})
    owner.do("POST", "/containers/filler/start")
    owner.do("DELETE", "/containers/filler?force=1")
    owner.do("POST", f"/triton/v1/volumes/{volume}/snapshot?name=taken")
    wait_for(lambda: store_of("owner").send("HEAD", path)[0] == 200)
    return path


def upload_joins_no_schedule():
    rules_set("ci", more=["CAN createvolumesnapshot everything"])
    path = snapshot_take("data") + "-too"
    store_of("ci").do("PUT", path, b"x", {"m-volume-schedule": "1", "m-note": "kept"})
    store = store_of("owner")
    connection = store.connect()
    connection.request("HEAD", f"/firm{path}", headers=store.sign("HEAD", path))
    headers = connection.getresponse().headers
    assert (headers["m-volume-schedule"], headers["m-note"]) == (None, "kept"), headers["m-volume-schedule"]
    assert [store_of(name).send("DELETE", path)[0] for name in ("ci", "owner")] == [403, 204]


def snapshot_keeps_its_volumes_tags():
    for user in "ci", "peer":
        rules_set(user, more=["CAN readvolumesnapshot"])
    docker["peer"].do("POST", "/volumes/create", {"Name": "reused"})
    path = snapshot_take("reused")
    wait_for(lambda: owner.send("DELETE", "/volumes/reused")[0] == 204)
    docker["ci"].do("POST", "/volumes/create", {"Name": "reused"})
    statuses = [store_of(user).send("GET", path)[0] for user in ("ci", "peer")]
    assert statuses == [403, 200], statuses


def passes(check, *arguments):
    try:
        check(*arguments)
        return True
    except AssertionError as error:
        print(f"{check.__name__}{arguments}: {error}")
        return False
    finally:
        owner.send("DELETE", "/services/web")
        for container in owner.do("GET", "/containers/json"):
            owner.send("DELETE", f"/containers/{container['Id']}?force=1")
        rules_set("ci")


if __name__ == "__main__":
    print(f"seed {sys.argv[1]}")
    prepare()
    results = [passes(pair, *drawn) for drawn in pairs_draw(random.Random(int(sys.argv[1])), int(sys.argv[2]))]
    if not OPERATOR:
        results += map(passes, (job_gets_no_route, upload_joins_no_schedule, snapshot_keeps_its_volumes_tags))
    sys.exit(not all(results))
