"""The projects of a life, and the model of what each must have."""
import copy
import os
import random
import sys
from contextlib import contextmanager

from application import LOOK, Folder
from findings import check, eventually
from people import owner

SEED = int(sys.argv[1])
TOP = os.path.join(os.environ["PEOPLE"], f"folders-{SEED}")

projects = []


def files_of(seen):
    return {path for path in seen if path.startswith("./")}


def shown(name):
    it = owner.json("project", "show", name)
    check(it["health"] != "unfinished",
          f"expected that {name} is never 'unfinished', but it is: {it['message']}")
    return it


def volumes():
    return {v["name"]: v for v in owner.json("volume", "list")}


class Project:
    """`seen` has its files by their paths in ./data, its "page" and its "secret"."""

    def __init__(self, name, env_file=".env", replicas=1):
        self.name, self.env_file, self.replicas = name, env_file, replicas
        self.draw = random.Random(name)
        self.host = f"{name}.example.test"
        self.host_flag = ("--host", f"{self.host}=web:80")
        self.secret = f"secret-of-{name}"
        self.seen = {}
        self.written = set()  # by a container, so no deploy may change them
        self.erased = set()  # by a container, so no deploy may bring them back
        self.given_up = set()  # by their author, so a deploy may delete them
        self.pages = {}  # by release
        self.page_before = None  # to which a rollback leads, if that is known and fits the data
        self.schema = 0  # of the newest version
        self.folder = folder = Folder(os.path.join(TOP, name))
        folder.install(replicas)
        folder.write(".gitignore", "*.env\n/data/uploads/\n")
        folder.write(".env", "SECRET=of-another-copy\n")
        folder.write(env_file, f"SECRET={self.secret}\n")
        for path in "data/code/kept", "data/uploads/old":
            folder.write(path, f"first-of-{name}")
        folder.git("init")
        self.version_add()

    def word(self):
        return f"{self.draw.getrandbits(32):08x}"

    # --- its folder ---

    def version_add(self, trait=""):
        """Commits it, and returns its page."""
        self.schema += 1
        self.folder.version_write(f"{self.name}.v{self.schema}", self.schema, trait)
        self.folder.commit()
        return self.folder.page

    def edit(self, trait="", spared=frozenset()):
        """Adds a version that also has other files in ./data, and returns its page."""
        draw, folder = self.draw, self.folder
        for _ in range(draw.randint(0, 3)):
            known = sorted(set(folder.data()) - {"./code/kept"} - spared)
            action = draw.choice(["add", "change", "remove"] if known else ["add"])
            new = f"./{draw.choice(['code', 'code/deep', 'uploads'])}/{self.word()}"
            path = new if action == "add" else draw.choice(known)
            if action == "remove":
                os.remove(os.path.join(folder.path, "data", path))
                self.given_up.add(path)
            else:
                folder.write("data/" + path, self.word())
        return self.version_add(trait)

    @contextmanager
    def changed_file(self, *changes):
        good = text = self.folder.read("compose.yaml")
        for old, new in changes:
            assert old in text, f"the Compose file lacks {old!r}"
            text = text.replace(old, new)
        self.folder.write("compose.yaml", text)
        try:
            yield
        finally:
            self.folder.write("compose.yaml", good)

    def labelled(self, label):
        return self.changed_file(("  web:\n", f"  web:\n    labels: {{{label}}}\n"))

    def checkout(self):
        return self.folder.clone(os.path.join(TOP, "ci", self.name))

    def doomed(self):
        """The files that the next deploy may delete."""
        return files_of(self.seen) & self.given_up - self.written

    def has_data_of_folder(self):
        local = self.folder.data()
        return not self.doomed() and not self.written & set(local) and all(
            self.seen.get(path) == local[path] for path in set(local) - self.erased)

    # --- what runs ---

    def inside(self, script):
        words = ("service", "exec", f"{self.name}_web", "--", "sh", "-c", script)
        return eventually(lambda: owner.attempt(*words), f"a task of {self.name}_web",
                          lambda done: done.status == 0).stdout

    def look(self):
        return dict(line.split(" ", 1) for line in self.inside(LOOK).splitlines())

    def volume(self):
        """That which has its bound data, as `triton volume list` describes it."""
        by_name = volumes()
        return by_name.get(f"triton-binds.{self.name}") or by_name["triton-binds"]

    def homes(self):
        return {v["node"] for name, v in volumes().items()
                if name in (f"{self.name}_rows", f"triton-binds.{self.name}") and v["node"]}

    # --- going back in time ---

    def remember(self):
        return dict(self.seen), set(self.written), set(self.erased)

    def recall_data(self, memory):
        page = self.seen["page"]
        self.seen, self.written, self.erased = copy.deepcopy(memory)
        self.seen["page"] = page

    def recall(self, memory):
        """Its code has gone back too, which need not be a change of the page."""
        self.page_before = None
        self.seen, self.written, self.erased = copy.deepcopy(memory)

    def copy(self, name):
        """One without a host name."""
        twin = copy.deepcopy(self)
        twin.name, twin.host = name, None
        return twin
