"""Answers SQL by ClickHouse, which the Python package chdb brings along.

    python3 clickhouse.py [FOLDER]

One JSON document a line on both sides; the first line out tells the version:

    {"version": "26.11.1.1"}
    {"sql": "SELECT 1"}  ->  {"ms": 0.4, "text": "1\\n"}  or  {"error": "Code: 62. ..."}

Answers are tab-separated. Tables lie in FOLDER, without one in memory. The package is installed
once, into the user's cache: later starts need no network. Ends with code 3 where this machine
cannot make a Python environment.
"""

import json
import os
import sys
import time

import environment

PACKAGE = "chdb-core==26.11.1"


def serve(folder: str | None) -> None:
    # What the library prints by itself must not come between the answers.
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    from chdb.session import Session

    session = Session(folder) if folder else Session()

    def tell(answer: dict[str, object]) -> None:
        print(json.dumps(answer), file=answers, flush=True)

    tell({"version": session.query("SELECT version()", "TSV").data().strip()})
    for line in sys.stdin:
        started = time.perf_counter()
        try:
            text = session.query(json.loads(line)["sql"], "TSV").data()
        except Exception as error:
            tell({"error": str(error)})
        else:
            tell({"ms": (time.perf_counter() - started) * 1000, "text": text})
    session.close()


if __name__ == "__main__":
    environment.enter([PACKAGE])
    serve(sys.argv[1] if len(sys.argv) > 1 else None)
