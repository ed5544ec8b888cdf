"""What must hold after each step, with nobody typing.

These are the invariants of an operation that show in the state: it has ended, code and schema fit,
each replica has a task, and the site answers. Those about order, rights and the fixed target need
an event that provokes them.
"""
import gates
from cluster import visit
from findings import check, eventually, record
from world import files_of, shown

ENDS = ("done", "gone-back", "failed")


def state_of(name):
    it = shown(name)
    return {"health": it["health"], "message": it["message"], "operation": it.get("operation"),
            "tasks": {s["name"]: f"{s['running']}/{s['desired']}" for s in it["services"]}}


def has_ended(state):
    return state["health"] != "changing" and (state["operation"] or {}).get("phase", "done") in ENDS


def await_end(name):
    """Unlike `project wait`, this does not watch the operation."""
    return eventually(lambda: state_of(name), f"the end of the operation of {name}", has_ended)


def await_site(project):
    """Returns the pages with which it answers."""
    tasks, answers = f"{project.replicas}/{project.replicas}", []
    state = eventually(lambda: state_of(project.name), f"no operation, and {tasks} tasks of web",
                       lambda it: has_ended(it) and it["tasks"].get("web") == tasks)
    if project.host:
        answers = eventually(lambda: [visit(project.host) for _ in range(project.replicas)],
                             f"the status 200 from {project.host}, whose code must fit its schema",
                             lambda seen: all(status == 200 for status, _ in seen))
    if state["health"] not in ("running", "unfinished"):  # shown() has reported the latter
        eventually(lambda: state_of(project.name), "the health 'running'",
                   lambda it: it["health"] == "running")
    return {text.split()[0] for _, text in answers}


def check_starts(project):
    for it in [it for it in gates.misfits if it[0].startswith(project.name + ".")]:
        gates.misfits.remove(it)
        record(f"expected a migration before the server of {it[0]}, which started with {it[1]}")


def check_files(project, now, what):
    check(now == project.seen, f"{what}: expected {sorted(project.seen.items() - now.items())} in "
                               f"{project.name}, saw {sorted(now.items() - project.seen.items())}")
    project.seen = now
    project.written &= files_of(now)


def check_whole(project, what):
    """It runs, and has what the model says."""
    pages = await_site(project)
    check_starts(project)
    check_files(project, project.look(), what)
    check(pages <= {project.seen["page"]},
          f"{what}: expected {project.seen['page']} from each replica, saw {sorted(pages)}")
