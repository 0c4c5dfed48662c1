"""Serves random queries with DuckDB's results, one line of JSON per request.

`{"files": true}` returns the tables as CSV. `{"oneids": [...]}` creates them with the OneIDs of
the people in `members`, in order. `{"seed": n}` returns `sql` and `rows`, which is null if DuckDB
rejects the query or the result is large.
"""

import json
import sys
from random import Random

import environment
from duckdb_peer import PACKAGE
from sql_queries import TABLES, Generator

PEOPLE = 7
ROWS_MAX = 2_000

Row = tuple[int, int | None, int | None, str | None]


def rows_of(table: str) -> list[Row]:
    """Few distinct values, NULLs and duplicates. Each table lacks some people."""
    random = Random(table)
    people = random.sample(range(PEOPLE), 5)
    numbers = [None, 0, 1, 1, 2, 3]
    texts = [None, "x", "x", "y"]
    choose = random.choice
    rows = [(choose(people), choose(numbers), choose(numbers), choose(texts)) for _ in range(9)]
    return rows + rows[:2]


def files() -> dict[str, str]:
    found = {"members": "id,a,b,s\n" + "".join(f"p{n},{n},0,x\n" for n in range(PEOPLE))}
    for table in TABLES:
        lines = (",".join("" if c is None else str(c) for c in row) for row in rows_of(table))
        found[table] = "id,a,b,s\n" + "".join(f"p{line}\n" for line in lines)
    return found


def serve() -> None:
    import duckdb

    connection = duckdb.connect()
    connection.execute("SET enable_progress_bar = false; SET threads = 1")
    print(json.dumps({"version": duckdb.__version__}), flush=True)
    for line in sys.stdin:
        request = json.loads(line)
        response: dict[str, object] = {}
        if "files" in request:
            response.update(files())
        elif "oneids" in request:
            for table in TABLES:
                connection.execute(f"CREATE TABLE {table} (oneid INT8, a INT8, b INT8, s TEXT)")
                rows = [(request["oneids"][person], *rest) for person, *rest in rows_of(table)]
                connection.executemany(f"INSERT INTO {table} VALUES (?, ?, ?, ?)", rows)
        else:
            sql = Generator(request["seed"]).query(request["seed"] % 3)
            try:
                result = connection.execute(sql).fetchmany(ROWS_MAX)
                response = {"sql": sql, "rows": result if len(result) < ROWS_MAX else None}
            except duckdb.Error:
                response = {"sql": sql, "rows": None}
        print(json.dumps(response), flush=True)


if __name__ == "__main__":
    environment.enter([PACKAGE])
    serve()
