"""What the containers of 608-shared.sh run. Usage: shared-files.py COMMAND ARGUMENT..."""
import ctypes
import errno
import fcntl
import mmap
import os
import random
import signal
import socket
import stat
import struct
import sys
import time

libc = ctypes.CDLL(None, use_errno=True)


def call(name, *args):
    if getattr(libc, name)(*args):
        raise OSError(ctypes.get_errno(), name)


def fallocate(fd, mode, at, n):
    call("fallocate", fd, mode, ctypes.c_int64(at), ctypes.c_int64(n))


def outcome(action, *args):
    try:
        return action(*args)
    except OSError as e:
        return errno.errorcode[e.errno]


def put(path, data=b"data", mode="wb"):
    with open(path, mode) as f:
        return f.write(data)


def get(path):
    with open(path, "rb") as f:
        return f.read()


def exercise(path, seed, steps):
    """The operations of fsx against a model in memory, which ends up on standard output."""
    rand, model = random.Random(seed), bytearray()
    fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
    for step in range(int(steps)):
        op = rand.choice("write read mapwrite mapread truncate punch allocate append reopen".split())
        at, n = rand.randrange(1 << 18), rand.randint(1, rand.choice([9, 5000, 70000]))
        n = n if step % 100 else 1 << 21
        data = rand.randbytes(n)
        where = f"seed {seed}, step {step}: {op} of {n} at {at}"
        if op in ("write", "mapwrite", "allocate", "truncate"):
            model += bytes(max(0, at + n - len(model)))
        if op == "write":
            assert os.pwrite(fd, data, at) == n, where
            model[at:at + n] = data
        elif op == "mapwrite":
            os.ftruncate(fd, len(model))
            with mmap.mmap(fd, 0) as m:
                m[at:at + n] = model[at:at + n] = data
                if step % 8 == 0:
                    m.flush()
        elif op == "mapread" and model:
            with mmap.mmap(fd, 0) as m:
                assert m[at:at + n] == model[at:at + n], where
        elif op == "truncate":
            os.ftruncate(fd, at)
            del model[at:]
        elif op == "punch":
            fallocate(fd, 3, at, n)
            model[at:at + n] = bytes(len(model[at:at + n]))
        elif op == "allocate":
            fallocate(fd, 0, at, n)
        elif op == "append":
            put(path, data, "ab")
            model += data
        elif op == "reopen":
            os.close(fd)
            fd = os.open(path, os.O_RDWR)
        else:
            assert os.pread(fd, n, at) == model[at:at + n], where
        assert os.fstat(fd).st_size == len(model), where
    os.fsync(fd)
    sys.stdout.buffer.write(model)


def describe(path):
    s = os.lstat(path)
    return (stat.filemode(s.st_mode), s.st_uid, s.st_gid, s.st_nlink,
            stat.S_ISDIR(s.st_mode) or s.st_size, s.st_mtime < 1000 and s.st_mtime_ns)


def acl(user):
    entries = [(1, 7, -1), (2, 7, user), (4, 5, -1), (16, 7, -1), (32, 0, -1)]
    return struct.pack("I", 2) + b"".join(struct.pack("HHi", *e) for e in entries)


def random_calls(seed, steps):
    rand = random.Random(seed)
    calls = [
        lambda: put(a), lambda: put(a, mode="xb"), lambda: put(a, mode="ab"), lambda: get(a),
        lambda: os.mkdir(a), lambda: os.mkdir(a, mode), lambda: os.rmdir(a), lambda: os.unlink(a),
        lambda: os.rename(a, b), lambda: os.link(a, b), lambda: os.symlink(b, a),
        lambda: call("renameat2", -100, a.encode(), -100, b.encode(), 1 + step % 2),
        lambda: os.readlink(a), lambda: os.chmod(a, mode), lambda: os.lchown(a, other, other),
        lambda: os.truncate(a, 7), lambda: sorted(os.listdir(a)),
        lambda: os.utime(a, ns=(1, 5000000007), follow_symlinks=False),
        lambda: os.setxattr(a, "user.x", b"y"), lambda: os.getxattr(a, "user.x"),
        lambda: os.removexattr(a, "user.x"), lambda: sorted(os.listxattr(a)),
        lambda: os.setxattr(a, "system.posix_acl_access", acl(other)),
        lambda: os.setxattr(a, "system.posix_acl_default", acl(other)),
        lambda: os.getxattr(a, "system.posix_acl_access"),
    ]
    for step in range(steps):
        top = str(step // 100)
        if step % 100 == 0:
            for name in ("", "/a", "/a/a"):
                os.mkdir(top + name)
                os.chmod(top + name, 0o777)
            put(top + "/b")
        a, b = ("/".join([top] + rand.choices("abc", k=rand.choice([1, 1, 2, 3]))) for _ in "ab")
        user, other = rand.choices([0, 0, 1000, 100000], k=2)
        mode = rand.choice([0o777, 0o1777, 0o2777, 0o6777, 0o750, 0o644, 0])
        which = rand.randrange(len(calls))
        os.setegid(user)
        os.seteuid(user)
        result = outcome(calls[which])
        os.seteuid(0)
        os.setegid(0)
        yield step, which, user, a, b, result, outcome(describe, a), outcome(describe, b)


def open_files():
    put("f")
    fd = os.open("f", os.O_RDWR)
    os.unlink("f")
    yield os.fchmod(fd, 0o600), os.fstat(fd).st_nlink, os.pread(fd, 9, 0)
    yield os.pwrite(fd, b"x", 1 << 33), os.lseek(fd, 8192, os.SEEK_DATA)
    yield outcome(put, "n" * 255), outcome(put, "n" * 256), outcome(put, b"\xff\n ")
    os.mkfifo("fifo")
    socket.socket(socket.AF_UNIX).bind("socket")
    yield describe("fifo"), describe("socket")
    put("true", get("/bin/busybox"))
    os.chmod("true", 0o755)
    yield os.spawnl(os.P_WAIT, "./true", "true")
    yield os.chmod("true", 0o6755), os.chown("true", -1, -1), describe("true")
    os.makedirs("d/e")
    os.chdir("d/e")
    os.rename("../../d", "../../moved")
    for i in range(200):
        os.mknod(f"{i:0200}")
    yield sorted(os.listdir()), os.fsync(os.open(".", os.O_RDONLY))


def stream():
    """Long enough for write-behind."""
    data = random.Random(1).randbytes(2500000)
    with open("stream", "wb", 0) as f:
        for at in range(0, len(data), 10000):
            f.write(data[at:at + 10000])
        yield os.stat("stream").st_size, get("stream") == data


def lost_write(path):
    """Writes once more when the server has been stopped, and prints what the next calls return."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT)
    os.write(fd, bytes(1 << 20))
    print("ready", flush=True)
    while not os.path.exists("/tmp/stopped"):
        time.sleep(0.1)
    print(os.write(fd, b"lost"), flush=True)
    print(outcome(os.close, os.dup(fd)), outcome(os.write, fd, b"x"), outcome(os.fsync, fd),
          outcome(os.close, fd))


def locks():
    def ofd(fd, command, kind, at, n):
        return fcntl.fcntl(fd, command, struct.pack("hhqqq", kind, 0, at, n, 0))[:24]

    def interrupt(*_):
        raise OSError(errno.EINTR, "")

    a, b, c = (os.open("lock", os.O_RDWR | os.O_CREAT) for _ in "abc")
    fcntl.lockf(a, fcntl.LOCK_EX, 10, 5)
    yield ofd(b, fcntl.F_OFD_GETLK, fcntl.F_RDLCK, 0, 0)
    yield [outcome(ofd, b, fcntl.F_OFD_SETLK, fcntl.F_RDLCK, at, 1) for at in (4, 5, 14, 15)]
    os.close(c)
    yield outcome(ofd, b, fcntl.F_OFD_SETLK, fcntl.F_WRLCK, 0, 0)
    fcntl.flock(b, fcntl.LOCK_SH)
    yield [outcome(fcntl.flock, a, how | fcntl.LOCK_NB) for how in (fcntl.LOCK_SH, fcntl.LOCK_EX)]
    signal.signal(signal.SIGALRM, interrupt)
    yield outcome(lambda: (signal.setitimer(0, 0.1), fcntl.lockf(a, fcntl.LOCK_EX)))
    os.close(b)
    yield fcntl.lockf(a, fcntl.LOCK_EX), fcntl.flock(a, fcntl.LOCK_EX)


def posix(top, seed, steps):
    """Prints what calls by three users return and leave behind."""
    os.chdir(top)
    os.setgroups([])
    for part in (random_calls(seed, int(steps)), open_files(), stream(), locks()):
        for line in part:
            print(line)


def count(how):
    """Increments a counter under a lock until /tmp/stop exists; prints each value that it wrote.
    With flock the lock is another file; with lockf the counter stays open, and cached."""
    lock, fd = getattr(fcntl, how), None
    while not os.path.exists("/tmp/stop"):
        try:
            fd = fd or os.open("/v/lockf" if how == "lockf" else "/v/lock", os.O_RDWR | os.O_CREAT)
            lock(fd, fcntl.LOCK_EX)
            value = int((os.pread(fd, 9, 0) if how == "lockf" else get("/v/flock")) or 0) + 1
            time.sleep(0.02)
            text = b"%09d" % value
            os.pwrite(fd, text, 0) if how == "lockf" else put("/v/flock", text, "r+b")
            print(value, flush=True)
            lock(fd, fcntl.LOCK_UN)
        except OSError as e:
            print(errno.errorcode[e.errno], flush=True)
            fd = fd and os.close(fd)
        time.sleep(0.1)


def flow(path):
    """Streams numbered blocks, with write-behind, until /tmp/stop exists; then reads them back."""
    def block(i):
        return b"%08d" % i * 512

    fd, n = os.open(path, os.O_WRONLY | os.O_CREAT), 0
    while not os.path.exists("/tmp/stop"):
        for n in range(n + 1, n + 21):
            os.write(fd, block(n))
        time.sleep(0.05 if n > 300 else 0)
    os.close(fd)
    print(get(path) == b"".join(map(block, range(1, n + 1))))


def obey():
    """Evaluates each line of standard input, and prints its value or its error."""
    names = {**globals(), "rw": lambda name: os.open("/v/" + name, os.O_RDWR | os.O_CREAT)}
    for line in sys.stdin:
        result = outcome(eval, line, names)
        print(result if isinstance(result, (str, bytes)) else "ok", flush=True)


if __name__ == "__main__":
    commands = exercise, posix, count, lost_write, flow, obey
    {f.__name__: f for f in commands}[sys.argv[1]](*sys.argv[2:])
