"""The checks of what has happened: to writes, to requests and to scheduled snapshots."""
import itertools
import time

from shell import PATIENCE, REQUESTS, WRITES, Finding, eventually, report, require, say


def examples(requests):
    shown = requests if len(requests) <= 5 else [*requests[:3], "...", requests[-1]]
    return "".join(f"\n  {request}" for request in shown)


def acknowledged(client):
    return [r for r in list(client.requests) if r.action == "write" and not r.error]


def stored_rows(world, client):
    def read():
        node = next(node for node in world.managers() if not node.drained)
        request = client.request(node, "read", "/data/rows")
        require(not request.error, WRITES, f"the rows cannot be read: {request}")
        return set(request.lines)
    return eventually(read)


def check_writes(world, client):
    writes = acknowledged(client)
    if not writes:
        return
    accounted = stored_rows(world, client) | client.lost
    lost = [write for write in writes if write.argument not in accounted]
    client.lost.update(write.argument for write in lost)
    wrongly = [write for write in lost if not any(loss.covers(write) for loss in world.losses)]
    if wrongly:
        report(Finding(WRITES, f"{len(wrongly)} acknowledged writes are lost:{examples(wrongly)}"))
    elif lost:
        say(f"{client.service.name} lost {len(lost)} writes, as allowed")


def check_requests(world, client):
    requests = client.requests[client.judged:]
    client.judged += len(requests)
    wrongly = []
    for failed, group in itertools.groupby(requests, lambda request: bool(request.error)):
        stretch = list(group) if failed else []
        for request in stretch:
            lasted = request.began - stretch[0].began
            allowed = any(o.covers(request) and lasted <= o.seconds for o in world.outages)
            # A door knows its names even while their services are down.
            if not allowed or request.error.startswith("handshake: SSLError"):
                wrongly.append(request)
    if wrongly:
        report(Finding(REQUESTS,
                       f"{len(wrongly)} of {len(requests)} requests failed:{examples(wrongly)}"))


class Schedule:
    """Follows a volume's scheduled snapshots by their names, since a node's clock may be wrong."""

    def __init__(self, service, former=()):
        self.service = service
        self.former = set(former)  # from before a removal; the new schedule leaves them alone
        self.names = set()
        self.interval = service.interval
        self.looked = self.grew = time.time()

    def check(self, world):
        service, began = self.service, time.time()
        names = {name for name in world.snapshot_times(service) if name.startswith("auto-")}
        names -= self.former
        new, passed = names - self.names, time.time() - self.looked
        subject = f"{service.volume} (snapshot={service.interval}s,keep={service.keep})"
        # A shutdown and a late snapshot may each add one.
        if len(new) > passed / min(self.interval, service.interval) + 3:
            report(Finding(WRITES, f"{subject} got {len(new)} snapshots in {passed:.0f} s"))
        if len(names) < min(len(self.names), service.keep):
            report(Finding(WRITES, f"{subject} lost the snapshots {sorted(self.names - names)}"))
        self.names, self.looked, self.interval = names, began, service.interval
        self.grew = began if new else self.grew
        require(began - self.grew < service.interval + PATIENCE, WRITES,
                f"{subject} got no snapshot for {began - self.grew:.0f} s")
        require(len(names) <= service.keep + 1, WRITES, f"{subject} has {len(names)} snapshots")
