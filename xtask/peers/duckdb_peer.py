"""Runs SQL in an in-memory DuckDB, with the protocol that `clickhouse.py` describes."""

import json
import sys

import environment

PACKAGE = "duckdb==2.0.1"


def serve() -> None:
    import duckdb

    connection = duckdb.connect()
    connection.execute("SET enable_progress_bar = false; SET TimeZone = 'UTC'")
    print(json.dumps({"version": duckdb.__version__}), flush=True)
    for line in sys.stdin:
        try:
            rows = connection.execute(json.loads(line)["sql"]).fetchall()
        except duckdb.Error as error:
            answer = {"error": str(error)}
        else:
            lines = ("\t".join("" if cell is None else str(cell) for cell in row) for row in rows)
            answer = {"text": "".join(f"{line}\n" for line in lines)}
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    environment.enter([PACKAGE])
    serve()
