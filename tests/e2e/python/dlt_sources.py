"""Loads a paged API and a Delta table with real dlt, and compares the tables with the sources.

Usage: dlt_sources.py ENDPOINT
"""

import contextlib
import http.server
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import urllib.parse
import warnings
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

# dlt reads this when it is imported.
os.environ["RUNTIME__DLTHUB_TELEMETRY"] = "false"

import deltalake
import dlt
import pandas as pd
import pyarrow as pa
from dlt.pipeline.exceptions import PipelineStepFailed

import tagma
import tagma.push
from tagma.dlt import TagmaDestination

GUIDE = Path(__file__).resolve().parents[3] / "docs/guides/dlt.md"
PAGE_SIZE = 7
KILLED = 77
Row = dict[str, Any]
PEOPLE = {"identifiers": {"phone": "mobile"}}


def phone(number: int) -> str:
    return f"199{number:08}"


def order(number: int, lines: int, day: int) -> Row:
    return {
        "id": number,
        "customer": {"phone": phone(number % 9 + 1)},
        "created_at": "2026-01-01T10:00:00+08:00",
        "updated_at": f"2026-01-{day:02}T10:00:00Z",
        "total": f"{number}.{day:02}",
        "deleted": False,
        "lines": [
            {"id": 100 * number + line, "sku": f"茶-{day}-{line}", "price": f"{line}.50"}
            for line in range(lines)
        ],
    }


@contextlib.contextmanager
def shop(orders: dict[int, Row]) -> Iterator[str]:
    """Serves the orders in pages, and yields the URL."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
            changed = [one for one in orders.values() if one["updated_at"] >= query["since"]]
            start = (int(query["page"]) - 1) * PAGE_SIZE
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"orders": changed[start : start + PAGE_SIZE]}).encode())

        def log_message(self, format: str, *args: object) -> None:
            """Keeps the requests out of the test's output."""

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def run_guide(url: str) -> None:
    """Runs the guide's script."""
    script = re.findall(r"(?s)```python\n(.*?)```", GUIDE.read_text(encoding="utf-8"))[0]
    exec(script.replace("https://shop.example.com/api", url), {})


def run_killed(*arguments: str) -> None:
    """Runs this script in a process that dies after its second write request is committed."""
    command = [sys.executable, sys.argv[0], sys.argv[1], *arguments]
    assert subprocess.run(command, check=False).returncode == KILLED


def die_after_two_requests() -> None:
    send = tagma.push.Sender.send

    def dying(sender: tagma.push.Sender, rows: pd.DataFrame) -> Iterator[Any]:
        for count, response in enumerate(send(sender, rows), 1):
            if count == 2:
                os._exit(KILLED)
            yield response

    tagma.push.ROWS_PER_REQUEST, tagma.push.IN_FLIGHT = 3, 1
    tagma.push.Sender.send = dying  # type: ignore[assignment]


def select(client: tagma.Client, columns: str, table: str) -> list[tuple[Any, ...]]:
    rows = client.sql(f"SELECT {columns} FROM {table}").itertuples(index=False)
    return sorted(tuple(None if pd.isna(cell) else cell for cell in row) for row in rows)


def check_orders(client: tagma.Client, orders: dict[int, Row]) -> None:
    live = [one for one in orders.values() if not one["deleted"]]
    totals = sorted((one["id"], Decimal(one["total"])) for one in live)
    assert select(client, "id, total", "orders") == totals
    lines = sorted(
        (one["id"], position, line["id"], line["sku"], Decimal(line["price"]))
        for one in live
        for position, line in enumerate(one["lines"], 1)
    )
    assert select(client, 'id, "position", lines__id, sku, price', "orders__lines") == lines
    for one in live[:3]:
        has_order = f"EXISTS (SELECT 1 FROM orders WHERE id = {one['id']})"
        assert client.contains(has_order, f"phone:{one['customer']['phone']}").contains


def a_paged_api_is_merged(client: tagma.Client) -> None:
    orders = {number: order(number, number % 4, day=1) for number in range(1, 31)}
    with shop(orders) as url:
        run_killed("guide", url)
        assert len(select(client, "id", "orders")) == 6
        run_guide(url)
        check_orders(client, orders)

        orders |= {3: order(3, 1, day=2), 6: order(6, 0, day=2), 31: order(31, 2, day=2)}
        orders[7] = {"id": 7, "updated_at": "2026-01-02T10:00:00Z", "deleted": True}
        orders[31]["备注"] = "加急"
        orders[31]["lines"][0]["gift"] = True
        for _ in range(2):
            run_guide(url)
            check_orders(client, orders)
    assert select(client, 'id, "备注"', 'orders WHERE "备注" IS NOT NULL') == [(31, "加急")]
    assert select(client, "lines__id", "orders__lines WHERE gift") == [(3100,)]


def run(name: str, data: Any, declared: Row, options: Row | None = None, **hints: Any) -> None:
    """Loads one table. Without `data`, completes the pending package."""
    destination = TagmaDestination(tables={name: declared}, **(options or {}))
    pipeline = dlt.pipeline(name, destination=destination)
    pipeline.run(data, table_name=name, **hints)


@contextlib.contextmanager
def fails_with(text: str) -> Iterator[None]:
    try:
        yield
    except PipelineStepFailed as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no error with `{text}`")


def load_visits() -> None:
    # Equal rows are separate visits, and the IDs are too large for a float.
    visits = [{"mobile": int(phone(1)), "page": 2**60 + number // 2} for number in range(20)]
    run("visits", visits, PEOPLE)


def appended_rows_are_stored_once(client: tagma.Client) -> None:
    run_killed("visits")
    run("visits", None, PEOPLE)
    expected = [(2**60 + number // 2,) for number in range(20)]
    assert select(client, "page", "visits") == expected

    # dlt puts these identifiers into a variant column, since the first ones were numbers.
    visits = [{"mobile": "199 0000 0002", "page": 1}, {"mobile": "none", "page": 2}]
    with fails_with("1 rows for `visits` were rejected"):
        run("visits", visits, PEOPLE, {"strict": True})
    with warnings.catch_warnings(record=True) as caught:
        run("visits", None, PEOPLE)
    assert any("1 rows for `visits` were rejected" in str(one.message) for one in caught)
    assert select(client, "page", "visits") == [(1,), *expected]
    assert len(list(client.dead_letters("visits"))) == 1


def load_members(path: str, **options: Any) -> None:
    rows = deltalake.DeltaTable(path).to_pyarrow_table()
    run("members", rows, PEOPLE, options, write_disposition="replace", primary_key="card")


def a_delta_table_is_replaced(client: tagma.Client, path: str) -> None:
    def check(cards: range) -> None:
        expected = [(card, Decimal(card) / 4) for card in cards]
        assert select(client, "card, balance", "members") == expected

    columns = {
        "card": list(range(40)),
        "mobile": [phone(100 + card) for card in range(40)],
        "balance": pa.array([Decimal(card) / 4 for card in range(40)], pa.decimal128(10, 2)),
    }
    deltalake.write_deltalake(path, pa.table(columns))
    load_members(path)
    check(range(40))

    deltalake.DeltaTable(path).delete("card < 3")
    run_killed("members", path)
    check(range(40))
    run("members", None, PEOPLE)
    check(range(3, 40))

    for first_kept in [20, 40]:
        deltalake.DeltaTable(path).delete(f"card < {first_kept}")
        with fails_with("allow_deletions=True"):
            load_members(path)
        run("members", None, PEOPLE, {"allow_deletions": True})
        check(range(first_kept, 40))


def an_undeclared_table_waits_for_its_declaration(client: tagma.Client) -> None:
    stores = [{"city": "上海"}, {"city": "上海"}, {"city": "苏州"}]
    with fails_with("its people are not declared"):
        run("stores", stores, {}, write_disposition="replace")
    run("stores", None, {"kind": "reference"})
    run("stores", stores[1:], {}, write_disposition="replace")
    assert select(client, "city", "stores") == [("上海",), ("苏州",)]


def main() -> None:
    os.environ["TAGMA_ENDPOINT"] = sys.argv[1]
    if sys.argv[2:]:
        die_after_two_requests()
        steps: Row = {"guide": run_guide, "visits": load_visits, "members": load_members}
        steps[sys.argv[2]](*sys.argv[3:])
        return
    with tempfile.TemporaryDirectory() as work, tagma.Client() as client:
        os.environ |= {"DLT_DATA_DIR": work, "DLT_PROJECT_DIR": work, "no_proxy": "127.0.0.1"}
        a_paged_api_is_merged(client)
        appended_rows_are_stored_once(client)
        a_delta_table_is_replaced(client, f"{work}/delta")
        an_undeclared_table_waits_for_its_declaration(client)


if __name__ == "__main__":
    main()
