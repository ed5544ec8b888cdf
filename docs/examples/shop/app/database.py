"""The connection to PostgreSQL, which the variables PG* describe."""
from collections.abc import Iterator
from contextlib import closing, contextmanager

import psycopg2
from psycopg2.extensions import cursor


@contextmanager
def transaction() -> Iterator[cursor]:
    with closing(psycopg2.connect("")) as connection, connection:
        yield connection.cursor()
