"""The command-line options that select shops."""

from argparse import ArgumentParser, ArgumentTypeError

from shop import STYLES


def seeds(text: str) -> list[int]:
    selected: list[int] = []
    for part in text.split(","):
        first, is_range, end = part.partition("..")
        selected += range(int(first), int(end)) if is_range else [int(first)]
    if not selected:
        raise ArgumentTypeError("the range is empty: its end is excluded")
    return list(dict.fromkeys(selected))


def styles(text: str) -> list[str]:
    selected = list(dict.fromkeys(text.split(",")))
    if not set(selected) <= set(STYLES):
        raise ArgumentTypeError(f"the styles are {', '.join(STYLES)}")
    return selected


def shop_parser(description: str | None) -> ArgumentParser:
    parser = ArgumentParser(description=description)
    parser.add_argument(
        "--seeds",
        type=seeds,
        default="0..500",
        help="seeds and ranges without their end, such as 7,20..30 (default: %(default)s)",
    )
    parser.add_argument(
        "--styles",
        type=styles,
        default=",".join(STYLES),
        help="header styles (default: %(default)s)",
    )
    return parser
