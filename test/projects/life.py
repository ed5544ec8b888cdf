"""Draws the life of three projects from a seed, and checks them after each event.

Usage: life.py SEED all|COUNT|EVENT[:PROJECT],...

test/cluster/536-project-lives.sh sets it up. The checks are the invariants of src/model/project/project.h
and those of an operation (invariants.py). Each project goes through its events in a thread of its
own, except for those that must be alone. After a finding the project is deployed afresh and the
life goes on, so that one run lists them all.
"""
import importlib
import random
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from itertools import groupby

import findings
import gates
import operations
from actions import deploy, deploy_attempt, require_outcome
from events import EVENTS
from findings import Finding, check, check_is, log, record
from invariants import await_site, check_starts, check_whole
from people import ci, clients_end, owner
from world import SEED, Project, files_of, projects

KINDS = ("failover", "data", "operations", "deploys", "rights", "copies")

given_up = []  # the projects that not even a new deploy has mended


def begin():
    projects.extend([Project(f"shop{SEED}", replicas=2), Project(f"blog{SEED}", "live.env"),
                     Project(f"wiki{SEED}")])
    _, blog, wiki = projects
    if SEED % 2 == 0:  # two have run under Compose, and one still does
        for it in blog, wiki:
            owner.triton("sync", it.folder.path)
        owner.docker("compose", "--project-directory", blog.folder.path, "up", "-d")
        require_outcome(deploy_attempt(ci, blog.folder), "refused")
    for it in projects:
        deploy(it, *it.host_flag, "--env-file", it.env_file)


def steps_choose(wanted):
    """Returns pairs of an event and its project."""
    draw, events = random.Random(SEED), list(EVENTS.values())
    if wanted == "all":
        events.sort(key=lambda it: not it.alone)
        return [(it, projects[(SEED + i) % len(projects)]) for i, it in enumerate(events)]
    if wanted.isdigit():
        events = draw.choices(events, [it.weight for it in events], k=int(wanted))
        return [(it, draw.choice(projects)) for it in events]
    words = (word.partition(":") for word in wanted.split(","))
    return [(EVENTS[name], draw.choice([it for it in projects if it.name.startswith(project)]))
            for name, _, project in words]


def attempt(label, function, *arguments):
    findings.lane.label = label
    try:
        function(*arguments)
        return True
    except Finding as finding:
        record(str(finding))
    except Exception:  # such as a key that an answer lacks
        record(traceback.format_exc(limit=-2))
    clients_end()
    return False


def mend(project):
    """Starts the model again from what a new deploy leaves."""
    project.version_add()
    flags = ("--prune", "--overwrite", "data", "--env-file", project.env_file, *project.host_flag)
    require_outcome(deploy_attempt(owner, project.folder, *flags), "deployed")
    await_site(project)
    project.seen = project.look()
    project.written = files_of(project.seen) - set(project.folder.data())
    project.erased, project.pages, project.page_before = set(), {}, None


def project_check(project):
    check_whole(project, "after the event")
    check_is(len(project.homes()) or 1, 1, "the nodes of its volumes")


def step(label, project, *functions):
    if project in given_up or all(attempt(label, it, project) for it in functions):
        return
    check_starts(project)
    if not attempt(f"the deploy after {label}", mend, project):
        given_up.append(project)


def lane_run(project, steps):
    for event in [event for event, whose in steps if whose is project]:
        findings.lane.label = label = f"{event.name}:{project.name}"
        log("begins")
        step(label, project, event.run, project_check)
        findings.lane.label = label
        log("ends")


def steps_run(steps):
    with ThreadPoolExecutor(len(projects)) as pool:
        list(pool.map(lambda project: lane_run(project, steps), projects))
        list(pool.map(lambda it: step(f"{it.name} after {steps[-1][0].name}", it, project_check),
                      [it for it in projects if any(whose is not it for _, whose in steps)]))


def main():
    for kind in KINDS:
        importlib.import_module(f"events_{kind}")
    gates.serve()
    check(operations.EXIST, "expected `triton help project` to name `project wait`")
    if attempt("the first deploys", begin):
        for alone, steps in groupby(steps_choose(sys.argv[2]), lambda it: it[0].alone):
            for together in [[it] for it in steps] if alone else [list(steps)]:
                steps_run(together)
    for it in projects:
        owner.docker_attempt("stack", "rm", it.name)
    if findings.found:
        sys.exit("\n".join([f"seed {SEED} has {len(findings.found)} findings:", *findings.found]))


main()
