"""Sends a line of text to UDP port 9 of a container, inside VXLAN as another node would.

Usage: vxlan.py VNI ADDRESS MAC TEXT NODE...
"""
import socket
import struct
import sys

vni, address, mac, text, *nodes = sys.argv[1:]
line = text.encode() + b"\n"
target = socket.inet_aton(address)
header = struct.pack("!BBHIBBH4s4s", 0x45, 0, 28 + len(line), 0, 64, 17, 0, target[:3] + b"\xfa", target)
total = sum(struct.unpack("!10H", header))
checksum = struct.pack("!H", ~((total & 0xFFFF) + (total >> 16)) & 0xFFFF)
frame = bytes.fromhex(mac.replace(":", "") + "0200000000fa" + "0800") + header[:10] + checksum + header[12:]
frame += struct.pack("!4H", 9, 9, 8 + len(line), 0) + line
for node in nodes:
    socket.socket(type=socket.SOCK_DGRAM).sendto(struct.pack("!II", 8 << 24, int(vni) << 8) + frame, (node, 4789))
