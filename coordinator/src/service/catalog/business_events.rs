//! Changes and deletions of business events and metrics, and of the tables that they read.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, Message, ToMessage,
    business_event::{EventView, MetricDefinition, resolve_metric},
    catalog::{ApplyDocuments, Catalog, DefinitionKind, DefinitionRef, Origin},
    message,
    schema::Name,
    segment::Scope,
};
use tagma_insight::events::check_sum;
use tagma_mapping::events::keep_inferred_statuses;
use tagma_sql::{analyse::summarize, guard};

use super::definitions::{CatalogService, rejection};
use crate::{
    error::{Error, Result},
    service::{authz::View, staging::staged::StagedCatalog},
};

impl CatalogService {
    /// Adds `deleted` to the documents' removals, and checks that all business events and metrics
    /// will be valid. Returns warnings.
    #[tagma_macros::boxed]
    pub(super) async fn stage_events(
        &self,
        view: &View,
        documents: &mut ApplyDocuments,
        deleted: Option<DefinitionRef>,
    ) -> Result<Vec<Message>> {
        if let Some(deleted) = deleted {
            self.check_unused(view, &deleted).await?;
            documents.removed.push(deleted);
        }
        for event in &mut documents.business_events {
            let whole = view.whole();
            if let Some(stored) = whole.business_event_at(event.name.as_str(), whole.applied) {
                keep_inferred_statuses(event, stored);
                event.keep_matched_orders(stored);
            }
        }
        if documents.has_events_or_metrics() {
            self.check_saved_queries(view, documents).await?;
            // A definition that is added meanwhile could read what these documents remove.
            documents.planned = documents.planned.or(Some(view.whole().defined));
        } else if documents.tables.is_empty() {
            return Ok(Vec::new());
        }
        let zone = self.context.cluster()?.zone;
        let problems = event_problems(view.visible(), documents, &zone);
        if !problems.is_empty() {
            return Err(rejection(&problems));
        }
        if view.hides_anything() && !event_problems(view.whole(), documents, &zone).is_empty() {
            return Err(Error::new(
                ErrorKind::Invalid,
                super::table_changes::hidden(),
            ));
        }
        self.check_view_sizes(view, documents, &zone).await?;
        Ok(edited_file_warnings(view.visible(), documents))
    }

    /// Rejects a business event whose SQL views exceed the size limits of SQL, because every query
    /// of them would fail.
    async fn check_view_sizes(
        &self,
        view: &View,
        documents: &ApplyDocuments,
        zone: &str,
    ) -> Result<()> {
        for (name, sql) in largest_views(view.visible(), documents, zone) {
            // The SQL parser needs the large stack of the SQL threads.
            let check = async move { guard::check_text(&sql) };
            let checked = self.context.sql.run(check).await;
            let checked = checked.map_err(|broken| Error::wrap(ErrorKind::Internal, &broken))?;
            if let Err(guard::Error::TooLong { .. } | guard::Error::TooMany { .. }) = checked {
                let message = message!(
                    "event_too_large",
                    "business event `{name}` is too large: load its long lists of values as a \
                     reference table, and add that to `lookups`",
                    name
                );
                return Err(Error::new(ErrorKind::Invalid, message));
            }
        }
        Ok(())
    }

    /// Rejects the deletion of a business event that a saved SQL query reads.
    async fn check_saved_queries(&self, view: &View, documents: &ApplyDocuments) -> Result<()> {
        let mut events = Vec::from_iter(&documents.removed);
        events.retain(|one| one.kind == DefinitionKind::BusinessEvent);
        if events.is_empty() {
            return Ok(());
        }
        let rest = view.whole().without(&documents.removed);
        for (name, old) in &rest.views {
            let saved = documents
                .views
                .iter()
                .find(|new| new.name == *name)
                .unwrap_or(old);
            let Some(sql) = saved.sql().map(str::to_owned) else {
                continue;
            };
            // The SQL parser needs the large stack of the SQL threads.
            let read = self
                .context
                .sql
                .run(async move { summarize(&sql).tables })
                .await;
            let read = read.map_err(|broken| Error::wrap(ErrorKind::Internal, &broken))?;
            let used = events.iter().find(|event| {
                let mut ends = read
                    .iter()
                    .map(|one| one.as_str().strip_prefix(event.name.as_str()));
                ends.any(|end| matches!(end, Some("" | "_occurrences")))
            });
            if let Some(event) = used {
                let message = if view.visible().views.contains_key(name) {
                    in_use(event, &format!("view {name}"))
                } else {
                    super::table_changes::hidden()
                };
                return Err(Error::new(ErrorKind::Conflict, message));
            }
        }
        Ok(())
    }

    /// Rejects the deletion of a definition that is unknown, or that has readers in the lineage
    /// graph. Saved views, deliveries and row scopes are checked later, as for any change.
    async fn check_unused(&self, view: &View, deleted: &DefinitionRef) -> Result<()> {
        let kind = deleted.kind.document();
        let name = &deleted.name;
        if view.visible().last_change(deleted).is_none() {
            return Err(Error::new(
                ErrorKind::NotFound,
                Message::unknown(kind, name),
            ));
        }
        if deleted.kind == DefinitionKind::BusinessEvent {
            view.require_whole_event(name)?;
        }
        let lineage = self.context.lineage_of(view.whole()).await;
        let readers = lineage.readers(deleted);
        let readers =
            Vec::from_iter(readers.map(|one| format!("{} {}", one.kind.document(), one.name)));
        if readers.is_empty() {
            return Ok(());
        }
        let message = in_use(deleted, &readers.join(", "));
        Err(view.redacted(Error::new(ErrorKind::Conflict, message)))
    }
}

fn in_use(deleted: &DefinitionRef, readers: &str) -> Message {
    message!(
        "in_use",
        "{kind} `{name}` is used by {readers}: delete or change them first",
        kind = deleted.kind.document(),
        name = &deleted.name,
        readers
    )
}

/// The problems that business events, metrics and saved views of metrics would have once the
/// documents are applied.
fn event_problems(catalog: &Catalog, documents: &ApplyDocuments, zone: &str) -> Vec<Message> {
    let rest = catalog.without(&documents.removed);
    let after = StagedCatalog::new(&rest, documents, zone);
    let submitted = BTreeSet::from_iter(documents.definitions());
    let report = |kind: DefinitionKind, name: &Name, problem: Message| {
        if submitted.contains(&DefinitionRef::new(kind, name)) {
            return problem.about(kind.document(), name);
        }
        message!(
            "breaks_definition",
            "these documents would break {dependent}: {problem}",
            dependent = format!("{} `{name}`", kind.document()),
            problem
        )
    };
    let mut problems = Vec::new();
    let names = after.business_event_names();
    for event in names.iter().filter_map(|name| after.business_event(name)) {
        if let Err(error) = event.check(&after) {
            problems.push(report(
                DefinitionKind::BusinessEvent,
                &event.name,
                error.message,
            ));
        }
    }
    if !problems.is_empty() {
        // Every metric of an invalid event would repeat its problem.
        return problems;
    }
    let names = after.metric_names();
    for metric in names.iter().filter_map(|name| after.metric(name)) {
        if let Err(error) = metric.check(&after) {
            problems.push(report(DefinitionKind::Metric, &metric.name, error.message));
        } else if let MetricDefinition::Measure(measure) = &metric.definition
            && let Err(problem) = check_sum(measure, &after)
        {
            problems.push(report(DefinitionKind::Metric, &metric.name, problem));
        }
    }
    for (name, saved) in &rest.views {
        let mut metrics = saved.metrics().iter();
        if !submitted.contains(&DefinitionRef::new(DefinitionKind::View, name))
            && let Some(error) = metrics.find_map(|one| resolve_metric(one, &after).err())
        {
            problems.push(report(DefinitionKind::View, name, error.to_message()));
        }
    }
    problems
}

/// For each business event of the documents, the SQL of its largest view: that of its occurrences,
/// which repeats its conditions most often.
fn largest_views(catalog: &Catalog, documents: &ApplyDocuments, zone: &str) -> Vec<(Name, String)> {
    let rest = catalog.without(&documents.removed);
    let after = StagedCatalog::new(&rest, documents, zone);
    let views = documents.business_events.iter().filter_map(|event| {
        let sql = event.view_sql(EventView::Occurrences, &after).ok()?;
        Some((event.name.clone(), sql))
    });
    views.collect()
}

fn edited_file_warnings(catalog: &Catalog, documents: &ApplyDocuments) -> Vec<Message> {
    let mut warnings = Vec::new();
    for (edited, _) in &documents.revisions {
        if edited.kind == DefinitionKind::BusinessEvent
            && catalog.origin(edited) == Some(Origin::Repository)
        {
            warnings.push(message!(
                "event_edited_outside_file",
                "business event `{name}` was applied from a file: make the same change there, or \
                 the next `tagma apply` reverts it",
                name = edited.name
            ));
        }
    }
    warnings
}
