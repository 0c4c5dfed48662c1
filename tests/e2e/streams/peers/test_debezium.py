"""After random changes that Debezium captures, tables equal their source."""

import itertools
import json
import os
import random
import re
import shutil
import unittest
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from datetime import date, datetime, timedelta
from decimal import Decimal

from confluent_kafka import Producer

from databases import Database, Debezium, mysql, postgres
from kafka_broker import Broker, Log
from server import DIRECTORY, Server, main, wait_until

SEED = int(os.environ.get("TAGMA_SEED") or os.environ.get("TAGMA_RUN_SEED") or 20_240_229)

# The columns, and how to read Tagma's JSON for them.
COLUMNS: dict[str, Callable[[str], object]] = {
    "id": int,
    "amount": Decimal,
    "state": str,
    "due": date.fromisoformat,
    "paid_at": lambda text: datetime.fromisoformat(text).replace(tzinfo=None),
    "items": str,
}
SOURCE = """CREATE TABLE orders (id int PRIMARY KEY, who varchar(20), amount decimal(12,2),
    state varchar(20) DEFAULT 'new', due date, items text, {})"""
DEFINITIONS = """identifier: who
---
{table: orders, kind: keyed, key: [id], key_scope: table, version: _version, add_columns: true,
  timezone: UTC, identifiers: {who: who}, columns: {id: int, _version: text}}
"""


def stream(server: Server, broker: Broker, table: str, messages: list[list[bytes]]) -> str:
    """Reads the messages into a table through the topic of its name, and returns the warnings."""
    producer = Producer({"bootstrap.servers": broker.address})
    for key, value in messages:
        producer.produce(table, value or None, key)
    producer.flush()
    flags = [f"--topic={table}", f"--table={table}", "--envelope=debezium", "--until-end"]
    report = server.call("stream", "kafka", f"--brokers={broker.address}", *flags)
    assert report["rejected"] == 0, f"TAGMA_SEED={SEED}: {report}"
    return "\n".join(report["warnings"])


def insert(database: Database, table: str, row: dict[str, object]) -> None:
    places = ", ".join(["%s"] * len(row))
    database.run(f"INSERT INTO {table} ({', '.join(row)}) VALUES ({places})", *row.values())


class ChangeCapture(unittest.TestCase):
    def setUp(self) -> None:
        self.random = random.Random(SEED)
        self.ids = itertools.count(1)
        self.server = Server()
        self.server.start()
        self.server.apply(DEFINITIONS)
        self.broker = Broker(Log("orders"))
        self.addCleanup(self.broker.stop)

    def values(self) -> dict[str, object]:
        choice = self.random.choice
        time = datetime(2025, 1, 1) + timedelta(microseconds=self.random.getrandbits(45))
        return {
            "who": f"c{choice(range(20))}",
            "amount": Decimal(choice(range(-1000, 100_000))) / 100,
            "state": choice(["paid", "已退款", None]),
            "due": choice([time.date(), None]),
            "paid_at": time,
            "items": choice([self.random.randbytes(4000).hex(), 'a "few"', None]),
        }

    def insert(self, database: Database, **fixed: object) -> None:
        insert(database, "orders", self.values() | fixed | {"id": next(self.ids)})

    def change(self, database: Database) -> None:
        """Runs transactions whose statements change overlapping rows."""
        for _ in range(15):
            database.run("BEGIN")
            self.insert(database)
            (first,) = self.random.choice(database.run("SELECT id FROM orders ORDER BY id"))
            for action in self.random.choices(["update", "delete", "renumber"], [6, 1, 1], k=5):
                key = first + self.random.randrange(3)
                if action == "update":
                    column, value = self.random.choice(list(self.values().items()))
                    rows = f"id BETWEEN {key} AND {key + 3}"
                    database.run(f"UPDATE orders SET {column} = %s WHERE {rows}", value)
                elif action == "delete":
                    database.run(f"DELETE FROM orders WHERE id = {key}")
                else:
                    database.run(f"UPDATE orders SET id = {next(self.ids)} WHERE id = {key}")
            database.run("ROLLBACK" if self.random.random() < 0.1 else "COMMIT")

    def stream(self, messages: list[list[bytes]]) -> str:
        return stream(self.server, self.broker, "orders", messages)

    def captured(self, database: Database, debezium: Debezium) -> list[list[bytes]]:
        mark = f"mark{next(self.ids)}"
        self.insert(database, state=mark)
        return debezium.take_until(mark)

    def compare(self, database: Database) -> None:
        query = f"SELECT {', '.join(COLUMNS)} FROM orders ORDER BY id"
        found = [
            tuple(
                None if row[key] is None else read(str(row[key])) for key, read in COLUMNS.items()
            )
            for row in self.server.sql(query)
        ]
        for own, expected in itertools.zip_longest(found, map(tuple, database.run(query))):
            self.assertTrue(own == expected, f"TAGMA_SEED={SEED}: {own!s:.200} {expected!s:.200}")
        owners = "SELECT min(id) AS a, count(*) AS n FROM orders GROUP BY {} ORDER BY a"
        people = [(row["a"], row["n"]) for row in self.server.sql(owners.format("oneid"))]
        self.assertEqual(people, [tuple(row) for row in database.run(owners.format("who"))])

    def follow(self, database: Database, second_setting: str) -> Debezium:
        for _ in range(60):
            self.insert(database)
        debezium = Debezium(database)
        self.assertIn("in place of NULL", self.stream(debezium.take_until('"snapshot":"last"')))
        for number in range(4):
            if number == 2:
                database.run(second_setting)
            self.change(database)
            messages = self.captured(database, debezium)
            # A connector that restarts sends its last changes again.
            for part in (messages, messages[self.random.randrange(len(messages)) :]):
                self.stream(part)
                self.compare(database)

        debezium.stop()
        self.change(database)
        database.run("DELETE FROM orders WHERE id < 20")
        debezium = Debezium(database)
        warnings = self.stream(debezium.take_until('"snapshot":"last"'))
        (query,) = re.findall("`(SELECT.*?)`", warnings)
        self.change(database)
        self.stream(self.captured(database, debezium))
        gone = DIRECTORY / "gone.csv"
        rows = [f"{row['id']},{row['_version']}\n" for row in self.server.sql(query)]
        gone.write_text("id,_version\n" + "".join(rows))
        self.server.call("load", str(gone), "--table=orders", "--delete")
        self.compare(database)
        return debezium

    def test_mysql(self) -> None:
        database = mysql()
        database.run(SOURCE.format("paid_at datetime(6)"))
        self.follow(database, "SET binlog_transaction_compression = ON")

    def test_postgres(self) -> None:
        database = postgres()
        others = "paid_at timestamp, ends timestamptz, share numeric, prices numeric(5,2)[]"
        database.run(SOURCE.format(others))
        debezium = self.follow(database, "ALTER TABLE orders REPLICA IDENTITY FULL")
        for end in ("infinity", "-infinity"):
            numbers = {"share": "66.6666666666666667", "prices": "{1.5,2}"}
            self.insert(database, due=end, paid_at=end, ends=end, **numbers)
        self.assertIn("rounded", self.stream(self.captured(database, debezium)))
        rows = self.server.sql("SELECT * FROM orders WHERE share > 0 ORDER BY id")
        for row, day in zip(rows, ("9999-12-31", "0001-01-02"), strict=True):
            self.assertEqual([row[key][:10] for key in ("due", "paid_at", "ends")], [day] * 3)
            self.assertEqual(str(row["share"]), "66.6666666667")
            self.assertEqual(json.loads(row["prices"]), ["1.50", "2.00"])


SHOP_SOURCE = [
    """CREATE TABLE orders (id int PRIMARY KEY, who varchar(20), placed_at {},
    state varchar(20), total decimal(12,2))""",
    """CREATE TABLE order_items (id int PRIMARY KEY, order_id int NOT NULL, sku varchar(20),
    quantity int, price decimal(12,2),
    FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE)""",
]
SHOP_DEFINITIONS = """identifier: who
---
{table: orders, kind: keyed, key: [id], key_scope: table, version: _version, time: placed_at,
  timezone: UTC, identifiers: {who: who},
  columns: {id: int, _version: text, placed_at: timestamp, state: text, total: 'decimal(12,2)'}}
---
{table: order_items, key: [id], version: _version, parent: {table: orders, on: {order_id: id}},
  columns: {id: int, _version: text, order_id: int, sku: text, quantity: int,
    price: 'decimal(12,2)'}}
---
business_event: purchase
kind: purchase
sources:
  - table: orders
    status: {value: state, counted: [paid], pending: [unpaid], cancelled: [closed]}
    total: total
    lines: {table: order_items, amount: price * quantity, properties: {item: id}}
"""
# How to read Tagma's JSON for the columns of `SHOP_QUERIES`.
SHOP_COLUMNS: dict[str, Callable[[str], object]] = {
    **dict.fromkeys(["id", "order_id", "quantity", "n"], int),
    **dict.fromkeys(["total", "price", "sales"], Decimal),
    **dict.fromkeys(["state", "sku"], str),
    "placed_at": COLUMNS["paid_at"],
}
ITEMS_OF_ORDERS = "order_items AS i JOIN orders AS o ON o.id = i.order_id"
# Queries of Tagma, each with the query of the database that has the same rows.
SHOP_QUERIES = {
    **{
        query: query
        for query in (
            "SELECT id, placed_at, state, total FROM orders",
            "SELECT id, order_id, sku, quantity, price FROM order_items",
        )
    },
    "SELECT min(id) AS id, count(*) AS n FROM orders GROUP BY oneid": (
        "SELECT min(id), count(*) FROM orders GROUP BY who"
    ),
    f"SELECT i.id AS id FROM {ITEMS_OF_ORDERS} AND o.oneid = i.oneid": "SELECT id FROM order_items",
    "SELECT item AS id, ts AS placed_at, amount AS sales FROM purchase WHERE NOT is_adjustment": (
        f"SELECT i.id, placed_at, price * quantity FROM {ITEMS_OF_ORDERS} WHERE state = 'paid'"
    ),
    "SELECT count(DISTINCT occurrence) AS n, sum(amount) AS sales FROM purchase GROUP BY oneid": (
        "SELECT count(*), sum(total) FROM orders WHERE state = 'paid' GROUP BY who"
    ),
}


class RelatedTables(unittest.TestCase):
    """Orders and their items, each in a topic of its own."""

    database: Database
    debezium: Debezium

    def setUp(self) -> None:
        self.random = random.Random(SEED)
        self.ids = itertools.count(1)
        self.server = Server()
        self.server.start()
        self.server.apply(SHOP_DEFINITIONS)
        self.brokers = {table: Broker(Log(table)) for table in ("order_items", "orders")}
        for broker in self.brokers.values():
            self.addCleanup(broker.stop)

    def money(self) -> Decimal:
        return Decimal(self.random.randrange(100_000)) / 100

    def order_values(self) -> dict[str, object]:
        return {
            "who": f"c{self.random.randrange(20)}",
            "placed_at": datetime(2025, 1, 1) + timedelta(microseconds=self.random.getrandbits(45)),
            "state": self.random.choice(["paid", "paid", "unpaid", "closed"]),
            "total": self.money(),
        }

    def item_values(self, order: int) -> dict[str, object]:
        return {
            "order_id": order,
            "sku": self.random.choice(["tea", "茶杯", None]),
            "quantity": self.random.randint(1, 3),
            "price": self.money(),
        }

    def add_order(self, items: int, **fixed: object) -> int:
        order = next(self.ids)
        insert(self.database, "orders", self.order_values() | fixed | {"id": order})
        for _ in range(items):
            self.add_item(order)
        return order

    def add_item(self, order: int) -> None:
        insert(self.database, "order_items", self.item_values(order) | {"id": next(self.ids)})

    def any_id(self, table: str) -> int:
        return int(self.random.choice(self.database.run(f"SELECT id FROM {table} ORDER BY id"))[0])

    def update(self, table: str, values: dict[str, object]) -> None:
        """Sets one of the values in one row."""
        column, value = self.random.choice(list(values.items()))
        key = self.any_id(table)
        self.database.run(f"UPDATE {table} SET {column} = %s WHERE id = {key}", value)

    def change(self) -> None:
        """Orders also change their customer and time, and items their order."""
        for _ in range(15):
            self.database.run("BEGIN")
            self.add_order(items=self.random.randrange(4))
            self.add_item(self.any_id("orders"))
            for _ in range(3):
                self.update("orders", self.order_values())
                self.update("order_items", self.item_values(self.any_id("orders")))
            table = self.random.choice(list(self.brokers))
            self.database.run(f"DELETE FROM {table} WHERE id = {self.any_id(table)}")
            self.database.run("ROLLBACK" if self.random.random() < 0.1 else "COMMIT")

    def topics(self, last_text: str) -> dict[str, list[list[bytes]]]:
        """The new messages by table. The schema of a key is named after its topic."""
        messages = self.debezium.take_until(last_text)
        topics = {
            table: [message for message in messages if f".{table}.Key".encode() in message[0]]
            for table in self.brokers
        }
        self.assertEqual(sum(map(len, topics.values())), len(messages))
        return topics

    def captured(self) -> dict[str, list[list[bytes]]]:
        mark = f"mark{next(self.ids)}"
        self.add_order(items=0, who=mark)
        return self.topics(mark)

    def read(self, topics: dict[str, list[list[bytes]]], items_first: bool = False) -> None:
        """Streams the messages, and compares the tables with the database."""
        for table in ["order_items", "orders"] if items_first else ["orders", "order_items"]:
            stream(self.server, self.brokers[table], table, topics[table])
        expected = [Counter(map(tuple, self.database.run(sql))) for sql in SHOP_QUERIES.values()]
        # A stream does not wait until items have followed their order.
        with suppress(AssertionError):
            wait_until(lambda: list(map(self.rows, SHOP_QUERIES)) == expected)
        for query, rows in zip(SHOP_QUERIES, expected, strict=True):
            found = self.rows(query)
            difference = f"extra {list(found - rows)[:5]}, missing {list(rows - found)[:5]}"
            self.assertTrue(rows and found == rows, f"TAGMA_SEED={SEED}: {query}: {difference}")

    def rows(self, query: str) -> Counter[tuple[object, ...]]:
        selected = query.removeprefix("SELECT ").split(" FROM ")[0]
        names = [column.split()[-1] for column in selected.split(", ")]
        return Counter(
            tuple(None if row[key] is None else SHOP_COLUMNS[key](str(row[key])) for key in names)
            for row in self.server.sql(query)
        )

    def follow(self, database: Database, time_type: str, logs_cascades: bool) -> None:
        self.database = database
        for statement in SHOP_SOURCE:
            database.run(statement.format(time_type))
        for _ in range(40):
            self.add_order(items=self.random.randrange(4))
        order = self.add_order(items=3, who="first", state="paid")
        self.debezium = Debezium(database)
        self.addCleanup(self.debezium.stop)
        self.read(self.topics('"snapshot":"last"'), items_first=True)

        database.run(f"UPDATE orders SET who = 'second' WHERE id = {order}")
        self.read(self.captured())
        database.run(f"DELETE FROM orders WHERE id = {order}")
        topics = self.captured()
        deletes = [value for _, value in topics["order_items"] if b'"op":"d"' in value]
        self.assertEqual(len(deletes), 3 if logs_cascades else 0)
        self.read(topics)

        for items_first in (True, False, True, False):
            self.change()
            topics = self.captured()
            self.read(topics, items_first)
            # A connector that restarts sends its last changes again.
            self.read({table: part[len(part) // 2 :] for table, part in topics.items()})

    def test_mysql(self) -> None:
        self.follow(mysql(), "datetime(6)", logs_cascades=False)

    def test_postgres(self) -> None:
        self.follow(postgres(), "timestamp", logs_cascades=True)


if __name__ == "__main__":
    if shutil.which("javac") and shutil.which("micromamba"):
        main()
    else:
        print("skipped: needs a JDK 17 or later, and micromamba")
