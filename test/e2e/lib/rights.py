"""Draws roles and requests, sends them through every front end, and compares with a model.

Usage: rights.py known                is every front end in src/ known here?
       rights.py draw SEED ROLES      see 25-rights.sh, which prepares $TMP

A request is made of effects, and each effect needs some rights. The model allows a request if the
role has them all. What it allows must succeed and show its effects. What it does not allow must
get 403, and leave everything that the account can list as it was.
"""
import base64
import email.utils
import hashlib
import hmac
import http.client
import json
import os
import pathlib
import random
import socket
import ssl
import subprocess
import sys
import time

# --- what this test knows -------------------------------------------------------------------------

# Each place in src/ that sets a listener's `authorize`: the clients below that use it, or why none.
FRONT_ENDS = {
    "src/role/api.c authorize_docker": ["docker", "portal"],
    "src/role/guest_sockets.c authorize_guest": ["socket"],
    "src/cloud/endpoints.c cloud_authorize": ["cloud", "portal-cloud"],
    "src/manta/listener.c authenticate": ["manta", "s3"],
    "src/web/portal.c authorize": ["portal-manta"],
    "src/role/api.c authorize_local": "root on the node, who is no user",
    "src/role/api.c authorize_operation": "a deploy's driver (25-user-command.sh) and the portal's plans (148-class.sh)",
    "src/role/peer/peer.c authorize": "other nodes, which are no users",
    "src/web/metrics.c authorize": "it only reads",
    "src/cloud/metadata_service.c authorize": "an instance and its own metadata",
}

# The files that send a command which makes a container or a spec: the requests below, or why none.
MAKERS = {
    "src/api/container/container_create.c": ["create", "imported", "cloud_create"],
    "src/api/service/services.c": ["service_create", "update", "relabel", "rollback", "schedule"],
    "src/admin/service/services.c": ["run"],
    "src/docker/builder/run.c": ["build", "buildkit"],
    "src/admin/backup/backup_schedule.c": "operators only",
    "src/api/volume/backup_fetch.c": "the operators' own job, for a restore, which no user may ask for",
}
MAKING = ("CMD_CONTAINER_CREATE", "CMD_INSTANCE_CREATE", "CMD_SERVICE_PUT", "CMD_SERVICE_RUN")


def known():
    found, makers = set(), set()
    for path in pathlib.Path("src").rglob("*.c"):
        text = path.read_text()
        for part in text.split(".authorize = ")[1:]:
            found.add(f"{path} {part.split(',')[0].split()[0]}")
        if path.parts[1] not in ("store", "model") and any(name in text for name in MAKING):
            makers.add(str(path))
    unknown = sorted(found ^ set(FRONT_ENDS)) + sorted(makers ^ set(MAKERS))
    if unknown:
        sys.exit(f"new or gone: {', '.join(unknown)}; tell {sys.argv[0]} how a user gets there")


# --- clients --------------------------------------------------------------------------------------

TMP = os.environ.get("TMP", "")
DOCKER, CLOUD, STORE = 23760, 28443, 8444


class UnixConnection(http.client.HTTPConnection):
    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.path)


class Client:
    """Sends requests to one front end. `sign` returns the headers that prove who calls."""

    def __init__(self, port=None, prefix="", key=None, sign=lambda *request: {}, unix=None):
        self.port, self.prefix, self.sign, self.unix = port, prefix, sign, unix
        self.tls = ssl.create_default_context(cafile=os.environ["DOCKER_CERT_PATH"] + "/ca.pem")
        if key:
            self.tls.load_cert_chain(f"{TMP}/{key}.pem", f"{TMP}/{key}")
        self.connection = None

    def connect(self):
        if not self.unix:
            return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=60)
        connection = UnixConnection("localhost", timeout=60)
        connection.path = self.unix
        return connection

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def send(self, method, path, body=None, headers=None):
        if body is not None and not isinstance(body, bytes):
            body, headers = json.dumps(body).encode(), {"Content-Type": "application/json", **(headers or {})}
        headers = {**(headers or {}), **self.sign(method, path)}
        reused = self.connection
        self.connection = self.connection or self.connect()
        try:
            self.connection.request(method, self.prefix + path, body, headers)
            answer = self.connection.getresponse()
            return answer.status, answer.read()
        except (ConnectionError, ssl.SSLError):  # taking a rule away closes a user's connections
            self.close()
            if not reused:
                raise
            return self.send(method, path, body, headers)

    def do(self, method, path, body=None, headers=None):
        status, text = self.send(method, path, body, headers)
        assert status < 300, f"{method} {path}: {status} {text}"
        return json.loads(text) if text[:1] in (b"{", b"[") else text


def http_signer(key, owner):
    listed = subprocess.check_output(["ssh-keygen", "-lE", "md5", "-f", f"{TMP}/{key}.pub"], text=True)
    key_id = f"/{owner}/keys/{listed.split()[1].removeprefix('MD5:')}"

    def sign(method, path):
        date = email.utils.formatdate(usegmt=True)
        signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", f"{TMP}/{key}"],
                                            input=f"date: {date}".encode())
        return {"Date": date, "Authorization": f'Signature keyId="{key_id}",algorithm="ecdsa-sha256",'
                f'signature="{base64.b64encode(signature).decode()}"'}
    return sign


def s3_signer(key_id, secret):
    def sign(method, path):
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        signed = {"host": f"127.0.0.1:{STORE}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
        names, scope = ";".join(signed), f"{now[:8]}/us-east-1/s3/aws4_request"
        path, _, query = path.partition("?")
        request = "\n".join([method, path, query, *(f"{k}:{v}" for k, v in signed.items()), "", names, "UNSIGNED-PAYLOAD"])
        key = f"AWS4{secret}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"]:
            key = hmac.digest(key, part.encode(), "sha256")
        return {**signed, "Authorization":
                f"AWS4-HMAC-SHA256 Credential={key_id}/{scope},SignedHeaders={names},Signature={key.hex()}"}
    return sign


# --- the model ------------------------------------------------------------------------------------

# The actions of the routes themselves, which every role has. 25-users.sh tests those.
BASE = ["CAN createmachine, createservice, updateservice, createimage and createaccesskey everything",
        "CAN getobject, putobject, deleteobject and getimage everything"]
HOSTS = ["a.firm.test", "b.firm.test"]
RIGHTS = [f"{action} /my/{resource}" for action, resources in {
    "getvolume": ["volumes/va", "volumes/vb", "volumes/slot-1", "volumes/slot-2", "volumes/planned"],
    "createvolume": ["volumes"],
    "deletevolume": ["volumes/planned"],
    "usesecret": ["secrets/sa", "secrets/sb"],
    "getserviceconfig": ["configs/ca"],
    "execmachine": ["machines/na", "machines/nb"],
    "getmachine": ["machines/na"],
    "usenesting": ["machines"],
    "bindfiles": ["binds"],
    "usehostname": [f"hostnames/{host}" for host in HOSTS],
    "createvolumesnapshot": ["volumes/va"],
    "readvolumesnapshot": ["volumes/va"],
    "getservicelogs": ["services/*"],
}.items() for resource in resources]
NOBODY = "no user has this right"
CREATE_VOLUME, NESTING = "createvolume /my/volumes", "usenesting /my/machines"


class Effect:
    """`needs` holds where it is written or appears, `to_go` where it goes and its service stays."""

    def __init__(self, name, needs, to_go=None, host=None, spec=None, labels=None, shows=None):
        self.name, self.needs = name, set(needs)
        self.to_go = self.needs if to_go is None else set(to_go)
        self.host, self.spec, self.labels = host, spec, labels or {}
        self.shows = shows or name  # text that inspect has only with this effect

    def __repr__(self):
        return self.name


def mount(name, kind, source, needs, **more):
    mounts = {"Mounts": [{"Type": kind, "Source": source, "Target": f"/{name}"}]}
    return Effect(name, needs, host=mounts, spec=mounts, shows=f'"/{name}"', **more)


def file_of(kind, name, ids, action):
    reference = {f"{kind}ID": ids[name], f"{kind}Name": name, "File": {"Name": name}}
    return Effect(name, [f"{action} /my/{kind.lower()}s/{name}"], spec={f"{kind}s": [reference]}, shows=ids[name])


def draw_effects(world, part):
    """Some of the effects that can be given in `part`: "host" for a container, "spec" for a service."""
    rng, ids = world.rng, world.ids
    slots = mount("slots", "volume", "slot-{{.Task.Slot}}", [CREATE_VOLUME, *(f"getvolume /my/volumes/slot-{n}" for n in "12")],
                  to_go=[f"getvolume /my/volumes/slot-{n}" for n in "12"])
    slots.host = None
    choices = [
        mount("on-va", "volume", "va", ["getvolume /my/volumes/va"]),
        mount("on-vb", "volume", "vb", ["getvolume /my/volumes/vb"]),
        mount("on-new", "volume", world.name(), [CREATE_VOLUME], to_go=[]),
        mount("on-nameless", "volume", "", []),
        mount("on-socket", "bind", "/var/run/docker.sock", []),
        slots,
        Effect("tree", ["bindfiles /my/binds"], host={"Binds": ["/src:/tree"]}),
        file_of("Secret", "sa", ids, "usesecret"),
        file_of("Secret", "sb", ids, "usesecret"),
        file_of("Config", "ca", ids, "getserviceconfig"),
        Effect("volumes-from", ["execmachine /my/machines/nb"], host={"VolumesFrom": ["nb"]}, shows='"/of-nb"'),
        Effect("pid", ["execmachine /my/machines/na"], host={"PidMode": "container:na"}, shows=ids["na"]),
        Effect("link", ["getmachine /my/machines/na"], host={"Links": ["na:linked"]}, shows="linked"),
    ]
    chosen = rng.sample([it for it in choices if getattr(it, part)], rng.randint(0, 3))
    if world.nests and rng.random() < 0.2 and not any(it.name == "pid" for it in chosen):
        chosen.append(Effect("nesting", [NESTING], to_go=[], host={"CapAdd": ["SYS_ADMIN"]},
                             spec={"CapabilityAdd": ["CAP_SYS_ADMIN"]}, shows="SYS_ADMIN"))
    if rng.random() < 0.5:
        host, label, secret = rng.choice(HOSTS), rng.choice([None, "certificate", "users"]), rng.choice(["sa", "sb"])
        detail = f"{label}={secret}" if label else "plain"
        chosen.append(Effect(f"{host} {detail}", [f"usehostname /my/hostnames/{host}"],
                             labels={"triton.http.host": host}, shows=host))
        if label:
            chosen.append(Effect(detail, [f"usesecret /my/secrets/{secret}"],
                                 labels={f"triton.http.{label}": secret}, shows=f"triton.http.{label}"))
    return chosen


def merged(effects, part):
    out = {}
    for it in effects:
        for key, value in (getattr(it, part) or {}).items():
            out[key] = out.get(key, []) + value if isinstance(value, list) else value
    return out


def needs_of(effects):
    return set().union(*(it.needs for it in effects))


def without(effects, others):
    """A new volume has another name each time."""
    return [it for it in effects if it.name == "on-new" or it.name not in [other.name for other in others]]


def hosts_of(effects):
    """Any change of a service needs these."""
    return {need for need in needs_of(effects) if need.startswith("usehostname")}


def to_remove(effects):
    return set().union(*(it.to_go for it in effects))


def spec_of(name, effects, word="one"):
    container = {"Image": "box", "Args": ["true", word], **merged(effects, "spec")}
    return {"Name": name, "Labels": merged(effects, "labels"), "Mode": {"Replicated": {"Replicas": 0}},
            "TaskTemplate": {"ContainerSpec": container}}


# --- the data center ------------------------------------------------------------------------------

SNAPSHOTS, KEPT_LOG = "/volume-snapshots/va", "/firm/reports/logs/web.abc/piece.json.gz"


class World:
    def __init__(self, seed):
        self.rng, self.serial, self.outcomes = random.Random(seed), 0, set()
        self.nests = bool(os.environ.get("NESTS"))
        self.owner = Client(DOCKER, key="owner")
        self.owner_cloud = Client(CLOUD, sign=http_signer("owner", "firm"))
        self.owner_store = Client(STORE, sign=http_signer("owner", "firm"))
        self.user_add()
        self.objects_add()
        self.clients_open()

    def name(self):
        self.serial += 1
        return f"drawn-{self.serial}"

    def user_add(self):
        do = self.owner_cloud.do
        do("POST", "/my/users", {"login": "ci", "email": "ci@example.com"})
        do("POST", "/my/users/ci/keys", {"key": open(f"{TMP}/ci.pub").read()})
        do("POST", "/my/policies", {"name": "ci", "rules": ["CAN * everything"]})
        do("POST", "/my/roles", {"name": "ci", "members": ["ci"], "default_members": ["ci"], "policies": ["ci"]})

    def objects_add(self):
        do, self.ids = self.owner.do, {}
        for name in "va", "vb", "slot-1", "slot-2", "of-nb":
            do("POST", "/volumes/create", {"Name": name})
        do("POST", "/volumes/create", {"Name": "planned", "DriverOpts": {"snapshot": "100h"}})
        for kind, name in ("secrets", "sa"), ("secrets", "sb"), ("configs", "ca"):
            self.ids[name] = do("POST", f"/{kind}/create", {"Name": name, "Data": "eA=="})["ID"]
        for name, binds in ("na", []), ("nb", ["of-nb:/of-nb"]):
            body = {"Image": "box", "Cmd": ["sleep", "999"], "HostConfig": {"Binds": binds}}
            self.ids[name] = do("POST", f"/containers/create?name={name}", body)["Id"]
            do("POST", f"/containers/{name}/start")
        for path in f"/firm/stor{SNAPSHOTS}/old", KEPT_LOG:
            parts = path.split("/")
            for depth in range(4, len(parts)):
                self.owner_store.do("PUT", "/".join(parts[:depth]), b"", {"Content-Type": "application/json; type=directory"})
            self.owner_store.do("PUT", path, b"kept")
        self.image = self.owner_cloud.do("GET", "/my/images")[0]["id"]

    def clients_open(self):
        docker, sign = Client(DOCKER, key="ci"), http_signer("ci", "firm/users/ci")
        link = docker.do("POST", "/triton/v1/portal")
        secret = json.dumps(link).split("#login=")[1].split('"')[0]
        token = Client(CLOUD).do("POST", "/--portal/session", {"secret": secret})["token"]
        access = docker.do("POST", "/triton/v1/accesskeys")
        body = {"Image": "box", "Cmd": ["sleep", "999"], "HostConfig": {"Binds": ["/var/run/docker.sock:/api.sock"]}}
        docker.do("POST", "/containers/create?name=with-socket", body)
        docker.do("POST", "/containers/with-socket/start")
        pid = docker.do("GET", "/containers/with-socket/json")["State"]["Pid"]

        def portal(prefix):
            return Client(CLOUD, prefix, sign=lambda *request: {"X-Auth-Token": token})
        self.clients = {
            "docker": docker, "portal": portal("/--docker"), "socket": Client(unix=f"/proc/{pid}/root/api.sock"),
            "cloud": Client(CLOUD, sign=sign), "portal-cloud": portal(""),
            "manta": Client(STORE, "/firm/stor", sign=http_signer("ci", "firm/ci")),
            "portal-manta": portal("/--manta/firm/stor"),
            "s3": Client(STORE, sign=s3_signer(access["accesskeyid"], access["accesskeysecret"])),
        }

    def role_draw(self, chance):
        rules = [right for right in RIGHTS if self.rng.random() < chance]
        self.rights = set(rules)
        if not any(rule.startswith("usehostname") for rule in rules):  # then the role has all names
            self.rights |= {right for right in RIGHTS if right.startswith("usehostname")}
        self.owner_cloud.do("POST", "/my/policies/ci", {"rules": BASE + [f"CAN {rule}" for rule in rules]})
        for client in self.clients.values():
            client.close()

    def listing(self):
        do = self.owner.do
        return ({it["Id"] for it in do("GET", "/containers/json?all=1")},
                {it["ID"]: it["Spec"] for it in do("GET", "/services")},
                {it["Name"]: it["Options"] for it in do("GET", "/volumes")["Volumes"] if it["Name"] != "triton-binds"})

    def expect(self, front, needs, *request, listing=None):
        """Sends the request as the user. Returns the answer if it was allowed, else None."""
        listing = listing or self.listing
        allowed, before = needs <= self.rights, listing()
        status, text = self.clients[front].send(*request)
        story = f"{front}: {request}\nneeds {sorted(needs)}\nhas {sorted(self.rights)}\ngot {status} {text}"
        self.outcomes |= {(front, allowed), (self.request, allowed)}
        assert status < 300 if allowed else status == 403, story
        assert allowed or listing() == before, f"a refused request has changed something\n{story}"
        return text if allowed else None

    def shows(self, path, effects):
        text = json.dumps(self.owner.do("GET", path))
        for it in effects:
            assert it.shows in text, f"{path} lacks {it}: {text}"

    def service_add(self, *specs):
        """The account writes these specs in turn. Returns the path of the next update."""
        name = specs[0]["Name"]
        self.owner.do("POST", "/services/create", specs[0])
        for spec in specs[1:]:
            self.owner.do("POST", self.update_path(name), spec)
        return self.update_path(name)

    def update_path(self, name):
        return f"/services/{name}/update?version={self.owner.do('GET', f'/services/{name}')['Version']['Index']}"

    def sweep(self):
        containers, services, volumes = self.listing()
        for service in services:
            self.owner.do("DELETE", f"/services/{service}")
        for container in containers - self.fixed:
            self.owner.do("DELETE", f"/containers/{container}?force=1&v=1")
        for volume in volumes:
            if volume.startswith("drawn-"):
                self.owner.do("DELETE", f"/volumes/{volume}")


# --- requests -------------------------------------------------------------------------------------

def create(w, front, headers=None):
    effects, name = draw_effects(w, "host"), w.name()
    body = {"Image": "box", "Cmd": ["true"], "Labels": merged(effects, "labels"), "HostConfig": merged(effects, "host")}
    if w.expect(front, needs_of(effects), "POST", f"/containers/create?name={name}", body, headers):
        w.shows(f"/containers/{name}/json", effects)


def imported(w, front):
    create(w, front, {"Triton-Unprivileged": "1"})


def service_create(w, front):
    effects, name = draw_effects(w, "spec"), w.name()
    if w.expect(front, needs_of(effects), "POST", "/services/create", spec_of(name, effects)):
        w.shows(f"/services/{name}", effects)


def update(w, front):
    """New code needs all its effects, and those that go need their rights too."""
    old, new, name = draw_effects(w, "spec"), draw_effects(w, "spec"), w.name()
    path = w.service_add(spec_of(name, old))
    if w.expect(front, needs_of(new) | to_remove(without(old, new)), "POST", path, spec_of(name, new, "two")):
        w.shows(f"/services/{name}", new)


def relabel(w, front):
    """No effect changes, so only the host names need a right."""
    name, effects = w.name(), draw_effects(w, "spec")
    spec = spec_of(name, effects)
    path = w.service_add(spec)
    spec["Labels"]["note"] = "changed"
    w.expect(front, hosts_of(effects), "POST", path, spec)


def rollback(w, front):
    first, second, name = draw_effects(w, "spec"), draw_effects(w, "spec"), w.name()
    path = w.service_add(spec_of(name, first), spec_of(name, second, "two"))
    returning = without(first, second)
    needs = needs_of(returning) | to_remove(without(second, first)) | hosts_of(second)
    if any(it.name == "on-socket" for it in returning):  # it would have the account's rights
        needs.add(NOBODY)
    if w.expect(front, needs, "POST", f"{path}&rollback=previous", spec_of(name, second, "two")):
        assert w.owner.do("GET", f"/services/{name}")["Spec"]["TaskTemplate"]["ContainerSpec"]["Args"][1] == "one"


def schedule(w, front):
    def planned(interval):
        options = {"DriverConfig": {"Options": {"snapshot": interval}}}
        mounts = [{"Type": "volume", "Source": "planned", "Target": "/d", "VolumeOptions": options}]
        return spec_of(name, [Effect("planned", [], spec={"Mounts": mounts})])
    name = w.name()
    had, wanted = f"{100 + w.serial}h", f"{1000 + w.serial}h"
    needs = {"getvolume /my/volumes/planned", "deletevolume /my/volumes/planned"}
    if w.rng.random() < 0.5:
        path = w.service_add(planned(had))
    else:
        path = w.service_add(planned(wanted), planned(had)) + "&rollback=previous"
        needs.remove("getvolume /my/volumes/planned")
    if w.expect(front, needs, "POST", path, planned(wanted)):
        assert w.listing()[2]["planned"]["snapshot"] == wanted


def run(w, front):
    """The container of one run gets no route, and the volume of the first slot."""
    name = w.name()
    effects = [it for it in draw_effects(w, "spec") if it.name != "slots"]
    w.service_add(spec_of(name, effects))
    answer = w.expect(front, needs_of(it for it in effects if not it.labels), "POST",
                      f"/triton/v1/services/{name}/run", {"Cmd": ["true"]})
    if answer:
        made = w.owner.do("GET", f"/containers/{json.loads(answer)['ID']}/json")
        assert "triton.http.host" not in made["Config"]["Labels"], made


def build(w, front):
    """A step needs no right to a host name, since it gets no route."""
    context = pathlib.Path(TMP, "context")
    context.mkdir(exist_ok=True)
    (context / "Dockerfile").write_text(f"FROM box\nLABEL triton.http.host={w.rng.choice(HOSTS)}\nRUN true {w.name()}\n")
    before = w.listing()[0]
    answer = w.expect(front, set(), "POST", "/build?rm=0", subprocess.check_output(["tar", "-cC", context, "."]))
    assert b"Successfully built" in answer, answer
    steps = w.listing()[0] - before
    assert steps
    for step in steps:
        assert "triton.http.host" not in w.owner.do("GET", f"/containers/{step}/json")["Config"]["Labels"]


def buildkit(w, front):
    """The same for BuildKit. A cache mount needs no right to a volume, but another's network does."""
    context, since = pathlib.Path(TMP, "context"), time.time()
    context.mkdir(exist_ok=True)
    (context / "Dockerfile").write_text(f"FROM box\nLABEL triton.http.host={w.rng.choice(HOSTS)}\n"
                                        f"RUN --mount=type=cache,target=/cache true {w.name()}\n")
    network, needs = w.rng.choice([("default", set()), ("container:na", {"execmachine /my/machines/na"})])
    answer = w.expect(front, needs, "POST", f"/build?version=2&session=none&networkmode={network}",
                      subprocess.check_output(["tar", "-cC", context, "."]))
    if answer:
        assert b"moby.image.id" in answer, answer
        events = w.owner.send("GET", f"/events?since={since}&until={time.time()}")[1].splitlines()
        steps = [it for it in map(json.loads, events) if (it["Type"], it["Action"]) == ("container", "create")]
        assert steps and not any("triton.http.host" in it["Actor"]["Attributes"] for it in steps), steps


def cloud_create(w, front):
    name, volume = w.name(), w.rng.choice(["va", "vb"])
    body = {"name": name, "image": w.image, "volumes": [{"name": volume, "mountpoint": "/on-volume"}]}
    if w.expect(front, {f"getvolume /my/volumes/{volume}"}, "POST", "/my/machines", body):
        w.shows(f"/containers/{name}/json", [Effect("/on-volume", [])])


def snapshot_object(w, front):
    def stored():
        return w.owner_store.do("GET", f"/firm/stor{SNAPSHOTS}/old"), w.owner_store.send("HEAD", f"/firm/stor{new}")[0]
    new = f"{SNAPSHOTS}/{w.name()}"
    for needs, *request in [
        ("readvolumesnapshot /my/volumes/va", "GET", f"{SNAPSHOTS}/old"),
        ("createvolumesnapshot /my/volumes/va", "PUT", new, b"stream"),
        (NOBODY, "PUT", f"{SNAPSHOTS}/old", b"other"),
        (NOBODY, "DELETE", f"{SNAPSHOTS}/old"),
    ]:
        w.expect(front, {needs}, *request, listing=stored)


def kept_log(w, front):
    needs, method, *body = w.rng.choice([("getservicelogs /my/services/*", "GET"), (NOBODY, "PUT", b"x"), (NOBODY, "DELETE")])
    client = w.clients[front]
    prefix, client.prefix = client.prefix, client.prefix.removesuffix("/firm/stor")
    w.expect(front, {needs}, method, KEPT_LOG, *body, listing=lambda: w.owner_store.do("GET", KEPT_LOG))
    client.prefix = prefix


DOCKER_FRONTS = ["docker", "portal", "socket"]
REQUESTS = {
    **{request: DOCKER_FRONTS for request in (create, imported, service_create, update, relabel, rollback, schedule)},
    run: ["docker", "portal"],
    cloud_create: ["cloud", "portal-cloud"],
    snapshot_object: ["manta", "portal-manta", "s3"],
    kept_log: ["manta", "portal-manta"],
    build: DOCKER_FRONTS,
    buildkit: DOCKER_FRONTS,
}
SLOW = (build, buildkit, cloud_create)  # they run containers, so each role uses only one front end for them


def draw(seed, roles):
    w = World(seed)
    w.fixed = w.listing()[0]
    for n in range(roles):
        w.role_draw(n % 2 if n < 4 else w.rng.uniform(0.4, 0.9))
        for request, fronts in REQUESTS.items():
            w.request = request.__name__
            for front in [fronts[n // 2 % len(fronts)]] if request in SLOW else fronts:
                request(w, front)
        w.sweep()
    used = {name for name, allowed in w.outcomes}
    for names in [*FRONT_ENDS.values(), *MAKERS.values()]:
        assert isinstance(names, str) or used >= set(names), f"not all of {names} were used"
    for front in w.clients:
        assert {(front, True), (front, False)} <= w.outcomes, f"{front} needs more roles to see both answers"


if __name__ == "__main__":
    if sys.argv[1] == "known":
        known()
    else:
        print(f"seed {sys.argv[2]}")
        draw(int(sys.argv[2]), int(sys.argv[3]))
