"""The measurements of `cargo xtask bench shop`, with the argument and output of `compare.py`."""

import functools
from collections.abc import Callable

import compare
import environment


def main() -> None:
    # These need the packages of the environment.
    import orders_measure
    import orders_related
    from orders_data import SHOPS
    from session import Session, heading, open_session

    # The names are values of `--only`, as in `SHOP_PARTS` of `xtask/src/bench/peers.rs`.
    parts: dict[str, Callable[[Session], None]] = {
        **{kind.name: functools.partial(orders_measure.measure, kind) for kind in SHOPS},
        "related": orders_related.measure_times,
        "related-memory": orders_related.measure_memory,
    }
    with open_session() as session:
        for name in [name for name in parts if name in session.only] or parts:
            heading(f"{name}: {session.people:,} members and {session.events:,} order lines")
            with session.part(name):
                parts[name](session)


if __name__ == "__main__":
    environment.enter(compare.PACKAGES)
    main()
