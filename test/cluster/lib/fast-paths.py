"""Usage: fast-paths.py RUN-DIR NETNS-PREFIX SEED ROUNDS TRITON LINK-COMMAND...

Compares a node's fast paths with the kernel's own way. test/cluster/452-fast-paths.sh prepares two
sides of two nodes each, and only the first side has BPF. Each side gets a published port, a pool
address, a service and a site behind the door. A round draws the wire's faults, the connections and
an event, and plays them on both sides at once.

It fails if conntrack keeps a connection that has ended, or if a client or a server on the first side
sees an error that its twin does not see. The seed does not decide which packets are lost, and now
and then the kernel itself resets a connection whose port has just been used again. So a round that
differs gets a second try, and the errors of the whole run are compared too.
"""
import asyncio
import collections
import contextlib
import dataclasses
import itertools
import os
import random
import sys
import time
import traceback

from traffic import ERRORS, PATIENCE_S, PAYLOAD, Client, Server, Unexpected, inside, name_of

RUN, NS, SEED, ROUNDS, TRITON, *LINK = sys.argv[1:]
CLIENTS, ROUTER = f"/run/netns/{NS}-clients", f"/run/netns/{NS}-9"
PROBER, BLOCKED = "10.78.1.1", "10.78.1.2"  # each round's clients have an address in 10.78.0.0/24
TARGETS = ("port", "pool", "service", "door")
EVENTS = ("replacement", "firewall rule", "host rule")
ENDINGS = ("client-closes", "server-closes", "client-half-closes", "server-half-closes",
           "client-resets", "server-resets")
IDLE = ("bb:1", "sleep", "1d")  # the servers and clients are sockets of this program
BULK = 160_000  # bytes; enough packets each way to be cached
CACHE_S = 1.1  # after which a cache has asked the kernel again
TIME_WAIT_S = 120  # conntrack keeps no closed connection longer
CHANCE_ERRORS = 4  # by which the sides may differ in a whole run
CLOSING_S = 30  # of a server that has missed a reset; after a minute the door would end idle connections
DOOR_CONNECT_S = 4  # for which the door tries to connect


# --- what a round draws ---

@dataclasses.dataclass
class Visit:
    """One connection."""
    port: int
    ending: str
    up: int  # bytes of the last exchange
    down: int
    first: int = 0  # bytes each way of an exchange before that
    silence_s: float = 0  # between the two
    sequence: int = None


@dataclasses.dataclass
class Round:
    address: str
    event: str
    wire: dict
    mtu: int  # of the way to the clients; it shrinks once the lasting connections are cached
    timestamps: int
    from_inside: bool  # the service's clients are in a container, and use the service's address
    backlog: int
    pause_s: float  # of the server in a burst
    attempt: int  # is added to the ports
    lasting: list = dataclasses.field(repr=False)  # open during the event
    chains: list = dataclasses.field(repr=False)  # each has one port, for one visit after the other
    burst: list = dataclasses.field(repr=False)
    returning: list = dataclasses.field(repr=False)  # from the same ports, after the event


def deck(rng, cards):
    """Draws at random, but each card once before any comes again."""
    while True:
        yield from rng.sample(cards, len(cards))


def draw_rounds(rng):
    endings, events = deck(rng, ENDINGS), deck(rng, EVENTS)
    delays, drops, reorders = (deck(rng, cards) for cards in ((1, 5, 10), (0, 50, 150), (0, 100, 400)))
    mtus, timestamps = deck(rng, (1500, 1280, 700)), deck(rng, (0, 1))
    insides = deck(rng, (False, True))

    def visit(port, first):
        return Visit(port, next(endings), rng.choice((1, 3000)), rng.choice((1, 3000, 50_000)), first,
                     rng.choice((0, 0, CACHE_S)), rng.choice((None, rng.randrange(1, 1 << 32))))

    for number in range(int(ROUNDS)):
        ports = iter(rng.sample(range(1024, 65536, 2), 1000))
        lasting = [visit(next(ports), BULK) for _ in ENDINGS]
        chains = [[visit(port, rng.choice(sizes)) for sizes in ((1, BULK), (0, 1))] for _, port in zip(range(6), ports)]
        # With a SYN cookie, the kernel itself resets a request whose first segment of two is lost.
        burst = [Visit(next(ports), "server-closes", 1, 100) for _ in range(rng.randint(40, 80))]
        returning = [Visit(v.port, "server-closes", 1, 100) for v in burst + [c[0] for c in chains]]
        wire = {"delay": next(delays), "jitter": rng.randint(0, 1), "drop": next(drops),
                "reorder": next(reorders), "dup": rng.choice((0, 100))}
        yield Round(f"10.78.0.{number + 2}", next(events), wire, next(mtus), next(timestamps),
                    next(insides), rng.choice((1, 4, 8)), rng.choice((0.7, 0.8, 0.9)), 0,
                    lasting, chains, burst, returning)


# --- the data center ---

async def run(*command, netns=None):
    enter = ("nsenter", f"--net={netns}") if netns else ()
    process = await asyncio.create_subprocess_exec(*enter, *command, stdout=asyncio.subprocess.PIPE)
    output = (await asyncio.wait_for(process.communicate(), 2 * PATIENCE_S))[0]
    assert process.returncode == 0, command
    return output.decode().strip()


def docker(*words):
    return run("docker", "-H", f"unix://{RUN}/1/docker.sock", *words)


def fwrule(*words):
    return run(TRITON, "fwrule", *words, "--run-dir", f"{RUN}/1")


def netns_of(container):
    return docker("inspect", "-f", "/proc/{{.State.Pid}}/ns/net", container)


def proc_net(netns, name):
    with inside(netns), open(f"/proc/thread-self/net/{name}") as table:
        return table.read().splitlines()


def routed(namespaces):
    """How many packets the kernel has routed there."""
    tables = (map(str.split, proc_net(netns, "snmp")[:2]) for netns in namespaces)
    return sum(int(dict(zip(*table))["ForwDatagrams"]) for table in tables)


async def until(what, condition, limit_s=PATIENCE_S):
    deadline = time.monotonic() + limit_s
    while not (result := await condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        await asyncio.sleep(0.1)
    return result


class Side:
    """Clients connect to the first of its nodes."""

    def __init__(self, name, nodes):
        self.name, self.nodes, self.error_count = name, nodes, 0
        self.targets = [Target(self, kind) for kind in TARGETS]
        self.netns = [f"/run/netns/{NS}-{node}" for node in nodes]

    async def start(self):
        self.network = await docker("network", "create", self.name)
        self.neighbour = await netns_of(await docker(
            "run", "-d", "--init", "--network", self.name, "-e", f"constraint:node==n{self.nodes[0]}", *IDLE))
        await asyncio.gather(*(target.start() for target in self.targets))

    def network_netns(self):
        return [path for node in self.nodes if os.path.exists(path := f"{RUN}/{node}/netns/{self.network}")]

    def open_entries(self):
        """Those that lead to a server and that conntrack takes for open, without their timeouts."""
        lines = [line for netns in self.netns for line in proc_net(netns, "nf_conntrack")
                 if " src=10.78." in line or " src=198.19." in line]
        lines += [line for netns in self.network_netns() for line in proc_net(netns, "nf_conntrack")]
        return {" ".join(words[5:-1]) for words in map(str.split, lines)
                if words[2] == "tcp" and int(words[4]) > TIME_WAIT_S}

    async def nft(self, command):
        await asyncio.gather(*(run("nft", command, netns=netns) for netns in self.netns))


class Target:
    """A container or a service's task, with its server, and the clients that visit it."""

    def __init__(self, side, kind):
        entry, other = side.nodes
        first, second = (entry, other) if kind in ("port", "pool") else (other, entry)
        self.places = itertools.cycle((first, second, second, first))  # of each container in turn
        self.side, self.kind, self.name = side, kind, f"{side.name}-{kind}"
        self.host = f"{side.name}.example.test"
        self.address = {"port": (f"10.77.0.{entry}", 8000 + entry),
                        "pool": (f"10.77.0.{100 + entry}", 80),
                        "service": (f"10.77.0.{entry}", 9000 + entry),
                        "door": (f"10.77.0.{entry}", 80)}[kind]
        self.container, self.errors = None, collections.Counter()

    def note(self, error):
        self.errors[error] += 1

    async def start(self):
        node = f"n{next(self.places)}"
        options = ["--name", self.name, "--network", self.side.name, "--init"]
        if self.kind != "pool":
            options += ["-l", "triton.network.public=none"]
        if self.kind == "service":
            self.container = await self.start_task(node, options)
        else:
            options += {"port": ["-p", f"{self.address[1]}:80"],
                        "pool": ["-p", f"{self.address[0]}:80:80"],
                        "door": ["-l", f"triton.http.host={self.host}", "-l", "triton.http.port=80"]
                        }[self.kind]
            if self.container:
                await docker("rm", "-f", self.container)
            self.container = await docker("run", "-d", "-e", f"constraint:node=={node}", *options, *IDLE)
        self.server = Server(await netns_of(self.container), self.container, self.note, self.kind == "door")
        if self.kind == "service":
            await until(f"{self.name} has lost its old task", self.has_one_task)
            subnet = await docker("service", "inspect", "-f", "{{(index .Endpoint.VirtualIPs 0).Addr}}", self.name)
            self.inner_way = self.side.neighbour, "", (subnet.split("/")[0], 80)
            await until(f"{self.name} answers a neighbour", lambda: self.answers(*self.inner_way))
        await until(f"{self.name} answers", lambda: self.answers(CLIENTS, PROBER, self.address))

    async def start_task(self, node, options):
        constraint = f"node.hostname=={node}"
        if self.container:
            change = [] if constraint == self.constraint else \
                ["--constraint-rm", self.constraint, "--constraint-add", constraint]
            await docker("service", "update", "-d", "--no-resolve-image", "--force", *change, self.name)
        else:
            await docker("service", "create", "-d", "--no-resolve-image", "--constraint", constraint,
                         "-p", f"{self.address[1]}:80", *options, *IDLE)
        self.constraint = constraint

        async def new_task():
            return next(iter(await self.tasks() - {self.container}), None)
        return await until(f"{self.name} has a new task", new_task)

    async def tasks(self):
        return set((await docker("ps", "-q", "--filter", f"label=com.docker.swarm.service.name={self.name}")).split())

    async def has_one_task(self):
        return len(await self.tasks()) == 1

    async def answers(self, netns, source, address):
        client = Client(netns, (source, 0), self.host)

        async def probe():
            await client.connect(address)
            await client.exchange(self.server, 1, 1, "probe")
            return True
        with client.sock, contextlib.suppress(*ERRORS):
            return await asyncio.wait_for(probe(), 1)

    async def replace(self):
        """The old server's last packets get through first, or the kernel too would lead its
        clients' ports to the old container."""
        async def all_delivered():
            unfinished = ("01", "03", "04", "08", "09", "0B")  # net/tcp_states.h
            return not any(line.split()[3] in unfinished for line in proc_net(self.server.netns, "tcp"))
        await self.server.close()
        try:
            await until(f"{self.name} has closed its connections", all_delivered, CLOSING_S)
        except TimeoutError:
            self.note("the server could not close a connection")
        await self.start()

    # --- its clients ---

    def is_visited_from_inside(self, r):
        return self.kind == "service" and r.from_inside

    async def visit(self, r, visit, kind, conversation):
        netns, source, address = self.inner_way if self.is_visited_from_inside(r) else (CLIENTS, r.address, self.address)
        client = Client(netns, (source, visit.port + r.attempt), self.host, visit.sequence)
        try:
            await client.connect(address)
            await conversation(client, visit)
        except ERRORS as error:
            self.note(f"a client saw {name_of(error)} in {kind}")
            print(f"{self.name} from {r.address}: {name_of(error)} in {kind}: {visit}")
        finally:
            client.sock.close()

    async def finish(self, client, visit):
        """The last exchange, and the end."""
        direct, server, up, down = self.kind != "door", self.server, visit.up, visit.down
        if visit.ending == "client-resets":  # in the middle of the response
            await client.ask(visit.ending, up, down)
            await client.head()
            return client.reset()
        if visit.ending == "server-resets":
            client.keep_alive()
            await client.ask(visit.ending, up, down)
            with contextlib.suppress(ConnectionResetError if direct else EOFError):
                if not (await client.head()).startswith("HTTP/1.1 502 ") or direct:
                    raise Unexpected("no reset")
            return
        if visit.ending == "server-half-closes" and direct:
            await client.send(client.request(visit.ending, up, down))
            await client.response(server, down)
            await client.end()
            return await client.send(PAYLOAD[:up])
        if visit.ending == "server-closes" and direct:
            await client.exchange(server, up, down, visit.ending)
            return await client.end()
        await client.ask("stay", up, down)
        if visit.ending == "client-half-closes":
            client.half_close()
        await client.response(server, down)
        if visit.ending != "client-half-closes":
            client.half_close()
        await client.end()

    async def visit_in_turn(self, r, visits, kind):
        async def conversation(client, visit):
            if visit.first:
                await client.exchange(self.server, visit.first, visit.first)
            await asyncio.sleep(visit.silence_s)
            await self.finish(client, visit)
        for visit in visits:
            await self.visit(r, visit, kind, conversation)

    async def burst(self, r):
        """The first wave finds the backlog empty, and loses requests. The second finds it full, and
        loses its SYNs. Those are repeated after a second, when there is room for a few.
        """
        async def conversation(client, visit):
            try:
                await self.finish(client, visit)
            except Unexpected as error:  # on a busy machine, the server outlasts the door's patience
                if str(error) != "status 503" or time.monotonic() - began < DOOR_CONNECT_S:
                    raise

        async def wave(visits, after_s):
            await asyncio.sleep(after_s)
            await asyncio.gather(*(self.visit(r, visit, "the burst", conversation) for visit in visits))
        first, second, room = r.burst[::2], r.burst[1::2], r.backlog + 1
        began = time.monotonic()
        await asyncio.gather(self.server.pause(r.backlog, [r.pause_s]), wave(first, 0))
        began = time.monotonic()
        await asyncio.gather(self.server.pause(r.backlog, [0.7, 0.7 + r.pause_s]),
                             wave(second[:room], 0), wave(second[room:], 0.2))

    async def stay(self, r, visit, stage):
        """A connection that is open during the event. Unless it is silent, it is in use meanwhile."""
        me = self, visit.port

        async def conversation(client, visit):
            await client.exchange(self.server, visit.first, visit.first)
            stage.arriving.remove(me)
            while not visit.silence_s and not stage.is_quiet:
                was_blocked = stage.is_blocked
                await client.exchange(self.server, 1, 1)
                if was_blocked and stage.is_blocked and not self.is_visited_from_inside(r):
                    self.note("a request passed the host's firewall")
                await asyncio.sleep(0.1)
            stage.talking.remove(me)
            await stage.over.wait()
            if r.event == "replacement" and self.kind != "door":
                await client.end()
            else:
                await self.finish(client, visit)
        stage.arriving.add(me)
        stage.talking.add(me)
        try:
            await self.visit(r, visit, "a lasting connection", conversation)
        finally:
            stage.arriving.discard(me)
            stage.talking.discard(me)


# --- a round ---

class Stage:
    """What the lasting connections and the event know of each other."""

    def __init__(self):
        self.arriving, self.talking = set(), set()
        self.is_quiet = self.is_blocked = False
        self.over = asyncio.Event()


async def emptied(connections):
    await asyncio.sleep(0)  # for tasks that have not begun
    while connections:
        await asyncio.sleep(0.02)


async def replacement(r, side, stage):
    stage.is_quiet = True
    await emptied(stage.talking)
    await asyncio.gather(*(target.replace() for target in side.targets))


async def firewall_rule(r, side, stage):
    """It stops another client, and no connection that is open."""
    async def blocks(target):
        return not await target.answers(CLIENTS, BLOCKED, target.address)
    await asyncio.gather(*(fwrule("guard", target.container) for target in side.targets))
    await asyncio.gather(*(until(f"the rule guards {target.name}", lambda t=target: blocks(t))
                           for target in side.targets if target.kind != "door"))


async def host_rule(r, side, stage):
    """It stops open connections too, which go on afterwards."""
    await side.nft("add table ip host; add chain ip host forward { type filter hook forward priority 0; };"
                   "add rule ip host forward meta l4proto tcp drop")
    await asyncio.sleep(CACHE_S)
    stage.is_blocked = True
    await asyncio.sleep(0.3)
    stage.is_blocked = False
    await side.nft("delete table ip host")


async def play(r, side):
    stage, targets = Stage(), side.targets
    event = {"replacement": replacement, "firewall rule": firewall_rule, "host rule": host_rule}[r.event]
    lasting = asyncio.gather(*(t.stay(r, visit, stage) for t in targets for visit in r.lasting))
    chains = asyncio.gather(*(t.visit_in_turn(r, chain, "a chain") for t in targets for chain in r.chains))
    await emptied(stage.arriving)
    await run("ip", "route", "replace", f"{r.address}/32", "dev", "clients", "mtu", "lock", str(r.mtu), netns=ROUTER)
    await chains
    await asyncio.gather(*(t.burst(r) for t in targets))
    await event(r, side, stage)
    stage.is_quiet = True
    stage.over.set()
    await asyncio.gather(lasting, *(t.visit_in_turn(r, [visit], "a return") for t in targets for visit in r.returning))
    if event is firewall_rule:
        await asyncio.gather(*(fwrule("unguard", target.container) for target in targets))


async def entries_left(side, known):
    """On a good wire, the servers close what the door has kept and what has missed its reset."""
    deadline = time.monotonic() + PATIENCE_S / 4
    while True:
        for target in side.targets:
            await target.server.close_connections()
        entries = side.open_entries() - known
        if not entries or time.monotonic() > deadline:
            return entries
        await asyncio.sleep(0.1)


async def differences(r, fast, kernel):
    """Plays a round. Returns the errors that only the fast side has seen, with their targets."""
    print(time.strftime("%T"), r, flush=True)
    await run(*LINK, "set", "*", "*", *(f"{key}={value}" for key, value in r.wire.items()))
    for netns in CLIENTS, fast.neighbour, kernel.neighbour:  # as a NAT, each uses a port again at once
        await run("sysctl", "-qw", f"net.ipv4.tcp_timestamps={r.timestamps}", "net.ipv4.tcp_max_tw_buckets=0", netns=netns)
    # With both SYN cookies and duplicated packets, the kernel itself resets some clients of a burst.
    for target in fast.targets + kernel.targets:
        await run("sysctl", "-qw", f"net.ipv4.tcp_syncookies={int(not r.wire['dup'])}", netns=target.server.netns)
    await asyncio.gather(play(r, fast), play(r, kernel))
    await run(*LINK, "clear")
    found = []
    for ours, theirs in zip(fast.targets, kernel.targets):
        found += [(ours.name, f"{ours.name}: {error}, {count} times") for error, count in ours.errors.items()
                  if error not in theirs.errors]
        assert theirs.errors.total() < len(r.burst) / 4, f"{theirs.name} is no reference: {theirs.errors}"
    for side in fast, kernel:
        for target in side.targets:
            side.error_count += target.errors.total()
            target.errors.clear()
    for _, difference in found:
        print(difference)
    return found


async def compare():
    fast, kernel = Side("fast", (1, 2)), Side("kernel", (3, 4))
    await fwrule("add", "FROM subnet 198.19.0.0/16 TO all vms ALLOW tcp PORT 80")  # the door
    await fwrule("add", f"FROM ip {BLOCKED} TO all vms BLOCK tcp PORT 80 PRIORITY 1")
    await asyncio.gather(*(side.start() for side in (fast, kernel)))
    faults, stale = [], set()
    for r in draw_rounds(random.Random(SEED)):
        # The kernel's own way has errors by chance too, so one must come again on the same path.
        if suspects := dict(await differences(r, fast, kernel)):
            again = await differences(dataclasses.replace(r, attempt=1), fast, kernel)
            faults += [difference for target, difference in again if target in suspects]
        if entries := await entries_left(fast, stale):
            faults.append(f"{len(entries)} entries stay behind, such as {min(entries)}")
            stale |= entries
    if fast.error_count > 2 * kernel.error_count + CHANCE_ERRORS:
        faults.append(f"{fast.error_count} errors beside {kernel.error_count}")
    assert not faults, "\n".join(["the fast side differs", *faults])
    for ours, theirs in (fast.netns, kernel.netns), (fast.network_netns(), kernel.network_netns()):
        print(f"the kernel has routed {routed(ours)} packets beside {routed(theirs)}")
        assert routed(ours) < 0.9 * routed(theirs), "hardly a packet has taken a fast path"


async def main():
    """After a failure it ends at once, or hundreds of cancelled tasks would bury the message."""
    try:
        await compare()
    except Exception:
        traceback.print_exc(file=sys.stdout, limit=-3)
        print(f"repeat with SEED={SEED} FAST_ROUNDS={ROUNDS}", flush=True)
        os._exit(1)


asyncio.run(main())
