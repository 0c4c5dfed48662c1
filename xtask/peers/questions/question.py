"""A question, and the types by which Tagma's values are compared with the peers' integers."""

import datetime
import enum
from collections.abc import Callable
from dataclasses import dataclass

from orders_console import ShopServer, day_number, scaled
from orders_data import DAY, EPOCH, ZONE_OFFSET_SECONDS
from orders_sql import RFM_CLASSES
from timing import Result, Rows

from .text import variants

# The categories that tags compute. The peers store their positions.
LABELS = ["low", "medium", "high", "young", "adult", "mature", *RFM_CLASSES]


class Type(enum.Enum):
    """The value is the kind of a tag of this type, where one exists."""

    INT = "int"
    # An amount or a percentage. The peers have hundredths.
    DECIMAL = "decimal(18,2)"
    BOOL = "bool"
    TEXT = "category"
    SET = "set"
    # The peers have days and seconds since 1970, on the shop's wall clock.
    DAY = "date"
    TIME = "timestamp"
    # The peers have 202603, and the digits of the code.
    MONTH = "month"
    SKU = "sku"

    def convert(self, cell: str) -> object:
        """One of Tagma's values, as the peers have it."""
        if not cell:
            return ""
        if self is Type.DECIMAL:
            return scaled(cell)
        if self is Type.SKU:
            return int(cell[1:])
        if self is Type.DAY:
            return local_day(cell)
        if self is Type.MONTH:
            date = EPOCH + datetime.timedelta(local_day(cell if len(cell) > 7 else f"{cell}-01"))
            return date.year * 100 + date.month
        return cell


def labelled(cases: dict[str, str], otherwise: str) -> str:
    """The label of the first condition that holds."""

    def label(name: str) -> str:
        return variants(f"'{name}'", str(LABELS.index(name)))

    whens = " ".join(f"WHEN {condition} THEN {label(name)}" for name, condition in cases.items())
    return f"CASE {whens} ELSE {label(otherwise)} END"


def local_day(date_or_time: str) -> int:
    if len(date_or_time) == len("2026-01-01"):
        return day_number(date_or_time)
    seconds = int(datetime.datetime.fromisoformat(date_or_time).timestamp())
    return (seconds + ZONE_OFFSET_SECONDS) // DAY


@dataclass(frozen=True)
class Value:
    """An expression: a column, a key of groups, or an aggregate."""

    text: str
    type: Type
    # The condition for the rows that have a value, if some have none.
    present: str = ""


@dataclass(frozen=True)
class Read:
    """A question that one request answers."""

    # An expression, a query, or the fields of a request as JSON.
    tagma: str
    peers: str
    # Sends one spelling of `tagma`.
    send: Callable[[ShopServer, str], Result]
    # Sums the totals that a client would add to a peer's rows. It is not timed.
    finish: Callable[[Rows], Rows] = lambda rows: rows


@dataclass(frozen=True)
class Tag:
    """A question whose result is stored for each member."""

    # The keys of the tag's document, besides its name.
    tagma: str
    # A query with the columns `member` and `value`, and a row for each member who has a value.
    peers: str
    type: Type
    # A query whose result `peers` reads more than once, as the table `scratch`.
    scratch: str = ""


Question = Read | Tag
