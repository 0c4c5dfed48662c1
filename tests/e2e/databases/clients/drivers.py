"""Usage: drivers.py DRIVER URL. Prints what ../clients.rs expects, through one Python driver."""

import asyncio
import sys
from collections.abc import Callable, Iterable
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Any

import asyncpg
import psycopg
import psycopg2
import sqlalchemy as sa
from adbc_driver_flightsql import dbapi

Rows = Iterable[Iterable[Any]]

TABLES = "SELECT tablename FROM pg_catalog.pg_tables WHERE schemaname = 'public' ORDER BY 1"
COLUMNS = (
    "SELECT column_name FROM information_schema.columns WHERE table_name = 'people'"
    " ORDER BY ordinal_position"
)
QUERY = (
    "SELECT city, count(*), sum(amount), max(due) FROM orders WHERE amount > {} AND paid_at >= {}"
    " AND due < {} AND city <> {} AND quantity = ANY ({}) GROUP BY city ORDER BY city"
)
AMOUNT, SINCE, DUE = Decimal("19.99"), datetime(2026, 1, 10, tzinfo=UTC), date(2026, 4, 15)
CITY, QUANTITIES = "su'zhou", [2, 3]
VALUES = (AMOUNT, SINCE, DUE, CITY, QUANTITIES)


def print_names(rows: Rows) -> None:
    print(*(name for (name,) in rows))


def print_rows(rows: Rows) -> None:
    for row in rows:
        print(*row, sep="|")


def with_cursor(cursor: Any, tables: str, placeholder: str) -> None:
    for sql in (tables, COLUMNS):
        cursor.execute(sql)
        print_names(cursor.fetchall())
    cursor.execute(QUERY.format(*[placeholder] * len(VALUES)), VALUES)
    print_rows(cursor.fetchall())


def with_psycopg(url: str) -> None:
    with psycopg.connect(url) as connection:
        with_cursor(connection.cursor(), TABLES, "%s")


def with_psycopg2(url: str) -> None:
    with psycopg2.connect(url) as connection:
        with_cursor(connection.cursor(), TABLES, "%s")


def with_adbc(url: str) -> None:
    tables = "SELECT table_name FROM information_schema.tables ORDER BY 1"
    with dbapi.connect(url, autocommit=True) as connection, connection.cursor() as cursor:
        with_cursor(cursor, tables, "?")


async def with_asyncpg(url: str) -> None:
    connection = await asyncpg.connect(url)
    for sql in (TABLES, COLUMNS):
        print_names(await connection.fetch(sql))
    # For the array of integers, asyncpg first reads pg_type.
    print_rows(await connection.fetch(QUERY.format("$1", "$2", "$3", "$4", "$5"), *VALUES))
    await connection.close()


def with_sqlalchemy(url: str) -> None:
    engine = sa.create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
    metadata = sa.MetaData()
    metadata.reflect(engine)
    print(*sorted(metadata.tables))
    print(*metadata.tables["people"].columns.keys())
    order = metadata.tables["orders"].columns
    query = (
        sa.select(order.city, sa.func.count(), sa.func.sum(order.amount), sa.func.max(order.due))
        .where(order.amount > AMOUNT, order.paid_at >= SINCE, order.due < DUE)
        .where(order.city != CITY, order.quantity.in_(QUANTITIES))
        .group_by(order.city)
        .order_by(order.city)
        .limit(10)
    )
    with engine.connect() as connection:
        print_rows(connection.execute(query))


DRIVERS: dict[str, Callable[[str], None]] = {
    "adbc": with_adbc,
    "asyncpg": lambda url: asyncio.run(with_asyncpg(url)),
    "psycopg": with_psycopg,
    "psycopg2": with_psycopg2,
    "sqlalchemy": with_sqlalchemy,
}

if __name__ == "__main__":
    DRIVERS[sys.argv[1]](sys.argv[2])
