"""The folder of the application that each project runs.

A version has a page of its own, and needs a schema with a higher number than the version before.
Its migration writes that number into the data, and never lowers it. The code fits any schema from
its own on, which is what lets a rollback run no migration. The exception is a migration that
breaks the older code, as a new required column does. Code that does not fit answers with 500.
"""
import os
import shutil
import subprocess

from gates import ADDRESS

QUICK = "update_config: {monitor: 100ms}, rollback_config: {monitor: 100ms}"
COMPOSE = """x-code: &code
  image: bb:1
  volumes: [./static:/static:ro, ./data:/data]
services:
  migrate:
    <<: *code
    command: sh /static/migrate
    stop_signal: SIGKILL
  web:
    <<: *code
    command: sh /static/serve
    stop_grace_period: 30s
    environment: {SECRET: "${SECRET}"}
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {%s}
"""
# A volume that no container ties to the bound data.
DATABASE = """  db:
    image: bb:1
    command: sleep 1000
    stop_signal: SIGKILL
    volumes: [rows:/rows]
    deploy: {%s}
volumes: {rows: {}}
""" % QUICK

SCRIPTS = {
    "common": """. /static/version
schema=0 oldest=0 fit=misfit
[ ! -e /data/schema ] || read -r schema oldest </data/schema
[ "$schema" -lt "$needs" ] || [ "$oldest" -gt "$needs" ] || fit=fits
schemas="code=$needs,data=$schema,oldest-code=$oldest"
gate() { wget -qO /dev/null "http://%s:%d/$page/$1/$fit/$schemas" 2>/dev/null; }
""" % ADDRESS,
    "migrate": """. /static/common
gate migrate
[ "$trait" != damages ] || { echo damage >/data/damage; echo damaged; exit 1; }
[ "$trait" != breaks ] || oldest=$needs
[ "$schema" -ge "$needs" ] || echo "$needs $oldest" >/data/schema
""",
    "serve": """. /static/common
trap 'gate stop; exit 0' TERM
gate start & wait $!
[ "$trait" != crashes ] || exit 1
httpd -f -h /static & wait $!
""",
    "cgi-bin/index.cgi": """#!/bin/sh
. /static/common
gate answer
status=200
[ $fit = fits ] && [ "$trait" != errs ] || status=500
printf 'Status: %s So\\r\\nConnection: close\\r\\n\\r\\n%s %s\\n' $status "$page" "$schemas"
""",
}
LOOK = """. /static/version; echo "page $page"; echo "secret $SECRET"; cd /data
find . -type f ! -name ballast ! -name schema | while read -r f; do echo "$f $(cat "$f")"; done"""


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
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.test",
                        *words], cwd=self.path, check=True, capture_output=True)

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

    def install(self, replicas):
        """A single replica is not stated, since `docker service scale` then decides."""
        stated = f"replicas: {replicas}, " if replicas > 1 else ""
        self.write("compose.yaml", COMPOSE % (stated + QUICK))
        for name, text in SCRIPTS.items():
            self.write("static/" + name, text)
        os.chmod(os.path.join(self.path, "static/cgi-bin/index.cgi"), 0o755)

    def version_write(self, page, needs, trait):
        """The migration `breaks` older code or `damages` data; the server `crashes` or `errs`."""
        self.write("static/version", f"page={page} needs={needs} trait={trait}\n")

    def version(self):
        return dict(word.split("=") for word in self.read("static/version").split())

    page = property(lambda self: self.version()["page"])
