"""After random changes that Debezium captures, a table equals its source."""

import itertools
import json
import os
import random
import re
import shutil
import unittest
from collections.abc import Callable
from datetime import date, datetime, timedelta
from decimal import Decimal

from confluent_kafka import Producer

from databases import Database, Debezium, mysql, postgres
from kafka_broker import Broker, Log
from server import DIRECTORY, Server, main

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
        row = self.values() | fixed | {"id": next(self.ids)}
        places = ", ".join(["%s"] * len(row))
        database.run(f"INSERT INTO orders ({', '.join(row)}) VALUES ({places})", *row.values())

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
        """Reads the messages into the table, and returns the warnings."""
        producer = Producer({"bootstrap.servers": self.broker.address})
        for key, value in messages:
            producer.produce("orders", value or None, key)
        producer.flush()
        flags = ["--topic=orders", "--table=orders", "--envelope=debezium", "--until-end"]
        report = self.server.call("stream", "kafka", f"--brokers={self.broker.address}", *flags)
        self.assertEqual(report["rejected"], 0, f"TAGMA_SEED={SEED}: {report}")
        return "\n".join(report["warnings"])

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


if __name__ == "__main__":
    if shutil.which("javac") and shutil.which("micromamba"):
        main()
    else:
        print("skipped: needs a JDK 17 or later, and micromamba")
