"""Starts an operation, holds it at a known moment, and awaits its end.

A release without operations is a finding of its own. There the gates alone mark the moments and
nothing is asked of the missing commands, so that its other faults are found too.
"""
from contextlib import contextmanager

import gates
from findings import check, check_is, eventually, require
from invariants import await_end
from people import owner
from world import shown

EXIST = "project wait" in owner.triton("help", "project")
HAND_OVER = "hand-over"
PHASES = dict(migrate="rolling-out", start="rolling-out", answer="checking", stop="stopping")


def number_of(name):
    """That of the running or the last operation."""
    return (shown(name).get("operation") or {}).get("number")


def check_operation(name, **expected):
    if EXIST:
        seen = shown(name).get("operation") or {}
        check(expected.items() <= seen.items(),
              f"expected an operation of {name} with {expected}, saw {seen}")


class Operation:
    """One that a gate keeps from ending."""

    def __init__(self, name, kind, client, gate):
        self.name, self.kind, self.client, self.gate = name, kind, client, gate
        self.number = int(client.line(r"^Operation (\d+)")[1]) if EXIST else None

    def await_phase(self, phase, cause):
        """`cause` is the client that brings it about, and follows it."""
        seen = eventually(lambda: shown(self.name).get("operation") or {}, f"the phase '{phase}'",
                          lambda it: it.get("phase") == phase or cause.status is not None)
        require(seen.get("phase") == phase, f"expected the phase '{phase}', saw {seen} and {cause}")

    def await_follower(self, client):
        if EXIST:
            client.line(rf"[Oo]peration {self.number}\b")

    def finish(self, end="done"):
        """Opens the gate, and only waits."""
        self.gate.open()
        if not EXIST:
            await_end(self.name)
            return
        owner.start("project", "wait", self.name, "--json").ends_with(int(end != "done")).json()
        if self.kind != "remove":
            self.check_end(end)

    def check_end(self, end):
        check_operation(self.name, number=self.number, kind=self.kind, phase=end)


@contextmanager
def held(name, kind, person, words, page, at, **options):
    """Types the command, and yields its operation once version `page` is at the gate `at`."""
    with gates.held(page, at) as gate:
        client = person.start(*words, **options)
        operation = Operation(name, kind, client, gate)
        gate.await_while(client)
        if EXIST:
            check_is(shown(name)["health"], "changing", f"the health of {name} at '{at}'")
        check_operation(name, number=operation.number, kind=kind, author=person.login,
                        node=f"n{person.node}",
                        phase="removing" if kind == "remove" else PHASES[at])
        yield operation


def interrupt(name, kind, person, words, page, at, end="done", **options):
    """Kills the client at that moment, and awaits the end of its operation.

    For HAND_OVER, `page` is the version that reaches the operation's first gate."""
    if at == HAND_OVER and EXIST:
        with gates.held(page, first_gate(kind)) as gate:
            operation = Operation(name, kind, person.start(*words, **options), gate)
            operation.client.kill()
            operation.finish(end)
        require(gates.arrivals[page, gate.name], f"expected {page} to pass its gate '{gate.name}'")
        return
    at = first_gate(kind) if at == HAND_OVER else at
    with held(name, kind, person, words, page, at, **options) as operation:
        operation.client.kill()
        operation.finish(end)


def first_gate(kind):
    return "migrate" if kind == "deploy" else "stop"
