//! The snapshot that a read uses: its log index, its `as_of` time and its time zone.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{Catalog, DataObject, DayVersion, PastDay, SAFE_DEFAULTS_LEVEL},
    job::ShardPlan,
    schema::{Name, TableSchema, TagDefinition},
    segment::{
        BindError, Bound, Expr, RowScope, Scope, TagSlot, Warning, bind_within, nearest, parse,
        print,
    },
};
use tagma_tag_health::{depends_on_time, is_coverage_query};

use super::{
    event_notices::event_warnings, raw_sums::sums_in_plan, table_problems::add_table_warnings,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    query::{CatalogScope, Question},
    service::{
        Context,
        authn::Caller,
        authz::View,
        context::{INDEX_PATIENCE, check_readable},
    },
};

/// How long a read waits for `at_least`, or another required index, to be served.
const AT_LEAST_TIMEOUT: Duration = Duration::from_secs(30);

/// The caller's choice of the snapshot to read.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ReadRequest {
    /// The log index to read; `None`: the served index.
    pub(crate) index: Option<LogIndex>,
    /// The value of `now()`.
    pub(crate) as_of: Option<AsOf>,
    /// Wait until this index is served.
    pub(crate) at_least: Option<LogIndex>,
    /// The time zone in which expressions are evaluated; `None`: the cluster's.
    pub(crate) zone: Option<String>,
    /// Whether the read must include everything that was committed before the call.
    pub(crate) linearizable: bool,
}

/// A resolved [`ReadRequest`]: a readable snapshot, as one caller sees it.
#[derive(Clone)]
pub(in crate::service) struct ReadPoint {
    /// The definitions that the caller may see.
    pub(in crate::service) catalog: Arc<Catalog>,
    /// All definitions, including hidden ones, which the row scope may read.
    pub(super) whole: Arc<Catalog>,
    pub(super) caller: Arc<Caller>,
    /// A view without the data derived from raw identifiers, used to detect reads that the audit
    /// log must record as a reveal; `None` if there is no need.
    without_identifiers: Option<Arc<View>>,
    /// Whether the request names no index, so that its tags should be current.
    pub(in crate::service) is_present: bool,
    pub(in crate::service) index: LogIndex,
    pub(in crate::service) as_of: AsOf,
    /// The time zone in which expressions are evaluated.
    pub(in crate::service) zone: String,
    pub(in crate::service) cluster_zone: String,
}

impl ReadRequest {
    /// The value of `now()` if the request determines it: `as_of`, or the commit time of `index`.
    fn as_of(&self, catalog: &Catalog) -> Option<AsOf> {
        let stamped = || catalog.commit_time(self.index?);
        self.as_of.or_else(stamped)
    }
}

impl ReadPoint {
    /// Chooses the snapshot for `read`, and waits until it is served.
    ///
    /// # Errors
    /// Expired if the index is below the floor; NotFound if it does not exist yet; Unavailable
    /// without a leader, or if the index is not served in time.
    #[tagma_macros::boxed]
    pub(in crate::service) async fn resolve(context: &Context, read: &ReadRequest) -> Result<Self> {
        context.in_touch()?;
        context.cluster()?;
        if read.linearizable {
            let index = context.read_index().await?;
            context.served_at(index, AT_LEAST_TIMEOUT).await?;
        }
        if let Some(at_least) = read.at_least {
            context.served_at(at_least, AT_LEAST_TIMEOUT).await?;
        } else if read.index.is_none() {
            context.caught_up(AT_LEAST_TIMEOUT).await?;
        }
        let served = *context.served.watch().borrow();
        let index = read.index.unwrap_or(served);
        if index > served {
            wait_for(context, index).await?;
        }
        // Check again, because the waits above may have taken long.
        context.in_touch()?;
        let view = context.view().await;
        check_readable(view.whole(), index)?;
        let as_of = read.as_of(view.whole());
        let as_of = as_of.unwrap_or_else(|| AsOf(now_micros()));
        let zone = view.whole().zone_at(index);
        let mut point = Self::at(context, &view, (index, as_of), zone);
        point.without_identifiers = context.view_without_identifiers(&view).await;
        point.is_present = read.index.is_none();
        if let Some(day) = read.as_of.and_then(|_| point.past_day(true)) {
            point.select_day(context, day).await;
        }
        Ok(point.in_zone(read.zone.as_deref().unwrap_or(zone).to_owned()))
    }

    /// The day of `as_of`, if it has ended. With `at_index`, it must have ended at the index, so
    /// that a repeated read does not get another result after midnight.
    fn past_day(&self, at_index: bool) -> Option<PastDay> {
        let now = AsOf(now_micros());
        let committed = self.whole.commit_time(self.index).filter(|_| at_index);
        let now = committed.map_or(now, |time| time.min(now));
        self.whole.past_day(self.as_of, now)
    }

    /// If `read` asks for a past day, reads only what a run for that time reads, and returns true.
    pub(in crate::service) async fn limit_to_past_day(
        &mut self,
        context: &Context,
        read: &ReadRequest,
    ) -> bool {
        let Some(day) = read.as_of.and_then(|_| self.past_day(read.index.is_some())) else {
            return false;
        };
        self.select_day(context, day).await;
        Arc::make_mut(&mut self.catalog).limit_rows(Some(self.as_of));
        true
    }

    /// Reads the tag versions of `day` in place of the newest ones.
    async fn select_day(&mut self, context: &Context, day: PastDay) {
        let versions = versions_on(context, &self.whole, self.index, day).await;
        self.select_versions(&versions);
    }

    /// Reads the values of `tag` that its own run would read: those from before the run's period.
    pub(in crate::service) fn select_version_before(&mut self, tag: &TagDefinition) {
        if self.whole.level >= SAFE_DEFAULTS_LEVEL && self.catalog.tags.contains_key(&tag.name) {
            let before = self.whole.version_before(tag, self.index, self.as_of);
            self.select_versions(&[(tag.name.clone(), before)]);
        }
    }

    fn select_versions(&mut self, versions: &[(Name, DayVersion)]) {
        if !versions.is_empty() {
            Arc::make_mut(&mut self.whole).select_versions(versions);
            Arc::make_mut(&mut self.catalog).select_versions(versions);
            self.is_present = false;
        }
    }

    /// The snapshot at an index that the caller knows to be readable, in the cluster's time zone.
    pub(in crate::service) fn at(
        context: &Context,
        view: &View,
        (index, as_of): (LogIndex, AsOf),
        cluster_zone: &str,
    ) -> Self {
        Self {
            catalog: Arc::clone(view.visible()),
            whole: Arc::clone(view.whole()),
            caller: Arc::clone(&context.caller),
            without_identifiers: None,
            is_present: false,
            index,
            as_of,
            zone: cluster_zone.to_owned(),
            cluster_zone: cluster_zone.to_owned(),
        }
    }

    /// The same snapshot with another time zone.
    pub(in crate::service) fn in_zone(self, zone: String) -> Self {
        Self { zone, ..self }
    }

    /// Binds the caller's own expressions, which become the request's query in logs.
    pub(in crate::service) fn bind(&self, exprs: &[&Expr]) -> Result<Bound> {
        let texts = || exprs.iter().map(|expr| print(expr)).collect::<Vec<_>>();
        self.caller.note_query(|| texts().join("; "));
        let bound = self.bind_saved(exprs)?;
        if !is_coverage_query(exprs) {
            let tags = bound.tags.iter().map(|tag| &tag.name);
            self.caller.note_tags(tags);
        }
        Ok(bound)
    }

    /// Binds expressions that the caller did not write.
    pub(in crate::service) fn bind_saved(&self, exprs: &[&Expr]) -> Result<Bound> {
        let names = CatalogScope::new(&self.catalog, self.index, &self.cluster_zone);
        let exprs: Vec<(&Expr, &dyn Scope)> = exprs.iter().map(|e| (*e, &names as _)).collect();
        self.bind_each(&exprs)
    }

    /// Binds each expression in its own name scope, together with the caller's row scope. The row
    /// scope uses the current time and segment definitions, so that a request cannot widen it.
    pub(in crate::service) fn bind_each(&self, exprs: &[(&Expr, &dyn Scope)]) -> Result<Bound> {
        let expr = self.caller.row_scope().map(parse).transpose();
        let expr = expr.map_err(|_| refused(&BindError::RowScope))?;
        let names = CatalogScope::new(&self.whole, self.index, &self.cluster_zone);
        let names = names.for_row_scope();
        let row_scope = expr.as_ref().map(|expr| RowScope {
            expr,
            names: &names,
            as_of: AsOf(now_micros()),
            zone: &self.cluster_zone,
        });
        let bound = bind_within(exprs, row_scope.as_ref(), self.as_of, &self.zone);
        let mut bound = bound.map_err(|error| refused(&error))?;
        self.require_day(&bound.tags)?;
        for source in &mut bound.rows.sources {
            self.reset_unranked_scope(&mut source.table);
        }
        Ok(bound)
    }

    /// Checks that none of `tags` lacks a version only because of the selected day.
    fn require_day(&self, tags: &[TagSlot]) -> Result<()> {
        let unread = tags.iter().filter(|slot| slot.version.is_none());
        self.catalog.require_day(unread.map(|slot| &slot.name))
    }

    /// Makes a planned or outdated schema use keys per person, unless the stored table has the same
    /// table-wide keys at this index. Shards assume that table-wide keys have been ranked.
    pub(in crate::service) fn reset_unranked_scope(&self, table: &mut TableSchema) {
        table.change_stored(&|table| {
            let stored = self.whole.table_at(table.name.as_str(), self.index);
            if table.has_table_keys() && !stored.is_some_and(|own| table.shares_key_map(own)) {
                table.key_scope = None;
            }
        });
    }

    /// Marks the request as a reveal for the audit log if the tags or tables of `bound`, whose
    /// values the response is about to show, can contain raw identifiers.
    pub(in crate::service) fn note_shown(&self, bound: &Bound) {
        let Some(view) = &self.without_identifiers else {
            return;
        };
        let mut tags = bound
            .tags
            .iter()
            .map(|tag| DataObject::Tag(tag.name.clone()));
        let sources = bound.rows.sources.iter();
        let mut tables = sources.flat_map(|source| source.table.stored_tables());
        if tags.any(|tag| view.hides(&tag)) || tables.any(|table| table.keep_ids) {
            self.caller.note_reveal();
        }
    }

    /// The warnings of binding, and those about lost rows, deprecated or stale tags, business
    /// events, table problems, unparsed values and sums that ignore an order's status.
    pub(in crate::service) async fn warnings(
        &self,
        context: &Context,
        bound: &Bound,
    ) -> Vec<Warning> {
        let names = Vec::from_iter(bound.tags.iter().map(|slot| slot.name.clone()));
        let mut notices = event_warnings(context, self, &bound.rows.events, &names).await;
        for source in &bound.rows.sources {
            let stored = source.table.stored_tables();
            add_table_warnings(self, stored.iter().map(|table| &table.name), &mut notices);
        }
        let stale = self.stale_tags(context, &names).await;
        let missing = self.catalog.missing_at(self.index);
        let missing = missing.map(|(entry, shards)| Warning::MissingRows { entry, shards });
        let tags = bound.tags.iter();
        let tags = tags.filter_map(|slot| self.catalog.tag_at(slot.name.as_str(), self.index));
        let warnings = bound.warnings.iter().cloned().chain(missing);
        let deprecated = tags.filter_map(|tag| tag.deprecation());
        warnings
            .chain(deprecated)
            .chain(stale)
            .chain(notices)
            .chain(self.unparsed_values(bound))
            .chain(sums_in_plan(&self.catalog, self.index, &bound.rows))
            .collect()
    }

    fn unparsed_values(&self, bound: &Bound) -> BTreeSet<Warning> {
        let mut warnings = BTreeSet::new();
        for source in &bound.rows.sources {
            // The row scope may read what the caller cannot see.
            if let Some(table) = self
                .catalog
                .table_at(source.table.name.as_str(), self.index)
            {
                warnings.extend(
                    table.unparsed_warnings(&|name| {
                        source.stored_columns().any(|read| read == name)
                    }),
                );
            }
        }
        warnings
    }

    /// A table as it is at the index.
    pub(in crate::service) fn table(&self, name: &str) -> Option<TableSchema> {
        CatalogScope::new(&self.catalog, self.index, &self.cluster_zone).table(name)
    }

    /// The request to shards, without the row scope: [`super::selections::question`] adds that.
    pub(super) fn question(&self, bound: &Bound) -> Question {
        Question::new(&self.whole, self.index, &shard_plan(bound))
    }

    /// Returns the slots of tags whose values are to be shown, and adds those that `bound` lacks.
    ///
    /// # Errors
    /// NotFound for an unknown tag, with the nearest name.
    pub(in crate::service) fn add_tags(
        &self,
        bound: &mut Bound,
        names: &[String],
    ) -> Result<Vec<u32>> {
        let scope = CatalogScope::new(&self.catalog, self.index, &self.cluster_zone);
        let tags = names.iter().map(|name| {
            scope.tag(&name.to_lowercase()).ok_or_else(|| {
                let known = scope.tag_names();
                let near = nearest(name, known.iter().map(String::as_str));
                Error::unknown("tag", name, near)
            })
        });
        let tags: Vec<TagSlot> = tags.collect::<Result<_>>()?;
        self.add_slots(bound, &tags)
    }

    /// As [`Self::add_tags`], for tags that were already found in [`Self::catalog`].
    pub(in crate::service) fn add_slots(
        &self,
        bound: &mut Bound,
        tags: &[TagSlot],
    ) -> Result<Vec<u32>> {
        self.require_day(tags)?;
        let mut positions = HashMap::with_capacity(bound.tags.len() + tags.len());
        positions.extend(bound.tags.iter().zip(0..));
        let mut added = Vec::with_capacity(tags.len());
        let slots = Vec::from_iter(tags.iter().map(|tag| {
            *positions.entry(tag).or_insert_with(|| {
                added.push(tag.clone());
                (bound.tags.len() + added.len() - 1) as u32
            })
        }));
        bound.tags.extend(added);
        if !tags.is_empty() {
            self.note_shown(bound);
        }
        Ok(slots)
    }
}

/// [`Catalog::versions_on`], where a tag that does not depend on the time lacks no day: a run for
/// it would give the current values.
#[tagma_macros::boxed]
pub(in crate::service) async fn versions_on(
    context: &Context,
    whole: &Catalog,
    index: LogIndex,
    day: PastDay,
) -> Vec<(Name, DayVersion)> {
    let is_missing = |version: &DayVersion| matches!(version, DayVersion::Missing(_));
    let mut versions = whole.versions_on(index, day);
    if versions.iter().any(|(_, version)| is_missing(version)) {
        let lineage = context.lineage_of(whole).await;
        versions.retain(|(tag, one)| !is_missing(one) || depends_on_time(whole, &lineage, tag));
    }
    versions
}

pub(super) fn shard_plan(bound: &Bound) -> ShardPlan {
    ShardPlan {
        predicates: bound.predicates.clone(),
        tags: bound.tags.clone(),
        rows: bound.rows.clone(),
        as_of: bound.as_of,
        within: bound.within.clone(),
    }
}

/// Waits briefly for an index to be served. One beyond the end of the log is NotFound.
async fn wait_for(context: &Context, index: LogIndex) -> Result<()> {
    let Err(error) = context.served_at(index, INDEX_PATIENCE).await else {
        return Ok(());
    };
    let newest = context.catalog().applied;
    if index <= newest {
        return Err(error);
    }
    let message = format!("index {index} does not exist yet: the latest index is {newest}");
    Err(Error::new(ErrorKind::NotFound, message))
}

fn refused(error: &BindError) -> Error {
    Error::wrap(error.kind(), error).with_diagnostic(error.diagnostic())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn now_is_the_time_of_an_index_that_is_asked_for() {
        let mut catalog = Catalog::default();
        catalog.stamps.insert(LogIndex(5), 700);
        catalog.stamps.insert(LogIndex(8), 900);
        let as_of = |index: Option<u64>, as_of| {
            let read = ReadRequest {
                index: index.map(LogIndex),
                as_of,
                ..ReadRequest::default()
            };
            read.as_of(&catalog)
        };
        assert_eq!(as_of(Some(7), None), Some(AsOf(700)));
        assert_eq!(as_of(Some(7), Some(AsOf(3))), Some(AsOf(3)));
        assert_eq!(as_of(None, None), None, "the clock says it");
    }
}
