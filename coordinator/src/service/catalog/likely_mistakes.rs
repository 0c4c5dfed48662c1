//! Warnings about valid documents that probably give wrong numbers: a tag that selects an event
//! which its table does not have, and a sum that includes cancelled orders.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use tagma_core::{
    AsOf, Diagnostic, Message, ToMessage, Value,
    catalog::{ApplyDocuments, Catalog},
    schema::{Name, TagForm},
    segment::{Expr, Warning, bind, nearest},
    sql_text::quoted,
};
use tagma_sql::analyse::summarize;

use super::definitions::CatalogService;
use crate::{
    clock::now_micros,
    service::{
        authz::View,
        read::{
            internal_sql::select,
            point::ReadPoint,
            raw_sums::{sums_in_plan, sums_in_sql},
        },
        staging::staged::StagedCatalog,
    },
};

/// The time limit for reading the event names of one table.
const EVENTS_TIMEOUT: Duration = Duration::from_secs(5);

/// A table with more event names than this is not checked.
const EVENTS_MAX: usize = 10_000;

impl CatalogService {
    /// Warns about each event name that a new or changed tag form selects, but that no row of the
    /// form's table has.
    pub(super) async fn event_warnings(
        &self,
        view: &View,
        documents: &ApplyDocuments,
    ) -> Vec<Message> {
        let mut warnings = Vec::new();
        if !self.context.caller.sees_statistics() {
            return warnings;
        }
        let catalog = view.visible();
        let mut readers: BTreeMap<&Name, BTreeMap<&str, Vec<&str>>> = BTreeMap::new();
        for tag in &documents.tags {
            let known = catalog.tags.get(&tag.name);
            let known = known.and_then(|known| known.definitions.current());
            if let Some(TagForm::Rows(form)) = tag.form.as_deref()
                && known.is_none_or(|known| known.form != tag.form)
            {
                for event in &form.rows.events {
                    let events = readers.entry(&form.rows.table).or_default();
                    events.entry(event).or_default().push(tag.name.as_str());
                }
            }
        }
        for (table, events) in readers {
            let reading = tokio::time::timeout(EVENTS_TIMEOUT, self.event_names(view, table));
            let Ok(Some(names)) = reading.await else {
                continue;
            };
            for (event, tags) in events.iter().filter(|(event, _)| !names.contains(**event)) {
                let near = nearest(event, names.iter().map(String::as_str));
                let diagnostic = Diagnostic::new("unknown_event")
                    .with("table", table)
                    .with("event", event)
                    .with_optional("nearest", near.as_ref());
                let near = near.map(|near| format!("; did you mean `{near}`?"));
                let text = format!(
                    "no row of table `{table}` has the event `{event}`, so it selects nothing for \
                     `{}`{}",
                    tags.join("`, `"),
                    near.unwrap_or_default()
                );
                warnings.push(Message::new(text, diagnostic));
            }
        }
        warnings
    }

    /// The distinct event names of a table; `None` if it has none yet, or they cannot all be read.
    async fn event_names(&self, view: &View, table: &Name) -> Option<BTreeSet<String>> {
        let (context, index) = (&self.context, view.whole().applied);
        let schema = view.visible().table_at(table.as_str(), index)?;
        let (column, from) = (quoted(schema.event.as_ref()?), quoted(table));
        context.served_at(index, EVENTS_TIMEOUT).await.ok()?;
        let zone = context.cluster().ok()?.zone;
        let point = ReadPoint::at(context, view, (index, AsOf(now_micros())), &zone);
        let sql = format!("SELECT DISTINCT {column} FROM {from} LIMIT {EVENTS_MAX}");
        let rows = select(context, &point, &sql).await.ok()?;
        let is_complete = rows.len() < EVENTS_MAX;
        let names = rows.into_iter().flatten().filter_map(|value| match value {
            Value::Text(name) => Some(name),
            _ => None,
        });
        Some(BTreeSet::from_iter(names)).filter(|names| is_complete && !names.is_empty())
    }
}

/// Warns about each new or changed tag or segment that sums the table of a confirmed purchase event
/// directly, and so may include cancelled orders.
pub(super) fn sum_warnings(catalog: &Catalog, documents: &ApplyDocuments) -> Vec<Message> {
    let mut warnings = Vec::new();
    if catalog.business_events.is_empty() {
        return warnings;
    }
    let index = catalog.applied;
    let zone = catalog.zone_at(index);
    let staged = StagedCatalog::new(catalog, documents, zone);
    let in_expr = |expr: &Expr| {
        let bound = bind(expr, &staged, AsOf(now_micros()), zone);
        let found = bound.map(|(plan, _)| sums_in_plan(catalog, index, &plan.rows));
        found.unwrap_or_default()
    };
    let mut report = |kind: &str, name: &Name, found: BTreeSet<Warning>| {
        warnings.extend(found.iter().map(|one| one.to_message().about(kind, name)));
    };
    for tag in &documents.tags {
        if catalog.tag_at(tag.name.as_str(), index) == Some(tag) {
            continue;
        }
        let found = if tag.has_conditions() {
            tag.conditions().flat_map(in_expr).collect()
        } else {
            sums_in_sql(catalog, index, &tag.sql, &summarize(&tag.sql))
        };
        report("tag", &tag.name, found);
    }
    for segment in &documents.segments {
        if catalog.segment_at(segment.name.as_str(), index) != Some(segment) {
            report("segment", &segment.name, in_expr(&segment.expr));
        }
    }
    warnings
}
