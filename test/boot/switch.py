"""A VLAN switch in user space, since the test machine's kernel may lack 802.1Q."""
import fcntl
import os
import select
import struct
import threading

from lab import sh

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454ca, 0x2, 0x1000


def open_tap(name):
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    sh(f"ip link set {name} up")
    return fd


def forward(trunk, ports):
    tags = {fd: tag for tag, fd in ports.items()}
    while True:
        for fd in select.select([trunk, *tags], [], [])[0]:
            frame = os.read(fd, 65536)
            if fd != trunk:
                os.write(trunk, frame[:12] + tags[fd] + frame[12:])
            elif frame[12:16] in ports:
                os.write(ports[frame[12:16]], frame[:12] + frame[16:])


def serve_vlans(*ids):
    """The frames of each link `vlanID` are tagged on the bridge `trunk`. No others pass."""
    trunk = open_tap("tagged")
    sh("ip link add trunk up type bridge; ip link set tagged master trunk")
    ports = {struct.pack(">HH", 0x8100, i): open_tap(f"vlan{i}") for i in ids}
    threading.Thread(target=forward, args=(trunk, ports), daemon=True).start()
