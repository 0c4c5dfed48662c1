"""The cells of the files with orders, lines and refunds."""

from collections.abc import Callable
from datetime import timedelta
from random import Random

from history import STAFF, History, Line, Order
from layout import Layout, chance
from table import Cells, cells
from values import Values

OrderColumns = dict[str, Callable[[Order], object]]
LineColumns = dict[str, Callable[[Line], object]]
# The columns that Shopify fills on every line of an order.
ON_EVERY_LINE = {"order", "receipt", "time", "store", "original", "sale_type"}


def order_details(rng: Random, layout: Layout, values: Values) -> OrderColumns:
    restarts = layout.numbering == "restarting"
    columns: OrderColumns = {
        "receipt" if restarts else "order": lambda order: order.number,
        "time": lambda order: values.time(order.time),
        layout.identifier: lambda order: values.customer(order.customer),
    }
    if chance(rng, 25):
        columns["name"] = lambda order: values.customer_name(order.customer)
    if restarts or chance(rng, 25):
        columns["store"] = lambda order: values.word("store", order.store)
    if "staff" in layout.decoy_tables:
        columns["staff_id"] = lambda order: values.staff(order.time.minute % STAFF)
    if chance(rng, 30):
        columns["payment"] = lambda order: values.word("payment", order.time.minute // 7)
    if layout.status != "none":
        columns["status"] = values.status
    if layout.flag:
        inverted = layout.flag == "is_paid"
        columns[layout.flag] = lambda order: values.flag((order.state == "cancelled") != inverted)
    if layout.returns == "negative_rows" and chance(rng, 35):
        columns["sale_type"] = lambda order: values.word("sale_type", order.original is not None)
    if layout.return_number == "names_original":
        columns["original"] = lambda order: order.original.number if order.original else ""
    if "gift_wrap" in layout.decoy_columns:
        columns["gift_wrap"] = lambda order: values.flag(order.time.minute % 6 == 0)
    return columns


def order_amounts(rng: Random, layout: Layout, values: Values) -> OrderColumns:
    amounts, decoys = layout.amounts, layout.decoy_columns
    columns: OrderColumns = {}
    if not amounts.lines and chance(rng, 35):
        columns["items"] = lambda order: sum(line.quantity for line in order.lines)
    if amounts.subtotal:
        columns["subtotal"] = lambda order: values.money(order.subtotal)
    if amounts.discount != "none" and not amounts.discount_on_lines:
        columns[f"{amounts.discount}_off"] = lambda order: values.discount(
            order.discount, order.percent_off
        )
    if amounts.shipping:
        columns["shipping"] = lambda order: values.money(order.shipping)
    if amounts.tax:
        columns["tax"] = lambda order: values.money(order.tax)
    if amounts.total:
        columns["total"] = lambda order: values.money(order.total)
    if amounts.total and layout.returns == "column":
        columns["refund"] = lambda order: values.optional_money(order.refund)
    if "points" in decoys and layout.shape != "lines":
        columns["points"] = lambda order: int(order.total / 100)
    if "cost" in decoys and not amounts.lines:
        columns["order_cost"] = lambda order: values.money(
            sum(line.product.cost * line.quantity for line in order.lines)
        )
    if "weight" in decoys and not amounts.lines:
        columns["weight"] = lambda order: sum(
            line.product.grams * abs(line.quantity) for line in order.lines
        )
    return columns


def line_columns(rng: Random, layout: Layout, values: Values) -> LineColumns:
    amounts, decoys = layout.amounts, layout.decoy_columns
    columns: LineColumns = {}
    if layout.products or chance(rng, 70):
        columns["sku"] = lambda line: values.sku(line.product)
    if "sku" not in columns or chance(rng, 25 if layout.products else 70):
        columns["product"] = lambda line: values.product(line.product)
    if not layout.products and chance(rng, 30):
        columns["category"] = lambda line: values.word("category", line.product.index)
    if "list_price" in decoys:
        columns["list_price"] = lambda line: values.money(line.product.list_price)
    factors: LineColumns = {"quantity": lambda line: line.quantity}
    if amounts.price:
        factors["price"] = lambda line: values.money(line.product.price)
    columns |= dict(reversed(factors.items())) if chance(rng, 50) else factors
    if amounts.gross:
        meaning = "gross" if amounts.discount_on_lines else "line_amount"
        columns[meaning] = lambda line: values.money(line.gross)
    if amounts.discount_on_lines:
        columns[f"{amounts.discount}_off"] = lambda line: values.discount(
            line.discount, line.percent_off
        )
    if amounts.net:
        columns["net"] = lambda line: values.money(line.net)
    if layout.returns == "column" and not amounts.total:
        columns["refund"] = lambda line: values.optional_money(line.refund)
    if "cost" in decoys:
        columns["cost"] = lambda line: values.money(line.product.cost)
    if "weight" in decoys:
        columns["weight"] = lambda line: line.product.grams
    if "points" in decoys and layout.shape == "lines":
        columns["points"] = lambda line: int(line.net / 100)
    return columns


def line_keys(rng: Random, orders: list[Order]) -> Cells:
    """A line's ID, its position in the order, or neither."""
    positions = [str(index + 1) for order in orders for index in range(len(order.lines))]
    ids = [str(7001 + index) for index in range(len(positions))]
    keys: list[Cells] = [{}, {}, {"line_id": ids}, {"line_number": positions}]
    return rng.choice(keys)


def refunds_file(rng: Random, layout: Layout, history: History, values: Values) -> Cells:
    refunded = [order for order in history.orders if order.refund]
    ids = {order.number: f"RF{3001 + index}" for index, order in enumerate(refunded)}
    columns: OrderColumns = {}
    if chance(rng, 75):
        columns["refund_id"] = lambda order: ids[order.number]
    columns["order"] = lambda order: order.number
    if chance(rng, 35):
        columns[layout.identifier] = lambda order: values.customer(order.customer)
    columns["refund_time"] = lambda order: values.time(
        order.time + timedelta(hours=rng.randint(24, 240))
    )
    columns["refund_amount"] = lambda order: values.money(order.refund)
    if chance(rng, 60):
        columns["reason"] = lambda _: values.word("reason", rng.randrange(3))
    return cells(refunded, columns)


def sales_files(rng: Random, layout: Layout, history: History, values: Values) -> dict[str, Cells]:
    """The files by their role. The first one has the orders."""
    orders = history.orders[::-1] if chance(rng, 25) else history.orders
    details, amounts = order_details(rng, layout, values), order_amounts(rng, layout, values)
    order_of_line = [order for order in orders for _ in order.lines]
    lines: Cells = {}
    if layout.amounts.lines:
        all_lines = [line for order in orders for line in order.lines]
        lines = cells(all_lines, line_columns(rng, layout, values))

    if layout.shape == "orders":
        files = {"orders": cells(orders, details) | lines | cells(orders, amounts)}
    elif layout.shape == "related":
        link: Cells = {"order": [order.number for order in order_of_line]}
        keys = line_keys(rng, orders)
        keys = keys | link if "line_id" in keys else link | keys
        files = {"orders": cells(orders, details | amounts), "lines": keys | lines}
    else:
        repeated = cells(order_of_line, details | amounts)
        if layout.first_line_only:
            is_first = [index == 0 for order in orders for index in range(len(order.lines))]
            for meaning in repeated.keys() - ON_EVERY_LINE - {layout.identifier}:
                pairs = zip(repeated[meaning], is_first, strict=True)
                repeated[meaning] = [value if first else "" for value, first in pairs]
        files = {"flat_lines": repeated | line_keys(rng, orders) | lines}
    if layout.returns == "file":
        files["refunds"] = refunds_file(rng, layout, history, values)
    return files
