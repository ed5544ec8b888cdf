"""Two properties of every option of a create, alone and in drawn combinations: inspect shows what
was asked for, and a container that is made from what inspect shows is the same container.

Usage: recreate.py ADDRESS CERTS IMAGE DRAWS [DUMP...]. ADDRESS and CERTS are as for Engine, and the
account has a running container `donor` and a network `made` with the subnets 10.77.7.0/24 and
fd77::/64. DUMP is a command that prints triton's records. Without it the engine is dockerd, which
so judges the properties themselves.
"""

import json
import random
import re
import subprocess
import sys
from pathlib import Path

from engine import Engine, Refused

ENGINE, IMAGE, DRAWS, DUMP = Engine(*sys.argv[1:3]), sys.argv[3], int(sys.argv[4]), sys.argv[5:]
MIB, SECOND = 1 << 20, 10**9


def host(**members):
    return {"HostConfig": members}


def endpoint(**members):
    return {**host(NetworkMode="made"), "NetworkingConfig": {"EndpointsConfig": {"made": members}}}


HEALTH = dict.fromkeys(["Interval", "Timeout", "StartPeriod"], 9 * SECOND)
OPTIONS = [
    {},
    {"Hostname": "name", "Domainname": "example.test", "User": "1:2", "WorkingDir": "/tmp"},
    {"Tty": True, "OpenStdin": True, "StdinOnce": True, "StopSignal": "SIGINT", "StopTimeout": 3},
    {"Env": ["A=b c"], "Entrypoint": ["sleep"], "Cmd": ["99"], "Labels": {"a": "b"}},
    {"Healthcheck": {"Test": ["CMD", "true"], "Retries": 2, **HEALTH}},
    {"Volumes": {"/anonymous": {}}, **host(VolumeDriver="local")},
    {"NetworkDisabled": True},
    {"ExposedPorts": {"81/tcp": {}}, **host(PublishAllPorts=True)},
    host(PortBindings={"80/tcp": [{"HostIp": "127.0.0.1", "HostPort": ""}]}),
    host(PortBindings={"53/udp": [{"HostIp": "", "HostPort": "18053-18059"}]}),
    host(Binds=["made:/named:ro", "/tmp/made:/bound", "/etc/localtime:/etc/localtime:ro"]),
    host(Mounts=[{"Type": "volume", "Source": "made", "Target": "/v", "ReadOnly": True,
                  "VolumeOptions": {"NoCopy": True, "Labels": {"a": "b"}}}]),
    host(Mounts=[{"Type": "tmpfs", "Target": "/t", "TmpfsOptions": {"SizeBytes": MIB, "Mode": 448}}]),
    host(Tmpfs={"/scratch": "size=1m"}, ReadonlyRootfs=True, ShmSize=8 * MIB),
    host(VolumesFrom=["donor:ro"]),
    host(LogConfig={"Type": "json-file", "Config": {"max-size": "5g", "max-file": "9"}}),
    host(LogConfig={"Type": "local", "Config": {"max-size": "1m"}}),
    host(RestartPolicy={"Name": "on-failure", "MaximumRetryCount": 2}),
    host(AutoRemove=True, Init=True, GroupAdd=["5"], OomScoreAdj=5),
    host(CapAdd=["SYS_NICE", "IPC_LOCK"], CapDrop=["MKNOD"]),
    host(Dns=["192.0.2.53"], DnsOptions=["ndots:2"], DnsSearch=["a.test"]),
    host(ExtraHosts=["a:192.0.2.1", "b:host-gateway"]),
    host(NetworkMode="none"),
    host(IpcMode="host"),
    host(IpcMode="shareable"),
    host(CgroupnsMode="host"),
    host(Privileged=True),
    host(Privileged=True, UsernsMode="host"),
    host(SecurityOpt=["no-new-privileges", "seccomp=unconfined", "apparmor=unconfined"]),
    host(SecurityOpt=["seccomp:unconfined"]),
    host(Sysctls={"net.ipv4.ip_forward": "1"}),
    host(Ulimits=[{"Name": "nofile", "Soft": 100, "Hard": 200}]),
    host(Memory=100 * MIB),
    host(Memory=256 * MIB, MemorySwap=300 * MIB),
    host(MemoryReservation=64 * MIB),
    host(MemoryReservation=1500 * MIB),
    host(NanoCpus=SECOND // 2, CpuShares=4000, CpusetCpus="0", CpusetMems="0", PidsLimit=10**6),
    host(CpuPeriod=50000, CpuQuota=20000),
    endpoint(Aliases=["alias"], Links=["donor:other"]),
    endpoint(IPAMConfig={"IPv4Address": "10.77.7.9", "IPv6Address": "fd77::9",
                         "LinkLocalIPs": ["169.254.1.1"]}),
]
# What Debian's dockerd lacks, or shows in another form.
OURS = [
    {"Labels": {"com.joyent.package": "t4-standard-256M"}},
    {"Labels": {"com.joyent.package": "t4-standard-1G"}},
    {"Labels": {"com.joyent.package": "t4-standard-256M"}, **host(MemoryReservation=1500 * MIB)},
    {"Labels": {"com.joyent.package": "t4-standard-1G"}, **host(Memory=256 * MIB, MemorySwap=300 * MIB)},
    {"MacAddress": "02:00:00:00:00:09"},
    {"Healthcheck": {"Test": ["CMD", "true"], "StartInterval": SECOND}},
    endpoint(MacAddress="02:00:00:00:00:08", GwPriority=3),
    host(ConsoleSize=[30, 90], BlkioWeight=900, MemorySwappiness=5, OomKillDisable=True),
    host(BlkioWeightDevice=[{"Path": "/dev/sda", "Weight": 50}]),
    host(Binds=["/dev/net/tun:/dev/net/tun"]),
    host(Links=["/donor:/subject/other"]),
    host(MaskedPaths=[], ReadonlyPaths=[]),
    host(PidMode="host", UTSMode="host", CpuRealtimePeriod=10**6, CpuRealtimeRuntime=1000),
    host(Devices=[{"PathOnHost": "/dev/fuse", "PathInContainer": "/f", "CgroupPermissions": "r"}]),
    host(DeviceCgroupRules=["b 7:* r"]),
    host(StorageOpt={"size": "1g"}),
    *(host(**{f"BlkioDevice{kind}": [{"Path": "/dev/sda", "Rate": MIB}]})
      for kind in ("ReadBps", "WriteBps", "ReadIOps", "WriteIOps")),
]
# Docker fills these in too, if they were not given.
DEFAULTS = {"MemorySwap", "SecurityOpt", "MaskedPaths", "ReadonlyPaths", "NetworkMode"}
OF_A_PACKAGE = {"Memory", "MemorySwap", "MemoryReservation"}  # if a label names one
OF_ONE_CONTAINER = re.compile(
    r"(\w+_)?ids?|node|created(_ns)?|uid_slot|ip6?|mac|Hostname|DNSNames|Runtime")


def merged(a, b):
    both = {key: merged(a[key], b[key]) for key in a.keys() & b.keys() if isinstance(a[key], dict)}
    return {**a, **b, **both}


def unlike(shown, asked, path=""):
    if isinstance(asked, dict):
        return [one for key in asked for one in unlike((shown or {}).get(key), asked[key], f"{path}/{key}")]
    return [f"{path} reads back as {shown}"] if shown != asked and (shown or asked) else []


def without_identity(it):
    if isinstance(it, dict):
        return {k: without_identity(v) for k, v in it.items() if not OF_ONE_CONTAINER.fullmatch(k)}
    if isinstance(it, list):
        return [without_identity(one) for one in it]
    return re.sub("[0-9a-f]{64}", "ID", it) if isinstance(it, str) else it


def differences(a, b, path=""):
    if isinstance(a, dict) and isinstance(b, dict):
        return [one for key in {*a, *b} for one in differences(a.get(key), b.get(key), f"{path}/{key}")]
    return [f"{path} is {a}, and in the copy {b}"] if a != b and (a or b) else []


def make(body):
    """Returns what inspect shows of such a container as a request, and what triton would run."""
    made = ENGINE.create("POST /containers/create?name=subject", body)
    shown = json.loads(ENGINE.call(f"GET /containers/{made}/json"))
    record = None
    if DUMP:
        lines = subprocess.check_output(DUMP, text=True).splitlines()
        record = without_identity(json.loads(next(one for one in lines if made in one)))
    ENGINE.call(f"DELETE /containers/{made}?v=1")
    networks = {"EndpointsConfig": shown["NetworkSettings"]["Networks"]}
    return {**shown["Config"], "HostConfig": shown["HostConfig"], "NetworkingConfig": networks}, record


def check(option, plain):
    """Returns what is wrong, or None if the engine does not take this request."""
    body = {"Image": IMAGE, "Cmd": ["true"], **option}
    try:
        shown, record = make(body)
    except Refused as refusal:
        assert refusal.args[0] in (400, 403, 501), refusal
        return None
    own = {**shown, "Env": [one for one in shown["Env"] or [] if not one.startswith("PATH=")]}
    by_label = OF_A_PACKAGE if "com.joyent.package" in body.get("Labels", {}) else set()
    asked = {key: value for key, value in body.get("HostConfig", {}).items() if key not in by_label}
    wrong = unlike(own, {**body, "HostConfig": asked})
    for key in plain.keys() - body.get("HostConfig", {}).keys() - DEFAULTS - by_label:
        if DUMP and shown["HostConfig"].get(key) != plain[key]:
            wrong.append(f"{key} was not asked for, and is {shown['HostConfig'].get(key)}")
    again, its_record = make(shown)
    wrong += differences(without_identity(shown), without_identity(again))
    return wrong + differences(record, its_record)


def members_missing(options):
    """Returns the members of Config and HostConfig that the manual supports, and no option has."""
    manual = Path("docs/api.md").read_text().split("`POST /containers/create`\n")[1]
    row = next(line for line in manual.splitlines() if line.startswith("| supported"))
    names = {re.match(r"(?:HostConfig\.)?(\w+)", one)[1] for one in row.split("`")[1::2]}
    return names - {"Image"} - {key for it in options for key in (*it, *it.get("HostConfig", {}))}


def main():
    options = OPTIONS + OURS if DUMP else OPTIONS
    assert not members_missing(OPTIONS + OURS), f"add options for {members_missing(OPTIONS + OURS)}"
    plain = make({"Image": IMAGE, "Cmd": ["true"]})[0]["HostConfig"]
    results = [(option, check(option, plain)) for option in options]
    taken = [option for option, wrong in results if wrong is not None]
    assert all(option in taken for option in OPTIONS), [it for it in OPTIONS if it not in taken]
    for seed in range(DRAWS):
        option = {}
        for one in random.Random(seed).sample(taken, 4):
            option = merged(option, one)
        results.append((option, check(option, plain)))
    faults = [f"{option}: {one}" for option, wrong in results for one in wrong or []]
    sys.exit("\n".join(faults) or None)


main()
