"""The people, folders and projects of life.py, and the model of what each project must have."""
import copy
import json
import os
import shutil
import subprocess
import time

COMPOSE = """services:
  web:
    image: bb:1
    command: httpd -f -h /static
    stop_signal: SIGKILL
    environment: {SECRET: "${SECRET}"}
    volumes: [./static:/static:ro, ./data:/data]
    deploy: {update_config: {monitor: 100ms}}
"""
# A volume that no container ties to the bound data.
DATABASE = """  db:
    image: bb:1
    command: sleep 1000
    stop_signal: SIGKILL
    volumes: [rows:/rows]
    deploy: {update_config: {monitor: 100ms}}
volumes: {rows: {}}
"""
LOOK = """echo "page $(cat /static/index.html)"; echo "secret $SECRET"
cd /data && find . -type f ! -name ballast | while read -r f; do echo "$f $(cat "$f")"; done"""


class Person:
    """A home directory in which `triton setup` has run."""

    def __init__(self, home, program):
        self.name = os.path.basename(home)
        self.program = program
        self.env = dict(os.environ, HOME=home, SHELL="/bin/sh")

    def start(self, *words, cwd="/", **variables):
        return subprocess.Popen([self.program, *words], cwd=cwd, env={**self.env, **variables},
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True, start_new_session=True)

    def attempt(self, *words, **options):
        process = self.start(*words, **options)
        output, errors = process.communicate(timeout=300)
        return subprocess.CompletedProcess(words, process.returncode, output, errors)

    def triton(self, *words, **options):
        done = self.attempt(*words, **options)
        assert done.returncode == 0, f"triton {' '.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout

    def docker(self, *words):
        script = 'eval "$("$0" env)" && exec docker "$@"'
        return subprocess.run(["sh", "-c", script, self.program, *words], env=self.env, text=True,
                              capture_output=True, timeout=300, check=False)


def eventually(look, seconds=90):
    until = time.monotonic() + seconds
    while not (found := look()):
        assert time.monotonic() < until, f"nothing after {seconds} s"
        time.sleep(0.2)
    return found


class Folder:
    def __init__(self, path):
        self.path = path

    def write(self, name, text):
        path = os.path.join(self.path, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as file:
            file.write(text)

    def read(self, name):
        with open(os.path.join(self.path, name)) as file:
            return file.read()

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.test", *words],
                       cwd=self.path, check=True, capture_output=True)

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-m", "change")

    def clone(self, path):
        shutil.rmtree(path, ignore_errors=True)
        self.git("clone", ".", path)
        return Folder(path)

    def data(self):
        top = os.path.join(self.path, "data")
        paths = (os.path.join(at, name) for at, _, names in os.walk(top) for name in names)
        return {"./" + os.path.relpath(path, top): self.read(path) for path in paths}


class Project:
    """`seen` has its files by their paths in ./data, its "page" and its "secret"."""

    def __init__(self, name, top, env_file):
        self.name, self.env_file = name, env_file
        self.host = f"{name}.example.test"
        self.secret = f"secret-of-{name}"
        self.seen = {}
        self.written = set()  # by a container, so no deploy may change them
        self.erased = set()  # by a container, so no deploy may bring them back
        self.given_up = set()  # by their author, so a deploy may delete them
        self.pages = {}  # by release
        self.page_before = None
        self.folder = folder = Folder(os.path.join(top, name))
        folder.write("compose.yaml", COMPOSE)
        folder.write(".gitignore", "*.env\n/data/uploads/\n")
        folder.write(".env", "SECRET=of-another-copy\n")
        folder.write(env_file, f"SECRET={self.secret}\n")
        for path in "static/index.html", "data/code/kept", "data/uploads/old":
            folder.write(path, f"first-of-{name}")
        folder.git("init")
        folder.commit()

    def inside(self, person, script):
        def attempt():
            done = person.attempt("service", "exec", f"{self.name}_web", "--", "sh", "-c", script)
            return done.returncode == 0 and done
        return eventually(attempt).stdout

    def look(self, person):
        return dict(line.split(" ", 1) for line in self.inside(person, LOOK).splitlines())

    def volume(self, person):
        """That which has its bound data, as `triton volume list` describes it."""
        by_name = {v["name"]: v for v in json.loads(person.triton("volume", "list", "--json"))}
        return by_name.get(f"triton-binds.{self.name}", by_name["triton-binds"])

    def remember(self):
        return dict(self.seen), set(self.written), set(self.erased)

    def recall_data(self, memory):
        seen, self.written, self.erased = memory
        self.seen = {**seen, "page": self.seen["page"]}

    def recall(self, memory):
        """Its code has gone back too, which need not be a change of the page."""
        self.page_before = None
        self.seen, self.written, self.erased = copy.deepcopy(memory)

    def copy(self, name):
        twin = copy.deepcopy(self)
        twin.name = name
        return twin
