"""A data engineer's day with the package: load, apply, run tags, lists, exports and lookups.

Arguments: the endpoint, a directory to work in, and the part to run. During `crash`, the server
kills itself in the middle of a load, and the caller starts it again.
"""

import contextlib
import datetime
import hashlib
import importlib.metadata
import json
import os
import sys
import warnings
import zipfile
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path

import pandas as pd
from tagma.ingest.v1 import ingest_service_pb2 as ingest
from tagma.ingest.v1.ingest_service_pb2_grpc import GRPC_GENERATED_VERSION, IngestServiceStub

import tagma

CUSTOMERS = 2_500
# Several requests and several parts of an upload.
VISITS = 100_000

TAGS = """
tag: spent
kind: decimal(12,2)
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
tag: age_days
display: {en: Age}
refresh: manual
kind: int
sql: SELECT oneid, min(datediff(CAST(now() AS DATE), day)) AS value FROM orders GROUP BY oneid
"""
FAILING_TAG = """
tag: refunds
kind: int
sql: SELECT oneid, -1 AS value FROM people
tests: [{range: {min: 0}}]
"""
SLOT = """
slot: banner
offers: [{name: thanks, content: {title: Thank you}}]
default: {title: Welcome}
"""
CARTS = """
table: carts
kind: events
identifiers: {phone: mobile}
columns: {note: text, items: int, total: 'decimal(12,2)'}
"""
MARKETPLACE = """
{identifier: phone_md5, normalize: md5}
---
{table: market, kind: events, time: at, identifiers: {phone_md5: buyer}, columns: {at: timestamp}}
"""


@contextlib.contextmanager
def raises(error_type: type[Exception], text: str) -> Iterator[None]:
    try:
        yield
    except error_type as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no {error_type.__name__} with `{text}`")


@contextlib.contextmanager
def warns(text: str) -> Iterator[None]:
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        yield
    assert any(text in str(warning.message) for warning in caught), caught


def phone(customer: int) -> int:
    return 13_800_130_000 + customer


def load_files(client: tagma.Client, directory: Path) -> None:
    orders = directory / "orders.csv"
    rows = "".join(f"{phone(n)},2026-01-02,{n}.50,上海\n" for n in range(CUSTOMERS))
    orders.write_text(f"mobile,day,amount,city\n{rows}", encoding="gb18030")
    with raises(tagma.LoadError, "does not exist"):
        client.load(orders, "orders")
    first, second = (
        client.load(
            orders,
            "orders",
            create=True,
            ids={"phone": "mobile"},
            normalize={"phone": "phone:CN"},
            time="day",
            encoding="gb18030",
        )
        for _ in range(2)
    )
    assert (first.rows, first.created, first.already_loaded) == (CUSTOMERS, CUSTOMERS, False)
    assert (second.load, second.already_loaded) == (first.load, True)

    more = directory / "more.csv"
    more.write_text(
        f"mobile,day,amount,city\n{phone(9_000)},2026-01-03,1,x\n{phone(1)},never,1,x\n"
    )
    with raises(tagma.LoadError, "never"):
        client.load(more, "orders", strict=True)
    with warns("1 rows"):
        report = client.load(more, "orders")
    (rejected,) = client.dead_letters(load=report.load)
    assert "never" in rejected.reason and client.count("TRUE").count == CUSTOMERS + 1
    assert [load.file for load in client.loads("orders")] == ["more.csv", "orders.csv"]
    assert client.undo_load(report.load).people_gone == 1
    assert client.undo_load(report.load).was_undone
    totals = client.sql("SELECT count(*) AS n, max(city) AS city FROM orders")
    assert totals.values.tolist() == [[CUSTOMERS, "上海"]]

    stores = directory / "stores.csv"
    stores.write_text("store,city\n" + "".join(f"s{n},x\n" for n in range(1_000)))
    client.load(stores, "stores", create=True, kind="reference", key=["store"])
    stores.write_text("store,city\ns1,y\n")
    with raises(tagma.LoadError, "(conflict)"):
        client.load(stores, "stores", replace=True)
    with warns("reverts changes"):
        replaced = client.load(stores, "stores", replace=True, allow_deletions=True)
    assert replaced.replacement.deleted == 999
    assert client.sql("SELECT store, city FROM stores").values.tolist() == [["s1", "y"]]


def define_and_run(client: tagma.Client, directory: Path) -> None:
    project = directory / "project"
    (project / "audiences").mkdir(parents=True)
    (project / "tags.yaml").write_text(TAGS)
    (project / "audiences/big.yml").write_text("segment: big\nexpr: spent >= 2000\n")
    (project / ".backup.yaml").write_text("not: a document")
    plan = client.plan(project)
    assert {change.name for change in plan.changes} == {"big", "spent", "age_days"}, plan
    assert not client.tags()
    assert {change.change for change in client.apply(project, plan=plan).changes} == {"added"}
    with raises(tagma.TagmaError, "(conflict)"):
        client.apply(project, text=FAILING_TAG, plan=plan)
    with raises(ValueError, "nothing to apply"):
        client.apply(prune=True)

    assert not client.run_tags([]).versions
    run = client.run_tags(as_of=datetime.datetime.fromisoformat("2026-01-12T04:00:00+00:00"))
    assert [version.rows for version in run.versions] == [CUSTOMERS, CUSTOMERS]
    assert client.count("segment('big') AND age_days = 10").count == 500
    client.apply(text=FAILING_TAG)
    with raises(tagma.TagRunError, "`refunds`: the test range"):
        client.run_tags(["refunds"])
    removed = client.apply(project, prune=True).changes[-1]
    assert (removed.name, removed.change) == ("refunds", "removed")
    assert [tag.name for tag in client.tags()] == ["age_days", "spent"]


def change_lists(client: tagma.Client) -> None:
    # The missing value makes pandas store the numbers as floats.
    staff = pd.DataFrame({"phone": [phone(1), None, phone(2), phone(2_400)]})
    assert client.write_list("staff", staff).list.identifiers == 3
    with raises(tagma.TagmaError, "(already_exists)"):
        client.write_list("staff", staff)
    with warns("1 entries"):
        client.write_list("staff", {"phone": [str(phone(3)), "no number"]}, mode="add")
    client.write_list("staff", {"phone": [phone(1)]}, mode="remove")
    assert client.count("list('staff')").count == 3
    with raises(ValueError, "lost digits"):
        client.write_list("staff", {"phone": [1.1010519491231002e17]}, mode="replace")
    with raises(TypeError, "not one string"):
        client.write_list("staff", {"phone": "13800130001"}, mode="replace")
    client.freeze("list('staff') AND segment('big')", "big_staff")
    client.write_list("staff", client.members("segment('big')"), mode="replace")
    assert [client.count(f"list('{one.name}')").count for one in client.lists()] == [1, 500]
    client.delete_list("staff")
    assert [one.name for one in client.lists()] == ["big_staff"]


def export_files(client: tagma.Client, directory: Path) -> None:
    total = sum(Decimal(f"{n}.50") for n in range(2_000, CUSTOMERS))
    out = directory / "out"
    out.mkdir()
    for suffix in ["parquet", "csv", "xlsx"]:
        for name, expr in [("big", "segment('big')"), ("none", "FALSE")]:
            path = out / f"{name}.{suffix}"
            client.export_members(expr, path, with_tags=["spent"], identifiers=["phone"])
        query = "SELECT amount AS spent FROM orders WHERE amount >= 2000"
        assert client.export_sql(query, out / f"sql.{suffix}").log_index > 0
        with raises(tagma.TagmaError, "spnet"):
            client.export_members("spnet > 1", out / f"big.{suffix}", overwrite=True)
    for name in ["big", "sql"]:
        assert pd.read_parquet(out / f"{name}.parquet")["spent"].sum() == total
        assert pd.read_csv(out / f"{name}.csv")["spent"].sum() == total
        sheet = zipfile.ZipFile(out / f"{name}.xlsx").read("xl/worksheets/sheet1.xml")
        assert sheet.count(b"<row ") == 501
    for empty in [pd.read_parquet(out / "none.parquet"), pd.read_csv(out / "none.csv")]:
        assert (list(empty.columns), len(empty)) == (["oneid", "spent", "phone"], 0)
    with raises(FileExistsError, "overwrite=True"):
        client.export_sql("SELECT 1", out / "big.csv")
    assert len(list(out.iterdir())) == 9, "a failed export leaves no file"


def run_a_scheduled_export(client: tagma.Client, directory: Path) -> None:
    destination = f"{{location: '{directory / 'lake'}'}}"
    client.apply(text=f"export: warehouse\ndestination: {destination}\ntags: all")
    snapshot = client.run_export("warehouse")
    assert snapshot.people == CUSTOMERS and Path(snapshot.location, "manifest.json").is_file()
    assert [list(export.snapshots) for export in client.scheduled_exports()] == [[snapshot]]
    with raises(tagma.TagmaError, "(not_found)"):
        client.run_export("lake")


def look_up(client: tagma.Client) -> None:
    customers = range(CUSTOMERS, -1, -1)
    people = pd.Series([f"phone:{phone(n)}" for n in customers], index=list(customers))
    found = client.lookup_frame(people, tags=["spent"], segments=["big"])
    assert found["oneid"].isna().tolist() == [True] + [False] * CUSTOMERS
    assert found.loc[[7, 2_499], "spent"].tolist() == ["7.50", "2499.50"]
    assert found["big"].sum() == client.count("segment('big')", at=tagma.at(found)).count == 500
    gaps = client.lookup_frame(pd.Series([None, f"phone:{phone(7)}"]), tags=["spent"])
    assert gaps["spent"].fillna("missing").tolist() == ["missing", "7.50"]
    assert list(client.lookup_frame([], tags=["spent"])) == ["person", "oneid", "problem", "spent"]


def look_up_typed_values(client: tagma.Client) -> None:
    people = [f"phone:{phone(n)}" for n in (7, 8, CUSTOMERS)]
    found = client.lookup(people[0], tags=["spent", "Age"], typed=True)
    assert found.tags == {"spent": Decimal("7.50"), "Age": 10}, found
    frame = client.lookup_frame(pd.Series([None, *people]), tags=["spent"], typed=True)
    assert frame["spent"].isna().tolist() == [True, False, False, True]
    assert frame["spent"].sum() == Decimal("16.00")
    assert client.lookup_frame([], tags=["age_days"], typed=True)["age_days"].dtype == "Int64"


def load_versions_and_read_sets(client: tagma.Client, directory: Path) -> None:
    path = directory / "items.csv"
    path.write_text("card,id,rev,name,price\na,1,2,x;y,1.5\na,1,1,old,1\nb,2,1,z,1\n")
    ids = {"card": "card"}
    client.load(path, "items", create=True, kind="keyed", ids=ids, key=["id"], version="rev")
    finer = pd.DataFrame([{"card": "b", "id": 3, "rev": 1, "name": "w", "price": 16.92}])
    assert client.push("items", finer).rejected == 0
    assert client.sql("SELECT max(price) AS v FROM items")["v"][0] == Decimal("16.92")
    sql = "SELECT oneid, array_agg(name) AS value FROM items GROUP BY oneid"
    client.apply(text=f"tag: names\nkind: set\nsql: {sql}")
    client.run_tags(["names"])
    found = client.lookup_many(["card:a", "card:b", "card:c"], tags=["names"], typed=True)
    assert [one.tags["names"] for one in found] == [["x;y"], ["w", "z"], None], found


def load_lines_and_guests(client: tagma.Client, directory: Path) -> None:
    sales = directory / "sales.csv"
    sales.write_text("sale_id,card,day\n1,a,2026-01-02\n2,,2026-01-02\n")
    report = client.load(
        sales,
        "sales",
        create=True,
        kind="keyed",
        ids={"card": "card"},
        time="day",
        key=["sale_id"],
        key_scope="table",
        guests_by=["sale_id"],
    )
    assert (report.rows, report.guests, report.rejected) == (2, 1, 0), report

    lines = directory / "lines.csv"
    lines.write_text("line_id,sale,quantity\n1,1,2\n2,2,3\n3,3,5\n4,3,7\n")
    with raises(TypeError, "not one string"):
        client.load(lines, "sale_lines", create=True, parent="sales", parent_columns="sale")
    with warns("2 rows of `sale_lines` are waiting"):
        client.load(
            lines,
            "sale_lines",
            create=True,
            key=["line_id"],
            parent="sales",
            parent_columns=["sale=sale_id"],
        )
    sold = "SELECT sum(quantity) AS n FROM sale_lines"
    assert client.sql(sold)["n"][0] == 5
    with warns("3 rows of `sale_lines` are waiting"):
        pushed = client.push("sale_lines", pd.DataFrame([{"line_id": 5, "sale": 3, "quantity": 1}]))
    assert pushed.waiting == 3, pushed
    late = pd.DataFrame([{"sale_id": 3, "card": "b", "day": datetime.date(2026, 1, 3)}])
    assert client.push("sales", late).waiting == 0
    assert client.sql(sold)["n"][0] == 18


def query_with_parameters(client: tagma.Client, directory: Path) -> None:
    noon = datetime.datetime.fromisoformat("2026-01-02T12:00:00.000001+08:00")
    for value in [True, -7, 0.1, Decimal("1.50"), "it's a \\ or a ?", noon.date(), noon]:
        assert client.sql("SELECT ? AS v", params=[value])["v"][0] == value, value
    shift = -datetime.timedelta(hours=25, microseconds=5)
    assert client.sql("SELECT $1 + $2 AS v", params=[noon, shift])["v"][0] == noon + shift
    query = "SELECT count(*) AS n FROM orders WHERE amount < ? AND city = ANY (?)"
    for limit, cities, count in [(3, ["上海", "x"], 3), (3, [], 0), (None, ["上海"], 0)]:
        assert client.sql(query, params=[limit, cities])["n"][0] == count, (limit, cities)
    with raises(TypeError, "list or tuple"):
        client.sql("SELECT ?", params={"city": "x"})

    join = "SELECT * FROM orders o JOIN people p ON o.oneid = p.oneid WHERE o.amount < ?"
    path = client.export_sql(join, directory / "join.parquet", params=[3]).path
    for joined in [client.sql(join, params=[3]), pd.read_parquet(path)]:
        assert joined["oneid"].tolist() == joined["oneid:1"].tolist()
        assert joined["amount"].sum() == joined["spent"].sum() == Decimal("4.50")


def carts(**columns: object) -> pd.DataFrame:
    return pd.DataFrame({"mobile": phone(1), **columns})


def rerun_a_named_push(client: tagma.Client) -> None:
    client.apply(text=CARTS)
    client.push("carts", carts(note=list("acd"), items=1), name="day")
    for notes in ["abcd", "adc", "ac"]:
        with raises(ValueError, "3 rows were already pushed"):
            client.push("carts", carts(note=list(notes), items=1), name="day")
    # The missing value turns the integers into floats.
    pushed = client.push("carts", carts(items=[1, 1, 1, None], note=list("acdb")), name="day")
    assert (pushed.taken_before, pushed.rows) == (3, 1), pushed
    assert client.sql("SELECT note FROM carts ORDER BY note")["note"].tolist() == list("abcd")


def resume_stored_positions(client: tagma.Client) -> None:
    """Servers keep these positions, so every later client must accept them."""
    row = {"mobile": ingest.Value(int_value=phone(1)), "note": ingest.Value(text_value="x")}
    for name, position in [("count", "1"), ("digest", "1:0c8c26926282a0d1c71f397fd4e33615")]:
        request = ingest.OpenProducerRequest(name=f"python/carts/{name}")
        opened = client.call(IngestServiceStub, "OpenProducer", request)
        write = ingest.WriteRequest(
            producer=opened.producer,
            epoch=opened.epoch,
            sequence=1,
            table="carts",
            first_row=1,
            rows=[ingest.Row(values=row)],
            position=position,
        )
        client.call(IngestServiceStub, "Write", write)
        pushed = client.push("carts", carts(note=list("xy")), name=name)
        assert (pushed.taken_before, pushed.rows) == (1, 1), pushed
        with raises(ValueError, "same rows"):
            client.push("carts", carts(note=list("zy")), name=name)


def push_computed_values(client: tagma.Client) -> None:
    numbers = pd.Series(range(1_000))
    computed = carts(total=numbers * 19.9, items=numbers / 100 * 100)
    assert client.push("carts", computed).rows == 1_000
    with warns("1 rows for `carts` were rejected"):
        pushed = client.push("carts", carts(total=[0.1 + 0.2, 1.234, 100.1 - 100]))
    assert pushed.dead_letters["row"].tolist() == [1]
    total = client.sql("SELECT sum(total) AS total FROM carts")["total"][0]
    assert total == sum(range(1_000)) * Decimal("19.9") + Decimal("0.4"), total

    note = {"city": "上海", "gift": True, "prices": [Decimal("1.50"), float("nan")]}
    client.push("carts", carts(note=[note], items=-1))
    stored = client.sql("SELECT note FROM carts WHERE items = -1")["note"][0]
    assert json.loads(stored) == {**note, "prices": [1.5, None]}, stored


def join_hashed_orders(client: tagma.Client, directory: Path) -> None:
    digests = [hashlib.md5(str(phone(n)).encode()).hexdigest().upper() for n in range(100)]
    market = directory / "market.csv"
    market.write_text("buyer,at\n" + "".join(f"{digest},2026-01-02\n" for digest in digests))
    client.apply(text=MARKETPLACE)
    assert client.load(market, "market").created == len(digests)
    form = "identifier: phone_md5\nnormalize: md5\n"
    with warns("`tagma identity re-resolve`"):
        client.apply(text=f"{form}blocked: ['{'ab' * 16}']")
    with warns("starts a re-resolution"):
        client.apply(text=f"{form}hash_of: phone\nspelling: national")
    assert client.count("TRUE").count == CUSTOMERS


def decide_offers(client: tagma.Client) -> None:
    client.apply(text=SLOT)
    banner = client.decide(f"phone:{phone(1)}", ["banner"])["banner"]
    assert (banner.offer, dict(banner.content)) == ("thanks", {"title": "Thank you"})
    default = client.decide("", ["banner"])["banner"]
    assert (default.offer, dict(default.content)) == ("", {"title": "Welcome"})
    tokens = [banner.token, default.token, "changed"]
    assert client.record_impressions(tokens) == ["recorded", "ignored", "invalid"]
    assert client.record_impressions([banner.token]) == ["repeated"]
    assert client.record_clicks([banner.token]) == ["recorded"]
    assert client.record_clicks([]) == []


def load_through_a_crash(client: tagma.Client, directory: Path) -> None:
    visits = directory / "visits.csv"
    rows = "".join(f"{phone(n % CUSTOMERS)},2026-01-02,{n}\n" for n in range(VISITS))
    visits.write_text(f"mobile,day,number\n{rows}")
    report = client.load(visits, "visits", create=True, ids={"phone": "mobile"}, time="day")
    loaded = client.sql("SELECT count(*) AS n, count(DISTINCT number) AS numbers FROM visits")
    assert [report.rows, *loaded.iloc[0]] == [VISITS] * 3, (report, loaded)


def main(endpoint: str, directory: str, part: str) -> None:
    assert f"grpcio>={GRPC_GENERATED_VERSION}" in (importlib.metadata.requires("tagma") or [])
    os.environ["TAGMA_ENDPOINT"] = endpoint
    with tagma.Client(timeout=300) as client:
        if part == "crash":
            load_through_a_crash(client, Path(directory))
            return
        load_files(client, Path(directory))
        define_and_run(client, Path(directory))
        change_lists(client)
        export_files(client, Path(directory))
        look_up(client)
        look_up_typed_values(client)
        query_with_parameters(client, Path(directory))
        run_a_scheduled_export(client, Path(directory))
        join_hashed_orders(client, Path(directory))
        rerun_a_named_push(client)
        resume_stored_positions(client)
        push_computed_values(client)
        load_versions_and_read_sets(client, Path(directory))
        load_lines_and_guests(client, Path(directory))
        decide_offers(client)


if __name__ == "__main__":
    main(*sys.argv[1:])
