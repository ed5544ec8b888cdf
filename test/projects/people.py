"""The people of a life, and the clients that they start.

$PEOPLE has a home directory for each.
"""
import json
import os
import re
import signal
import subprocess
import tempfile
import threading

from findings import SECONDS, Finding, check, eventually, log, require

running = {}  # each client that has not been waited for, and the thread that has started it


class Client:
    """A command of triton. `options` replace those of its Popen."""

    def __init__(self, person, words, cwd, variables, launcher=(), **options):
        self.command = f"`triton {' '.join(words)}` of {person.name}"
        self.files = tempfile.TemporaryFile(), tempfile.TemporaryFile()
        self.helpers = []
        options = {"stdin": subprocess.DEVNULL, "stdout": self.files[0], "stderr": self.files[1],
                   "start_new_session": not launcher, **options}
        self.process = subprocess.Popen([*launcher, person.program, *words], cwd=cwd,
                                        env={**person.env, **variables}, **options)
        running[self] = threading.current_thread()

    def read(self, index):
        return os.pread(self.files[index].fileno(), 1 << 24, 0).decode(errors="replace")

    stdout = property(lambda self: self.read(0))
    stderr = property(lambda self: self.read(1))
    said = property(lambda self: self.stdout + self.stderr)
    status = property(lambda self: self.process.poll())

    def __repr__(self):
        state = "running" if self.status is None else f"ended with {self.status}"
        return f"{self.command}, {state}, which has said: {self.said}"

    def json(self):
        try:
            return json.loads(self.stdout)
        except ValueError:
            raise Finding(f"expected JSON on the standard output of {self}") from None

    def until(self, look, wanted):
        """Waits for something that must happen while it runs."""
        eventually(lambda: self, wanted, lambda _: self.status is not None or look(),
                   longest_pause=0.02)
        require(found := look(), f"expected {wanted} before the end of {self}")
        return found

    def line(self, pattern):
        return self.until(lambda: re.search(pattern, self.said, re.MULTILINE),
                          f"a line that matches {pattern!r}")

    def wait(self, seconds=SECONDS):
        try:
            self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise Finding(f"expected within {seconds} s the end of {self}") from None
        running.pop(self, None)
        return self

    def ends_with(self, status):
        require(self.wait().status == status, f"expected the status {status} of {self}")
        return self

    def check_refused(self, words=""):
        check(self.wait().status == 1 and words in self.said,
              f"expected the status 1{f' and {words!r}' if words else ''} of {self}")

    def kill(self):
        self.process.kill()
        require(self.wait().status == -signal.SIGKILL, f"expected to interrupt {self}")
        log(f"killed {self.command}")

    def sleep(self):
        """As its laptop would, so the process that renews the lock of 0.7.0 stops too."""
        require(self.status is None, f"expected to stop {self}")
        self.process.send_signal(signal.SIGSTOP)
        children = subprocess.run(["pgrep", "-P", str(self.process.pid)], capture_output=True,
                                  stdin=subprocess.DEVNULL, check=False)
        self.helpers = [int(pid) for pid in children.stdout.split()]
        for pid in self.helpers:
            os.kill(pid, signal.SIGSTOP)

    def wake(self):
        while self.helpers:
            os.kill(self.helpers.pop(), signal.SIGCONT)
        self.process.send_signal(signal.SIGCONT)


def clients_end():
    """Those that a failed event of this thread has left."""
    for client, thread in list(running.items()):
        if thread is threading.current_thread():
            client.wake()
            client.process.kill()
            client.wait()


class Person:
    """A home directory in which `triton setup` has run."""

    def __init__(self, home, login="ann", node=1):
        self.name, self.program, self.login, self.node = home, os.environ["TRITON"], login, node
        self.env = dict(os.environ, HOME=os.path.join(os.environ["PEOPLE"], home), SHELL="/bin/sh")

    def start(self, *words, cwd="/", popen=None, **variables):
        return Client(self, words, cwd, variables, **(popen or {}))

    def attempt(self, *words, **options):
        return self.start(*words, **options).wait()

    def triton(self, *words, **options):
        return self.start(*words, **options).ends_with(0).stdout

    def json(self, *words, **options):
        return self.start(*words, "--json", **options).ends_with(0).json()

    def docker_attempt(self, *words):
        script = 'eval "$("$0" env)" && exec docker "$@"'
        return subprocess.run(["sh", "-c", script, self.program, *words], env=self.env, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=SECONDS,
                              check=False)

    def docker(self, *words):
        done = self.docker_attempt(*words)
        require(done.returncode == 0, f"expected `docker {' '.join(words)}` of {self.name} to "
                                      f"succeed, but it has said: {done.stderr}")
        return done.stdout


owner = Person("owner")
laptops = {1: owner, 2: Person("owner-2", node=2), 3: Person("owner-3", node=3)}  # by their nodes
ci = Person("ci", login="ci")  # a deploy key
guest = Person("guest", login="guest")  # one that is limited to another host name
