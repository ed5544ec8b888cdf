"""A line of snapshots that share their blocks. They outlive their volume, and so meet every event."""
import hashlib
import io
import tarfile

from events import event, pick
from services import serial
from shell import LAPTOP, WRITES, ask, require, run

VOLUME = "ledger"
written = {}  # the label of each snapshot -> the name of each file -> its bytes


def digests(files):
    return {name: hashlib.sha256(data).hexdigest() for name, data in files.items()}


def compare(what, found, label):
    wanted = digests(written[label])
    wrong = sorted(name for name in found.keys() | wanted.keys()
                   if found.get(name) != wanted.get(name))
    require(not wrong, WRITES, f"{what} differs from what {VOLUME}@{label} was given in {wrong}")


def in_volume(image, script):
    return f"docker run --rm -i --network none -v {VOLUME}:/d -w /d {image} sh -ec '{script}'"


def compare_volume(image, label):
    lines = ask(in_volume(image, "busybox find . -type f -exec busybox sha256sum {} +"))
    compare("the restored volume", {line[68:]: line[:64] for line in lines.splitlines()}, label)


def compare_tar(label):
    ask(f"triton volume get {VOLUME}@{label} / >ledger.tar")
    with tarfile.open(fileobj=io.BytesIO((LAPTOP / "ledger.tar").read_bytes())) as tar:
        files = {it.name[2:]: tar.extractfile(it).read() for it in tar if it.isfile()}
    compare("`triton volume get`", digests(files), label)


def change(image, files, rng):
    """Writes into one file, and renames or removes another."""
    name, other, offset = *rng.sample("abcde", 2), rng.randrange(2000) * 1000
    data = rng.randbytes(rng.choice([10, 5000, 600000]))
    old = files.get(name, b"").ljust(offset, b"\0")
    files[name] = old[:offset] + data + old[offset + len(data):]
    script = f"dd of={name} bs=1000 seek={offset // 1000} conv=notrunc"
    if other in files and rng.random() < 0.5:
        files["old"] = files.pop(other)
        script += f"; busybox mv {other} old"
    (LAPTOP / "ledger.data").write_bytes(data)
    run(in_volume(image, script) + " <ledger.data")


@event
def snapshot_line(world, rng):
    image, files = pick(rng, world.services).image, {}
    if written:
        label = rng.choice(list(written))
        run(f"docker volume create -o from={VOLUME}@{label} {VOLUME}")
        compare_volume(image, label)
        files = dict(written[label])
    for _ in range(3):
        change(image, files, rng)
        label = f"s{next(serial)}"
        run(f"triton volume snapshot {VOLUME} {label}")
        written[label] = dict(files)
    for label in rng.sample(list(written), 1 + (len(written) > 4) * 2):
        run(f"triton volume remove-snapshot {VOLUME}@{label}")
        del written[label]
    label = rng.choice(list(written))
    run(f"triton volume restore {VOLUME} {label}")
    compare_volume(image, label)
    run(f"docker volume rm {VOLUME}")
    for label in written:
        compare_tar(label)
