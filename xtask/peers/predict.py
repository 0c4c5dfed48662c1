"""The measurements of `cargo xtask bench predict`, with the argument and output of `compare.py`."""

import compare
import environment

PACKAGES = [
    *compare.PACKAGES,
    "lightgbm==4.7.0",
    "narwhals==2.31.0",
    "numpy==2.4.6",
    "scipy==1.17.1",
]


def main() -> None:
    # These need the packages of the environment.
    import predict_measure
    from session import open_session

    with open_session() as session, session.part("predict"):
        predict_measure.measure(session)


if __name__ == "__main__":
    environment.enter(PACKAGES)
    main()
