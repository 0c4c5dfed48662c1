"""The measurements of `cargo xtask bench peers`; docs/reference/benchmarks.md describes the method.

The only argument is the plan, as JSON. Each figure is printed as one line of JSON, between lines
of plain text. DuckDB generates the data, so it is needed even without the peers.
"""

import clickhouse
import duckdb_peer
import environment

PACKAGES = [
    clickhouse.PACKAGE,
    duckdb_peer.PACKAGE,
    "grpcio==1.85.1",
    "grpcio-reflection==1.85.1",
    "numpy==2.4.6",
    "protobuf==7.36.2",
    "pyarrow==26.0.1",
    "typing_extensions==4.16.0",
]


def main() -> None:
    # These need the packages of the environment.
    import event_chart
    import large
    import loading
    import lookalike
    import metrics
    import shop
    import wide
    from session import open_session

    with open_session() as session:
        if session.no_peers:
            print("Without the peers, results are compared only between calls and binaries.")
        with session.part("11 tags"):
            shop.measure(session)
        with session.part("800 tags"):
            wide.measure(session)
        with session.part("lookalike"):
            lookalike.measure(session)
        with session.part("event-chart"):
            event_chart.measure(session)
        with session.part("metrics"):
            metrics.measure(session)
        with session.part("loading"):
            loading.measure(session)
        with session.part("large"):
            large.measure(session)


if __name__ == "__main__":
    environment.enter(PACKAGES)
    main()
