//! `describe_tables`.

use serde_json::{Value, json};
use tagma_core::time::print_timestamp;
use tagma_proto::pb::catalog::v1::{
    Column, DescribeTableRequest, ListTablesRequest, RowSummary, Table, TableEvent,
};

use super::{
    business_events::{self, list_events},
    tags::{LIMIT, OFFSET},
};
use crate::{
    call::{Result, ToolCall, present},
    disclosure::shows,
    parameters::{Kind, ToolSpec, parameter},
};

pub(super) const DESCRIBE_TABLES: ToolSpec = ToolSpec {
    name: "describe_tables",
    description: "Lists the tables that subqueries, funnels and event analyses can read, with the \
        names of their columns. With `table`, it returns that table's column types, time range \
        and events. It also lists business events, such as a purchase, with their metrics. Prefer \
        them: they work wherever a table does, and exclude cancelled orders.",
    parameters: &[
        parameter("table", Kind::Text, "Name of one table or business event."),
        LIMIT,
        OFFSET,
    ],
    is_read_only: true,
    run: |call| Box::pin(describe_tables(call)),
};

async fn describe_tables(call: &ToolCall<'_>) -> Result<Value> {
    let table = call.arguments.text("table").to_owned();
    let listed = list_events(call).await?;
    if let Some(event) = listed
        .events
        .iter()
        .find(|one| one.name == table.to_lowercase())
    {
        return Ok(business_events::described(event, &listed.metrics, true));
    }
    if table.is_empty() {
        let tables = call.rpc(ListTablesRequest::default()).await?.tables;
        let tables = tables.iter().map(outline).collect();
        let mut result = json!({"tables": call.page("tables", tables)});
        if !listed.events.is_empty() {
            let outline = |event| business_events::described(event, &listed.metrics, false);
            result["business_events"] = listed.events.iter().map(outline).collect();
        }
        return Ok(result);
    }
    let response = call.rpc(DescribeTableRequest { table, at: None }).await?;
    let table = response.table.unwrap_or_default();
    let mut result = outline(&table);
    result["columns"] = table.columns.iter().map(described_column).collect();
    result["summary"] = summary(&response.summary.unwrap_or_default());
    let events = response.events.iter();
    let events = events.filter_map(|event| described_event(call, event));
    result["events"] = json!(call.page("events", events.collect()));
    if response.has_more_events {
        call.note_truncated("the rarest events are missing: use search_values".to_owned());
    }
    Ok(result)
}

fn outline(table: &Table) -> Value {
    let columns: Vec<&String> = table.columns.iter().map(|column| &column.name).collect();
    json!({
        "name": table.name,
        "kind": table.kind,
        "display": (!table.display.is_empty()).then_some(&table.display),
        "time_column": present(&table.time),
        "event_column": present(&table.event),
        "key": (!table.key.is_empty()).then_some(&table.key),
        "columns": columns,
    })
}

pub(super) fn described_column(column: &Column) -> Value {
    let display = if column.display.is_empty() {
        json!(present(&column.display_name))
    } else {
        json!(column.display)
    };
    json!({"name": column.name, "type": column.r#type, "display": display})
}

fn described_event(call: &ToolCall<'_>, event: &TableEvent) -> Option<Value> {
    let rows = event.summary.as_ref()?;
    let is_declared = !event.display.is_empty();
    (is_declared || shows(call, &event.name, Some(rows.people))).then(|| {
        let mut described = summary(rows);
        described["value"] = json!(event.name);
        described["labels"] = json!(is_declared.then_some(&event.display));
        described
    })
}

fn summary(rows: &RowSummary) -> Value {
    json!({
        "rows": rows.rows,
        "people": rows.people,
        "first": rows.first_unix_us.map(print_timestamp),
        "last": rows.last_unix_us.map(print_timestamp),
    })
}
