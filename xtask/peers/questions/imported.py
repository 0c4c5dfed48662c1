"""The shop in Tagma, with the definitions that `tagma import --yes` proposes and five more tags."""

import time
from pathlib import Path
from typing import Any

from orders_console import ShopServer
from orders_data import ZONE_OFFSET_SECONDS
from server import METHODS
from timing import Result

from .exports import NIGHTS, Exports
from .question import LABELS, Type
from .warehouses import MODULUS

METHODS.update(Distribution="tagma.insight.v1.InsightService")

STORED_TAGS = {
    "city": "source: members.city",
    "points": "source: members.points",
    "spent": "aggregate: {table: purchase, function: sum, column: net_amount}",
    "order_count": "aggregate: {table: purchase, function: count}",
    "last_order": "last: {table: purchase, value: date}",
}
# A tag's value as the integer that the peers store.
AS_INTEGER = {
    Type.INT: "{}",
    Type.DECIMAL: "CAST({} * 100 AS BIGINT)",
    Type.DAY: "days_between(DATE '1970-01-01', {})",
    Type.TIME: f"(unix_timestamp({{}}) + {ZONE_OFFSET_SECONDS})",
}


class ImportedServer(ShopServer):
    def __init__(self, name: str, program: Path, exports: Exports, memory: str | None) -> None:
        super().__init__(name, program, exports, memory)
        self._exports = exports
        self.night = NIGHTS

    def _load(self, tags: dict[str, str]) -> dict[str, Any]:
        record: dict[str, Any] = {"build": self._program.stat().st_mtime}
        with self.running(self.cleanup_flags("30s", "1m")):
            for night in range(NIGHTS + 1):
                started = time.perf_counter()
                self.load_export(night)
                record[f"night {night}"] = time.perf_counter() - started
                # A day passes between two exports.
                self.wait_until_flushed()
            self.define(tags)
            names = [tag.name for tag in self.client.call("List").tags]
            self.client.run_tags(names, as_of_unix_us=self.as_of_unix_us)
        return record

    def load_export(self, night: int) -> None:
        self._command("import", str(self._exports.directory(night)), "--yes")

    def store(self, tag: str) -> Result:
        """Runs a tag, and counts its members."""
        return self.run_and_count([tag], f"{tag} IS NOT NULL")

    def checksums(self, tag: str, kind: Type) -> Result:
        """The number of values and a sum of them, weighted so that their members matter."""
        value = f"unnest({tag})" if kind is Type.SET else tag
        source = (
            f"(SELECT {value} AS value, points + 1 AS weight FROM people WHERE {tag} IS NOT NULL)"
        )
        if kind in AS_INTEGER:
            total = f"sum({AS_INTEGER[kind].format('value')} % {MODULUS} * weight)"
            rows = self.sql(f"SELECT count(*), coalesce({total}, 0) AS total FROM {source} AS t")
            return lambda: rows
        rows = self.sql(f"SELECT value, count(*), sum(weight) FROM {source} AS t GROUP BY value")
        return lambda: [[LABELS.index(v) if v in LABELS else v, *sums] for v, *sums in rows]

    def delete_tag(self, tag: str) -> None:
        self._command("tag", "delete", tag)
