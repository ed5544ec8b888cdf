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

from rights import CLOUD, DOCKER, STORE, TMP, Client, http_signer, s3_signer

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


def s3_of(user):
    rules_set(user, more=["CAN createaccesskey everything"])
    key = docker[user].do("POST", "/triton/v1/accesskeys")
    return Client(STORE, sign=s3_signer(key["accesskeyid"], key["accesskeysecret"]))


def refused(answer, text):
    assert answer[0] == 403 and text in answer[1].decode(), answer


def snapshot_passes_for_no_automatic_one():
    rules_set("ci", more=["CAN createvolumesnapshot everything"])
    for name in "auto-shutdown-1", "auto-20990101-000000.000", "default-20990101-000000.000":
        refused(docker["ci"].send("POST", f"/triton/v1/volumes/data/snapshot?name={name}"), "choose another")
    for name in "auto-20990101-000000.000", "before-deploy.20990101000000000":
        refused(store_of("ci").send("PUT", f"/stor/volume-snapshots/data/{name}", b"x"), "choose another")
    refused(store_of("ci").send("PUT", "/stor/volume-snapshots/later", b"x"), "VOLUME/NAME")


def upload_is_not_the_latest():
    rules_set("ci", more=["CAN createvolumesnapshot everything"])
    store_of("ci").do("PUT", "/stor/volume-snapshots/data/planted", b"no archive")
    owner.do("POST", "/volumes/create", {"Name": "latest", "DriverOpts": {"from": "data@latest"}})
    answer = owner.send("POST", "/volumes/create", {"Name": "named", "DriverOpts": {"from": "data@planted"}})
    assert b"cannot restore data@planted" in answer[1], answer


def snapshot_gets_no_tag_for_a_lifecycle_rule():
    s3 = s3_of("ci")
    rules_set("ci", more=["CAN createvolumesnapshot everything"])
    tags = b"<Tagging><TagSet><Tag><Key>old</Key><Value>1</Value></Tag></TagSet></Tagging>"
    refused(s3.send("PUT", "/volume-snapshots/data/taken?tagging=", tags), "own key")


def bucket_settings_give_no_more_than_their_writer_has():
    def expiry(prefix, what="<Expiration><Days>1</Days></Expiration>"):
        rule = f"<Rule><Prefix>{prefix}</Prefix><Status>Enabled</Status>{what}</Rule>"
        return s3.send("PUT", "/files?lifecycle=", f"<LifecycleConfiguration>{rule}</LifecycleConfiguration>".encode())

    def policy(action, effect="Allow"):
        return s3.send("PUT", "/files?policy=", {"Version": "2012-10-17", "Statement": [
            {"Effect": effect, "Principal": "*", "Action": action, "Resource": "arn:aws:s3:::files/*"}]})

    def acl(name):
        grants = "".join(f'<Grant><Grantee><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI></Grantee>'
                         f"<Permission>{it}</Permission></Grant>" for it in name.split())
        body = f"<AccessControlPolicy><AccessControlList>{grants}</AccessControlList></AccessControlPolicy>"
        return s3.send("PUT", "/files?acl=", body.encode())
    s3 = s3_of("ci")
    s3.do("PUT", "/files", b"")
    rules_set("ci", without="base", more=["CAN putlifecycleconfiguration, putbucketpolicy and putbucketacl everything",
                                          "CAN getobject and getdirectory /firm/stor/files*",
                                          "CAN deleteobject /firm/stor/files/tmp/*"])
    refused(expiry(""), "may not deleteobject")
    refused(expiry("tmp/", "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"),
            "may not deleteobjectversion")
    refused(policy("s3:DeleteO*t"), "may not deleteobject")
    refused(policy("s3:PutObject"), "may not putobject")
    refused(acl("READ WRITE"), "may not putobject")
    answers = [expiry("tmp/"), policy("s3:GetObject"), policy("s3:PutObject", "Deny"), acl("READ")]
    assert all(status < 300 for status, text in answers), answers


def job_error(image, path, before_task=lambda: None):
    store, name = store_of("ci"), image.split("/")[-1]
    store.do("POST", "/jobs", {"name": name, "phases": [{"type": "reduce", "exec": "cat", "image": image}]})
    live = f"/jobs/{store.do('GET', f'/jobs?name={name}')['name']}/live"
    store.do("POST", f"{live}/in", f"/firm{path}".encode(), {"Content-Type": "text/plain"})
    before_task()
    store.do("POST", f"{live}/in/end", b"")
    wait_for(lambda: store.do("GET", f"{live}/status")["state"] == "done")
    return str(store.do("GET", f"{live}/err"))


def job_reads_a_snapshot_only_while_its_creator_may():
    rules_set("ci", more=["CAN readvolumesnapshot everything"])
    error = job_error("box", "/stor/volume-snapshots/data/taken", lambda: rules_set("ci"))
    assert "may not readvolumesnapshot" in error, error


def job_pulls_only_what_its_creator_may():
    error = job_error("127.0.0.1:1/absent", "/stor/input")
    assert "may not createimage" in error, error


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
        results += map(passes, (job_gets_no_route, upload_joins_no_schedule, snapshot_keeps_its_volumes_tags,
                                upload_is_not_the_latest, snapshot_passes_for_no_automatic_one,
                                snapshot_gets_no_tag_for_a_lifecycle_rule,
                                bucket_settings_give_no_more_than_their_writer_has,
                                job_reads_a_snapshot_only_while_its_creator_may, job_pulls_only_what_its_creator_may))
    sys.exit(not all(results))
