"""Prepares each order for the printer, who wants a checksum of its picture."""
import hashlib
import time
from pathlib import Path

from database import transaction

while True:
    with transaction() as db:
        db.execute("SELECT id FROM orders WHERE checksum IS NULL FOR UPDATE SKIP LOCKED")
        for (order,) in db.fetchall():
            picture = Path(f"/uploads/{order}")
            if not picture.exists():  # after a failover, the files may be older than the rows
                continue
            checksum = hashlib.sha256(picture.read_bytes()).hexdigest()
            db.execute("UPDATE orders SET checksum = %s WHERE id = %s", [checksum, order])
    time.sleep(1)
