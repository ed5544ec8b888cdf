"""What has gone wrong in a life, and the log of what it does."""
import os
import sys
import threading
import time
from contextlib import contextmanager

SECONDS = int(os.environ.get("PROJECT_SECONDS", 90))  # that anything may take
FINDING_MAX = 900  # characters in the summary; the log has all

found = []
began = time.monotonic()
lane = threading.local()


class Finding(Exception):
    """Its event cannot go on."""


def log(text):
    label = getattr(lane, "label", "life")
    sys.stderr.write(f"{time.monotonic() - began:6.1f} {label}: {text}\n")


def record(text):
    line = " | ".join(f"{getattr(lane, 'label', 'life')}: {text}".strip().splitlines())
    if len(line) > FINDING_MAX:
        line = f"{line[:FINDING_MAX // 2]} [...] {line[-FINDING_MAX // 2:]}"
    if line not in found:
        found.append(line)
        log(f"FINDING: {text}")


@contextmanager
def part(text):
    """Adds to the label of this thread's log and findings. An exception keeps the longer label."""
    before = getattr(lane, "label", "life")
    lane.label = f"{before}, {text}"
    log("begins")
    yield
    lane.label = before


def check(holds, finding):
    if not holds:
        record(finding)
    return holds


def require(holds, finding):
    if not holds:
        raise Finding(finding)


def check_is(seen, expected, what):
    return check(seen == expected, f"{what}: expected {expected!r}, saw {seen!r}")


def check_has(text, words, what):
    return check(words in text, f"{what}: expected {words!r} in: {text}")


def eventually(look, wanted, holds=bool, seconds=SECONDS, longest_pause=1):
    """Returns the first result of `look` for which `holds` is true."""
    until, pause = time.monotonic() + seconds, 0.02
    while not holds(seen := look()):
        require(time.monotonic() < until, f"expected {wanted} within {seconds} s, saw {seen!r}")
        time.sleep(pause)
        pause = min(pause * 1.5, longest_pause)  # most polls start a client
    return seen
