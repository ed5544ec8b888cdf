"""The logs of a service outlive its tasks and their nodes (docs/applications/logs.md)."""
import json
import re
from collections import defaultdict

import checks
import events
from events import event
from shell import TRUTH, WRITES, ask, eventually, require, run

COUNT = "i=0; while :; do i=$((i + 1)); echo $i; sleep 0.1; done"


def counts():
    """Checks that each task has counted from 1 without a gap or a repeat, and says how far."""
    seen = defaultdict(list)
    for task, number in re.findall(r"^counter\.\d+\.(\w+)@.*\| (\d+)$",
                                   ask("docker service logs counter"), re.M):
        seen[task].append(int(number))
    for task, numbers in seen.items():
        require(numbers == list(range(1, len(numbers) + 1)), WRITES,
                f"the log of task {task} has {numbers}")
    return {task: len(numbers) for task, numbers in seen.items()}


def all_have_begun(wanted):
    found = counts()
    require(len(found) >= wanted, TRUTH, f"only the tasks {found} have a log")
    return found


def is_kept(written):
    kept = defaultdict(int)
    for record in map(json.loads, ask("operator state dump --json obj/entry/ann/").split("\n")[:-1]):
        if task := re.search(r"\.(\w{25})\.\d+\.json\.gz$", record["key"]):
            kept[task[1][:12]] += int(record["value"]["meta"]["headers"]["m-log"].split()[0])
    require(all(kept.get(task, 0) >= count for task, count in written.items()), WRITES,
            f"of the lines {written}, only {kept} are kept")


@event
def keep_logs(world, rng):
    """A task runs on every node, so whichever node fails has a log to lose."""
    if len(world.active()) < len(world.nodes):
        raise events.NotNow
    fault = rng.choice([events.drain, events.reboot, events.power_cut, events.partition])
    run("build_image localhost/counter:1 1")
    run("docker network create counter")
    run("docker service create --detach --no-resolve-image --name counter --mode global --init "
        "--network counter --log-driver json-file --log-opt max-size=10k --log-opt max-file=50 "
        f"localhost/counter:1 sh -c '{COUNT}'")
    written = eventually(lambda: all_have_begun(len(world.nodes)))
    eventually(lambda: is_kept(written), 60)
    fault(world, rng)
    eventually(lambda: checks.nodes_agree(world))
    now = counts()
    require(all(now.get(task, 0) >= count for task, count in written.items()), WRITES,
            f"the lines {written} were kept, but now there are {now}")
    run("docker service rm counter; docker network rm counter")
