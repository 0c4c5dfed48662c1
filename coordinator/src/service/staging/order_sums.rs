//! Finds the tags that were applied below feature level 9 and sum `order_amount` over lines.

use tagma_core::{
    LogIndex, Message, business_event::columns::ORDER_AMOUNT, catalog::Catalog,
    schema::TagDefinition, sql_views::declare_views,
};
use tagma_sql::analyse::summarize;

/// Why a stored tag must not publish its values, if its SQL sums `order_amount` over lines.
pub(in crate::service) fn rejected_sum(
    catalog: &Catalog,
    index: LogIndex,
    tag: &TagDefinition,
) -> Option<Message> {
    if tag.events.is_empty() || !tag.sql.to_lowercase().contains(ORDER_AMOUNT) {
        return None;
    }
    let summary = Some(summarize(&tag.sql)).filter(|summary| summary.sums_order_amount)?;
    let events = Vec::from_iter(catalog.business_events_at(index).into_iter().cloned());
    declare_views(&tag.sql, &summary, &events, &catalog.event_scope(index)).err()
}
