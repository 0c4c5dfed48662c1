//! Converts the description of a table to a `DescribeTable` response.

use tagma_proto::pb::catalog::v1::{self as pb, DescribeTableResponse, Table};

use crate::service::{RowSummary, TableDescription};

/// The response, with `table` as the converted definition.
pub(super) fn description_to_wire(
    description: &TableDescription,
    table: Table,
) -> DescribeTableResponse {
    let (contents, labels) = (&description.contents, &description.table.schema.labels);
    let events = contents.events.iter().map(|(name, rows)| {
        let display = labels.events.get(name).cloned().unwrap_or_default();
        pb::TableEvent {
            name: name.clone(),
            display: display.into_iter().collect(),
            summary: Some(summary(rows)),
        }
    });
    DescribeTableResponse {
        table: Some(table),
        summary: Some(summary(&contents.summary)),
        events: events.collect(),
        has_more_events: contents.has_more_events,
        log_index: description.index.0,
        as_of_unix_us: description.as_of.0,
    }
}

fn summary(summary: &RowSummary) -> pb::RowSummary {
    let filled = summary.filled_columns.iter().map(ToString::to_string);
    pb::RowSummary {
        rows: summary.rows,
        people: summary.people,
        first_unix_us: summary.first_us,
        last_unix_us: summary.last_us,
        filled_columns: filled.collect(),
    }
}
