"""A service that sleeps and a scheduled job, each with a volume, which live through every event.

Most of the time neither has a container that runs, and no event thinks of them. After each event
both must still have all their data.
"""
import json

from clients import Client
from services import serial
from shell import LAPTOP, TASKS, WRITES, ask, ask_docker, eventually, require, run

STACK = "quiet"
IMAGE = "localhost/quiet:1"


class Sleeper:
    """It has as much of a Service as a Client needs."""
    name, volume, host = f"{STACK}_sleeper", f"{STACK}_rows", "quiet.year.test"
    door, port = True, 443


def stack():
    labels = {"http.host": Sleeper.host, "http.port": "8080", "http.certificate": "tls",
              "scale.min": "0", "scale.idle": "1s"}
    sleeper = {"image": IMAGE, "command": ["/app/serve"], "volumes": ["rows:/data"],
               "environment": {"SERVICE": Sleeper.name},
               "deploy": {"labels": {f"triton.{key}": value for key, value in labels.items()}}}
    job = {"image": IMAGE, "command": ["sh", "-c", "echo run >>/data/runs"], "volumes": ["runs:/data"],
           "deploy": {"mode": "replicated-job", "labels": {"triton.schedule": "@every 15s"},
                      "restart_policy": {"condition": "on-failure", "delay": "1s"}}}
    return {"version": "3.8", "services": {"sleeper": sleeper, "job": job},
            "volumes": {"rows": {"driver_opts": {"snapshot": "1h", "failover": "snapshot"}},
                        "runs": {}}}


def is_ours(name):
    return name.startswith(f"{STACK}_")


class Residents:
    def __init__(self, world):
        self.world, self.rows, self.runs = world, set(), 0
        self.client = Client(Sleeper, world.entrances)
        run(f"build_image {IMAGE} 1")
        (LAPTOP / "quiet.yaml").write_text(json.dumps(stack(), indent=2))
        run(f"docker stack deploy --detach --resolve-image never -c quiet.yaml {STACK}")
        eventually(self.write)
        self.job_runs_again()

    def request(self, action, argument):
        door = next(node for node in self.world.managers() if not node.drained)
        request = self.client.request(door, action, argument)
        require(not request.error, TASKS, f"the sleeping service does not answer: {request}")
        return request.lines

    def write(self):
        """A snapshot follows, so that not even a failover may lose the row."""
        row = f"{next(serial):07}"
        self.request("write", row)
        ask(f"triton volume snapshot {Sleeper.volume} s{row}")
        self.rows.add(row)

    def count_runs(self):
        files = f"docker run --rm --network none -v {STACK}_runs:/data:ro {IMAGE}"
        return len(ask(f"{files} cat /data/runs").split())

    def job_runs_again(self):
        def has_run():
            require(self.count_runs() > self.runs, TASKS, "the scheduled job does not run any more")
        eventually(has_run, 60)

    def is_asleep(self):
        replicas = ask_docker(f"docker service ls -f name={Sleeper.name}")[0]["Replicas"]
        require(replicas == "0/0", TASKS, f"{Sleeper.name} does not fall asleep: {replicas}")

    def check(self):
        missing = self.rows - set(eventually(lambda: self.request("read", "/data/rows")))
        require(not missing, WRITES, f"{Sleeper.name} has woken without the rows {missing}")
        eventually(self.write)
        runs = eventually(self.count_runs)
        require(runs >= self.runs, WRITES, f"the job's file has {runs} of {self.runs} lines left")
        self.runs = runs
        eventually(self.is_asleep)
