//! Searches the lines of business events for those that are excluded for an unclassified status or
//! a missing time, and for amounts in several currencies.
//!
//! Each coordinator keeps the last result per search. While that has nothing to report, only newer
//! rows are read. Otherwise the lines are read again after every change of the event's tables.

use std::sync::Arc;

use futures::FutureExt;
use tagma_cache::WeightedCache;
use tagma_core::{
    ErrorKind, LogIndex, RowSeq, ToMessage, Value,
    business_event::{Branch, BusinessEvent, EventRead, Expansion, Grain, Lines, column, expand},
    catalog::Catalog,
    event_notice::ExcludedLines,
    job::SqlRowScope,
    schema::Name,
    sql_text::count_in,
};
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::{
    currencies::stored_currency,
    excluded_lines::{groups_sql, narrowed, needed_columns, needs_merge},
    global_sql::SqlSnapshot,
    internal_sql::{Row, select_unscoped},
    order_queries::stored_form,
    point::ReadPoint,
    selections::sql_row_scope,
};
use crate::{
    error::{Error, Result},
    query::{CatalogScope, last_removal},
    service::Context,
};

/// The maximum number of cached results on a coordinator.
const CACHED_MAX: usize = 256;

const SEQ: &str = "_seq";

/// The property that a search for currencies adds to its copy of the event.
pub(in crate::service) const CURRENCY: &str = "currency_of_the_amount";

/// The last result of each search, by its SQL and the caller's clearance.
struct LastSearches(WeightedCache<String, Arc<Mutex<Option<SearchResult>>>>);

impl Default for LastSearches {
    fn default() -> Self {
        Self(WeightedCache::new(CACHED_MAX))
    }
}

/// The result of a search over all people and guests at an index: groups of excluded lines, or
/// currencies.
struct SearchResult {
    index: LogIndex,
    /// The last erasure or expiry before the search. A later one invalidates the result, because it
    /// also changes earlier snapshots.
    removal: LogIndex,
    groups: Vec<Row>,
}

/// The groups of excluded lines of all people and guests, as rows for [`excluded`]. It searches the
/// stored rows first, and joins orders only if it finds such lines, to get their amounts.
pub(super) async fn excluded_groups(
    context: &Context,
    point: &ReadPoint,
    event: &BusinessEvent,
) -> Result<Vec<Row>> {
    let stored = stored_form(event, &point.catalog.event_scope(point.index));
    let groups = Search::new(context, point, &stored)?
        .of_all_people()
        .await?;
    let mut joined = event.clone();
    for source in &mut joined.sources {
        source.matches_refunds = false;
    }
    if groups.is_empty() || joined == stored {
        return Ok(groups);
    }
    Search::new(context, point, &joined)?.of_all_people().await
}

/// Whether the counted lines of a business event, saved or not, have several currencies.
///
/// # Errors
/// Those of the workers.
#[tagma_macros::boxed]
pub(in crate::service) async fn mixes_currencies(
    context: &Context,
    point: &ReadPoint,
    event: &BusinessEvent,
) -> Result<bool> {
    let Some(lines) = currency_lines(point, event)? else {
        return Ok(false);
    };
    let search = Search {
        context: context.clone(),
        point: point.clone(),
        event: event.clone(),
        lines,
        finds_currencies: true,
    };
    Ok(!search.is_clean(&search.in_row_scope().await?))
}

/// The counted lines with their [`CURRENCY`]; `None` if no source has a currency to compare.
fn currency_lines(point: &ReadPoint, event: &BusinessEvent) -> Result<Option<Expansion>> {
    let scope = CatalogScope::new(&point.catalog, point.index, &point.cluster_zone);
    let mut extended: Option<BusinessEvent> = None;
    for (position, source) in event.sources.iter().enumerate() {
        if let Some(name) = stored_currency(point, source) {
            let copy = extended.get_or_insert_with(|| stored_form(event, &scope));
            let property = Name::new(CURRENCY).expect("a valid name");
            copy.sources[position]
                .properties
                .push((property, column(name)));
        }
    }
    let Some(extended) = extended else {
        return Ok(None);
    };
    let lines = expand(
        &extended,
        &scope,
        &EventRead::new(&[CURRENCY], Lines::Counted),
    );
    lines
        .map(Some)
        .map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))
}

/// The last entry that may have changed the rows of a business event. It includes parent tables,
/// because an array table's rows are stored in its parent.
pub(in crate::service) fn last_write(catalog: &Catalog, event: &BusinessEvent) -> LogIndex {
    let mut names = event.tables();
    for name in event.tables() {
        let table = catalog.table_at(name.as_str(), catalog.applied);
        let parent = table.and_then(|table| table.parent.as_ref());
        names.extend(parent.map(|parent| &parent.table));
    }
    catalog.input_changes.last_of_rows(names)
}

/// The search for the excluded lines of one business event, or for its currencies.
struct Search {
    context: Context,
    point: ReadPoint,
    event: BusinessEvent,
    /// The excluded lines, or the counted ones with their currency.
    lines: Expansion,
    finds_currencies: bool,
}

impl Search {
    fn new(context: &Context, point: &ReadPoint, event: &BusinessEvent) -> Result<Self> {
        let scope = CatalogScope::new(&point.catalog, point.index, &point.cluster_zone);
        let mut read = EventRead::new(&needed_columns(event), Lines::All);
        read.grain = Grain::Orders;
        let mut lines = expand(event, &scope, &read)
            .map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))?;
        let branches = lines.branches.iter();
        lines.branches = branches
            .flat_map(|branch| narrowed(event, branch))
            .collect();
        Ok(Self {
            context: context.clone(),
            point: point.clone(),
            event: event.clone(),
            lines,
            finds_currencies: false,
        })
    }

    /// Whether there is nothing to report: no excluded line, or at most one currency.
    fn is_clean(&self, groups: &[Row]) -> bool {
        groups.len() <= usize::from(self.finds_currencies)
    }

    async fn in_row_scope(&self) -> Result<Vec<Row>> {
        let groups = self.of_all_people().await?;
        if self.is_clean(&groups) || self.point.caller.row_scope().is_none() {
            return Ok(groups);
        }
        let within = sql_row_scope(&self.context, &self.point).await?;
        self.run(None, within).await
    }

    /// Whether the search reads a derived table, in which a new row can change earlier lines.
    fn reads_derived(&self) -> bool {
        let mut branches = self.lines.branches.iter();
        branches.any(|branch| branch.table.derivation.is_some())
    }

    async fn of_all_people(&self) -> Result<Vec<Row>> {
        let point = &self.point;
        let sql = self.sql(&Vec::from_iter(&self.lines.branches), None);
        // The clearance decides which rows of the table of delivery outcomes are visible.
        let mut key = format!("{:?} {sql}", point.caller.label_limit());
        if self.reads_derived() {
            // Add the sources to the key, because the SQL does not show how a table is derived.
            key += &format!("{:?}", self.event.sources);
        }
        let searches = self.context.state::<LastSearches>();
        let entry = searches.0.get_or_insert_with(key, 1, Arc::default);
        // Concurrent requests wait for one search.
        let last = entry.lock_owned().await;
        let removal = last_removal(&point.whole);
        let written = last_write(&point.whole, &self.event);
        let mut clean_at = None;
        if let Some(known) = last.as_ref().filter(|known| known.removal == removal) {
            let is_unchanged =
                known.index <= point.whole.applied && written <= known.index.min(point.index);
            if is_unchanged || known.index == point.index {
                return Ok(known.groups.clone());
            }
            let only_appended =
                !self.reads_derived() && (self.last_rewrite()..point.index).contains(&known.index);
            clean_at = (only_appended && self.is_clean(&known.groups)).then_some(known.index);
        }
        self.update(last, clean_at).boxed().await
    }

    /// Searches all rows, or those after `clean_at`, and stores the result in `last`.
    async fn update(
        &self,
        mut last: OwnedMutexGuard<Option<SearchResult>>,
        clean_at: Option<LogIndex>,
    ) -> Result<Vec<Row>> {
        let point = &self.point;
        let mut groups = self.run(clean_at, None).await?;
        if let Some(known) = last
            .as_ref()
            .filter(|known| clean_at.is_some() && !known.groups.is_empty())
        {
            // If the new rows have another currency, search all rows: they may have replaced the
            // earlier ones.
            groups = if groups.is_empty() || groups == known.groups {
                known.groups.clone()
            } else {
                self.run(None, None).await?
            };
        }
        if last.as_ref().is_none_or(|known| known.index <= point.index) {
            *last = Some(SearchResult {
                index: point.index,
                removal: last_removal(&point.whole),
                groups: groups.clone(),
            });
        }
        Ok(groups)
    }

    /// The last write to the event's lookup tables, which can change the class of earlier rows or
    /// put them into effect.
    fn last_rewrite(&self) -> LogIndex {
        let lookups = self
            .lines
            .branches
            .iter()
            .flat_map(|branch| &branch.lookups);
        let changes = &self.point.whole.input_changes;
        changes.last_of_rows(lookups.map(|lookup| &lookup.table))
    }

    /// Searches all rows, or those that have arrived `after` an index.
    async fn run(&self, after: Option<LogIndex>, within: Option<SqlRowScope>) -> Result<Vec<Row>> {
        let point = &self.point;
        let at = (point.index, point.as_of);
        let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        snapshot.within = within;
        snapshot.published.clear();
        snapshot.manifests.clear();
        snapshot.declare(self.lines.branches.iter().map(|one| one.table.clone()));
        snapshot.reads_guests = true;
        snapshot.show_arrivals(|table| after.is_some() && table.kind.is_of_people());
        let mut branches = Vec::new();
        for branch in &self.lines.branches {
            if self.may_have_lines(branch, after, &snapshot).await? {
                branches.push(branch);
            }
        }
        if branches.is_empty() {
            return Ok(Vec::new());
        }
        let sql = self.sql(&branches, after);
        select_unscoped(&self.context, point, &snapshot, &sql).await
    }

    /// Whether a branch may have lines to report. It counts them first where that is cheap: most
    /// events exclude none, and a count need not read amounts.
    async fn may_have_lines(
        &self,
        branch: &Branch,
        after: Option<LogIndex>,
        snapshot: &SqlSnapshot,
    ) -> Result<bool> {
        let changes = &self.point.whole.input_changes;
        if after.is_some_and(|index| changes.last_of_rows([&branch.rows.table]) <= index) {
            return Ok(false);
        }
        if self.finds_currencies || self.reads_derived() || needs_merge(&branch.table) {
            return Ok(true);
        }
        let sql = format!("SELECT count(*) {}", self.clauses(branch, after));
        let rows = select_unscoped(&self.context, &self.point, snapshot, &sql).await?;
        Ok(rows.iter().any(|row| count_in(row, 0) > 0))
    }

    /// The `FROM` and `WHERE` clauses for the lines of a branch.
    fn clauses(&self, branch: &Branch, after: Option<LogIndex>) -> String {
        let lines = branch.sql(&self.lines.columns, after.map(|_| SEQ).as_slice());
        let arrived = after.map(|index| format!(" WHERE {SEQ} >= {}", RowSeq::end_of(index)));
        format!(
            "FROM ({lines}) AS event_lines{}",
            arrived.unwrap_or_default()
        )
    }

    /// SQL for the class, source, status, row count and amount of each group of excluded lines, or
    /// for up to two currencies.
    fn sql(&self, branches: &[&Branch], after: Option<LogIndex>) -> String {
        let clauses = |branch: &Branch| self.clauses(branch, after);
        if !self.finds_currencies {
            return groups_sql(&self.event, branches, &clauses);
        }
        // Group each table separately, so that the grouping can work on dictionary codes.
        let each = branches.iter().map(|branch| clauses(branch));
        let each = each.map(|clauses| format!("SELECT {CURRENCY} {clauses} GROUP BY 1"));
        format!(
            "SELECT DISTINCT upper({CURRENCY}) AS code FROM ({}) AS currencies \
             WHERE {CURRENCY} <> '' ORDER BY 1 LIMIT 2",
            Vec::from_iter(each).join(" UNION ALL ")
        )
    }
}

/// Converts a result row of [`Search::sql`]; `None` if it is not of this class.
pub(super) fn excluded(row: &[Value], class: &str) -> Option<ExcludedLines> {
    let text = |column: usize| {
        let value = row
            .get(column)
            .filter(|value| !matches!(value, Value::Null));
        value.map(Value::to_text)
    };
    (text(0)? == class).then_some(ExcludedLines {
        source: Name::new(&text(1)?).ok()?,
        status: text(2),
        rows: count_in(row, 3),
        amount: text(4),
    })
}
