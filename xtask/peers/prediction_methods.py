"""What the tests of predictions can call: a temporary server, public data, and references.

The data sets are CDNOW (Fader and Hardie, in the package `lifetimes`), The Complete Journey
(84.51°), and the MineThatData e-mail experiment (Kevin Hillstrom).
"""

import csv
import os
import socket
import subprocess
import tempfile
from contextlib import ExitStack
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Any

import pandas as pd

import prediction_references as references
from journey_data import read_purchases


@cache
def purchases(name: str) -> pd.DataFrame:
    """The columns `customer`, `at` and `amount`, and any further ones of the data set."""
    if name == "journey":
        rows = read_purchases().rename(columns={"household": "customer", "bought_at": "at"})
        return rows[["customer", "at", "amount", "department", "brand"]].round({"amount": 2})
    columns = ["customer", "at", "items", "amount"]
    file = files("lifetimes") / "datasets" / f"CDNOW_{name}.txt"
    if name == "master":
        rows = pd.read_csv(file, sep=r"\s+", header=0, names=columns)
    else:
        rows = pd.read_csv(file, sep=r"\s+", names=["original", *columns])[columns]
    rows["at"] = pd.to_datetime(rows["at"].astype(str), format="%Y%m%d")
    return rows.assign(customer="c" + rows["customer"].astype(str))


class Peer(ExitStack):
    def __init__(self, program: str) -> None:
        super().__init__()
        self.program = program
        self.address = ""
        self.folder = Path()

    def tagma(self, *arguments: str, text: str = "") -> str:
        flags = [f"--endpoint=http://{self.address}", "--request-timeout=30m"]
        command = [self.program, *arguments, *flags]
        result = subprocess.run(command, input=text, text=True, capture_output=True)
        if result.returncode:
            raise RuntimeError(result.stdout + result.stderr)
        return result.stdout

    def start(self, shards: int, zone: str, tables: str) -> None:
        """Replaces the server with a new one that has these table documents."""
        self.close()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        loopback = ("127.0.0.1", 0)
        with socket.create_server(loopback) as first, socket.create_server(loopback) as second:
            self.address, metrics = (f"127.0.0.1:{one.getsockname()[1]}" for one in (first, second))
        flags = [f"--data={self.folder}/data", f"--listen={self.address}", f"--metrics={metrics}"]
        command = [self.program, "up", f"--shards={shards}", f"--timezone={zone}", "--http=off"]
        variables = os.environ | {"RUST_LOG": "error"}
        server = subprocess.Popen([*command, *flags], env=variables, stdout=subprocess.DEVNULL)
        self.enter_context(server)
        self.callback(server.terminate)
        (self.folder / "tables.yaml").write_text(tables)
        self.tagma("apply", "-f", f"{self.folder}/tables.yaml", "--output=json")

    def load(self, table: str, text: str) -> None:
        (self.folder / "rows.csv").write_text(text)
        self.tagma("load", f"{self.folder}/rows.csv", f"--table={table}", "--output=json")

    def load_purchases(self, name: str, cutoff: str, later_rows: str) -> None:
        """Loads a data set, whose rows from `cutoff` on are `kept`, `dropped` or `changed`."""
        rows = purchases(name)
        earlier, later = rows[rows["at"] < cutoff], rows[rows["at"] >= cutoff]
        changed = later.assign(customer=later["customer"].to_numpy()[::-1], amount=999)
        changed["at"] = pd.Timestamp(cutoff)
        later = {"kept": later, "dropped": later[:0], "changed": changed}[later_rows]
        self.load("purchases", pd.concat([later, earlier]).to_csv(index=False))

    def sql(self, query: str, as_of: str) -> list[list[str]]:
        text = self.tagma("sql", "-", "--output=csv", f"--as-of={as_of}", text=query)
        return list(csv.reader(text.splitlines()))[1:]

    def lightgbm(self, name: str, question: dict[str, Any], cutoffs: list[int]) -> list[float]:
        return references.lightgbm_result(purchases(name), question, cutoffs)

    def lifetimes(self, last_day: str, days: int) -> dict[str, list[float]]:
        return references.lifetime_forecasts(purchases("sample"), last_day, days)

    def hillstrom(self, file: str) -> list[list[float]]:
        """Per person: the group, the visit, and the features."""
        rows: list[list[float]] = references.hillstrom(file).to_numpy().tolist()
        return rows

    def qini(self, file: str, tested: list[int], scores: list[float]) -> list[float]:
        return references.qini_coefficients(references.hillstrom(file), tested, scores)
