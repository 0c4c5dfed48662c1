//! Reads the stored values of a consent column, and detects new spellings in incoming rows.

use std::collections::BTreeSet;

use arrow::array::{Array, RecordBatch};
use tagma_core::{
    Message, message,
    schema::Name,
    sql_text::{count_in, quoted, string_literal},
};
use tagma_delivery::consent::ConsentColumn;

use crate::{
    error::Result,
    service::{
        Context,
        read::{
            internal_sql::{select, value},
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// The maximum number of values that [`frequent_values`] returns.
pub(in crate::service) const FREQUENT_VALUES_MAX: usize = 50;

/// The maximum number of values that a message names.
const NAMED_MAX: usize = 5;

/// The most frequent values of a column, trimmed and in lower case, with their numbers of rows.
/// NULL counts as the empty string.
///
/// # Errors
/// Those of the query.
pub(in crate::service) async fn frequent_values(
    context: &Context,
    point: &ReadPoint,
    table: &Name,
    column: &Name,
) -> Result<Vec<(String, u64)>> {
    let sql = format!(
        "SELECT coalesce(lower(trim(CAST({} AS VARCHAR))), ''), count(*) FROM {} \
         GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT {FREQUENT_VALUES_MAX}",
        quoted(column),
        quoted(table)
    );
    let rows = select(context, point, &sql).await?;
    Ok(Vec::from_iter(
        rows.iter().map(|row| (row[0].to_text(), count_in(row, 1))),
    ))
}

/// The latest [`frequent_values`] of all people, whoever the caller is.
///
/// # Errors
/// Those of the query.
#[tagma_macros::boxed]
pub(in crate::service) async fn stored_values(
    context: &Context,
    table: &Name,
    column: &Name,
) -> Result<Vec<String>> {
    let system = context.unrestricted();
    let read = ReadRequest::at_least(context.catalog().applied);
    let point = ReadPoint::resolve(&system, &read).await?;
    let counts = frequent_values(&system, &point, table, column).await?;
    Ok(counts.into_iter().map(|(value, _)| value).collect())
}

/// Those of `values` that may be a new spelling of yes: they have no known meaning, and are new in
/// a column that has agreements.
///
/// # Errors
/// Those of the query.
pub(in crate::service) async fn new_spellings(
    context: &Context,
    column: &ConsentColumn,
    mut values: BTreeSet<String>,
) -> Result<BTreeSet<String>> {
    values.retain(|value| column.is_unknown(value));
    if values.is_empty() {
        return Ok(values);
    }
    let stored = stored_values(context, &column.table, &column.column).await?;
    let has_agreements = stored.iter().any(|value| column.is_agreement(value));
    values.retain(|value| has_agreements && !stored.contains(value));
    Ok(values)
}

/// The reason to hold back `rows`, if a consent column has a new spelling in them, and no value
/// that means agreement.
///
/// # Errors
/// Those of the query.
#[tagma_macros::boxed]
pub(super) async fn respelled_consent(
    context: &Context,
    table: &Name,
    rows: &RecordBatch,
) -> Result<Option<Message>> {
    let bound = ConsentColumn::bound(&context.catalog())?;
    for column in bound.iter().filter(|column| column.table == *table) {
        let Some(cells) = rows.column_by_name(column.column.as_str()) else {
            continue;
        };
        let mut values = BTreeSet::new();
        for row in (0..cells.len()).filter(|row| cells.is_valid(*row)) {
            values.insert(value(cells, row)?.to_text().trim().to_lowercase());
        }
        if values.iter().any(|value| column.is_agreement(value)) {
            continue;
        }
        let unknown = new_spellings(context, column, values).await?;
        let named = unknown.iter().take(NAMED_MAX);
        let named = Vec::from_iter(named.map(|one| string_literal(one)));
        if !named.is_empty() {
            return Ok(Some(message!(
                "consent_respelled",
                "`{column}` has the new values {values} and none that agrees, so its people would \
                 all refuse marketing. If one agrees, run `{command} --agrees VALUE`; write a \
                 refusal as `refused`",
                column = column.scope(),
                command = bind_command(column),
                values = named.join(", ")
            )));
        }
    }
    Ok(None)
}

/// The `tagma consent bind` command that repeats a column's binding. It has all the flags, because
/// without them the column would apply to other messages.
fn bind_command(column: &ConsentColumn) -> String {
    let blank = if column.blank_agrees {
        "agrees"
    } else {
        "refuses"
    };
    let medium = column.medium.name();
    let mut words = vec![format!("{} --for {medium} --blank {blank}", column.scope())];
    words.extend((!column.topic.is_empty()).then(|| format!("--topic {:?}", column.topic)));
    words.extend(column.latest_row.then(|| "--latest-row".to_owned()));
    words.extend(column.agrees.iter().map(|one| format!("--agrees {one:?}")));
    format!("tagma consent bind {}", words.join(" "))
}
