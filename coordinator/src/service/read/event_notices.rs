//! The notices about business events in query results, from the findings of `event_checks`.

use std::collections::BTreeSet;

use tagma_core::{
    access::Label,
    business_event::BusinessEvent,
    event_notice::{
        EventNotice, EventWarning,
        OrderProblemKind::{SharedOrders, WaitingLines},
    },
    schema::Name,
    segment::Warning,
};

use super::{
    event_checks::{Findings, last_findings},
    freshness::tag_graph,
    point::ReadPoint,
    table_problems::{add_table_warnings, table_problems, tables_of_tags},
};
use crate::service::Context;

/// The notices of those `names` that are visible business events. It reads no rows.
#[tagma_macros::boxed]
pub(in crate::service) async fn event_notices(
    context: &Context,
    point: &ReadPoint,
    names: &BTreeSet<Name>,
) -> Vec<EventNotice> {
    let mut notices = Vec::new();
    for name in names {
        let visible = point.catalog.business_event_at(name.as_str(), point.index);
        let whole = point.whole.business_event_at(name.as_str(), point.index);
        if let Some((visible, whole)) = visible.zip(whole) {
            let mut findings = last_findings(context, point, whole).await;
            if hides_amounts(visible, whole) {
                findings.remove_amounts();
                // Problems with refunds are derived from amounts, so hide them too.
                let problems = &mut findings.order_problems;
                problems.retain(|problem| matches!(problem.kind, WaitingLines | SharedOrders));
            }
            notices.push(notice(point, visible, findings));
        }
    }
    notices
}

fn hides_amounts(visible: &BusinessEvent, whole: &BusinessEvent) -> bool {
    let mut parts = visible.parts().zip(whole.parts());
    visible.has_amount() != whole.has_amount()
        || parts.any(|(own, all)| own.amount != all.amount || own.total != all.total)
}

/// The part of `findings` that the caller may see. `event` is the caller's view of the definition.
fn notice(point: &ReadPoint, event: &BusinessEvent, mut findings: Findings) -> EventNotice {
    let name = &event.name;
    let has_row_scope = point.caller.row_scope().is_some();
    if has_row_scope {
        // A line that waits for its parent order belongs to no person, so it is in no row scope.
        let problems = &mut findings.order_problems;
        problems.retain(|problem| problem.kind != WaitingLines);
    }
    // The clearance decides which rows of the table of delivery outcomes are visible.
    let outcomes = point.whole.outcomes_table.as_ref();
    let hides_outcomes = point.caller.label_limit() != Label::HIGHEST
        && outcomes.is_some_and(|table| event.tables().contains(table));
    if (has_row_scope || hides_outcomes) && findings.has_problems() {
        findings = Findings::without_figures(EventWarning::Withheld(name.clone()));
    }
    let version = point
        .catalog
        .business_event_version(name.as_str(), point.index);
    EventNotice {
        event: name.clone(),
        version: version.unwrap_or_default(),
        confirmed: event.confirmed,
        unclassified: findings.unclassified,
        without_time: findings.without_time,
        order_problems: findings.order_problems,
        incomplete: findings.incomplete,
        table_problems: table_problems(point, &event.tables().into_iter().cloned().collect()),
    }
}

/// The warnings about the business `events`, and about the events and tables that `tags` read,
/// directly or not.
#[tagma_macros::boxed]
pub(in crate::service) async fn event_warnings(
    context: &Context,
    point: &ReadPoint,
    events: &BTreeSet<Name>,
    tags: &[Name],
) -> Vec<Warning> {
    let mut events = events.clone();
    if !tags.is_empty() && !point.catalog.business_events.is_empty() {
        let graph = tag_graph(context, &point.whole).await;
        for tag in tags {
            events.extend(graph.events_of(tag).cloned());
        }
    }
    let mut tables = tables_of_tags(context, point, tags).await;
    for event in &events {
        if let Some(definition) = point.catalog.business_event_at(event.as_str(), point.index) {
            tables.extend(definition.tables().into_iter().cloned());
        }
    }
    let mut warnings = Vec::new();
    for mut notice in event_notices(context, point, &events).await {
        // Table problems are added once below, because several events can read one table.
        notice.table_problems.clear();
        warnings.extend(notice.warnings());
    }
    add_table_warnings(point, &tables, &mut warnings);
    warnings
}
