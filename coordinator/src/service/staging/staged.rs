//! Definitions as they will be once documents are applied, for checks before that.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    AsOf, Diagnostic, ErrorKind, Message, ToMessage,
    business_event::{BusinessEvent, EventView, Metric},
    catalog::{ApplyDocuments, Catalog, RecordChange, SqlReads},
    meanings::{MeaningChange, has_new_meanings},
    message,
    schema::{
        Name, TableKind, TableSchema, TagDefinition, TagForm, TagSource, TemplateDefinition,
        ViewDefinition, ViewQuery,
    },
    segment::{Expr, SavedSegment, Scalar, Scope, TagSlot, Warning, bind, nearest},
    sql_summary::SqlSummary,
    sql_text::DEFAULT_DIALECT,
    sql_views::split_views,
};
use tagma_sql::{
    SqlRuntime, SqlThreads, TagPart, TagSpec,
    analyse::{Reach, TagQuery, summarize},
    guard::{check_new_text, check_text},
    tag_run::{check_tags_together, simple_reads},
};

use super::{
    derived_tables::resolve_reads,
    live_tags::{missing_ticks, not_per_person},
    tag_rules::check_rules,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    query::CatalogScope,
};

/// Summarizes SQL as if it compared whole days, so that it always gets the default dialect: its
/// text alone may not show all dates.
fn summarize_for_default_dialect(sql: &str) -> SqlSummary {
    let mut summary = summarize(sql);
    summary.meaning_changes.insert(MeaningChange::WholeDays);
    summary
}

/// With fewer tags than this, [`StagedCatalog::simple_reads`] leaves them to be planned singly.
const PLANNED_TOGETHER_MIN: usize = 64;

/// A view of the catalog as it would be with the documents applied.
pub(in crate::service) struct StagedCatalog<'a> {
    current: CatalogScope<'a>,
    pub(super) catalog: &'a Catalog,
    documents: &'a ApplyDocuments,
    /// The documents' tags by name. The check of each SQL tag looks up every other tag.
    staged_tags: BTreeMap<&'a str, &'a TagDefinition>,
    zone: &'a str,
}

impl<'a> StagedCatalog<'a> {
    pub(in crate::service) fn new(
        catalog: &'a Catalog,
        documents: &'a ApplyDocuments,
        zone: &'a str,
    ) -> Self {
        let current = CatalogScope::new(catalog, catalog.applied, zone);
        let tags = documents.tags.iter();
        let staged_tags = tags.map(|tag| (tag.name.as_str(), tag)).collect();
        Self {
            current,
            catalog,
            documents,
            staged_tags,
            zone,
        }
    }

    /// Expands the staged business events that `tags` read. Returns the problems that it finds.
    pub(in crate::service) fn expand_tags(&self, tags: &mut [TagDefinition]) -> Vec<Message> {
        let names = self.business_event_names();
        let events = Vec::from_iter(names.iter().filter_map(|name| self.business_event(name)));
        let wrong = tags.iter_mut().filter_map(|tag| {
            let stored = self.catalog.tag_at(tag.name.as_str(), self.catalog.applied);
            let problem = tag.resolve_blanks(stored, self.catalog.level);
            if let Some(problem) = problem.or_else(|| self.new_sql_problem(tag)) {
                return Some(problem.about("tag", &tag.name));
            }
            let analyze = if Self::has_undeclared_dialect(tag, stored) {
                summarize
            } else {
                summarize_for_default_dialect
            };
            let expanded = tag.expand_events(&events, self, analyze);
            let problem = expanded.err().or_else(|| self.derived_problem(tag))?;
            Some(problem.about("tag", &tag.name))
        });
        wrong.collect()
    }

    /// What [`check_new_text`] finds in SQL that is not yet stored.
    fn new_sql_problem(&self, tag: &TagDefinition) -> Option<Message> {
        let stored = self.catalog.tag_at(tag.name.as_str(), self.catalog.applied);
        if !tag.is_written_in_sql() || stored.is_some_and(|stored| stored.sql == tag.sql) {
            return None;
        }
        let checked = check_new_text(&tag.sql, has_new_meanings(self.catalog.level));
        Some(Message::from(checked.err()?.to_string()))
    }

    /// Whether the tag is stored with this SQL and without the default dialect, as before an
    /// upgrade. Declaring the dialect without a need would make it a changed definition.
    fn has_undeclared_dialect(tag: &TagDefinition, stored: Option<&TagDefinition>) -> bool {
        stored.is_some_and(|stored| {
            let (_, query) = split_views(stored.executed_sql());
            stored.sql == tag.sql && !query.starts_with(DEFAULT_DIALECT)
        })
    }

    /// Checks that a tag can be computed, and returns warnings. SQL must be one SELECT with known
    /// names and a fitting type. Rules need known names and matching types, and a source must be a
    /// column of an attributes table.
    ///
    /// # Errors
    /// Invalid with what is wrong and what to do.
    pub(in crate::service) async fn check_tag(
        &self,
        sql: &SqlRuntime,
        tag: &TagDefinition,
    ) -> Result<Vec<Message>> {
        self.check_tag_with(sql, tag, None).await
    }

    /// [`StagedCatalog::check_tag`] for each tag. Those that can share a scan are planned together.
    pub(in crate::service) async fn check_tags(
        &self,
        sql: &SqlRuntime,
        tags: &[TagDefinition],
    ) -> Vec<Result<Vec<Message>>> {
        let sql_tags = tags.iter().filter(|tag| !tag.has_conditions() && !tag.live);
        let specs = sql_tags.filter_map(|tag| TagSpec::of(tag, self.zone).ok());
        let specs: Vec<TagSpec> = specs.collect();
        let valid = check_tags_together(sql, &specs, &self.planned_tables(&specs)).await;
        let mut specs = specs.iter().zip(valid).peekable();
        let mut results = Vec::with_capacity(tags.len());
        for tag in tags {
            let own =
                specs.next_if(|(spec, _)| spec.name == tag.name && spec.sql == tag.executed_sql());
            let warnings = own.and_then(|(_, warnings)| warnings);
            results.push(self.check_tag_with(sql, tag, warnings).await);
        }
        results
    }

    /// What each tag with simple SQL reads, keyed by its SQL, found without full plans. Those take
    /// seconds for hundreds of tags, and requests wait for this.
    pub(in crate::service) async fn simple_reads(
        &self,
        sql: &SqlRuntime,
        tags: &[&TagDefinition],
    ) -> BTreeMap<String, SqlReads> {
        if tags.len() < PLANNED_TOGETHER_MIN {
            return BTreeMap::new();
        }
        let specs = Vec::from_iter(
            tags.iter()
                .filter_map(|tag| TagSpec::of(tag, self.zone).ok()),
        );
        let reads = simple_reads(sql, &specs, &self.planned_tables(&specs)).await;
        let found = specs.into_iter().zip(reads);
        let found = found.filter_map(|(spec, reads)| {
            let mut reads = reads?;
            resolve_reads(&mut reads, &self.derived_tables(&[spec.sql.as_str()]));
            Some((spec.sql, reads))
        });
        found.collect()
    }

    /// Checks one tag. `known` has the warnings of its SQL, if that was already found valid.
    async fn check_tag_with(
        &self,
        sql: &SqlRuntime,
        tag: &TagDefinition,
        known: Option<Vec<String>>,
    ) -> Result<Vec<Message>> {
        let mut warnings = self.check_computation(sql, tag, known).await?;
        warnings.extend(self.zone_warning(tag));
        if tag.live {
            warnings.extend(self.check_clock(tag)?);
        }
        Ok(warnings)
    }

    /// Rejects a live tag whose `now()` advances too rarely. If the stored tag has that problem
    /// too, an earlier release has accepted it, and this only returns a warning.
    fn check_clock(&self, tag: &TagDefinition) -> Result<Option<Message>> {
        let Some(problem) = missing_ticks(tag, self, self.zone) else {
            return Ok(None);
        };
        let stored = self.catalog.tag_at(tag.name.as_str(), self.catalog.applied);
        let stored = stored.filter(|stored| stored.live);
        match stored.and_then(|stored| missing_ticks(stored, &self.current, self.zone)) {
            Some(_) => Ok(Some(problem.about("tag", &tag.name))),
            None => Err(Error::new(ErrorKind::Invalid, problem)),
        }
    }

    async fn check_computation(
        &self,
        sql: &SqlRuntime,
        tag: &TagDefinition,
        known: Option<Vec<String>>,
    ) -> Result<Vec<Message>> {
        if tag.has_conditions() {
            let as_of = AsOf(now_micros());
            check_rules(tag, self, as_of, self.zone)?;
            if let Some(form) = tag.model() {
                tagma_predictions::check(form, self.tables(), self)?;
            }
            let zone = tag.timezone.as_deref().unwrap_or(self.zone);
            let bound = tag
                .conditions()
                .filter_map(|expr| bind(expr, self, as_of, zone).ok());
            let warnings = Vec::from_iter(bound.flat_map(|(_, found)| found));
            return Ok(Self::definition_warnings("tag", &tag.name, warnings));
        }
        if let Some(source) = &tag.source {
            self.check_source(source)?;
        }
        if let Some(form) = &tag.form {
            self.check_form(form, tag.timezone.as_deref().unwrap_or(self.zone))?;
        }
        let warnings = match known {
            Some(warnings) => warnings.into_iter(),
            None => {
                let query = self.query(sql, tag).await?;
                // An RFM tag is allowed: a run computes its thresholds first, which makes it
                // per-person.
                if tag.live && query.reach == Reach::Everybody && tag.relative_rfm().is_none() {
                    return Err(not_per_person());
                }
                query.warnings.into_iter()
            }
        };
        let named = warnings.map(|warning| Message::from(warning).about("tag", &tag.name));
        Ok(named.collect())
    }

    /// The binder's warnings about testing a line's amount, prefixed with the definition's name.
    /// Its other warnings are reported when a query runs.
    pub(in crate::service) fn definition_warnings(
        kind: &str,
        name: &Name,
        warnings: Vec<Warning>,
    ) -> Vec<Message> {
        let warnings = warnings.into_iter();
        let shown = warnings.filter(|one| matches!(one, Warning::TestsLineAmount { .. }));
        Vec::from_iter(shown.map(|warning| warning.to_message().about(kind, name)))
    }

    /// Plans and validates a tag's SQL, and returns what it reads.
    ///
    /// # Errors
    /// As [`StagedCatalog::check_tag`].
    pub(in crate::service) async fn query(
        &self,
        sql: &SqlRuntime,
        tag: &TagDefinition,
    ) -> Result<TagQuery> {
        self.query_over(sql, tag, self.tag_names()).await
    }

    /// As [`StagedCatalog::query`], but the table `people` has only the tags `names`.
    pub(super) async fn query_over(
        &self,
        sql: &SqlRuntime,
        tag: &TagDefinition,
        names: Vec<String>,
    ) -> Result<TagQuery> {
        let slots = names.iter().filter_map(|name| self.tag(name));
        let tags = slots.map(|slot| (slot.name, slot.kind)).collect();
        let spec = TagSpec::of(tag, self.zone);
        let mut spec = spec.map_err(|error| Error::wrap(error.kind(), &error))?;
        spec.part = TagPart::Values;
        let tables = self.planned_tables(std::slice::from_ref(&spec));
        let checked = tagma_sql::check_tag(sql, &spec, &tables, tags).await;
        checked
            .map_err(|error| Error::wrap(error.kind(), &error).with_diagnostic(error.diagnostic()))
    }

    /// Checks that a template's condition binds, and that its tags, tables and segments exist.
    ///
    /// # Errors
    /// Invalid with what is wrong and what to do.
    pub(in crate::service) fn check_template(
        &self,
        template: &TemplateDefinition,
        as_of: AsOf,
    ) -> Result<()> {
        let bound = bind(&template.expr, self, as_of, self.zone);
        bound.map_err(|error| Error::new(error.kind(), error.to_message()))?;
        let tables = self.tables();
        let tables = tables.iter().filter(|table| table.kind.is_of_people());
        let tables: Vec<String> = tables.map(|table| table.name.to_string()).collect();
        known(template.tags(), "tag", &self.tag_names())?;
        known(template.tables(), "non-reference table", &tables)?;
        known(template.segments(), "segment", &self.segment_names())
    }

    /// Checks the expressions of a saved view, or that its SQL is one allowed query.
    ///
    /// # Errors
    /// Invalid with what is wrong and what to do.
    pub(in crate::service) async fn check_view(
        &self,
        threads: &SqlThreads,
        view: &ViewDefinition,
        as_of: AsOf,
    ) -> Result<()> {
        if let ViewQuery::Events(query) = &view.query
            && let Err(error) = query.resolve_metrics(self)
        {
            return Err(Error::wrap(error.kind(), &error).with_diagnostic(error.diagnostic()));
        }
        for (key, expr) in view.expressions_in(self) {
            if let Err(error) = bind(&expr, self, as_of, self.zone) {
                let problem = Error::wrap(error.kind(), &error);
                return Err(Error::new(error.kind(), format!("`{key}`: {problem}"))
                    .with_diagnostic(error.diagnostic()));
            }
        }
        let Some(sql) = view.sql().map(str::to_owned) else {
            return Ok(());
        };
        // The SQL parser needs the large stack of the SQL threads.
        let checked = threads.run(async move { check_text(&sql) }).await;
        let checked = checked.map_err(|broken| Error::wrap(ErrorKind::Internal, &broken))?;
        checked.map_err(|error| {
            Error::wrap(ErrorKind::Invalid, &error).with_diagnostic(error.diagnostic())
        })
    }

    /// Checks a tag's form directly, so that errors name its keys rather than the derived SQL.
    fn check_form(&self, form: &TagForm, zone: &str) -> Result<()> {
        let Some(form) = form.over_rows() else {
            return Ok(());
        };
        let invalid = |problem: String| Error::new(ErrorKind::Invalid, problem);
        let rows = form.rows.filtered().map_err(invalid)?;
        let exists = Expr::Leaf(Scalar::Exists(Box::new(rows)));
        let bound = bind(&exists, self, AsOf(now_micros()), zone);
        bound.map_err(|error| {
            Error::wrap(ErrorKind::Invalid, &error).with_diagnostic(error.diagnostic())
        })?;
        form.check_refunds(self, AsOf(now_micros()), zone)?;
        let name = form.rows.table.as_str();
        let view = || {
            self.business_event(name)?
                .view_schema(EventView::Lines, self)
                .ok()
        };
        match self.table(name).or_else(view) {
            Some(table) => form.check_table(&table).map_err(Error::from),
            None => Ok(()),
        }
    }

    /// Names of the staged tags, and of deleted tags that old snapshots still have.
    pub(super) fn retained_tag_names(&self) -> Vec<String> {
        let staged = self.documents.tags.iter().map(|tag| &tag.name);
        let names = self.catalog.tags.keys().chain(staged);
        names.map(ToString::to_string).collect()
    }

    fn check_source(&self, source: &TagSource) -> Result<()> {
        let tables = self.tables();
        let (table, column) = (source.table.as_str(), source.column.as_str());
        let attributes = tables.iter().filter(|t| t.kind == TableKind::Attributes);
        let found = tables.iter().find(|known| known.name == source.table);
        let problem = match found {
            None => {
                let names = attributes.map(|known| known.name.as_str());
                Message::new(
                    format!("table `{table}` does not exist{}", hint(table, names)),
                    Diagnostic::unknown("table", table, None::<&str>),
                )
            }
            Some(known) if known.kind != TableKind::Attributes => message!(
                "source_not_attributes",
                "`source` requires a table of kind attributes, but `{table}` is of kind {kind}: \
                 use `sql` instead",
                table,
                kind = known.kind.name()
            ),
            Some(known) if known.column(column).is_none() => {
                let names = known.columns.iter().map(|known| known.name.as_str());
                Message::new(
                    format!(
                        "table `{table}` has no column `{column}`{}",
                        hint(column, names)
                    ),
                    Diagnostic::unknown("column", column, None::<&str>),
                )
            }
            Some(_) => return Ok(()),
        };
        Err(Error::new(ErrorKind::Invalid, problem))
    }

    pub(super) fn tables(&self) -> Vec<TableSchema> {
        let known = self
            .catalog
            .tables
            .values()
            .filter_map(|table| table.current());
        let replaced = |t: &&TableSchema| !self.documents.tables.iter().any(|d| d.name == t.name);
        let manual = self.documents.tags.iter();
        let manual: Vec<TableSchema> = manual.filter_map(TagDefinition::manual_table).collect();
        known
            .filter(replaced)
            .chain(&self.documents.tables)
            .filter(|table| manual.iter().all(|own| own.name != table.name))
            .chain(&manual)
            .cloned()
            .chain(self.new_outcomes_table())
            .collect()
    }

    /// The table of delivery outcomes, if these documents create it with the first channel or
    /// campaign.
    fn new_outcomes_table(&self) -> Option<TableSchema> {
        let mut records = self.documents.records.iter();
        if self.catalog.outcomes_table.is_some() || !records.any(RecordChange::is_delivery_document)
        {
            return None;
        }
        let (schema, mut tables) = (self.catalog.outcomes_schema(), self.documents.tables.iter());
        tables
            .all(|table| table.name != schema.name)
            .then_some(schema)
    }
}

/// Returns an error for the first of `names` that is not in `there`.
fn known(names: Vec<&Name>, what: &str, there: &[String]) -> Result<()> {
    let mut names = names.into_iter().map(Name::as_str);
    let Some(name) = names.find(|name| !there.iter().any(|known| known == name)) else {
        return Ok(());
    };
    let hint = hint(name, there.iter().map(String::as_str));
    let message = format!("{what} `{name}` does not exist{hint}");
    let kind = what.rsplit(' ').next().unwrap_or(what);
    Err(
        Error::new(ErrorKind::Invalid, message).with_diagnostic(Diagnostic::unknown(
            kind,
            name,
            None::<&str>,
        )),
    )
}

fn hint<'n>(name: &str, known: impl Iterator<Item = &'n str>) -> String {
    nearest(name, known).map_or(String::new(), |near| format!("; did you mean `{near}`?"))
}

impl Scope for StagedCatalog<'_> {
    fn tag(&self, name: &str) -> Option<TagSlot> {
        let slot = self.staged_tags.get(name).map(|tag| TagSlot {
            name: tag.name.clone(),
            kind: tag.kind,
            version: None,
        });
        slot.or_else(|| self.current.tag(name))
    }

    fn tag_names(&self) -> Vec<String> {
        let mut names = self.current.tag_names();
        names.extend(self.documents.tags.iter().map(|tag| tag.name.to_string()));
        names.sort();
        names.dedup();
        names
    }

    fn segment(&self, name: &str) -> Option<SavedSegment> {
        let new = self
            .documents
            .segments
            .iter()
            .find(|segment| segment.name.as_str() == name);
        match new {
            Some(segment) => {
                let zone = segment
                    .timezone
                    .clone()
                    .unwrap_or_else(|| self.zone.to_owned());
                Some(SavedSegment {
                    expr: segment.expr.clone(),
                    zone: Some(zone),
                })
            }
            None => self.current.segment(name),
        }
    }

    fn segment_names(&self) -> Vec<String> {
        let mut names = self.current.segment_names();
        names.extend(
            self.documents
                .segments
                .iter()
                .map(|segment| segment.name.to_string()),
        );
        names.sort();
        names.dedup();
        names
    }

    fn list_names(&self) -> Vec<String> {
        self.current.list_names()
    }

    fn business_event(&self, name: &str) -> Option<BusinessEvent> {
        let mut staged = self.documents.business_events.iter();
        let staged = staged.find(|one| one.name.as_str() == name).cloned();
        staged.or_else(|| self.current.business_event(name))
    }

    fn business_event_names(&self) -> Vec<String> {
        let mut names = BTreeSet::from_iter(self.current.business_event_names());
        let staged = self.documents.business_events.iter();
        names.extend(staged.map(|one| one.name.to_string()));
        names.into_iter().collect()
    }

    fn metric(&self, name: &str) -> Option<Metric> {
        let mut staged = self.documents.metrics.iter();
        let staged = staged.find(|one| one.name.as_str() == name).cloned();
        staged.or_else(|| self.current.metric(name))
    }

    fn metric_names(&self) -> Vec<String> {
        let mut names = BTreeSet::from_iter(self.current.metric_names());
        let staged = self.documents.metrics.iter();
        names.extend(staged.map(|one| one.name.to_string()));
        names.into_iter().collect()
    }

    fn table(&self, name: &str) -> Option<TableSchema> {
        let mut documents = self.documents.tables.iter();
        let new = documents.find(|table| table.name.as_str() == name);
        let manual = || {
            let tag = name.strip_prefix(tagma_core::schema::ManualForm::TABLE_PREFIX)?;
            self.staged_tags.get(tag)?.manual_table()
        };
        let outcomes = || {
            self.new_outcomes_table()
                .filter(|table| table.name.as_str() == name)
        };
        let Some(mut table) = new.cloned().or_else(outcomes).or_else(manual) else {
            return self.current.table(name);
        };
        let zone = || self.zone.to_owned();
        table.timezone.get_or_insert_with(zone);
        Some(table)
    }

    fn level(&self) -> u32 {
        self.catalog.level
    }

    fn query_zone(&self) -> Option<&str> {
        Some(self.zone)
    }

    fn table_names(&self) -> Vec<String> {
        self.tables()
            .iter()
            .map(|table| table.name.to_string())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{LogIndex, schema::TagKind};

    use super::*;

    #[test]
    fn missing_ticks_are_an_error_unless_the_stored_live_tag_lacks_them_too() {
        let sql = "SELECT oneid, 1 AS value FROM t WHERE ts > addHours(now(), -2)";
        let tag = |live| TagDefinition {
            live,
            ..TagDefinition::new(Name::new("recent").unwrap(), TagKind::Int, sql)
        };
        let nothing = ApplyDocuments::default();
        for was_live in [false, true] {
            let mut catalog = Catalog::default();
            let state = catalog.tags.entry(tag(true).name).or_default();
            state.definitions.set(LogIndex(1), Some(tag(was_live)));
            catalog.applied = LogIndex(1);
            let checked = StagedCatalog::new(&catalog, &nothing, "UTC").check_clock(&tag(true));
            let has_warning = checked.ok().map(|warning| warning.is_some());
            assert_eq!(has_warning, was_live.then_some(true));
        }
    }
}
