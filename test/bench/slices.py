"""Compares what HTTP proxies cost. Usage: slices.py ROUNDS NAME=URL=SERVER=PROXY...

SERVER is the pid of the server behind the proxy, and PROXY lists the proxy's pids, with commas.
Each proxy has a wrk with 32 connections. They take turns of 50 ms, so that a slow second of the
machine affects all alike. A request's CPU time is that of wrk, the server and the proxy together,
since the kernel charges a packet's whole path to its sender. The ratios are of the first proxy.
"""
import random
import signal
import subprocess
import sys
import time

SLICE_S = 0.05


def cpu_s(*pids):
    """Counts all threads. The clock's id is what clock_getcpuclockid(3) gives."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


class Load:
    def __init__(self, argument):
        self.name, url, server, proxy = argument.split("=")
        self.server, self.proxy = int(server), [int(pid) for pid in proxy.split(",")]
        self.wrk = subprocess.Popen(["wrk", "-t1", "-c32", "-d1h", "--timeout", "1m", url],
                                    stdout=subprocess.PIPE, text=True)
        time.sleep(0.5)  # for the handshakes
        self.wrk.send_signal(signal.SIGSTOP)
        time.sleep(SLICE_S)
        self.requests = self.wall_s = self.ends_s = 0
        self.proxy_began_s = cpu_s(*self.proxy)

    def sent(self):
        """wrk writes each request with one system call."""
        with open(f"/proc/{self.wrk.pid}/io") as io:
            return int(dict(line.split(":") for line in io)["syscw"])

    def take_turn(self):
        sent, ends_s, began = self.sent(), cpu_s(self.wrk.pid, self.server), time.monotonic()
        self.wrk.send_signal(signal.SIGCONT)
        time.sleep(SLICE_S)
        self.wrk.send_signal(signal.SIGSTOP)
        self.wall_s += time.monotonic() - began
        time.sleep(0.005)  # for the requests that are under way
        self.requests += self.sent() - sent
        self.ends_s += cpu_s(self.wrk.pid, self.server) - ends_s

    def figures(self):
        """Returns requests a second, and microseconds for each: in all, and in the proxy.

        The proxy's work between its turns counts too, such as collecting garbage or statistics.
        """
        proxy_s, each = cpu_s(*self.proxy) - self.proxy_began_s, 1e6 / self.requests
        return self.requests / self.wall_s, (self.ends_s + proxy_s) * each, proxy_s * each

    def finish(self):
        """Returns wrk's report. It ends only when the signal has reached its main thread."""
        self.wrk.send_signal(signal.SIGCONT)
        while self.wrk.poll() is None:
            self.wrk.send_signal(signal.SIGINT)
            time.sleep(0.05)
        return self.wrk.stdout.read()


def main(rounds, *arguments):
    loads = []
    try:
        loads.extend(Load(argument) for argument in arguments)
        for _ in range(int(rounds)):
            for load in random.sample(loads, len(loads)):
                load.take_turn()
        rows = [(load.name, *load.figures()) for load in loads]
    finally:
        reports = "".join(load.finish() for load in loads)
    if "Non-2xx" in reports or "Socket errors" in reports:
        sys.exit(reports)
    first, first_rate, first_us, _ = rows[0]
    print(f"{'':32}requests/s  CPU us each  of the proxy  {first}: per CPU time, per second")
    for name, rate, us, proxy_us in rows:
        print(f"  {name:30}{rate:10.0f}{us:13.1f}{proxy_us:14.1f}"
              f"{us / first_us:{len(first) + 16}.2f}{first_rate / rate:12.2f}")


main(*sys.argv[1:])
