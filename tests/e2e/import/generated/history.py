"""A shop's orders and their true totals, independent of any file format. Money is in cents."""

from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from random import Random
from typing import Literal

from layout import Layout, chance

State = Literal["counted", "partly_refunded", "pending", "cancelled", "refunded"]
START = datetime(2025, 1, 6)
PRODUCTS = 24
STAFF = 8


@dataclass(frozen=True)
class Figures:
    """What an import is scored on."""

    net_cents: int
    orders: int
    buyers: int

    def __str__(self) -> str:
        return f"{self.net_cents / 100:.2f} net, {self.orders} orders, {self.buyers} buyers"


@dataclass(frozen=True)
class Product:
    index: int
    price: int
    list_price: int
    cost: int
    grams: int


@dataclass
class Line:
    product: Product
    quantity: int
    discount: int = 0
    percent_off: int = 0
    refund: int = 0

    @property
    def gross(self) -> int:
        return self.product.price * self.quantity

    @property
    def net(self) -> int:
        return self.gross - self.discount


@dataclass
class Order:
    """A sale, or a return with negative quantities if it has an `original`."""

    time: datetime
    customer: int | None
    store: int
    lines: list[Line]
    number: str = ""
    state: State = "counted"
    discount: int = 0
    percent_off: int = 0
    shipping: int = 0
    tax_percent: int = 0
    refund: int = 0
    original: "Order | None" = field(default=None, repr=False)

    @property
    def subtotal(self) -> int:
        return sum(line.net for line in self.lines)

    @property
    def tax(self) -> int:
        return round((self.subtotal - self.discount) * self.tax_percent / 100)

    @property
    def total(self) -> int:
        return self.subtotal - self.discount + self.shipping + self.tax


@dataclass(frozen=True)
class History:
    customers: int  # Includes members who have not bought anything.
    products: list[Product]
    orders: list[Order]


def draw_products(rng: Random, layout: Layout) -> list[Product]:
    endings = rng.choice([(99,), (90,), (0, 50), (0, 50, 80, 90), (0, 25, 49, 95, 99)])
    if layout.amounts.unit == "whole":
        endings = (0,)
    elif layout.amounts.discount not in ("none", "amount"):
        endings = (0, 50, 90)  # Discounts are multiples of 10%, so nothing needs rounding.
    highest = rng.choice([30, 120, 400, 1500])
    products = []
    for index in range(rng.randint(10, PRODUCTS)):
        units = rng.randint(max(4, highest // 15), highest)
        price = units * 100 + rng.choice(endings)
        list_price = price + rng.choice([0, 1, 1, 2]) * (units // 5 + 1) * 100
        cost = int(units * rng.uniform(0.35, 0.7)) * 100 + rng.choice(endings)
        products.append(Product(index, price, list_price, cost, rng.randint(5, 250) * 10))
    return products


def some(rng: Random, orders: list[Order], lowest: int, highest: int) -> list[Order]:
    """Between `lowest` and `highest` percent of the orders, and at least three."""
    return rng.sample(orders, max(3, len(orders) * rng.randint(lowest, highest) // 100))


def draw_sales(rng: Random, layout: Layout, products: list[Product], buyers: int) -> list[Order]:
    days = rng.randint(8, 20) if layout.numbering == "restarting" else rng.randint(45, 240)
    sizes = [1] if layout.shape == "orders" and layout.amounts.lines else [1, 1, 1, 2, 2, 3, 4]
    loyalty = [rng.choice([1, 1, 1, 2, 3, 6]) for _ in range(buyers)]
    stores = rng.randint(2, 3)
    orders = []
    for minute in rng.sample(range(days * 720), rng.randint(60, 200)):
        day, minute = divmod(minute, 720)
        time = START + timedelta(days=day, hours=9, minutes=minute, seconds=rng.randrange(60))
        bought = rng.sample(products, rng.choice(sizes))
        lines = [Line(product, rng.choice([1, 1, 1, 1, 2, 2, 3, 5])) for product in bought]
        customer = rng.choices(range(buyers), loyalty)[0]
        orders.append(Order(time, customer, rng.randrange(stores), lines))
    if layout.guests != "none":
        for order in some(rng, orders, 8, 40):
            order.customer = None
    return orders


def add_charges(rng: Random, layout: Layout, orders: list[Order]) -> None:
    amounts = layout.amounts
    if amounts.discount != "none":
        for order in some(rng, orders, 20, 50):
            target = rng.choice(order.lines) if amounts.discount_on_lines else order
            base = target.gross if isinstance(target, Line) else target.subtotal
            if amounts.discount == "amount":
                coupons = [100, 200, 500, 1000, 2000, 5000]
                target.discount = rng.choice([one for one in coupons if one * 2 <= base])
            else:
                target.percent_off = rng.choice([10, 10, 20, 30])
                target.discount = base * target.percent_off // 100
    fee = rng.choice([500, 800, 1200] if amounts.unit == "whole" else [495, 600, 850, 1000])
    tax_percent = rng.choice([6, 8, 13, 20]) if amounts.tax else 0
    for order in orders:
        order.shipping = fee if amounts.shipping and chance(rng, 60) else 0
        order.tax_percent = tax_percent


def cancel(rng: Random, layout: Layout, orders: list[Order]) -> None:
    if layout.cancellation != "none":
        has_pending = layout.cancellation != "flag" and chance(rng, 60)
        for index, order in enumerate(some(rng, orders, 6, 18)):
            order.state = "pending" if has_pending and index % 3 == 2 else "cancelled"


def negative_order(rng: Random, order: Order) -> Order:
    """The return of one line, or of all lines if the discount is on the whole order."""
    lines = order.lines if order.discount else [rng.choice(order.lines)]
    return replace(
        order,
        time=order.time + timedelta(days=rng.randint(1, 6), seconds=rng.randint(60, 3000)),
        lines=[replace(one, quantity=-one.quantity, discount=-one.discount) for one in lines],
        discount=-order.discount,
        shipping=0,
        original=order,
    )


def refund(rng: Random, layout: Layout, order: Order) -> None:
    if chance(rng, 45):
        order.refund = order.total
        for line in order.lines:
            line.refund = line.net
    else:
        line = rng.choice(order.lines)
        line.refund = line.net if len(order.lines) > 1 else max(1, line.net // 300) * 100
        order.refund = min(line.refund, order.total)
    if layout.marks_refunded:
        order.state = "refunded" if order.refund == order.total else "partly_refunded"


def add_returns(rng: Random, layout: Layout, orders: list[Order]) -> None:
    if layout.returns == "none":
        return
    for order in some(rng, [one for one in orders if one.state == "counted"], 4, 12):
        if layout.returns == "status":
            order.state = "refunded"
        elif layout.returns == "negative_rows":
            orders.append(negative_order(rng, order))
        else:
            refund(rng, layout, order)


def assign_numbers(rng: Random, layout: Layout, orders: list[Order]) -> None:
    first = rng.choice([1, 1001, 20417, 500001])
    prefix = rng.choice(["SO", "ORD-", "INV-", "E2025", "XS"])
    width = rng.choice([1, 4])
    receipts: Counter[tuple[int, date]] = Counter()
    for index, order in enumerate(orders):
        if order.original and layout.return_number == "same":
            order.number = order.original.number
        elif layout.numbering == "restarting":
            receipts[order.store, order.time.date()] += 1
            order.number = str(receipts[order.store, order.time.date()]).zfill(width)
        else:
            order.number = {
                "integer": str(first + index),
                "prefixed": f"{prefix}{first + index:06}",
                "hash": f"#{1001 + index}",
                "long": f"{order.time:%Y%m%d%H%M}{rng.randrange(1000):03}{index:03}",
            }[layout.numbering]


def draw_history(rng: Random, layout: Layout) -> History:
    products = draw_products(rng, layout)
    buyers = rng.randint(20, 70)
    orders = draw_sales(rng, layout, products, buyers)
    add_charges(rng, layout, orders)
    cancel(rng, layout, orders)
    add_returns(rng, layout, orders)
    orders.sort(key=lambda order: order.time)
    assign_numbers(rng, layout, orders)
    return History(buyers + rng.randint(0, 15), products, orders)


def true_figures(layout: Layout, history: History) -> Figures:
    """The totals as docs/concepts/business-events.md defines them.

    An order with a refunded status counts only if a row of a refunds file offsets it. A return is
    never an order, and a guest is never a buyer.
    """
    states = {"counted", "partly_refunded"} | ({"refunded"} if layout.returns == "file" else set())
    counted = [order for order in history.orders if order.state in states]
    sales = [order for order in counted if order.original is None]
    return Figures(
        net_cents=sum(order.total - order.refund for order in counted),
        orders=len(sales),
        buyers=len({order.customer for order in sales} - {None}),
    )
