"""What an account uses up only while it keeps at it. test/cluster/lib/limits.sh has made the sites.

They begin in this order: first those that only wait, since the others slow ann down.
"""
import base64
import contextlib
import itertools
import json
import select
import socket
import ssl
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from account import CLIENTS, DOOR, LOGIN, Client, Refused
from holdings import padded
from known import ROOT, left_out, presses

DOOR_CONNECTIONS = 400

left_out("builds that send or copy files", "Each needs a client that speaks BuildKit's protocol, or a large context.")
left_out("network setup on a node", "It takes containers on hundreds of networks, and so minutes.")
left_out("starts, stops and removals", "It has a benchmark of its own: test/bench/accounts churn.")
left_out("deleting files", "No request waits for it; see test/unit/runtime/trash_test.c.")
left_out("names in the object store", "It takes millions; see test/unit/store/cmd/object_test.c.")
left_out("DNS server", "bob's service looks up no names.")
left_out("the door's routes", "It takes seven accounts; see test/unit/store/gate/route_book_test.c.")
left_out("a node's volumes with two copies", "It takes four accounts; see test/unit/store/volume/drbd_volume_test.c.")
left_out("a busy link", "The tests' wire has no fixed rate; see test/bench/shares.sh.")
left_out("a node's source ports", "It needs a server outside; see test/cluster/813-source-ports.sh.")
left_out("the ports that triton chooses", "It takes several accounts; see test/unit/store/network/ports_test.c.")


def idle():
    while True:
        yield
        time.sleep(1)


@contextlib.contextmanager
def streams(name, path, connections, *user):
    """Gives the statuses, as lines."""
    command = [sys.executable, ROOT / "test/cluster/lib/door-streams.py", DOOR, f"{name}.example.test", path,
               str(connections), *user]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as client:
        try:
            yield client.stdout
        finally:
            client.kill()


def door_connect():
    return ssl._create_unverified_context().wrap_socket(socket.create_connection((DOOR, 443), 20),
                                                        server_hostname="old.example.test")


def is_open(connection):
    poll = select.poll()
    poll.register(connection, select.POLLRDHUP)
    return not poll.poll(0)


def refusals_wait(statuses, count):
    assert list(itertools.islice(statuses, count)) == ["503\n"] * count


def unfinished(count, path, length):
    """Returns that many clients, each in the middle of a request."""
    def begin(_):
        client = Client()
        client.http.putrequest("POST", path)
        client.http.putheader("Content-Type", "application/json")
        client.http.putheader("Content-Length", length)
        client.http.endheaders(b"{")
        return client

    with ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(begin, range(count)))


@presses("memory for large request bodies")
def large_bodies():
    while True:
        clients = unfinished(100, "/containers/create", 1 << 20)
        for _ in range(20):
            yield
            time.sleep(1)
        for client in clients:
            client.http.close()


@presses("pulls, pushes and loads")
def loads():
    clients = unfinished(128, "/images/load", 1 << 30)
    for _ in range(100):
        try:
            said = json.dumps(Client().call("POST", "/images/load", b"x"))
        except Refused as refusal:
            said = str(refusal)
        if "128" in said:
            break
        clients += unfinished(1, "/images/load", 1 << 30)  # the question may have had the place of one
        time.sleep(0.3)
    assert "128" in said and clients, said
    yield from idle()


@presses("the door's password checks")
def wrong_passwords():
    with streams("guarded", "/", 1, LOGIN) as statuses:
        assert statuses.readline() == "401\n"
        yield
        yield from (None for _ in statuses)
    while True:
        with streams("guarded", "/", 1, LOGIN) as statuses:
            yield from (None for _ in statuses)
        time.sleep(0.5)


@presses("the door's held requests")
def held_requests():
    with streams("held", "/", 1) as statuses:
        refusals_wait(statuses, 100 - DOOR_CONNECTIONS // 16)
        yield from idle()


@presses("the door's access log", "the head of a request")
def long_requests():
    tls = door_connect()
    with streams("old", "/" + "x" * 900, 100) as statuses:
        assert sum(1 for _ in statuses) > 5000
    request = f"GET /{'x' * 900} HTTP/1.1\r\nHost: old.example.test\r\nCookie: {'x' * 29000}\r\n\r\n".encode()
    while True:
        with contextlib.suppress(OSError):
            tls.sendall(request)
            tls.recv(9999)
        yield
        time.sleep(0.01)


@presses("the door's connections")
def requests_and_connections():
    def connections_take(kept):
        with contextlib.suppress(OSError):
            while len(kept) < DOOR_CONNECTIONS:
                tls = door_connect()
                tls.sendall(b"GET / HTTP/1.1\r\nHost: old.example.test\r\n\r\n")
                if not tls.recv(9999):
                    return
                kept.append(tls)

    with streams("open", "/cgi-bin/never", 6) as statuses:
        refusals_wait(statuses, 600 - DOOR_CONNECTIONS * 3 // 4)
        kept = []
        while True:  # the door closes idle ones after a minute
            connections_take(kept)
            kept = [tls for tls in kept if is_open(tls)]
            assert len(kept) <= DOOR_CONNECTIONS * 3 // 4, len(kept)
            yield
            time.sleep(1)


@presses("the door's changes", "leader")
def secret_changes():
    """Each change sends the password file to the doors again, for all routes."""
    ann = Client()
    for number in itertools.count():
        secret = ann.call("GET", "/secrets/large-users")
        data = base64.b64encode(padded(b"ann:{SHA}%027d=\n" % number)).decode()
        ann.call("POST", f"/secrets/{secret['ID']}/update?version={secret['Version']['Index']}",
                 {**secret["Spec"], "Data": data})
        yield
        time.sleep(0.2)


@presses("api role", "memory in the api role")
def large_reads():
    clients = [Client() for _ in range(8)]
    while True:
        for client, path in zip(clients, itertools.cycle(["/secrets", "/networks", "/containers/json?all=1", "/triton/v1/problems"])):
            client.http.request("GET", path)
        for client in clients:
            client.http.getresponse().read()
        yield


@presses("node role", "requests waiting for a node role", "request processes")
def node_requests():
    clients = [Client() for _ in range(16)]
    while True:
        for client in clients:
            client.http.request("GET", "/containers/guarded/top")
        for client in clients:
            client.http.getresponse().read()
        yield
