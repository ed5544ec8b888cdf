"""A plain container with a published port, which keeps its address when it moves."""
import socket
import time

import residents
from clients import Client
from events import NotNow, drain_node, event
from shell import REQUESTS, TASKS, ask, eventually, require, run

WATCH_SECONDS = 45  # longer than the kernel trusts a neighbour's address


class Plain:
    """It has as much of a Service as a Client needs."""
    name = host = f"{residents.STACK}_plain"
    door, port = False, 8100


def host_of(world):
    return world.named(ask(f"docker ps -f name=^{Plain.name}$ -f status=running "
                           "--format '{{.Label \"com.triton.node\"}}'").strip())


def answers(world, check):
    node = host_of(world)
    require(node and not node.drained, check, f"{Plain.name} runs on {node}")
    request = Client(Plain, world.entrances).request(node, "read", "/version")
    require(not request.error, check, f"no answer: {request}")


def stall(node):
    """Asks for a large file and reads none of it. That keeps a dead container's link alive."""
    visitor = socket.socket()
    visitor.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    visitor.settimeout(4)
    visitor.connect((node.address, Plain.port))
    visitor.sendall(b"GET /cgi-bin/do?read=/bin/busybox HTTP/1.0\r\n\r\n")
    return visitor


@event
def drain_plain(world, rng):
    """Once the port answers on the new node, it must go on answering."""
    if len(world.active()) < len(world.nodes):
        raise NotNow
    run(f"docker run -d --name {Plain.name} --restart always --stop-timeout 1 "
        f"-p {Plain.port}:8080 -e SERVICE={Plain.name} {residents.IMAGE} "
        "busybox httpd -f -p 8080 -h /app")
    eventually(lambda: answers(world, TASKS))
    with stall(host_of(world)):
        drain_node(world, rng, host_of(world), move_data=False)
        eventually(lambda: answers(world, TASKS))
        until = time.time() + WATCH_SECONDS
        while time.time() < until:
            answers(world, REQUESTS)
            time.sleep(0.5)
    run(f"docker rm -f {Plain.name}")
