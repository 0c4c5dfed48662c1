"""Asks a Tagma server in SQL through ADBC, with nothing of Tagma installed.

    pip install "adbc-driver-flightsql[dbapi]"
    python flight_sql.py 127.0.0.1:7700 "SELECT city, count(*) AS people FROM people GROUP BY city"

Lists the tables, asks, then asks the same of the same state of the data. Prints one JSON object.
"""

import argparse
import json

from adbc_driver_flightsql import DatabaseOptions, dbapi


def connect(address, state=None):
    """A connection; with the `state` of an earlier answer it sees the same data."""
    prefix = DatabaseOptions.RPC_CALL_HEADER_PREFIX.value
    headers = {prefix + name: value for name, value in (state or {}).items()}
    # Nothing is ever written, so there is nothing to commit.
    return dbapi.connect(f"grpc://{address}", db_kwargs=headers, autocommit=True)


def ask(connection, sql):
    """The answer as an Arrow table."""
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetch_arrow_table()


def state_of(answer):
    """Which state of the data an answer is about."""
    told = answer.schema.metadata
    return {name: told[name.encode()].decode() for name in ["tagma-at", "tagma-as-of"]}


def tables(connection):
    """Names of all tables."""
    catalogs = connection.adbc_get_objects(depth="tables").read_all().to_pylist()
    schemas = [schema for catalog in catalogs for schema in catalog["catalog_db_schemas"]]
    return [table["table_name"] for schema in schemas for table in schema["db_schema_tables"]]


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("address", help="host:port")
    parser.add_argument("sql", help="one SELECT")
    arguments = parser.parse_args()

    with connect(arguments.address) as connection:
        known = tables(connection)
        answer = ask(connection, arguments.sql)
    with connect(arguments.address, state_of(answer)) as connection:
        again = ask(connection, arguments.sql)
    print(json.dumps({"tables": known, "rows": answer.to_pylist(), "same": again.equals(answer)}))


if __name__ == "__main__":
    main()
