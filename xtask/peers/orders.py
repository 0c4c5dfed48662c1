"""The measurements of `cargo xtask bench shop`, with the argument and output of `compare.py`."""

import compare
import environment


def main() -> None:
    # These need the packages of the environment.
    import orders_measure
    from session import open_session

    with open_session() as session:
        orders_measure.measure(session)


if __name__ == "__main__":
    environment.enter(compare.PACKAGES)
    main()
