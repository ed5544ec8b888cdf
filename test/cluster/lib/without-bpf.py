"""Usage: without-bpf.py PROGRAM ARGUMENT...

Runs a program that can create no BPF map, so a node has no fast path and changes no setting of
conntrack. Programs without a map, such as a cgroup's device filter, still load.
"""
import ctypes
import errno
import os
import platform
import struct
import sys

SYS_BPF = {"x86_64": 321, "aarch64": 280}[platform.machine()]
BPF_MAP_CREATE = 0
PR_SET_SECCOMP, SECCOMP_MODE_FILTER = 22, 2
LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
AT_CALL, AT_FIRST_ARGUMENT = 0, 16  # in struct seccomp_data
FAIL, ALLOW = 0x00050000, 0x7fff0000

steps = [
    (LOAD, 0, 0, AT_CALL),
    (JUMP_IF_EQUAL, 0, 3, SYS_BPF),
    (LOAD, 0, 0, AT_FIRST_ARGUMENT),
    (JUMP_IF_EQUAL, 0, 1, BPF_MAP_CREATE),
    (RETURN, 0, 0, FAIL | errno.ENOSYS),
    (RETURN, 0, 0, ALLOW),
]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
program = struct.pack("HP", len(steps), ctypes.addressof(code))
assert ctypes.CDLL(None).prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER), program) == 0
os.execv(sys.argv[1], sys.argv[1:])
