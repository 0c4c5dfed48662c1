//! Rejects SQL that adds up the amounts of an event with several currencies.

use tagma_core::{
    ErrorKind,
    business_event::{columns::AMOUNTS, resolve_metric},
    event_notice::{EventWarning, check_currencies},
    schema::Name,
    segment::Warning,
    sql_summary::SqlSummary,
};

use super::point::ReadPoint;
use crate::error::{Error, Result};

/// Checks a query against the `warnings` about its events, and removes those about the currencies
/// of the events that it reads itself. `reads_tags`: tags may have added them up too.
///
/// # Errors
/// Invalid, with the property to group by.
pub(super) fn check_sums(
    point: &ReadPoint,
    sql: &str,
    summary: &SqlSummary,
    reads_tags: bool,
    warnings: &mut Vec<Warning>,
) -> Result<()> {
    let is_read = |event: &Name| {
        let tables = summary.tables.iter();
        let mut views =
            tables.filter_map(|name| point.catalog.event_view_at(name.as_str(), point.index));
        views.any(|(one, _)| one.name == *event)
    };
    let adds_up = |event: &Name, property: Option<&Name>| {
        let scope = point.catalog.event_scope(point.index);
        let metrics = summary.metrics.iter();
        let metrics = metrics.filter_map(|one| resolve_metric(one, &scope).ok());
        let mut measures = metrics.flat_map(|metric| metric.measures);
        let mut selected = summary.selected_columns.iter();
        let sums = calls_total(sql) && selected.any(|name| AMOUNTS.contains(&name.as_str()));
        is_read(event)
            && property.is_none_or(|property| !summary.columns.contains(property))
            && (sums || measures.any(|measure| measure.adds_up(event, property)))
    };
    check_currencies(warnings, &adds_up).map_err(|why| Error::new(ErrorKind::Invalid, why))?;
    warnings.retain(|warning| match warning {
        Warning::Event(EventWarning::MixedCurrencies(event, _)) => reads_tags || !is_read(event),
        _ => true,
    });
    Ok(())
}

/// Whether the text calls `sum` or `avg`.
fn calls_total(sql: &str) -> bool {
    let text = sql.to_lowercase();
    let mut before_parentheses = text.split('(').map(str::trim_end);
    before_parentheses.any(|part| part.ends_with("sum") || part.ends_with("avg"))
}
