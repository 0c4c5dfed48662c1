"""A destination for dlt pipelines (docs/guides/dlt.md). It requires the extra `tagma[dlt]`."""

from tagma.dlt.destination import RejectedRowsError, TagmaDestination

__all__ = ["RejectedRowsError", "TagmaDestination"]
