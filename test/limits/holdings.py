"""What an account keeps, each up to its limit."""
import io
import json
import os
import subprocess
import tarfile
from pathlib import Path

from account import LOGIN, STORE_PORT, Client, Refused, at_once, fill, operator, until_refused
from known import holds, left_out

SECRET_BYTES = 32000  # nearly the most that the door takes
SPARE_SERVICES = 9
ON_NODES = {"triton.network.public": "none"}  # or a port would take an address of the pool

left_out("PROJECTS_PER_ACCOUNT", "It takes a thousand deploys.")
left_out("orders of certificates", "It needs a CA; see test/unit/store/cmd/door_test.c.")
for limit in "containers behind the door", "DOOR_BACKENDS_PER_ACCOUNT":
    left_out(limit, "That many need nodes with 94 GiB of memory.")
left_out("automatic retries", "It needs a CA; see the same file.")
left_out("stored events", "Nothing is refused; see test/sim/year_shares.c.")
left_out("new certificates", "It holds only for Let's Encrypt; see the same file.")


def padded(text):
    return (text + b"# padding\n" * SECRET_BYTES)[:SECRET_BYTES]


def route_labels(first):
    """As large as each label may be."""
    subnets = ",".join(f"10.{n}.0.0/17" for n in range(39, 78))
    return {"triton.http.host": ",".join(f"{'n' * 59}{first + n}.example.test" for n in range(16)),
            "triton.http.path": "/" + "p" * 199, "triton.http.allow": subnets, "triton.http.port": "8080",
            "triton.http.certificate": "large-tls", "triton.http.users": "large-users"}


def prepare(ann):
    """What a later function needs, but an earlier one might leave no room for."""
    own = Path(os.environ["C"])
    ann.secret("large-tls", padded((own / "own.crt").read_bytes() + (own / "own.key").read_bytes()))
    ann.secret("large-users", padded(subprocess.check_output(["htpasswd", "-nbm", LOGIN, "word"])))
    for number in range(SPARE_SERVICES):
        ann.service(f"spare{number}")


@holds("networks")
def networks(_):
    fill("1000", 1000, lambda ann, n: ann.call("POST", "/networks/create", {
        "Name": f"net{n}", "IPAM": {"Config": [{"Subnet": f"10.{100 + n // 256}.{n % 256}.0/24"}]}}))


@holds("secrets and configs", "SECRETS_PER_ACCOUNT", "SECRETS_BYTES_PER_ACCOUNT")
def secrets(ann):
    labels = {f"label{n}": "value" for n in range(500)}
    at_once(900, lambda client, n: client.secret(f"small{n}", b"x", labels if n < 40 else None))
    for number in range(60):
        config = {"Name": f"config{number}", "Data": "A" * (1000 * 1024 // 3 * 4)}
        ann.call("POST", "/configs/create", config)
    until_refused("64 MiB of secrets", 20, lambda n: ann.secret(f"large{n}", bytes(500 << 10)))
    ann.call("DELETE", "/secrets/large0")  # or the next refusal would be for bytes again
    until_refused("1000 secrets", 100, lambda n: ann.secret(f"last{n}", b"x"))


@holds("routes of the door", "a route's path", "a certificate's chain", "DOOR_NAMES_PER_ACCOUNT")
def routes(ann):
    def serve(labels):
        ann.call("POST", f"/containers/{ann.container(labels)}/start")

    def one_name(number):
        return {**route_labels(0), "triton.http.host": f"one{number}.example.test"}

    until_refused("256 routes", 16, lambda n: serve(route_labels(16 * n)))
    until_refused("256 routes", 16, lambda n: serve(one_name(n)))


@holds("domains", "DOMAINS_PER_ACCOUNT")
def domains(_):
    def add(_, number):
        done = operator("account", "domain", "add", LOGIN, f"d{number}.test")
        if done.returncode:
            raise Refused(done.stderr)

    fill("256 domains", 256, add)


@holds("published ports")
def published_ports(ann):
    def publish(number):
        ports = range(20000 + 1024 * number, 20000 + 1024 * (number + 1))
        container = ann.container(ON_NODES, PortBindings={f"{port}/tcp": [{"HostPort": str(port)}] for port in ports})
        ann.call("POST", f"/containers/{container}/start")

    until_refused("4096", 4, publish)


@holds("published ports of services")
def service_ports(ann):
    def publish(number):
        ports = [{"TargetPort": 80, "PublishedPort": 10000 + 128 * number + n} for n in range(128)]
        service = ann.call("GET", f"/services/spare{number}")
        ann.call("POST", f"/services/spare{number}/update?version={service['Version']['Index']}",
                 {**service["Spec"], "Labels": ON_NODES, "EndpointSpec": {"Ports": ports}})

    until_refused("1024", SPARE_SERVICES - 1, publish)


@holds("SERVICES_PER_ACCOUNT")
def services(_):
    fill("256 services", 256, lambda ann, n: ann.service(f"service{n}"))


@holds("JOBS_PER_ACCOUNT")
def compute_jobs(_):
    store = Client(STORE_PORT)
    until_refused("100", 100, lambda n: store.call("POST", f"/{LOGIN}/jobs", {"phases": [{"exec": "cat", "image": "bb:1"}]}))


def held(what):
    return json.loads(operator("account", "show", LOGIN, "--json").stdout)["held"].get(what, 0)


def limit_reach(what, room, words, take):
    """Lifts the limit again, so that the next refusal is that of the next limit."""
    done = operator("account", "limit", LOGIN, "--" + what, held(what) + room)
    assert not done.returncode, done.stderr
    until_refused(words, 100, take)
    operator("account", "limit", LOGIN, "--" + what, "none")


def image_import(ann, content):
    archive, member = io.BytesIO(), tarfile.TarInfo("file")
    member.size = len(content)
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(member, io.BytesIO(content))
    ann.http.request("POST", "/images/create?fromSrc=-", archive.getvalue(), ann.headers)
    progress = ann.http.getresponse().read().decode()
    if '"error"' in progress:
        raise Refused(progress)


@holds("--containers", "--memory", "--disk", "--addresses", "--storage", "--objects", "OBJECTS_PER_ACCOUNT")
def operators_limits(ann):
    store = Client(STORE_PORT)
    limit_reach("containers", 3, "containers, stopped ones included", lambda n: ann.container())
    limit_reach("memory", 1 << 30, "MiB of memory", lambda n: ann.container())
    limit_reach("disk", 4 << 20, "would store", lambda n: image_import(ann, os.urandom(1 << 20)))
    limit_reach("addresses", 2, "own addresses", lambda n: ann.container(PortBindings={
        "80/tcp": [{"HostIp": f"10.77.0.{100 + n}", "HostPort": "80"}]}))
    limit_reach("storage", 4 << 20, "limit", lambda n: store.call("PUT", f"/{LOGIN}/stor/large{n}", bytes(1 << 19)))
    limit_reach("objects", 20, "limit", lambda n: store.call("PUT", f"/{LOGIN}/stor/small{n}", b"x"))


@holds("records in the state", slow=True, last=True)
def records(ann):
    labels = {f"l{n}": "v" * 50 for n in range(1000)}
    until_refused("in the state already", 5000, lambda n: ann.call("POST", "/volumes/create", {"Labels": labels}))


def finish():
    for what in "containers", "memory", "disk", "addresses", "storage", "objects":
        operator("account", "limit", LOGIN, "--" + what, held(what))
