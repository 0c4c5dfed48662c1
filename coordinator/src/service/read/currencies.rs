//! Keeps currencies apart: while the counted lines of a business event have several, a query can
//! read its amounts only together with their currency.
//!
//! Audiences, SQL, tags, analyses and reports all describe their reads as [`AmountRead`]s, and
//! [`mixed_amounts`] decides for all of them.

use tagma_core::{
    ErrorKind, Message,
    business_event::{AmountRead, BusinessEvent, EventSource, column, resolve_metric},
    message,
    schema::{Name, TagDefinition},
    sql_summary::SqlSummary,
};
use tagma_mapping::events::currency_column;
use tagma_sql::analyse::summarize;

use super::{line_searches::mixes_currencies, point::ReadPoint};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// If one of `reads` would mix currencies, a message with the reason and the remedy. It needs no
/// concurrency permit.
///
/// # Errors
/// Those of the workers.
#[tagma_macros::boxed]
pub(in crate::service) async fn mixed_amounts(
    context: &Context,
    point: &ReadPoint,
    reads: &[AmountRead],
) -> Result<Option<Message>> {
    let catalog = &point.catalog;
    for read in reads {
        let Some(event) = catalog.business_event_at(read.event.as_str(), point.index) else {
            continue;
        };
        let is_kept_apart =
            currency_property(point, event).is_some_and(|it| read.keys.contains(it));
        if !is_kept_apart && mixes_currencies(context, point, event).await? {
            return Ok(Some(explain_mixed(point, event)));
        }
    }
    Ok(None)
}

/// Rejects `reads` if one of them would mix currencies.
///
/// # Errors
/// Invalid with the message of [`mixed_amounts`]; any error of that function.
pub(in crate::service) async fn check_amounts(
    context: &Context,
    point: &ReadPoint,
    reads: &[AmountRead],
) -> Result<()> {
    let mixed = mixed_amounts(context, point, reads).await?;
    mixed.map_or(Ok(()), |why| Err(Error::new(ErrorKind::Invalid, why)))
}

/// The message that a business event has several currencies, and how to get a total.
pub(in crate::service) fn explain_mixed(point: &ReadPoint, event: &BusinessEvent) -> Message {
    match currency_property(point, event) {
        Some(property) => message!(
            "sum_across_currencies",
            "event `{event}` has amounts in different currencies, which cannot be added up: \
             select one `{property}` or group by it, or convert the event's `amount`",
            event = event.name,
            property
        ),
        None => message!(
            "sum_without_currency",
            "event `{event}` has amounts in different currencies, which cannot be added up: add \
             the currency to its `properties` and filter or group by that, or convert its `amount`",
            event = event.name
        ),
    }
}

/// The amounts that a query reads through the views of business events, and through its metrics.
pub(super) fn amounts_in_sql(point: &ReadPoint, summary: &SqlSummary) -> Vec<AmountRead> {
    let mut reads = Vec::new();
    for table in &summary.tables {
        let view = point.catalog.event_view_at(table.as_str(), point.index);
        reads.extend(view.and_then(|(event, _)| AmountRead::of_sql(&event.name, summary)));
    }
    let scope = point.catalog.event_scope(point.index);
    let metrics = summary.metrics.iter();
    let metrics = metrics.filter_map(|name| resolve_metric(name, &scope).ok());
    let measures = metrics.flat_map(|metric| metric.measures);
    for mut read in measures.filter_map(|measure| measure.amount_read(None)) {
        read.keys.extend(summary.key_columns.iter().cloned());
        reads.push(read);
    }
    reads
}

/// The amounts that a tag's SQL or form reads from business events; empty if none has a currency.
pub(in crate::service) fn amounts_in_tag(
    point: &ReadPoint,
    tag: &TagDefinition,
) -> Vec<AmountRead> {
    let events = tag.events.iter();
    let events = events.filter_map(|it| point.catalog.business_event_at(it.as_str(), point.index));
    let mut sources = events.flat_map(|event| &event.sources);
    if sources.all(|source| stored_currency(point, source).is_none()) {
        return Vec::new();
    }
    amounts_in_sql(point, &summarize(&tag.sql))
}

/// The column with the currency of a source's amounts.
pub(super) fn stored_currency<'p>(point: &'p ReadPoint, source: &EventSource) -> Option<&'p Name> {
    let table = point.catalog.table_at(source.table.as_str(), point.index)?;
    currency_column(table, source)
}

/// The event's first property whose value is a source's currency column.
fn currency_property<'e>(point: &ReadPoint, event: &'e BusinessEvent) -> Option<&'e Name> {
    event.sources.iter().find_map(|source| {
        let currency = column(stored_currency(point, source)?);
        let mut properties = source.properties.iter();
        properties.find_map(|(name, value)| (*value == currency).then_some(name))
    })
}
