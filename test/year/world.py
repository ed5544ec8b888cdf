"""What the data center should be like, and what its machines really run."""
import collections
import dataclasses
import math
import os
import time
from datetime import datetime
from pathlib import Path

from shell import PLACE, ask_triton, run

Container = collections.namedtuple("Container", "id node identity")


@dataclasses.dataclass(eq=False)
class Node:
    number: int
    address: str
    worker: bool = False
    drained: bool = False
    down: bool = False  # it is off or cut off
    away: bool = False  # the present event has taken it out of the published ports' balancer

    def __str__(self):
        return f"n{self.number}"

    @property
    def data(self):
        return PLACE / str(self.number) / "data"

    def cgroups(self):
        root, name = Path("/sys/fs/cgroup"), f"{os.environ['CGROUP']}-{self.number}"
        parent = root / "pids" / name if (root / "pids").is_dir() else root / name
        return list(parent.glob("?" * 64))

    def containers(self):
        """The application's containers, according to the kernel."""
        found = [Container(group.name, self, identity_in(group)) for group in self.cgroups()]
        return [container for container in found if container.identity]


def identity_in(cgroup):
    for directory, _, _ in os.walk(cgroup):
        for pid in read_if_there(f"{directory}/cgroup.procs").split():
            if identity := read_if_there(f"/proc/{pid}/root/tmp/identity"):
                return identity.rstrip("\n")
    return None


def seconds_of(text):
    return datetime.fromisoformat(text).timestamp()


def read_if_there(path):
    try:
        return Path(path).read_text()
    except OSError:
        return ""


@dataclasses.dataclass
class Allowance:
    """A time in which a service may fail requests or lose writes. It ends with its event."""
    service: object
    began: float
    ended: float = math.inf
    seconds: float = math.inf  # the longest time for which it may fail without a break

    def covers(self, request):
        return (request.service is self.service and
                request.ended >= self.began and request.began <= self.ended)


class World:
    def __init__(self):
        self.nodes = []
        self.via = None      # the node that commands talk to
        self.services = []
        self.plain = []      # containers
        self.residents = None
        self.clients = {}    # by service
        self.schedules = {}  # by service
        self.outages = []
        self.losses = []

    def add_node(self, release="new", worker=False):
        number = min(set(range(1, 9)) - {node.number for node in self.nodes})
        boot = "boot_and_join" if self.nodes else "boot_first"
        run(f"new_machine {number} {release}; {boot} {number}{' --worker' * worker}")
        self.nodes.append(Node(number, f"10.77.0.{number}", worker, away=True))
        self.via = self.via or self.nodes[0]

    def up(self):
        return [node for node in self.nodes if not node.down]

    def active(self):
        return [node for node in self.up() if not node.drained]

    def managers(self):
        return [node for node in self.up() if not node.worker]

    def entrances(self, service):
        return self.managers() if service.door else [node for node in self.up() if not node.away]

    def named(self, name):
        return next((node for node in self.nodes if str(node) == name), None)

    def leader(self):
        status = ask_triton("operator status")
        return next((self.named(node["name"]) for node in status["nodes"]
                     if node.get("server") == status["state"]["leader_server"]), None)

    def homes(self, users=None):
        nodes = {volume["name"]: volume["node"] for volume in ask_triton("triton volume list")}
        return {user: self.named(nodes.get(user.volume))
                for user in (self.services if users is None else users)}

    def writers(self):
        return [service for service in self.services if service.writes] + self.plain

    def all_clients(self):
        return [*self.clients.values(), *(container.client for container in self.plain)]

    def with_data_on(self, node, users=None):
        return [user for user, home in self.homes(users).items() if home is node]

    def containers(self, service):
        return [container for node in self.up() for container in node.containers()
                if container.identity.split()[0] == service.name]

    def hosts(self, service):
        return [container.node for container in self.containers(service)]

    def wanted(self, service):
        return len(self.active()) if service.is_global else service.replicas

    def possible(self, service):
        return min(self.wanted(service), len(self.active()) if service.one_per_node else math.inf)

    def snapshot_times(self, service):
        return {snapshot["name"]: seconds_of(snapshot["created"])
                for snapshot in ask_triton(f"triton volume snapshots {service.volume}")}

    def avoid(self, node):
        """Keeps commands, and the visitors of published ports, away from the node."""
        node.away = True
        if self.via is node:
            self.via = next(other for other in self.managers() if other is not node)
            run(f"connect {self.via.number}")

    def allow_outage(self, services, seconds=math.inf):
        self.outages += [Allowance(service, time.time(), seconds=seconds) for service in services]

    def allow_loss(self, service, since):
        self.losses.append(Allowance(service, since))

    def announced_copies(self):
        """For each volume, the time since which the loss of its node would cost its writes."""
        return {volume["name"]: seconds_of(volume["newest_copy_time"])
                for volume in ask_triton("triton volume list") if "newest_copy_time" in volume}

    def allow_announced_loss(self, user):
        """Without a copy nothing is allowed: such a volume waits for its node."""
        if since := self.announced_copies().get(user.volume):
            self.allow_loss(user, min(since, time.time()))

    def allow_failovers(self, nodes):
        for user, home in self.homes(self.writers()).items():
            if user.kind == "failover" and home in nodes:
                self.allow_announced_loss(user)

    def end_event(self):
        for allowance in self.outages + self.losses:
            allowance.ended = min(allowance.ended, time.time())
        for node in self.nodes:
            node.away = False
