"""The cells of the files without sales: members, products and decoys."""

from collections.abc import Callable
from datetime import timedelta
from random import Random

from history import STAFF, START, History, Product
from layout import Layout, chance
from table import Cells, cells
from values import Values

IndexColumns = dict[str, Callable[[int], object]]


def earlier_date(rng: Random) -> str:
    return f"{START - timedelta(days=rng.randint(1, 900)):%Y-%m-%d}"


def members(rng: Random, layout: Layout, history: History, values: Values) -> Cells:
    def spent(customer: int) -> str:
        orders = [order for order in history.orders if order.customer == customer]
        return values.money(sum(order.total for order in orders if order.state == "counted"))

    columns: IndexColumns = {}
    if chance(rng, 50):
        columns["customer_number"] = lambda index: values.customer(index, "customer_number")
    columns[layout.identifier] = values.customer
    columns["name"] = values.customer_name
    optional: IndexColumns = {
        "phone": lambda index: values.customer(index, "phone"),
        "email": lambda index: values.customer(index, "email"),
        "joined": lambda _: earlier_date(rng),
        "level": lambda _: values.word("level", rng.choice([0, 0, 0, 1, 2])),
        "city": lambda _: values.word("city", rng.randrange(5)),
    }
    columns |= {meaning: cell for meaning, cell in optional.items() if chance(rng, 60)}
    if chance(rng, 25):
        columns["spent"] = spent
    if "points" in layout.decoy_columns:
        columns["points"] = lambda _: rng.randrange(3000)
    return cells(range(history.customers), columns)


def products(rng: Random, layout: Layout, history: History, values: Values) -> Cells:
    columns: dict[str, Callable[[Product], object]] = {
        "sku": values.sku,
        "product": values.product,
        "category": lambda product: values.word("category", product.index),
    }
    if chance(rng, 70):
        columns["list_price"] = lambda product: values.money(product.list_price)
    if chance(rng, 40):
        columns["cost"] = lambda product: values.money(product.cost)
    return cells(history.products, columns)


def staff(rng: Random, layout: Layout, history: History, values: Values) -> Cells:
    columns: IndexColumns = {
        "staff_id": values.staff,
        "staff_name": lambda index: values.name(index * 29),
        "contact_phone": lambda index: values.phone(500 + index),
        "hired": lambda _: earlier_date(rng),
        "salary": lambda _: values.money(rng.randint(30, 80) * 10000),
    }
    return cells(range(STAFF), columns)


def suppliers(rng: Random, layout: Layout, history: History, values: Values) -> Cells:
    columns: IndexColumns = {
        "supplier_id": lambda index: index + 1 if values.integer_ids else f"S{index + 1:03}",
        "supplier": lambda index: values.word("family", index) + values.word("company", index),
        "contact_phone": lambda index: values.phone(550 + index),
        "city": lambda _: values.word("city", rng.randrange(5)),
        "payable": lambda _: values.money(rng.randrange(9000) * 100),
    }
    return cells(range(rng.randint(5, 12)), columns)


def stock(rng: Random, layout: Layout, history: History, values: Values) -> Cells:
    rows = [(one, store, rng.randrange(80)) for one in history.products for store in range(2)]
    columns: dict[str, Callable[[tuple[Product, int, int]], object]] = {
        "sku": lambda row: values.sku(row[0]),
        "store": lambda row: values.word("store", row[1]),
        "on_hand": lambda row: row[2],
        "stock_value": lambda row: values.money(row[0].cost * row[2]),
        "updated": lambda _: values.time(rng.choice(history.orders).time),
    }
    return cells(rows, columns)


def page_views(rng: Random, layout: Layout, history: History, values: Values) -> Cells:
    visits = [
        (rng.randrange(history.customers), order.time - timedelta(minutes=rng.randint(20, 5000)))
        for order in rng.sample(history.orders, 50)
    ]
    views = [(visit, step) for visit in range(len(visits)) for step in range(rng.randint(1, 5))]
    pages = ["/", "/cart", "/search"] + [f"/products/{values.sku(one)}" for one in history.products]
    columns: dict[str, Callable[[tuple[int, int]], object]] = {
        "session": lambda view: f"s{40000 + view[0] * 37}",
        layout.identifier: lambda view: values.customer(visits[view[0]][0]),
        "viewed": lambda view: values.time(visits[view[0]][1] + timedelta(minutes=3 * view[1])),
        "page": lambda _: rng.choice(pages),
        "seconds": lambda _: rng.randint(2, 180),
    }
    return cells(views, columns)


def other_files(rng: Random, layout: Layout, history: History, values: Values) -> dict[str, Cells]:
    """The files by their role."""
    roles = ["members"] * layout.members + ["products"] * layout.products
    builders = {
        "members": members,
        "products": products,
        "staff": staff,
        "suppliers": suppliers,
        "stock": stock,
        "page_views": page_views,
    }
    return {
        role: builders[role](rng, layout, history, values)
        for role in (*roles, *layout.decoy_tables)
    }
