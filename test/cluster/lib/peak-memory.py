"""Samples the memory of processes until FILE exists, and prints the peak of each role in MiB.

Usage: peak-memory.py FILE, with lines ROLE PID on its input
Only anonymous memory counts. That of the door includes its children, since HAProxy is one.
"""
import contextlib
import sys
import time
from pathlib import Path


def own_kib(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for line in Path(f"/proc/{pid}/status").read_text().splitlines():
            if line.startswith("RssAnon:"):
                return int(line.split()[1])
    return 0


def sample(role, pid):
    children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split() if role == "door" else []
    return sum(map(own_kib, [pid, *children])) // 1024


processes = [line.split() for line in sys.stdin]
peaks = {}
while not Path(sys.argv[1]).exists():
    for role, pid in processes:
        peaks[role] = max(peaks.get(role, 0), sample(role, pid))
    time.sleep(0.25)
for role, mib in peaks.items():
    print(role, mib)
