"""Emulated machines on a bridge in a private network namespace, and an operator's laptop."""
import atexit
import contextlib
import hashlib
import io
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
import traceback
import zlib
from pathlib import Path
from types import SimpleNamespace

ROOT = Path(__file__).resolve().parents[2]
LIMIT = 900  # seconds for any one wait: emulation on a busy machine is slow
OVMF = "/usr/share/OVMF/OVMF_%s_4M.ms.fd"  # Secure Boot is on, with Microsoft's keys
TOOLS = ("qemu-system-x86_64 qemu-img sfdisk mkfs.vfat mcopy mksquashfs cpio depmod docker busybox"
         " ssh")
# See test/vm/run, and docs/machines/cloudapi.md for cx16.
CPU = "max,la57=off,erms=off,fsrm=off,smap=off,smep=off,umip=off,pku=off,cx16=off"
SSH = ("ssh -F none -i .ssh/id_ed25519 -o BatchMode=yes -o StrictHostKeyChecking=accept-new"
       " -o UserKnownHostsFile=known_hosts -o LogLevel=error -l root")
# As there, what is slow under emulation and tells nothing is off.
KERNEL = ("norandmaps mitigations=off init_on_alloc=0 rcupdate.rcu_expedited=1 nowatchdog"
          " rodata=off cryptomgr.notests")
DRIVE = "if=none,format=raw,cache=unsafe,discard=on,detect-zeroes=unmap"
machines = []
steps = {}
rack = SimpleNamespace()  # what one step leaves for the next


def start(command):
    """Starts a shell command that ends with this process at the latest."""
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "bash", "-ec", command],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, errors="replace")


def finish(process, has="", status=0):
    output = process.communicate(timeout=LIMIT)[0]
    assert process.returncode == status and has in output, \
        f"{process.args[-1]}: status {process.returncode}, wanted {status} and {has!r}:\n{output}"
    return output.strip()


def sh(command, has="", status=0):
    return finish(start(command), has, status)


def eventually(command, has=""):
    deadline = time.monotonic() + LIMIT / 3
    while True:
        try:
            return sh(command, has)
        except AssertionError:
            if time.monotonic() > deadline:
                raise
            time.sleep(2)


def status():
    return json.loads(eventually("triton status --json"))


def blank_disk(serial):
    sh(f"truncate -s 20G {serial}")


def write_stick(settings, encoding="utf-8-sig"):
    """Saves triton.conf as Notepad does, and puts the laptop's key beside it."""
    Path("triton.conf").write_bytes(settings.replace("\n", "\r\n").encode(encoding))
    sh("mcopy -o -i triton-usb.img@@1M triton.conf .ssh/id_ed25519.pub ::")


def attach_to_windows(image, size):
    """The image on a larger stick, after Windows 10 or 11 has moved the backup GPT to its end."""
    def write_header(own, other, entries_at):
        struct.pack_into("<IIQQQQ", header, 16, 0, 0, own, other, first_usable, last - 33)
        struct.pack_into("<Q", header, 72, entries_at)
        struct.pack_into("<I", header, 16, zlib.crc32(header))
        os.pwrite(disk.fileno(), header, own * 512)

    with open(image, "r+b") as disk:
        disk.truncate(size)
        header = bytearray(os.pread(disk.fileno(), 92, 512))
        last, (first_usable,) = size // 512 - 1, struct.unpack_from("<Q", header, 40)
        os.pwrite(disk.fileno(), os.pread(disk.fileno(), 32 * 512, 1024), (last - 32) * 512)
        write_header(1, last, first_usable - 32)
        write_header(last, 1, last - 32)


def damage_a_directory(on_node, *disks):
    """Makes one on the node's XFS, spoils its block on the disks, and has the node read that."""
    def spoil(path):
        with open(path, "r+b", buffering=0) as disk, contextlib.suppress(OSError):  # no more data
            while True:
                at = disk.seek(disk.tell(), os.SEEK_DATA)
                block = disk.read(4096)
                if block.startswith(b"XDB3") and b"victim-99" in block:
                    return os.pwrite(disk.fileno(), b"spoilt", at + 4000)
        return 0

    sh(f"{on_node} 'cd /var/lib/triton; mkdir victim; touch $(seq 99"
       " | sed s,^,victim/victim-,); fsfreeze --freeze .; fsfreeze --unfreeze .'")
    assert all([spoil(disk) for disk in disks])
    eventually(f"{on_node} 'echo 3 >/proc/sys/vm/drop_caches; ls -l /var/lib/triton/victim; dmesg'",
               "run xfs_repair")


def active_flag(disk):
    with open(disk, "rb") as file:
        return file.read(512)[446]


def seal(image):
    sh(f"printf '%-511s\\n' sha256:$(sha256sum <{image} | cut -c 1-64) >>{image}")


class Machine:
    def __init__(self, number, disks, uefi=False, boot="disk", ports=1, bridge="lab", extra="",
                 hotplug=False):
        """`disks` are files, named as their serial numbers. The first is NVMe and the others SATA,
        or with `hotplug` all SCSI. `bridge` may be a list, with one for each port. With `boot`
        "disk", "stick" or "network" qemu dictates the boot order; with "iso" the firmware has it."""
        self.name = f"{Path(sys.argv[0]).name}-{len(machines) + 1}"
        self.log = ROOT / f"build/test/console-{self.name}.log"
        self.log.write_text("")
        self.position = 0
        args = [f"-machine q35 -accel tcg -cpu {CPU} -m 1024 -nodefaults -display none",
                f"-serial stdio -monitor unix:{self.name}.monitor,server,nowait", extra]
        if uefi:
            shutil.copy(OVMF % "VARS", f"{self.name}.vars")
            args += ["-machine smm=on -global driver=cfi.pflash01,property=secure,value=on",
                     f"-drive if=pflash,format=raw,readonly=on,file={OVMF % 'CODE'}",
                     f"-drive if=pflash,format=raw,file={self.name}.vars"]
        if boot == "stick":
            args += ["-drive if=none,id=stick,format=raw,file=triton-usb.img,file.locking=off",
                     "-device qemu-xhci -device usb-storage,drive=stick,bootindex=0"]
        if boot == "iso":
            args += ["-drive if=none,id=iso,media=cdrom,file=triton.iso -device qemu-xhci",
                     "-device usb-storage,drive=iso"]
        if hotplug:
            args += ["-device virtio-scsi-pci"]
        for i, serial in enumerate(disks):
            device = "scsi-hd" if hotplug else f"ide-hd,bus=ide.{i}" if i else "nvme"
            args += [f"-drive {DRIVE},id=d{i},file={serial}",
                     f"-device {device},id={serial},drive=d{i},serial={serial}"
                     + ("" if boot == "iso" else f",bootindex={i + 1}")]
        for i in range(ports):
            tap = f"tap{len(machines)}p{i}"
            master = bridge[i] if isinstance(bridge, list) else bridge
            sh(f"ip tuntap add {tap} mode tap; ip link set {tap} master {master} up")
            args += [f"-netdev tap,id=n{i},ifname={tap},script=no,downscript=no",
                     f"-device virtio-net-pci,netdev=n{i},mac=52:54:00:00:0{i}:0{number}"
                     + (",bootindex=0" if boot == "network" and not i else "")
                     + (",romfile=" if uefi or boot != "network" else "")]
        self.qemu = start(f"exec qemu-system-x86_64 {' '.join(args)} >'{self.log}' 2>&1")
        machines.append(self)

    def console(self):
        return self.log.read_bytes().decode("latin-1")

    def expect(self, pattern):
        """Waits for the pattern after the previous match."""
        deadline = time.monotonic() + LIMIT
        while True:
            running = self.qemu.poll() is None and time.monotonic() < deadline
            match = re.compile(pattern).search(self.console(), self.position)
            if match:
                self.position = match.end()
                return match
            assert running, f"the console of {self.name} did not show {pattern!r}"
            time.sleep(0.2)

    def schedule(self, policy):
        """For all threads but the first, which carries the network."""
        for thread in set(map(int, os.listdir(f"/proc/{self.qemu.pid}/task"))) - {self.qemu.pid}:
            with contextlib.suppress(ProcessLookupError):
                os.sched_setscheduler(thread, policy, os.sched_param(0))

    def await_download(self):
        """GRUB spins while it waits for each TFTP block, and would keep the server from the CPU."""
        self.expect("Loading the kernel")
        self.schedule(os.SCHED_IDLE)
        self.expect(r"\] triton \d")
        self.schedule(os.SCHED_OTHER)

    def boot_times(self):
        """Of the latest boot, by the machine's clock."""
        init, serving = (float(re.findall(rf"([\d.]+)\] {text}", self.console())[-1])
                         for text in (r"triton \d", "The API is serving"))
        return f"{init:.1f} s from the kernel to init, {serving - init:.1f} s from init to the API"

    def answer(self, question, line):
        self.expect(question)
        print(line, file=self.qemu.stdin, flush=True)

    def monitor(self, command):
        with socket.socket(socket.AF_UNIX) as monitor:
            monitor.connect(f"{self.name}.monitor")
            monitor.sendall(f"{command}\n".encode())
            reply = b""
            while reply.count(b"(qemu)") < 2 and (more := monitor.recv(4096)):
                reply += more

    def pull(self, serial):
        self.monitor(f"device_del {serial}")

    def plug(self, serial):
        drive = f"d{time.monotonic_ns()}"
        self.monitor(f"drive_add 0 {DRIVE},id={drive},file={serial}")
        self.monitor(f"device_add scsi-hd,id={serial},drive={drive},serial={serial}")

    def press_power_button(self):
        self.monitor("system_powerdown")
        self.await_power_off()

    def await_power_off(self):
        self.expect("Powering off")
        assert self.qemu.wait(LIMIT) == 0

    def cut_power(self):
        self.qemu.kill()
        self.qemu.wait()


def set_up_laptop(machine):
    sh(machine.expect(r"triton setup '.*'")[0])
    for line in sh('eval "$(triton env)"; env | grep ^DOCKER_').splitlines():
        os.environ.update([line.split("=", 1)])
    sh("install -D $(command -v busybox) image/bin/busybox; echo hello >image/index.html;"
       "tar -c -C image . | docker import - box")


def serve_dhcp(options="option ntpsrv 10.33.0.1\n"):
    Path("udhcpd.conf").write_text(
        "interface lab\nstart 10.33.0.20\nend 10.33.0.40\nlease_file udhcpd.leases\n"
        "pidfile udhcpd.pid\noption subnet 255.255.255.0\noption router 10.33.0.1\n"
        f"{options}static_lease 52:54:00:00:00:01 10.33.0.11\n")
    return start("exec busybox udhcpd -f -a 100 udhcpd.conf >udhcpd.log 2>&1")


def serve_time():
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("10.33.0.1", 123))
        while True:
            request, client = server.recvfrom(48)
            now = struct.pack(">Q", int((time.time() + 2208988800) * 2**32) % 2**64)
            server.sendto(b"\x24\x02" + bytes(22) + request[40:] + now + now, client)


def skip(reason):
    print("skip all", reason)
    sys.exit(0)


def enter(real_vmm):
    if os.geteuid() or not os.path.exists("/dev/net/tun"):
        skip("needs root and /dev/net/tun")
    if not all(map(shutil.which, TOOLS.split())) or not os.path.exists(OVMF % "CODE"):
        skip("a program is missing (packaging/deps test installs it)")
    if "LAB_DIRECTORY" not in os.environ:
        (ROOT / "build/test").mkdir(exist_ok=True)
        work = tempfile.mkdtemp(prefix="boot.", dir=ROOT / "build/test")
        made = write_images(work, real_vmm)
        if made:
            shutil.rmtree(work)
            skip("the image needs x86-64 and a Debian mirror") if made == 77 else sys.exit(made)
        environment = {"PATH": f"{work}:{os.environ['PATH']}", "LAB_DIRECTORY": work}
        environment.update({k: os.environ[k] for k in ("TRITON_CACHE", "USB_SUITE")
                            if k in os.environ})
        isolate = ROOT / "test/isolate"
        os.execve(isolate, [isolate, "env", f"HOME={work}", *sys.argv], environment)
    os.chdir(os.environ["LAB_DIRECTORY"])
    atexit.register(shutil.rmtree, os.getcwd())
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    shutil.copy(ROOT / "build/triton", ".")
    sh("ip link add lab address 52:54:00:00:ff:ff up type bridge;"
       "ip address add 10.33.0.1/24 dev lab;"
       "mkdir .ssh; ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")
    threading.Thread(target=serve_time, daemon=True).start()


def write_images(directory, real_vmm):
    """Builds them, or takes those in $BOOT_IMAGES. Returns an exit status."""
    if given := os.environ.get("BOOT_IMAGES"):
        return subprocess.call(["cp", f"{given}/triton-usb.img", f"{given}/triton-system.img",
                                directory])
    if "USB_VMM" not in os.environ:
        os.environ["USB_VMM"] = (write_vmm if real_vmm else write_vmm_stand_in)(directory)
    return subprocess.call([ROOT / "packaging/usb/image", "build/triton", directory],
                           env={"USB_KERNEL_OPTIONS": KERNEL, **os.environ})


def write_vmm(directory):
    with open(f"{directory}/vmm.tar", "wb") as archive:
        subprocess.check_call([ROOT / "packaging/vmm"], stdout=archive)
    return archive.name


def write_vmm_stand_in(directory):
    """An empty image of the right name: an emulated machine is slow to unpack the real one."""
    layer = bytes(1024)
    config = {"architecture": "amd64", "os": "linux", "rootfs": {
        "type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest()]}}
    manifest = [{"Config": "config", "RepoTags": ["triton-vmm:latest"], "Layers": ["layer"]}]
    with tarfile.open(f"{directory}/vmm.tar", "w") as archive:
        for name, data in (("layer", layer), ("config", json.dumps(config).encode()),
                           ("manifest.json", json.dumps(manifest).encode())):
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return archive.name


def step(*needs):
    """Declares a test that continues from where the steps in `needs` left the machines."""
    def declare(function):
        steps[function] = needs
        return function
    return declare


def select_steps(words):
    """The steps with one of the words in their names, and those that they need."""
    wanted = {s for s in steps if any(word in s.__name__ for word in words or [""])}
    if not wanted:
        sys.exit("No such step. There are:\n" + "\n".join(s.__name__ for s in steps))
    for later in reversed(steps):
        if later in wanted:
            wanted.update(steps[later])
    return [s for s in steps if s in wanted]


def attempt(function):
    try:
        function()
    except Exception:
        consoles = [line for m in machines[-2:] for line in m.console().splitlines()[-25:]]
        for line in consoles + traceback.format_exc().splitlines():
            print("#", line.replace("\x1b", "^["))
        return False
    return True


def run(real_vmm=False):
    """Takes the steps that the command line names, or all. A failure skips those that need it."""
    selected, passed = select_steps(sys.argv[1:]), set()
    enter(real_vmm)
    for function in selected:
        if not passed.issuperset(steps[function]):
            print("skip", function.__name__, "it needs a step that failed")
        elif attempt(function):
            passed.add(function)
            print("ok", function.__name__, flush=True)
        else:
            print("not ok", function.__name__, flush=True)
    sys.exit(len(passed) < len(selected))
