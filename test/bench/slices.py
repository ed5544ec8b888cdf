"""Compares the request rates of HTTP servers. Usage: slices.py ROUNDS NAME=URL...

Each server has a wrk with 32 connections. They take turns of 50 ms, so that a slow second of the
machine affects all alike. Prints the first server's median rate and its median ratio to each other.
"""
import random
import signal
import subprocess
import sys
import time
from statistics import median

SLICE_S = 0.05


def requests_sent(wrk):
    """wrk writes each request with one system call."""
    with open(f"/proc/{wrk.pid}/io") as io:
        return int(dict(line.split(":") for line in io)["syscw"])


def start(url):
    wrk = subprocess.Popen(["wrk", "-t1", "-c32", "-d1h", "--timeout", "1m", url],
                           stdout=subprocess.PIPE, text=True)
    time.sleep(0.3)  # for the handshakes
    wrk.send_signal(signal.SIGSTOP)
    return wrk


def rate_in_slice(wrk):
    before, began = requests_sent(wrk), time.monotonic()
    wrk.send_signal(signal.SIGCONT)
    time.sleep(SLICE_S)
    wrk.send_signal(signal.SIGSTOP)
    rate = (requests_sent(wrk) - before) / (time.monotonic() - began)
    time.sleep(0.003)  # for the requests that are under way
    return max(rate, 1)


def finish(wrk):
    """Returns wrk's report. It ends only when the signal has reached its main thread."""
    wrk.send_signal(signal.SIGCONT)
    while wrk.poll() is None:
        wrk.send_signal(signal.SIGINT)
        time.sleep(0.05)
    return wrk.stdout.read()


def main(rounds, *servers):
    loads = {name: start(url) for name, url in (server.split("=", 1) for server in servers)}
    rates = {name: [] for name in loads}
    try:
        for _ in range(int(rounds)):
            for name in random.sample(list(loads), len(loads)):
                rates[name].append(rate_in_slice(loads[name]))
    finally:
        reports = "".join(finish(wrk) for wrk in loads.values())
    if "Non-2xx" in reports or "Socket errors" in reports:
        sys.exit(reports)
    ours, *others = rates
    ratios = [f"{median(a / b for a, b in zip(rates[ours], rates[name])):.2f} of {name}"
              for name in others]
    print(f"{median(rates[ours]):.0f} a second:", ", ".join(ratios))


main(*sys.argv[1:])
