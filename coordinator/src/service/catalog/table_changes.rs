//! Checks of table changes under which existing rows are read differently: a conversion to another
//! kind, a column that is widened to text, and a new column that changes what a name refers to.

use std::{sync::Arc, time::Duration};

use tagma_core::{
    AsOf, ErrorKind, Message, ToMessage,
    catalog::{ApplyDocuments, Catalog, DataObject, DefinitionRef},
    message,
    schema::{Name, TableKind, TableSchema, TagDefinition},
    segment::{Expr, RowFigure, bind, parse},
    sql_text::{count_in, quoted},
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_delivery::{campaign, list_specs, spec::Goal};
use tagma_slots::SavedSlot;
use tagma_sql::analyse::summarize_tag;

use super::{apply::Purpose, definitions::CatalogService};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        authz::View,
        connector::StoredConnector,
        read::{internal_sql::select_with_guests, point::ReadPoint},
        staging::{sql_dependencies::sql_reads, staged::StagedCatalog},
    },
};

/// How long to wait until the newest index is served.
const SERVED_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn hidden() -> Message {
    message!(
        "conflicts_with_hidden",
        "these documents would break something that you may not see: ask an admin to apply them"
    )
}

/// A table before and after the documents.
struct TableChange<'a> {
    old: &'a TableSchema,
    new: &'a TableSchema,
}

/// A definition, delivery, slot or row scope that the documents leave unchanged, and that may read
/// a changed table.
struct Dependent {
    /// How messages name it, such as "segment `vip`".
    name: String,
    is_visible: bool,
    expressions: Vec<Expr>,
    /// The table of a delivery's or campaign's goal.
    goal_table: Option<String>,
}

impl CatalogService {
    /// Checks the tables that `documents` convert or widen to text, and the readers of the business
    /// events and metrics that they change. Returns warnings.
    ///
    /// # Errors
    /// Invalid, naming everything that would break.
    pub(super) async fn check_table_changes(
        &self,
        view: &View,
        documents: &ApplyDocuments,
        purpose: Purpose,
    ) -> Result<Vec<Message>> {
        let catalog = view.whole();
        let changes = documents.tables.iter().filter_map(|new| {
            let old = catalog.table_at(new.name.as_str(), catalog.applied)?;
            let is_allowed = old.check_successor(new).is_ok();
            (is_allowed && old.is_reinterpreted_by(new)).then_some(TableChange { old, new })
        });
        let changes: Vec<TableChange<'_>> = changes.collect();
        let mut warnings = Vec::new();
        if changes.is_empty() && !documents.has_events_or_metrics() {
            return Ok(warnings);
        }
        for TableChange { old, new } in &changes {
            if old.is_converted_by(new) && old.kind != TableKind::Events {
                catalog.check_convertible(&old.name)?;
                check_no_connector(catalog, old)?;
            }
        }
        let rest = catalog.without(&documents.removed);
        let mut problems = outdated_live_tags(view, &rest, &changes);
        let mut dependents = definitions(view, &rest, documents);
        dependents.extend(self.deliveries(catalog).await?);
        let (zone, nothing) = (self.context.cluster()?.zone, ApplyDocuments::default());
        let before = StagedCatalog::new(catalog, &nothing, &zone);
        let after = StagedCatalog::new(&rest, documents, &zone);
        for dependent in &dependents {
            if let Some(problem) = dependent.problem((&before, &after), &changes, &zone) {
                problems.push(if dependent.is_visible {
                    message!(
                        "breaks_definition",
                        "these documents would break {dependent}: {problem}",
                        dependent = dependent.name,
                        problem
                    )
                } else {
                    hidden()
                });
            }
        }
        if !problems.is_empty() {
            problems.sort();
            problems.dedup();
            return Err(Error::new(
                ErrorKind::Invalid,
                Message::join(&problems, "\n"),
            ));
        }
        let visible = view.visible().without(&documents.removed);
        for change in &changes {
            warnings.extend(self.text_warnings(&visible, &after, change).await);
            if change.old.is_converted_by(change.new) {
                let counted = self.conversion_warnings(view, change, purpose).await;
                warnings.extend(counted);
            }
        }
        Ok(warnings)
    }

    /// Warns if a name in a tag's subquery would refer to a new column instead of the outer one.
    pub(super) async fn capture_warning(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
    ) -> Option<Message> {
        documents.tables.iter().find(|new| {
            let old = catalog.table_at(new.name.as_str(), catalog.applied);
            old.is_some_and(|old| old.columns.len() < new.columns.len())
        })?;
        let mut others = catalog.without(&documents.removed);
        for replaced in &documents.tags {
            others.tags.remove(&replaced.name);
        }
        let checked = self.check_no_capture(&others, documents).await;
        checked.err().map(|error| error.to_message())
    }

    /// The active deliveries and campaigns, and the slots.
    async fn deliveries(&self, catalog: &Catalog) -> Result<Vec<Dependent>> {
        let active = self.context.delivery_readers(catalog).await?;
        let dependent = |kind: &str, name: &str, inputs: DeliveryInputs, goal: Option<&Goal>| {
            let mut readers = active.iter();
            let reader = readers.find(|reader| reader.kind == kind && reader.name == name)?;
            let expressions = inputs.0.iter().filter_map(|text| parse(text).ok());
            Some(Dependent {
                name: format!("{kind} `{name}`"),
                is_visible: reader.is_visible,
                expressions: expressions.collect(),
                goal_table: goal.map(|goal| goal.table.to_lowercase()),
            })
        };
        let mut found = Vec::new();
        for stored in campaign::list(catalog.records.iter())? {
            let (spec, inputs) = (&stored.spec, DeliveryInputs::of_campaign(&stored.live_spec));
            found.extend(dependent(
                "campaign",
                &spec.name,
                inputs,
                spec.goal.as_ref(),
            ));
        }
        for (id, spec) in list_specs(catalog.records.iter())? {
            let inputs = DeliveryInputs::of_delivery(&spec);
            found.extend(dependent("delivery", &id, inputs, spec.goal.as_ref()));
        }
        for SavedSlot { document, .. } in SavedSlot::all(catalog)? {
            let name = document.name.as_str();
            let goal = document.goal.as_ref();
            found.extend(dependent("slot", name, document.inputs(), goal));
        }
        Ok(found)
    }

    /// Warns about the tags that read a column which becomes text. SQL converts between text and
    /// numbers implicitly, so it can stay valid and change meaning.
    async fn text_warnings(
        &self,
        catalog: &Catalog,
        after: &StagedCatalog<'_>,
        change: &TableChange<'_>,
    ) -> Vec<Message> {
        let (table, mut warnings) = (&change.old.name, Vec::new());
        let widened = Vec::from_iter(change.old.columns_widened_to_text(change.new));
        if widened.is_empty() {
            return warnings;
        }
        let tags = catalog.tags.values();
        let tags = Vec::from_iter(tags.filter_map(|tag| tag.definitions.current()));
        let reads = sql_reads(self.context.sql.sql(), after, &tags).await;
        for column in widened {
            let input = (table.clone(), column.clone());
            let readers = reads.iter().filter(|(_, of)| of.columns.contains(&input));
            let tags = Vec::from_iter(readers.map(|(tag, _)| format!("`{tag}`")));
            if !tags.is_empty() {
                warnings.push(message!(
                    "column_becomes_text",
                    "column `{column}` of table `{table}` becomes text, which compares and sorts \
                     differently: check the tags that read it ({tags})",
                    column,
                    table,
                    tags = tags.join(", ")
                ));
            }
        }
        warnings
    }

    /// Warns about the rows that lack the new key, and about the number of rows in effect after a
    /// table's conversion to another kind.
    async fn conversion_warnings(
        &self,
        view: &View,
        change: &TableChange<'_>,
        purpose: Purpose,
    ) -> Vec<Message> {
        let counted = self.count_conversion(view, change, purpose).await;
        counted.unwrap_or_else(|error| {
            vec![message!(
                "conversion_unchecked",
                "the rows of table `{table}` could not be checked for missing keys and duplicates: \
                 {error}",
                table = &change.new.name,
                error
            )]
        })
    }

    async fn count_conversion(
        &self,
        view: &View,
        TableChange { old, new }: &TableChange<'_>,
        purpose: Purpose,
    ) -> Result<Vec<Message>> {
        let (context, index) = (&self.context, view.whole().applied);
        context.served_at(index, SERVED_TIMEOUT).await?;
        let zone = context.cluster()?.zone;
        let point = ReadPoint::at(context, view, (index, AsOf(now_micros())), &zone);
        let stored = with_every_row(&point, old);
        let count = async |point: &ReadPoint, rows: String| -> Result<u64> {
            let sql = format!("SELECT count(*) AS total FROM {rows}");
            let result = select_with_guests(context, point, &sql).await?;
            Ok(result.first().map_or(0, |row| count_in(row, 0)))
        };
        let (table, from) = (&new.name, quoted(&new.name));
        let mut key = Vec::from_iter(new.key.iter().map(quoted));
        let present = key
            .iter()
            .map(|column| format!(" AND {column} IS NOT NULL"));
        let keyed = format!("{from} WHERE TRUE{}", String::from_iter(present));
        if !new.has_table_keys() {
            key.push("oneid".to_owned());
        }
        let rows = count(&stored, from.clone()).await?;
        let missing = rows.saturating_sub(count(&stored, keyed.clone()).await?);
        let mut warnings = Vec::new();
        if missing > 0 {
            warnings.push(message!(
                "conversion_null_keys",
                "the key is null in {missing} of the {rows} rows of table `{table}`: each of them \
                 stays in effect, and counts twice if a later file has it with a key. To avoid \
                 that, replace the table's rows with a complete export",
                missing,
                rows,
                table
            ));
        }
        // An outdated document can revert a conversion, which must not go unnoticed.
        if purpose == Purpose::Plan || old.kind != TableKind::Events {
            let keys = format!("(SELECT DISTINCT {} FROM {keyed}) AS found", key.join(", "));
            let after = match new.kind {
                TableKind::Events => rows,
                _ => count(&stored, keys).await? + missing,
            };
            let before = count(&point, from).await?;
            warnings.push(message!(
                "conversion_rows",
                "as a table of kind {kind}, `{table}` has {after} rows in effect instead of \
                 {before}",
                kind = new.kind.name(),
                table,
                after,
                before
            ));
        }
        Ok(warnings)
    }
}

/// `point`, with `table` read as an `events` table: every stored row is in effect.
fn with_every_row(point: &ReadPoint, table: &TableSchema) -> ReadPoint {
    let mut point = point.clone();
    let tables = &mut Arc::make_mut(&mut point.catalog).tables;
    if let Some(history) = tables.get_mut(&table.name) {
        let events = TableSchema {
            kind: TableKind::Events,
            key: Vec::new(),
            key_scope: None,
            version: None,
            ..table.clone()
        };
        history.set(point.index, Some(events));
    }
    point
}

/// Rejects converting a table that a connector writes to. A connector may resend rows, and relies
/// on the table's key to deduplicate them.
fn check_no_connector(catalog: &Catalog, table: &TableSchema) -> Result<()> {
    let connectors = StoredConnector::all(catalog)?;
    let mut documents = connectors.iter().map(|stored| &stored.document);
    let Some(writer) = documents.find(|document| document.table == table.name) else {
        return Ok(());
    };
    let message = message!(
        "conversion_with_connector",
        "table `{table}` cannot be converted while connector `{connector}` writes to it: delete \
         the connector first",
        table = &table.name,
        connector = &writer.name
    );
    Err(Error::new(ErrorKind::Conflict, message))
}

impl Dependent {
    /// Why this dependent would break, if it works `before` the documents but not `after` them.
    fn problem(
        &self,
        (before, after): (&StagedCatalog<'_>, &StagedCatalog<'_>),
        changes: &[TableChange<'_>],
        zone: &str,
    ) -> Option<Message> {
        let loses_events = |table: &str, what: &str| {
            let is_lost = changes.iter().any(|TableChange { old, new }| {
                new.name.as_str() == table
                    && old.is_converted_by(new)
                    && new.kind == TableKind::Attributes
            });
            is_lost.then(|| {
                message!(
                    "needs_event_rows",
                    "its {what} needs the individual rows of `{table}`, and an attributes table \
                     has one row per person; change or remove it first",
                    what,
                    table
                )
            })
        };
        let as_of = AsOf(now_micros());
        let of_expression = |expr: &Expr| {
            bind(expr, before, as_of, zone).ok()?;
            let rows = match bind(expr, after, as_of, zone) {
                Ok((plan, _)) => plan.rows,
                Err(error) => {
                    return Some(message!(
                        "needs_change",
                        "{error}; change or remove it too",
                        error
                    ));
                }
            };
            rows.queries.iter().find_map(|query| match query.figure {
                RowFigure::Exists | RowFigure::Aggregate(..) => None,
                _ => {
                    let table = &rows.sources[query.source].table.name;
                    loses_events(table.as_str(), "sequence or funnel")
                }
            })
        };
        let goal = self.goal_table.as_deref();
        let goal = goal.and_then(|table| loses_events(table, "goal"));
        goal.or_else(|| self.expressions.iter().find_map(of_expression))
    }
}

/// Reports the live tags that could no longer be updated after `changes`. A live tag is updated
/// with the schema of its last run, so its published version is checked as well as its definition.
fn outdated_live_tags(view: &View, catalog: &Catalog, changes: &[TableChange<'_>]) -> Vec<Message> {
    let mut problems = Vec::new();
    for (name, tag) in &catalog.tags {
        let Some(defined) = tag.definitions.current() else {
            continue;
        };
        let published = catalog.version_at(name.as_str(), catalog.applied);
        let both = [Some(defined), published.map(|one| &one.definition)];
        for TableChange { old, new } in changes {
            let mut live = both.into_iter().flatten().filter(|tag| tag.live);
            if !live.any(|tag| is_outdated(catalog, tag, old, new)) {
                continue;
            }
            problems.push(if view.hides(&DataObject::Tag(name.clone())) {
                hidden()
            } else {
                message!(
                    "live_tag_blocks_change",
                    "live tag `{name}` cannot follow this change of table `{table}`: first apply \
                     the tag without `live: true`, and run it",
                    name,
                    table = new.name
                )
            });
        }
    }
    problems
}

/// Whether a live tag's SQL or conditions read something that changes from `old` to `new`.
fn is_outdated(
    catalog: &Catalog,
    tag: &TagDefinition,
    old: &TableSchema,
    new: &TableSchema,
) -> bool {
    let sql = summarize_tag(tag);
    let in_sql = |column: &Name| sql.is_unknown || sql.columns.contains(column);
    if sql.may_read(old.name.as_str()) && old.outdates_live_reader(new, &in_sql) {
        return true;
    }
    let mut others = sql.tables.iter().filter(|name| **name != old.name);
    let derives = |name: &Name| {
        catalog
            .stored_table_names(name, catalog.applied)
            .contains(&old.name)
    };
    if others.any(derives) && old.outdates_live_reader(new, &|_| true) {
        return true;
    }
    let conditions = catalog.all_conditions(tag, catalog.applied);
    conditions.iter().any(|expr| {
        let names = expr.tables().into_iter();
        let mut events =
            names.filter_map(|name| catalog.business_event_at(name.as_str(), catalog.applied));
        let in_event = events.any(|event| event.tables().contains(&old.name));
        let in_expr = |column: &Name| in_event || expr.columns().contains(column);
        (in_event || expr.tables().contains(&old.name)) && old.outdates_live_reader(new, &in_expr)
    })
}

/// The definitions and row scopes with segment expressions, except those in `documents`.
fn definitions(view: &View, catalog: &Catalog, documents: &ApplyDocuments) -> Vec<Dependent> {
    let replaced: Vec<DefinitionRef> = documents.definitions().collect();
    let mut found = Vec::new();
    let mut add = |kind: &str, name: &Name, is_visible: bool, expressions: Vec<Expr>| {
        let definition = DefinitionRef::of_document(kind, name);
        if definition.is_none_or(|definition| !replaced.contains(&definition)) {
            found.push(Dependent {
                name: format!("{kind} `{name}`"),
                is_visible,
                expressions,
                goal_table: None,
            });
        }
    };
    let shows = |object: DataObject| !view.hides(&object);
    for segment in catalog.segments.values().filter_map(|one| one.current()) {
        let is_visible = shows(DataObject::Segment(segment.name.clone()));
        let expressions = vec![Expr::Segment(segment.name.clone())];
        add("segment", &segment.name, is_visible, expressions);
    }
    let tags = catalog.tags.values();
    for tag in tags.filter_map(|tag| tag.definitions.current()) {
        let is_visible = shows(DataObject::Tag(tag.name.clone()));
        let expressions = tag.conditions().cloned().collect();
        add("tag", &tag.name, is_visible, expressions);
    }
    for template in catalog.templates.values().filter_map(|one| one.current()) {
        let is_visible = shows(DataObject::Template(template.name.clone()));
        let expressions = vec![template.expr.clone()];
        add("template", &template.name, is_visible, expressions);
    }
    for (name, saved) in &catalog.views {
        let expressions = saved.expressions_in(&catalog.event_scope(catalog.applied));
        let expressions = expressions.into_iter().map(|(_, expr)| expr);
        let is_visible = view.visible().views.contains_key(name);
        add("view", name, is_visible, expressions.collect());
    }
    let scopes = catalog.accounts.scopes();
    found.push(Dependent {
        name: "a row scope".to_owned(),
        is_visible: !view.hides_anything(),
        expressions: scopes.filter_map(|scope| parse(scope).ok()).collect(),
        goal_table: None,
    });
    found
}
