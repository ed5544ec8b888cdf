"""Which limits an account has, and what the test does about each.

A limit is a row of two tables in docs/limits.md, a member of `struct limits`, or a constant whose name
ends in _PER_ACCOUNT. Each must be named by @holds, @presses or left_out().
"""
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TABLES = "Per account", "Fair shares"

holdings, pressures, named = [], [], {}


def holds(*limits, slow=False, last=False):
    """The function takes more until it is refused, and keeps it. `last`: after that, others could not."""
    def register(function):
        named.update(dict.fromkeys(limits))
        function.slow, function.last = slow, last
        holdings.append(function)
        return function
    return register


def presses(*limits):
    """The function is a generator. It yields once it has its whole share, and after each further round."""
    def register(function):
        named.update(dict.fromkeys(limits))
        pressures.append(function)
        return function
    return register


def left_out(limit, reason):
    named[limit] = reason


def table_rows(section):
    text = (ROOT / "docs/limits.md").read_text("utf-8").partition(f"\n## {section}\n")[2]
    cells = re.findall(r"(?m)^\| (.*?) \|", text.partition("\n#")[0])
    return [re.sub(r"\[(.*?)\]\(.*?\)", r"\1", cell) for cell in cells[1:]]


def existing():
    members = re.search(r"struct limits {\s*int64_t (.*?);", (ROOT / "src/model/account/account.h").read_text("utf-8"))[1]
    headers = "".join(path.read_text("utf-8") for path in sorted((ROOT / "src").rglob("*.h")))
    return [*(row for section in TABLES for row in table_rows(section)),
            *("--" + member for member in members.split(", ")),
            *re.findall(r"#define (\w+_PER_ACCOUNT)\b", headers)]


def findings():
    """A row is named by its beginning."""
    limits = existing()
    for limit in limits:
        if not any(limit.startswith(name) for name in named):
            yield f"test/limits does not know the limit \"{limit}\": add it to holdings.py or pressures.py"
    for name in named:
        if not any(limit.startswith(name) for limit in limits):
            yield f"test/limits names \"{name}\", which is no limit any more"
