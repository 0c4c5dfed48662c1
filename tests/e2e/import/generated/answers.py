"""Answers an import's questions as the shop's owner would.

To support a new question, add a function to TOPICS. It returns the values that are true of the
shop, the best first. The owner chooses the first one that the import has printed, and leaves the
question open if there is none.
"""

import re
from collections.abc import Callable
from fractions import Fraction

from expressions import evaluate
from table import Table

from questions import Question, find_questions, find_statuses
from shop import Shop

Topic = Callable[[Shop, Table, Question], list[str]]
NONE = ["", "none", "no"]
ROLES = {
    "orders": ["activity", "orders", "purchase", "sales"],
    "flat_lines": ["activity", "orders", "purchase", "sales"],
    "lines": ["lines"],
    "refunds": ["refunds", "refund", "activity", "lines"],
    "members": ["customers"],
    "products": ["reference"],
    "page_views": ["other", "activity", "skip", *NONE],
}


def column(*meanings: str) -> Topic:
    """The answer to a question for the column with one of these meanings, or for none."""
    return lambda shop, table, question: [name] if (name := table.name_of(*meanings)) else NONE


def equivalents(shop: Shop, table: Table, expression: str | None, options: list[str]) -> list[str]:
    """The options that equal the expression in every row; first those that convert its cents."""
    rows = table.rows()
    expected = evaluate(expression, rows) if expression else None
    if expected is None:
        return []
    scales = [Fraction(1, 100), Fraction(1)] if shop.knowledge.cents else [Fraction(1)]
    return [
        option
        for scale in scales
        for option in sorted(options, key=lambda option: option != expression)
        if evaluate(option, rows) == [value * scale for value in expected]
    ]


def role(shop: Shop, table: Table, question: Question) -> list[str]:
    return ROLES.get(table.role, ["skip", "reference", "other", *NONE])


def customer(shop: Shop, table: Table, question: Question) -> list[str]:
    if name := table.name_of(shop.layout.identifier):
        return [name]
    # An empty answer skips the file.
    needed = table.role == "refunds" or (table.role == "lines" and not shop.knowledge.total)
    return [] if needed else NONE


def adds_sales(shop: Shop, table: Table, question: Question) -> list[str]:
    return ["yes"] if table is shop.tables[0] else ["no"]


def cents(shop: Shop, table: Table, question: Question) -> list[str]:
    return ["yes", "cents"] if shop.knowledge.cents else ["no"]


def flag(shop: Shop, table: Table, question: Question) -> list[str]:
    if table is shop.tables[0] and question.topic == f"flag_{shop.knowledge.flag}":
        return ["yes" if shop.knowledge.flag_counts else "no"]
    return [""]


def line_amount(shop: Shop, table: Table, question: Question) -> list[str]:
    lines = next((one for one in shop.tables if one.name == shop.knowledge.lines_table), None)
    return equivalents(shop, lines, shop.knowledge.line_amount, question.options) if lines else NONE


def amount(shop: Shop, table: Table, question: Question) -> list[str]:
    if name := table.name_of("total", "refund_amount"):
        return equivalents(shop, table, name, question.options)
    if table.name == shop.knowledge.lines_table:
        return line_amount(shop, table, question)
    return line_amount(shop, table, question) + NONE if table is shop.tables[0] else NONE


def total(shop: Shop, table: Table, question: Question) -> list[str]:
    name = table.name_of("total")
    return equivalents(shop, table, name, question.options) if name else NONE


def lines(shop: Shop, table: Table, question: Question) -> list[str]:
    return [one.name for one in shop.tables if one.role == "lines"] or NONE


def order_key(shop: Shop, table: Table, question: Question) -> list[str]:
    """The options with the order number whose columns divide the rows into the true orders."""
    number = table.name_of("order", "receipt")
    if table is not shop.tables[0]:
        return [number] if number else NONE
    rows = table.rows()

    def groups(names: list[str]) -> int:
        return len({tuple(row[name] for name in names) for row in rows})

    key = shop.knowledge.order_key
    fitting = []
    for option in sorted(question.options, key=len):
        names = [name for name in re.findall(r"\w+", option) if name in rows[0]]
        # An order is the rows of one customer with the same key.
        for extra in ([], [shop.knowledge.customer]):
            if number in names and groups(names + extra) == groups(names + key) == groups(key):
                fitting.append((len(extra), option))
    return [option for _, option in sorted(fitting, key=lambda pair: pair[0])]


def refunds(shop: Shop, table: Table, question: Question) -> list[str]:
    known = shop.knowledge
    if known.negative_rows:
        negative = [option for option in question.options if re.search(r"<\s*0|negative", option)]
        original = table.name_of("original")
        # Without these, the question is for a column of refunds or of original orders.
        return [*([original] if original else []), *negative, "yes", ""]
    if table.name == known.refund_table:
        return [*equivalents(shop, table, known.refund, question.options), "yes"]
    if shop.layout.returns == "file":
        return [str(known.refund_table), "yes", ""]
    # The refunds of a child table's lines can be a question about its parent.
    child = next((one for one in shop.tables if one.name == known.refund_table), None)
    if child and child.role == "lines":
        return equivalents(shop, child, known.refund, question.options) + NONE
    return NONE


def discount(shop: Shop, table: Table, question: Question) -> list[str]:
    return column(f"{shop.layout.amounts.discount}_off")(shop, table, question)


# By the part of the key after the table's name. `flag_COLUMN` is `flag`.
TOPICS: dict[str, Topic] = {
    "add": adds_sales,
    "amount": amount,
    "cents": cents,
    "customer": customer,
    "discount": discount,
    "flag": flag,
    "line_amount": line_amount,
    "lines": lines,
    "of": lambda shop, table, question: [shop.tables[0].name],
    "order": order_key,
    "original": column("original"),
    "price": column("price"),
    "purchase": lambda shop, table, question: [shop.tables[0].name],
    "quantity": column("quantity"),
    "refund": refunds,
    "refunds": refunds,
    "returns": refunds,
    "role": role,
    "status": column("status"),
    "time": column("time", "refund_time", "viewed"),
    "total": total,
}


def find_topic(question: Question) -> Topic | None:
    """The function for the whole topic, or else for the last of its words that has one."""
    name = question.topic.replace(".", "_")
    names = ["flag"] if name.startswith("flag_") else [name, *reversed(name.split("_"))]
    return next((TOPICS[one] for one in names if one in TOPICS), None)


def find_table(shop: Shop, question: Question) -> Table:
    """The table that the key names, also in a shortened form, or else that of the orders."""
    named = [table for table in shop.tables if table.name.startswith(question.table)]
    exact = [table for table in named if table.name == question.table]
    return (exact or named or shop.tables)[0]


def choose(shop: Shop, question: Question) -> str | None:
    topic = find_topic(question)
    fitting = topic(shop, find_table(shop, question), question) if topic else []
    # A message can print the placeholder COLUMN instead of listing the columns.
    is_open = "COLUMN" in question.options
    return next((value for value in fitting if is_open or value in question.options), None)


def status_class(shop: Shop, status: str) -> str | None:
    known = shop.knowledge
    if known.status:
        return known.status_classes.get(status)
    # The import may treat the flag as a status, and may have loaded it as a boolean.
    if known.flag and status.lower() in (
        "1",
        "0",
        "true",
        "false",
        "y",
        "n",
        "yes",
        "no",
        "是",
        "否",
    ):
        is_set = status in (known.flag_true, "true")
        return "counted" if is_set == known.flag_counts else "cancelled"
    return None


def answer(shop: Shop, output: str) -> dict[str, str]:
    """One argument of `tagma import` for each question in the output that the owner can answer."""
    arguments: dict[str, str] = {}
    assumed: dict[str, str] = {}
    for question in find_questions(output):
        value = choose(shop, question)
        if value is not None:
            target = assumed if value == question.assumed else arguments
            target[question.key] = f"--answer={question.key}={value}"
    for status in find_statuses(output):
        if name := status_class(shop, status):
            arguments[f"status {status}"] = f"--{name}={status}"
    # Confirming an assumption helps only if nothing else has stopped the import.
    return arguments or assumed
