"""Evaluates arithmetic over a row, so that two spellings of an amount can be compared."""

import ast
import operator
import re
from collections.abc import Callable
from fractions import Fraction

OPERATORS: dict[type[ast.operator], Callable[[Fraction, Fraction], Fraction]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
}


def compute(node: ast.expr, row: dict[str, str]) -> Fraction:
    match node:
        case ast.Constant(value=int() | float() as number):
            return Fraction(str(number))
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return Fraction(row[name] or 0)
        case ast.UnaryOp(op=ast.USub(), operand=operand):
            return -compute(operand, row)
        case ast.BinOp(left=left, op=op, right=right):
            return OPERATORS[type(op)](compute(left, row), compute(right, row))
        case ast.Call(func=ast.Name(id="abs"), args=[argument]):
            return abs(compute(argument, row))
        case ast.Call(func=ast.Name(id="coalesce"), args=[*arguments, last]):
            for argument in arguments:
                if not (isinstance(argument, ast.Name) and row[argument.id] == ""):
                    return compute(argument, row)
            return compute(last, row)
    raise ValueError(f"unsupported expression: {ast.unparse(node)}")


def evaluate(expression: str, rows: list[dict[str, str]]) -> list[Fraction] | None:
    """The value for each row, or None if this is not arithmetic over the rows' numbers.

    An empty cell is 0. Quotes around a column and a table's name before it are ignored.
    """
    try:
        tree = ast.parse(re.sub(r'["`]', "", expression).strip().lower(), mode="eval")
        return [compute(tree.body, row) for row in rows]
    except (KeyError, SyntaxError, ValueError, ZeroDivisionError):
        return None
