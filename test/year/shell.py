"""Runs commands, and keeps the transcript and the findings."""
import json
import os
import subprocess
import time
from pathlib import Path

PLACE = Path(os.environ["C"])
LAPTOP = PLACE / "laptop"
PATIENCE = int(os.environ["PATIENCE"])
OPTIONS = os.environ["OPTIONS"] == "1"  # whether the applications use any option of triton
BEGAN = time.time()

WRITES = "acknowledged_writes_are_kept"
REQUESTS = "planned_events_fail_no_request"
TASKS = "services_run_or_say_why"
TRUTH = "commands_are_right_and_nothing_leaks"

transcript = []  # (time, line)
findings = []


class Finding(Exception):
    """A violation of one of the four checks. Raising it ends the run; report() lets it go on."""

    def __init__(self, check, text):
        super().__init__(text)
        self.check = check


def require(condition, check, text):
    if not condition:
        raise Finding(check, text)


def stamp(when):
    return f"{when - BEGAN:.1f}"


def say(text):
    for line in text.splitlines():
        transcript.append((time.time(), line))
        print(f"# {stamp(time.time()):>6} {line}")


def report(finding):
    findings.append(finding)
    say(f"FINDING {finding}")


def execute(command):
    return subprocess.run(["bash", "-ec", f". '{PLACE}/shell'; {command}"], text=True,
                          errors="replace", stdin=subprocess.DEVNULL, capture_output=True)


def succeeded(command, result):
    require(result.returncode == 0, TRUTH,
            f"`{command}` ended with status {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def attempt(command):
    """Types a command that may fail."""
    say(f"$ {command}")
    result = execute(command)
    transcript.extend((time.time(), f"  {line}")
                      for line in (result.stdout + result.stderr).splitlines())
    return result


def run(command):
    """Types a command that must succeed."""
    return succeeded(command, attempt(command))


def ask(command):
    """Runs a command that changes nothing, and leaves it out of the transcript."""
    return succeeded(command, execute(command))


def ask_triton(command):
    return json.loads(ask(f"{command} --json"))


def ask_docker(command):
    return [json.loads(line) for line in ask(command + " --format '{{json .}}'").splitlines()]


def eventually(check, seconds=30):
    """Repeats a check until it raises no finding, for PATIENCE times the seconds."""
    began = time.time()
    while True:
        try:
            return check()
        except Finding as finding:
            waited = time.time() - began
            transcript.append((time.time(), f"  waiting: {str(finding).splitlines()[0]}"))
            if waited > seconds * PATIENCE:
                raise Finding(finding.check, f"after {waited:.0f} s: {finding}") from None
            time.sleep(min(0.5 + waited / 10, 3))
