"""The random choices that decide how a shop exports its sales."""

from dataclasses import dataclass
from random import Random
from typing import Literal, TypeVar

T = TypeVar("T")

Shape = Literal["orders", "lines", "repeated_total", "related"]
Discount = Literal["none", "amount", "fraction", "percent", "multiplier"]
Unit = Literal["decimal", "whole", "cents_named", "cents_unnamed"]
Returns = Literal["none", "negative_rows", "column", "file", "status"]
ReturnNumber = Literal["own", "names_original", "same"]
Cancellation = Literal["none", "text", "code", "flag"]
Flag = Literal["is_cancelled", "is_deleted", "is_paid"]
Identifier = Literal["customer_number", "email", "phone", "account"]
Guests = Literal["none", "empty", "placeholder"]
Numbering = Literal["integer", "prefixed", "hash", "long", "restarting"]

SHAPES: dict[Shape, int] = {"orders": 30, "lines": 25, "repeated_total": 15, "related": 30}
DISCOUNTS: dict[Discount, int] = {
    "none": 70,
    "amount": 20,
    "fraction": 3,
    "percent": 4,
    "multiplier": 3,
}
UNITS: dict[Unit, int] = {"decimal": 78, "whole": 12, "cents_named": 6, "cents_unnamed": 4}
RETURNS: dict[Returns, int] = {
    "none": 58,
    "negative_rows": 12,
    "column": 10,
    "file": 9,
    "status": 11,
}
CANCELLATIONS: dict[Cancellation, int] = {"none": 48, "text": 37, "code": 6, "flag": 9}
FLAGS: dict[Flag, int] = {"is_cancelled": 5, "is_deleted": 2, "is_paid": 3}
IDENTIFIERS: dict[Identifier, int] = {
    "customer_number": 60,
    "email": 15,
    "phone": 15,
    "account": 10,
}
NUMBERINGS: dict[Numbering, int] = {"integer": 35, "prefixed": 40, "hash": 10, "long": 15}
DECOY_COLUMNS = ("cost", "points", "weight", "list_price", "gift_wrap")
DECOY_TABLES = ("staff", "suppliers", "stock", "page_views")


@dataclass(frozen=True)
class Amounts:
    """Which amounts the files have."""

    total: bool  # The order's paid total. If present, it is the sales.
    subtotal: bool
    lines: bool  # False if the files describe only whole orders.
    price: bool
    gross: bool  # A line's amount before its discount.
    net: bool  # A line's amount after its discount.
    discount: Discount
    discount_on_lines: bool
    shipping: bool
    tax: bool
    unit: Unit

    @property
    def cents(self) -> bool:
        return self.unit in ("cents_named", "cents_unnamed")


@dataclass(frozen=True)
class Layout:
    """Everything about a shop's files that does not depend on their language."""

    shape: Shape
    amounts: Amounts
    first_line_only: bool  # Further lines leave the order's total and status empty.
    returns: Returns
    return_number: ReturnNumber
    marks_refunded: bool  # A fully refunded order has a refunded status.
    cancellation: Cancellation
    status: Literal["none", "text", "code"]
    flag: Flag | None
    identifier: Identifier
    guests: Guests
    numbering: Numbering
    members: bool
    products: bool
    decoy_columns: tuple[str, ...]
    decoy_tables: tuple[str, ...]

    def features(self) -> list[str]:
        """The labels by which the report groups failures."""
        amounts = self.amounts
        has_net = amounts.total or amounts.net
        labels = {
            f"shape:{self.shape}": True,
            "total": amounts.total,
            "first_line_only": self.first_line_only,
            "price_times_quantity": not (has_net or amounts.gross),
            f"discount:{amounts.discount}": amounts.discount != "none",
            "discount_without_net": amounts.discount != "none" and not has_net,
            "shipping": amounts.shipping,
            "tax": amounts.tax,
            f"unit:{amounts.unit}": amounts.unit != "decimal",
            f"returns:{self.returns}": self.returns != "none",
            f"return_number:{self.return_number}": self.returns == "negative_rows",
            "marks_refunded": self.marks_refunded,
            f"cancellation:{self.cancellation}": self.cancellation != "none",
            f"identifier:{self.identifier}": True,
            f"guests:{self.guests}": self.guests != "none",
            "restarting_numbers": self.numbering == "restarting",
            "members": self.members,
            "products": self.products,
        }
        decoys = [f"decoy:{name}" for name in self.decoy_columns + self.decoy_tables]
        return [label for label, present in labels.items() if present] + decoys


def weighted(rng: Random, weights: dict[T, int]) -> T:
    return rng.choices(list(weights), list(weights.values()))[0]


def chance(rng: Random, percent: int) -> bool:
    return rng.random() * 100 < percent


def draw_amounts(rng: Random, shape: Shape) -> Amounts:
    total = chance(rng, {"orders": 80, "lines": 0, "repeated_total": 100, "related": 70}[shape])
    lines = shape != "orders" or not total
    discount = weighted(rng, DISCOUNTS)
    on_lines = discount != "none" and lines and (not total or chance(rng, 40))
    gross = lines and chance(rng, 35 if on_lines or shape == "orders" else 60)
    net = on_lines and chance(rng, 60)
    # Without a paid total, accountants disagree on whether shipping and tax are sales.
    shipping = total and chance(rng, 25)
    tax = total and chance(rng, 15)
    return Amounts(
        total=total,
        subtotal=total and (shipping or tax or discount != "none") and chance(rng, 60),
        lines=lines,
        price=lines and (not (gross or net) or chance(rng, 80)),
        gross=gross,
        net=net,
        discount=discount,
        discount_on_lines=on_lines,
        shipping=shipping,
        tax=tax,
        unit=weighted(rng, UNITS),
    )


def draw_layout(rng: Random) -> Layout:
    shape = weighted(rng, SHAPES)
    amounts = draw_amounts(rng, shape)
    returns = weighted(rng, RETURNS)
    cancellation = weighted(rng, CANCELLATIONS)
    identifier = weighted(rng, IDENTIFIERS)

    status: Literal["none", "text", "code"] = "none"
    if cancellation == "code":
        status = "code"
    elif cancellation == "text" or returns == "status":
        status = "text"
    elif cancellation == "none" and chance(rng, 15):
        status = "text"  # Every status counts.

    # Another file cannot name an order by a number that restarts.
    restarts = shape != "related" and returns != "file" and chance(rng, 12)
    return_numbers: list[ReturnNumber] = ["own"]
    if returns == "negative_rows" and not restarts:
        return_numbers.append("names_original")
        if shape in ("orders", "lines"):
            return_numbers.append("same")

    guests: Guests = "none"
    if chance(rng, 25):
        guests = "placeholder" if identifier == "customer_number" and chance(rng, 40) else "empty"

    columns = [name for name in DECOY_COLUMNS if amounts.lines or name != "list_price"]
    return Layout(
        shape=shape,
        amounts=amounts,
        first_line_only=shape == "repeated_total" and chance(rng, 35),
        returns=returns,
        return_number=rng.choice(return_numbers),
        marks_refunded=returns in ("column", "file") and status != "none" and chance(rng, 60),
        cancellation=cancellation,
        status=status,
        flag=weighted(rng, FLAGS) if cancellation == "flag" else None,
        identifier=identifier,
        guests=guests,
        numbering="restarting" if restarts else weighted(rng, NUMBERINGS),
        members=chance(rng, 65 if shape == "related" else 30),
        products=amounts.lines and chance(rng, 60 if shape == "related" else 20),
        decoy_columns=tuple(name for name in columns if chance(rng, 14)),
        decoy_tables=tuple(name for name in DECOY_TABLES if chance(rng, 8)),
    )
