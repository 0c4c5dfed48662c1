//! Global (cross-shard) SQL at one log index: the shards stream their rows to this coordinator,
//! which computes the part that needs all of them.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc, time::Duration};

use arrow::datatypes::SchemaRef;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, ShardId,
    business_event::{BusinessEvent, Definitions, EventView, Metric},
    catalog::{Catalog, FEATURE_LEVEL},
    id::Owners,
    job::{SqlQuestion, SqlRowScope, Workload},
    meanings::has_new_meanings,
    schema::{Column, ColumnType, Derivation, Name, TableSchema, TagKind},
    segment::{Scope, TagSlot},
    sql_summary::SqlSummary,
    sql_text::declare_default_dialect,
    sql_views::{declare_guest_views, declare_views},
    time::zone,
};
use tagma_sql::{
    analyse::summarize_request,
    global::{
        self, Answer, Question, ScanFallback, answer_columns, ask, parameter_types, table_columns,
    },
    guard::{ParameterType, check_new_text},
    session::Stop,
};

use super::{
    child_placement::is_with_parent, guest_grouping::require_grouped_guests,
    refusals::scope_for_training, sql_metrics::declare_metrics,
    unmatched_events::require_matched_orders,
};
use crate::{
    error::{Error, Result},
    query::{CatalogScope, ShardRows},
    service::{
        Context,
        staging::derived_tables::{has_word, is_named_in},
    },
};

/// The tables, tags and settings that a SQL query sees at one log index.
#[derive(Debug, Clone)]
pub(in crate::service) struct SqlSnapshot {
    /// The cluster's ID.
    pub(in crate::service) cluster_id: String,
    /// The log index that is read.
    pub(in crate::service) index: LogIndex,
    /// The value of `now()`.
    pub(in crate::service) as_of: AsOf,
    /// The cluster's time zone.
    pub(in crate::service) cluster_zone: String,
    /// The tables that the catalog has at `index`.
    pub(in crate::service) tables: Vec<TableSchema>,
    /// The derived tables, such as those of orders, guests and rows that wait for a parent. A query
    /// gets only those that it names, so the system catalogs omit them.
    pub(in crate::service) derived: Vec<TableSchema>,
    /// The schemas of the views, which the planner lists as tables: those of business events and,
    /// in ad hoc SQL, of saved segments and `person_identifiers`.
    pub(in crate::service) views: Vec<TableSchema>,
    events: Vec<BusinessEvent>,
    /// The last entry of the catalog that it was made from.
    planned: LogIndex,
    /// The tags that are defined at `index`, whether or not they have a version.
    pub(in crate::service) published: Vec<TagSlot>,
    /// For each tag in `published`, the manifest key of its version; empty: never published.
    pub(in crate::service) manifests: Vec<String>,
    /// The only people whose rows are seen; `None`: all people.
    pub(in crate::service) within: Option<SqlRowScope>,
    /// The only shard that is queried, if the SQL selects no other shard's people; `None`: all.
    pub(in crate::service) shard: Option<ShardId>,
    /// Selects the thread pool and memory budget of its queries.
    pub(in crate::service) workload: Workload,
    /// Whether the rows of a tag need to be ordered only within each shard.
    pub(in crate::service) interleaves_shards: bool,
    /// Whether a query adds to the usage counts of the tags that it names.
    pub(in crate::service) counts_usage: bool,
    /// Whether tables and business events include the rows of guests, unless `within` is set.
    pub(in crate::service) reads_guests: bool,
    /// Whether a user wrote the SQL, which then cannot name `derived` tables.
    pub(super) is_user_sql: bool,
    /// The stored metrics; `None` if the SQL cannot call `metric()`.
    pub(super) metrics: Option<Vec<Metric>>,
    /// Whether `views` includes the built-in view `person_identifiers`.
    pub(super) has_identifiers: bool,
    /// The members of those `views` that are saved segments, if the query reads them.
    pub(super) segments: Vec<(Name, SqlRowScope)>,
    /// The comments in the system catalogs, by `table` or `table.column`.
    pub(super) comments: BTreeMap<String, String>,
}

impl SqlSnapshot {
    /// Everything that is defined and published at an index.
    pub(in crate::service) fn at(
        catalog: &Catalog,
        (index, as_of): (LogIndex, AsOf),
        cluster_zone: &str,
    ) -> Self {
        let scope = CatalogScope::new(catalog, index, cluster_zone);
        let names = catalog.tag_names_at(index).into_iter();
        let published: Vec<TagSlot> = names.filter_map(|name| scope.tag(name.as_str())).collect();
        let manifests = published.iter();
        let manifests = manifests.map(|slot| catalog.newest_key(slot.name.as_str(), index));
        let tables = catalog.tables.values().filter_map(|table| table.at(index));
        Self {
            cluster_id: catalog.cluster_id().to_owned(),
            index,
            as_of,
            cluster_zone: cluster_zone.to_owned(),
            tables: tables.cloned().collect(),
            derived: catalog.derived_tables_at(index),
            views: catalog.event_views_at(index),
            events: Vec::from_iter(catalog.business_events_at(index).into_iter().cloned()),
            planned: catalog.applied,
            manifests: manifests.collect(),
            published,
            within: None,
            shard: None,
            workload: Workload::Batch,
            interleaves_shards: false,
            counts_usage: false,
            reads_guests: false,
            is_user_sql: false,
            metrics: None,
            has_identifiers: false,
            segments: Vec::new(),
            comments: BTreeMap::new(),
        }
    }

    /// Adds or replaces derived tables, such as those of an unsaved business event, and the tables
    /// of their guests. Stored tables and array tables among `tables` are ignored.
    pub(in crate::service) fn declare(&mut self, tables: impl IntoIterator<Item = TableSchema>) {
        replace_derived(&mut self.derived, tables);
    }

    /// The derived tables for a query in `zone`. They match orders by the conditions of business
    /// events, which can depend on the time zone.
    fn derived_in(&self, zone: &str, scope: &dyn Scope) -> Cow<'_, [TableSchema]> {
        if !self.is_user_sql || zone == self.cluster_zone {
            return Cow::Borrowed(&self.derived);
        }
        let mut derived = self.derived.clone();
        for event in &self.events {
            let tables = event.derived_tables_in(scope, Some(zone));
            replace_derived(&mut derived, tables.unwrap_or_default());
        }
        Cow::Owned(derived)
    }

    /// Gives the selected tables, and the tables of their guests, the column `_seq`.
    pub(in crate::service) fn show_arrivals(&mut self, is_selected: impl Fn(&TableSchema) -> bool) {
        for table in &mut self.tables {
            if !is_selected(table) {
                continue;
            }
            table.columns.push(Column {
                name: Name::new("_seq").expect("a valid name"),
                column_type: ColumnType::Int,
            });
            if let Some(guests) = table.unowned(Owners::Guests)
                && let Some(known) = self.derived.iter_mut().find(|one| one.name == guests.name)
            {
                *known = guests;
            }
        }
    }

    /// The derived tables of orders that a query names. Each keeps guests if its stored table does,
    /// so that [`declare_guest_views`] gives it a view too.
    fn named_order_tables(&self, summary: &SqlSummary) -> Vec<TableSchema> {
        let mut tables = Vec::new();
        for table in &self.derived {
            let derivation = table.derivation.as_deref();
            if summary.tables.contains(&table.name)
                && !matches!(derivation, Some(Derivation::Unowned { .. }))
                && let Some(first) = table.stored_tables().first()
                && let Some(stored) = self.tables.iter().find(|one| one.name == first.name)
            {
                tables.push(TableSchema {
                    guests: stored.guests.clone(),
                    parent: stored.parent.clone(),
                    ..table.clone()
                });
            }
        }
        tables
    }

    /// Runs a query. `asked` is its SQL, its time zone and, if it computes a tag, the tag's kind.
    /// The work runs on the SQL threads, and stops when the result is dropped.
    ///
    /// # Errors
    /// Those of the SQL; Timeout after `limit` or the general query timeout; Unavailable if a shard
    /// has no worker.
    pub(in crate::service) async fn ask(
        &self,
        context: &Context,
        asked: (&str, &str, Option<TagKind>),
        limit: Duration,
    ) -> Result<Answer> {
        Ok(self.ask_with_summary(context, asked, limit).await?.0)
    }

    /// As [`Self::ask`], and also returns what the SQL refers to as it is written.
    pub(super) async fn ask_with_summary(
        &self,
        context: &Context,
        asked: (&str, &str, Option<TagKind>),
        limit: Duration,
    ) -> Result<(Answer, SqlSummary)> {
        let threads = context.sql.for_workload(self.workload);
        let runtime = threads.sql().clone();
        let stop = runtime.stop_after(limit);
        let (planned, summary) = self.expanded(context, asked, &stop).await?;
        let is_named = |event: &BusinessEvent| {
            let name = event.name.as_str();
            let mut views = summary.tables.iter();
            views.any(|view| EventView::split(view.as_str()).0 == name)
                || (!summary.metrics.is_empty() && has_word(&planned.sql, name))
        };
        require_matched_orders(context, self.index, self.planned, &is_named).await?;
        if self.reads_guests && self.within.is_none() {
            let named = self.events.iter().filter(|event| is_named(event));
            let tables = Vec::from_iter(named.flat_map(BusinessEvent::tables));
            require_grouped_guests(context, &tables, self.index).await?;
        }
        if self.counts_usage {
            let tags = self.published.iter().map(|slot| &slot.name);
            context
                .caller
                .note_tags(tags.filter(|tag| summary.names_tag(tag)));
        }
        let mut question = self.question(asked);
        question.sql.clone_from(&planned.sql);
        question.tables.clone_from(&planned.tables);
        if summary.trains_model {
            question.within = scope_for_training(context, question.within, self.as_of).await?;
        }
        let at = (self.cluster_id.clone(), self.index);
        let mut shards = ShardRows::new(context.router.clone(), at, &question, &self.manifests);
        if let Some(shard) = self.shard {
            shards.restrict_to(shard);
        }
        if self.interleaves_shards {
            shards.interleave_shards();
        }
        if are_children_placed(context, &planned, self.index) {
            shards.join_children_locally();
        }
        if may_mix_versions(context) {
            let fallback = ScanFallback {
                runtime: runtime.clone(),
                question: planned.clone(),
                stop: stop.clone(),
            };
            shards.set_fallback(fallback, question);
        }
        let until = stop.clone();
        let asking = async move { ask(&runtime, &planned, Arc::new(shards), until).await };
        let answer = stop.within(threads.run(asking)).await;
        let answer = answer.map_err(|late| failed(late.into()))?;
        let mut answer = match answer {
            Ok(answer) => answer.map_err(failed)?,
            Err(broken) => return Err(failed(broken.into())),
        };
        answer.rows = threads.ahead(answer.rows, answer.stop.clone());
        Ok((answer, summary))
    }

    /// The query with the declarations of the views and metrics that it reads, and the summary of
    /// its SQL without them.
    pub(super) async fn expanded(
        &self,
        context: &Context,
        asked: (&str, &str, Option<TagKind>),
        stop: &Stop,
    ) -> Result<(Question, SqlSummary)> {
        let level = context.catalog().level;
        let mut planned = planned_here(self.question(asked))?;
        if self.is_user_sql && has_new_meanings(level) {
            planned.sql = declare_default_dialect(&planned.sql);
        }
        // The SQL parser needs the large stack of the SQL threads.
        let may_meet_old_workers = self.is_user_sql && !has_new_meanings(level);
        let analysis = async move {
            let mut summary = summarize_request(&planned);
            if may_meet_old_workers && summary.is_ok() {
                summary = check_new_text(&planned.sql, false).and(summary);
            }
            (summary, planned)
        };
        let threads = context.sql.for_workload(self.workload);
        let analyzed = stop.within(threads.run(analysis)).await;
        let analyzed = analyzed.map_err(|late| failed(late.into()))?;
        let (summary, mut planned) = analyzed.map_err(|broken| failed(broken.into()))?;
        let mut summary = summary.map_err(|rejected| failed(rejected.into()))?;
        let mut tables = self.tables.clone();
        for table in &mut tables {
            table
                .timezone
                .get_or_insert_with(|| self.cluster_zone.clone());
        }
        if self.reads_guests {
            tables.extend(self.named_order_tables(&summary));
        }
        let scope = Definitions {
            tables: &tables,
            events: &self.events,
            metrics: self.metrics.as_deref().unwrap_or_default(),
        };
        let zone = planned.zone;
        let scope = scope.at_level(level).in_zone(zone.name());
        let mut metrics = String::new();
        if self.metrics.is_some() {
            metrics = declare_metrics(&mut summary, &scope)?;
        }
        let all_derived = self.derived_in(planned.zone.name(), &scope);
        let mut derived = Vec::from_iter(all_derived.iter());
        derived.retain(|table| planned.tables.iter().all(|known| known.name != table.name));
        if self.is_user_sql
            && let Some(table) = derived
                .iter()
                .find(|one| summary.tables.contains(&one.name))
        {
            let message = Message::unknown("table", &table.name);
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let expanded = if self.reads_guests && self.within.is_none() && !summary.trains_model {
            declare_guest_views(&planned.sql, &summary, &self.events, &scope)
        } else {
            declare_views(&planned.sql, &summary, &self.events, &scope)
        };
        planned.sql = expanded
            .map_err(|problem| Error::new(ErrorKind::Invalid, problem))?
            .sql;
        derived.retain(|table| is_named_in(table, &planned.sql));
        planned.tables.extend(derived.into_iter().cloned());
        planned.sql.insert_str(0, &metrics);
        self.declare_identifiers(context, &summary, &mut planned)?;
        Ok((planned, summary))
    }

    /// Plans `sql` in the time zone `own_zone`, without running it, and returns its result schema.
    ///
    /// # Errors
    /// Those of the SQL.
    pub(in crate::service) async fn answer_columns(
        &self,
        context: &Context,
        (sql, own_zone): (&str, &str),
    ) -> Result<SchemaRef> {
        let threads = context.sql.for_workload(self.workload);
        let runtime = threads.sql().clone();
        let stop = runtime.stop_after(Duration::MAX);
        let (question, _) = self.expanded(context, (sql, own_zone, None), &stop).await?;
        let planning = async move { answer_columns(&runtime, &question).await };
        match threads.run(planning).await {
            Ok(columns) => columns.map_err(failed),
            Err(broken) => Err(failed(broken.into())),
        }
    }

    /// The type of each parameter of `sql`: the `declared` one, or the one that the SQL implies.
    ///
    /// # Errors
    /// Invalid: the parameters are numbered wrongly, or are fewer than the declared types.
    pub(super) async fn parameter_types(
        &self,
        context: &Context,
        (sql, own_zone): (&str, &str),
        declared: Vec<Option<ParameterType>>,
    ) -> Result<Vec<ParameterType>> {
        let question = planned_here(self.question((sql, own_zone, None)))?;
        let threads = context.sql.for_workload(self.workload);
        let runtime = threads.sql().clone();
        let planning = async move { parameter_types(&runtime, &question, &declared).await };
        match threads.run(planning).await {
            Ok(types) => types.map_err(failed),
            Err(broken) => Err(failed(broken.into())),
        }
    }

    /// Every table that SQL may read, with its columns, timestamps in `own_zone`.
    ///
    /// # Errors
    /// Invalid: there is no such zone.
    pub(super) fn table_columns(&self, own_zone: &str) -> Result<Vec<(String, SchemaRef)>> {
        let question = planned_here(self.question(("", own_zone, None)))?;
        Ok(table_columns(&question))
    }

    fn question(&self, (sql, own_zone, tag): (&str, &str, Option<TagKind>)) -> SqlQuestion {
        SqlQuestion {
            sql: sql.to_owned(),
            zone: own_zone.to_owned(),
            cluster_zone: self.cluster_zone.clone(),
            as_of: self.as_of,
            tables: [self.tables.as_slice(), self.views.as_slice()].concat(),
            published: self.published.clone(),
            tag,
            within: self.within.clone(),
            has_scan_fallback: true,
            segments: self.segments.clone(),
            comments: self.comments.clone(),
            workload: self.workload,
        }
    }
}

/// Adds derived `tables` and their guests' tables to `derived`, replacing those of the same name.
fn replace_derived(derived: &mut Vec<TableSchema>, tables: impl IntoIterator<Item = TableSchema>) {
    for table in tables {
        if table.derivation.is_some() && table.parent_array().is_none() {
            for one in table.unowned(Owners::Guests).into_iter().chain([table]) {
                derived.retain(|known| known.name != one.name);
                derived.push(one);
            }
        }
    }
}

/// Whether the child rows that `question` may read are known to be with their parents at `index`.
fn are_children_placed(context: &Context, question: &Question, index: LogIndex) -> bool {
    let tables = question.tables.iter();
    let named = tables.filter(|table| is_named_in(table, &question.sql));
    let mut stored = named.flat_map(TableSchema::stored_tables);
    stored.all(|table| is_with_parent(context, table, index))
}

/// Whether a live worker supports another feature level than this coordinator.
fn may_mix_versions(context: &Context) -> bool {
    let mut workers = context.served.live_workers().into_iter();
    workers.any(|worker| context.served.level_of(worker) != FEATURE_LEVEL)
}

/// Converts a request for the shards into the form that this node's planner takes.
fn planned_here(question: SqlQuestion) -> Result<Question> {
    let own_zone = zone(&question.zone);
    let published = question.published.into_iter();
    Ok(Question {
        sql: question.sql,
        zone: own_zone.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?,
        as_of: question.as_of,
        tables: question.tables,
        tags: published.map(|slot| (slot.name, slot.kind)).collect(),
        tag: question.tag,
        comments: question.comments,
    })
}

/// Converts a SQL error to a service error, keeping its causes and its diagnostic.
pub(in crate::service) fn failed(error: global::Error) -> Error {
    Error::wrap(error.kind(), &error).with_diagnostic(error.diagnostic())
}
