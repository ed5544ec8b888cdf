"""Draws services and writes their stack files. Each is a stack, named for its kind of data."""
import itertools
import json

from shell import LAPTOP, OPTIONS, run

KINDS = ["plain", "local", "shared", "failover", "binds"] if OPTIONS else ["plain", "local", "binds"]
INTERVALS = [10, 15, 20]  # seconds between snapshots
DEFAULT_SNAPSHOT = "5m" if OPTIONS else "10s"  # where nothing else protects, time passes faster
serial = itertools.count(1)


class Service:
    def __init__(self, kind, rng):
        self.kind = kind
        self.name = f"{kind}_app"
        self.host = f"{kind}.year.test"
        self.writes = kind in ("local", "shared", "failover")
        self.pinned = kind in ("local", "failover")  # its tasks run on the volume's home
        self.volume = {"plain": None, "binds": "triton-binds"}.get(kind, f"{kind}_data")
        self.is_global = not self.pinned and rng.random() < 0.2
        self.replicas = self.draw_replicas(rng)
        self.one_per_node = not self.pinned and not self.is_global and rng.random() < 0.25
        self.order = rng.choice([None, "start-first", "stop-first"])
        self.on_failure = rng.choice(["rollback", "pause"])
        self.restart_delay = rng.choice([1, 5])
        self.health_check = rng.random() < 0.2
        self.door = OPTIONS and rng.random() < 0.7
        self.port = 443 if self.door else 8000 + KINDS.index(kind)
        self.moving_tag = rng.random() < 0.3
        scheduled = kind == "failover" or (OPTIONS and self.writes and rng.random() < 0.6)
        self.interval = rng.choice(INTERVALS) if scheduled else None
        self.keep = rng.choice([6, 8]) if scheduled else None
        self.secret = rng.choice(["", "first"])
        self.setting = self.page = 0
        self.version = self.image = None

    def __str__(self):
        return " ".join(key if value is True else f"{key}={value}"
                        for key, value in vars(self).items()
                        if value and key not in ("kind", "host", "writes", "pinned"))

    def draw_replicas(self, rng):
        return rng.choice([1, 1, 2] if self.pinned else [1, 2, 3, 3])

    def identity(self):
        """What app/serve records in a task of the wanted version."""
        return f"{self.name} version={self.version} setting={self.setting} secret={self.secret}"

    def has_gap(self):
        """Whether the service asks for its only task to stop before the next one starts."""
        stops_first = self.order == "stop-first" or (self.writes and not self.order)
        return stops_first and self.replicas == 1 and not self.is_global

    def build(self):
        self.version = next(serial)
        self.image = f"localhost/{self.kind}:{'latest' if self.moving_tag else self.version}"
        run(f"build_image {self.image} {self.version}")

    def sync(self):
        self.page = next(serial)
        run(f"mkdir -p site; echo page {self.page} >site/page; triton sync site")

    def deploy(self):
        file = f"{self.kind}-{next(serial)}.yaml"
        (LAPTOP / file).write_text(json.dumps(self.stack(), indent=2))
        (LAPTOP / f"{self.secret}.secret").write_text(self.secret)
        run(f"docker stack deploy --detach --resolve-image never -c {file} {self.kind}")

    def deploy_section(self):
        steps = {"monitor": "1s", **({"order": self.order} if self.order else {})}
        section = {"update_config": {**steps, "failure_action": self.on_failure},
                   "rollback_config": steps,
                   "restart_policy": {"delay": f"{self.restart_delay}s"},
                   **({"mode": "global"} if self.is_global else {"replicas": self.replicas})}
        if self.one_per_node:
            section["placement"] = {"max_replicas_per_node": 1}
        if self.door:
            section["labels"] = {"triton.http.host": self.host, "triton.http.port": "8080",
                                 "triton.http.certificate": "tls"}
        return section

    def volume_options(self):
        options = {"snapshot": f"{self.interval}s", "keep": str(self.keep)} if self.interval else {}
        if self.kind == "failover":
            options["failover"] = "snapshot"
        return options

    def stack(self):
        app = {"image": self.image, "command": ["/app/serve"], "stop_grace_period": "20s",
               "environment": {"SERVICE": self.name, "SETTING": str(self.setting)},
               "deploy": self.deploy_section()}
        stack = {"version": "3.8", "services": {"app": app}}
        if not self.door:
            app["ports"] = [f"{self.port}:8080"]
        if self.health_check:
            app["healthcheck"] = {"test": "wget -qO- http://127.0.0.1:8080/cgi-bin/do",
                                  "interval": "2s"}
        if self.secret:
            app["secrets"] = ["word"]
            stack["secrets"] = {"word": {"file": f"{self.secret}.secret"}}
        if self.writes:
            app["volumes"] = ["data:/data"]
            driver = "tritonnfs" if self.kind == "shared" else "local"
            stack["volumes"] = {"data": {"driver": driver, "driver_opts": self.volume_options()}}
        if self.kind == "binds":
            app["volumes"] = ["./site:/site:ro"]
        return stack
