"""Plain containers with data, which clients write to through every event, as they do to services.

With options there is one, whose volume fails over. Without them one has a named volume and one an
anonymous volume, and only the default snapshots protect those.
"""
import re

from clients import Client
from shell import OPTIONS, TASKS, TRUTH, ask, ask_triton, attempt, eventually, require, run

PREFIX = "solo_"
IMAGE = "localhost/solo:1"


class PlainContainer:
    """It has as much of a Service as a Client needs."""
    door, writes, pinned = False, True, True

    def __init__(self, world, kind, port):
        self.kind, self.port = kind, port
        self.name = self.host = PREFIX + kind
        self.client = Client(self, world.entrances)
        if kind == "failover":
            run(f"docker volume create -o snapshot=20s,keep=6 -o failover=snapshot {self.name}")
        mount = "/data" if kind == "anonymous" else f"{self.name}:/data"
        run(f"docker run -d --name {self.name} --restart unless-stopped -p {port}:8080 "
            f"-e SERVICE={self.name} -v {mount} {IMAGE} /app/serve")
        self.volume = ask(f"docker inspect -f '{{{{(index .Mounts 0).Name}}}}' {self.name}").strip()
        if kind == "failover":
            run(f"triton volume snapshot {self.volume} first")

    def answers(self, world):
        request = self.client.visit(next(n for n in world.managers() if not n.drained))
        require(not request.error, TASKS, f"no answer: {request}")
        self.client.requests.append(request)

    def remedy(self):
        """The command with which the status offers to bring it back, if there is a copy."""
        texts = [problem["text"] for problem in ask_triton("triton status")["problems"]
                 if problem["name"] == self.name]
        require(texts, TRUTH, f"{self.name} is on a lost node, and `triton status` omits it")
        found = re.search(r"`(triton volume restore [\w -]+)`", texts[0])
        return found and found[1]

    def follow(self, world, remedy):
        world.allow_announced_loss(self)
        result = attempt(remedy)
        require(result.returncode == 0, TASKS, f"the remedy `{remedy}` fails: {result.stderr}")
        eventually(lambda: self.answers(world))


def is_ours(name):
    return name.startswith(PREFIX)


def begin(world):
    run(f"build_image {IMAGE} 1")
    for i, kind in enumerate(["failover"] if OPTIONS else ["named", "anonymous"]):
        container = PlainContainer(world, kind, 8200 + i)
        eventually(lambda: container.answers(world))
        container.client.start()
        world.plain.append(container)
