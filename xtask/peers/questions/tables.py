"""The tables from which a question can read the counted orders, and their names for each column.

The grammar writes a column as `$name`. `select` chooses among the tables that have all columns of a
query. For Tagma these are equivalent spellings, and the peers get the smallest table.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
from string import Template

from data import quoted
from timing import TAGMA

from .exports import COUNTED
from .text import Target, by_target, render

# Stands for the sort order of a peer's table.
LAYOUT = "<layout>"
ORDER_PROPERTIES = ["store", "channel", "payment_method", "coupon"]
ITEM_COLUMNS = {"sku", "quantity", "unit_price", "item_refund", "category", "brand"}
# Keys of groups can be tags, which need a join.
TAGS = ["gender", "level", "city"]
IS_COUNTED = f"status IN ({quoted(COUNTED)})"


def same(*names: str) -> dict[str, str]:
    return {name: name for name in names}


@dataclass(frozen=True)
class Table:
    source: str
    # `orders` is the aggregate that counts orders.
    columns: dict[str, str]
    has_all_statuses: bool = False


ORDERS = Table(
    "orders",
    same("ts", "status", *ORDER_PROPERTIES)
    | {"member": "oneid", "order": "order_id", "orders": "count(*)"}
    | {"amount": "total", "order_amount": "total"},
    has_all_statuses=True,
)
OCCURRENCES = Table(
    "purchase_occurrences",
    same("ts", "amount", "refund", "net_amount")
    | {"member": "oneid", "order": "occurrence", "orders": "count(*)", "order_amount": "amount"},
)
PURCHASE = Table(
    "purchase",
    same("ts", "amount", "refund", "net_amount", "order_amount", *ORDER_PROPERTIES, *ITEM_COLUMNS)
    | {"member": "oneid", "order": "occurrence", "orders": "count(DISTINCT occurrence)"}
    | {"item_refund": "refund"},
)
JOINED_COLUMNS = (
    {name: f"o.{name}" for name in ["ts", *ORDER_PROPERTIES]}
    | {name: f"i.{name}" for name in ["amount", "sku", "quantity", "unit_price"]}
    | {"member": "o.oneid", "order": "o.order_id", "orders": "count(DISTINCT o.order_id)"}
    | {"order_amount": "o.total", "net_amount": "(i.amount - i.refund_amount)"}
    | {"refund": "i.refund_amount", "item_refund": "i.refund_amount"}
    | {"category": "p.category", "brand": "p.brand"}
)
PEER_COLUMNS = same("member", "ts", "amount", "refund", "status", *ORDER_PROPERTIES) | {
    "order": "order_id",
    "net_amount": "(amount - refund)",
}
PEER_ORDERS = Table(
    f"orders_{LAYOUT}",
    PEER_COLUMNS | {"orders": "count(*)", "order_amount": "amount"},
    has_all_statuses=True,
)
PEER_LINES = Table(
    f"lines_{LAYOUT}",
    PEER_COLUMNS
    | same("order_amount", *ITEM_COLUMNS)
    | {"orders": "count(DISTINCT order_id)", "item_refund": "refund"},
    has_all_statuses=True,
)


def columns_of(*texts: str) -> set[str]:
    return {name for text in texts for name in Template(text).get_identifiers()}


def joined(used: set[str], also_by_person: bool) -> Table:
    source = "orders o JOIN order_items i ON i.order_id = o.order_id"
    if also_by_person:
        source += " AND i.oneid = o.oneid"
    if used & {"category", "brand"}:
        source += " JOIN products p ON p.sku = i.sku"
    return Table(source, JOINED_COLUMNS, has_all_statuses=True)


def in_event(text: str) -> str:
    """The text with the columns of `purchase`, for requests and forms that name the event."""
    return Template(text).substitute(PURCHASE.columns)


@dataclass(frozen=True)
class Selection:
    """The rows of a query. They are items if it reads any column of an item.

    Orders of all statuses are read if the query names `$status`, and otherwise the counted ones.
    """

    random: Random
    conditions: Sequence[str] = ()
    # A condition on the tags of the rows' members.
    tags: str = ""
    # Tags never see guests. Ad hoc SQL does, unless it excludes them.
    is_tag: bool = False
    has_guests: bool = False

    def select(self, columns: str, rest: str = "", *more: str, per_order: bool = False) -> str:
        """A query with `more` conditions. With `per_order`, it needs exactly a row per order."""
        conditions = [each for each in [*self.conditions, *more] if each]
        used = columns_of(columns, rest, *conditions)
        has_items = bool(used & ITEM_COLUMNS)
        tables = self._tagma_tables(used - set(TAGS), per_order)
        joins_tags = [True, False]
        self.random.shuffle(joins_tags)

        def write(target: Target) -> str:
            system, number = target
            table = PEER_LINES if has_items else PEER_ORDERS
            if system == TAGMA:
                table = tables[number % len(tables)]
            where = [IS_COUNTED] if table.has_all_statuses and "status" not in used else []
            if table is PURCHASE and has_items and not columns_of(*conditions) & ITEM_COLUMNS:
                where.append("NOT is_adjustment")
            is_joined = bool(used & set(TAGS))
            if system == TAGMA and self.tags and joins_tags[number % 2]:
                is_joined = True
            source, of_members = self._members(table, system, is_joined)
            clause = " AND ".join([*where, *conditions, *of_members])
            query = f"SELECT {columns} FROM {source}{f' WHERE {clause}' if clause else ''} {rest}"
            return Template(render(query.strip(), target)).substitute(table.columns | same(*TAGS))

        return by_target(write)

    def subquery(self, aggregate: str, *more: str) -> str:
        """A subquery of the segment language, for Tagma."""
        conditions = [each for each in [*self.conditions, *more] if each]
        used = columns_of(aggregate, *conditions)
        tables = [table for table in (PURCHASE, ORDERS) if used <= table.columns.keys()]
        if "metric(" in aggregate:
            tables = [PURCHASE]
        self.random.shuffle(tables)
        counts = self.random.sample(["count(*)", "metric(purchase.orders)"], 2)

        def write(target: Target) -> str:
            if target[0] != TAGMA:
                return ""
            table = tables[target[1] % len(tables)]
            where = [IS_COUNTED] if table.has_all_statuses and "status" not in used else []
            clause = " AND ".join([*where, *conditions])
            query = f"(SELECT {aggregate} FROM {table.source}{clause and f' WHERE {clause}'})"
            names = {"orders": counts[target[1] % 2]} if table is PURCHASE else {}
            return Template(render(query, target)).substitute(table.columns | names)

        return by_target(write)

    def _tagma_tables(self, used: set[str], per_order: bool) -> list[Table]:
        if used & ITEM_COLUMNS:
            # Guests have no OneID by which their items could be joined.
            tables = [PURCHASE, joined(used, False), joined(used, not self.has_guests)]
        else:
            tables = [ORDERS, OCCURRENCES] if per_order else [PURCHASE, ORDERS, OCCURRENCES]
        tables = [table for table in tables if used <= table.columns.keys()]
        # The business event is the documented way, so half of the questions begin with it.
        first = tables.pop(0 if self.random.random() < 0.5 else self.random.randrange(len(tables)))
        self.random.shuffle(tables)
        return [first, *tables]

    def _members(self, table: Table, system: str, is_joined: bool) -> tuple[str, list[str]]:
        """The table with any join of the tags, and the conditions that select its members."""
        member = table.columns["member"]
        if is_joined:
            join = "members USING (member)"
            if system == TAGMA:
                is_single = member == "oneid"
                join = "people USING (oneid)" if is_single else "people ON people.oneid = o.oneid"
            return f"{table.source} JOIN {join}", [self.tags] if self.tags else []
        if self.tags:
            members = "oneid FROM people" if system == TAGMA else "member FROM members"
            return table.source, [f"{member} IN (SELECT {members} WHERE {self.tags})"]
        if self.has_guests or (system == TAGMA and self.is_tag):
            return table.source, []
        return table.source, [f"{member} IS NOT NULL" if system == TAGMA else "member >= 0"]
