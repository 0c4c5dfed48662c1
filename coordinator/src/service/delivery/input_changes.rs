//! Finds the operations that can change an audience although no customer did anything:
//! redefinitions, rollbacks of tags, loads and undone loads.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    AsOf, LogIndex, RowSeq,
    catalog::{Catalog, DataObject, Producer, ProducerId, Published, TagState},
    schema::{Name, TableKind, TagDefinition},
    segment::{Expr, lists, references},
    sql_views::without_matched_orders,
    time::MICROS_PER_SECOND,
};
use tagma_delivery::{InputChange, LoadShare, WaveCause};
use tagma_sql::analyse::summarize_tag;
use tagma_tag_health::same_computation;

use super::{
    entries::{parse_position, position},
    people::{PeopleReader, parsed},
};
use crate::{error::Result, service::Context};

/// The time that live tags may need to reflect a load, in microseconds.
const LIVE_DELAY: i64 = 30 * MICROS_PER_SECOND;

/// A change of what `expr` reads that took effect after a position, and the current position.
pub(super) async fn input_change(
    context: Context,
    expr: &str,
    after: Option<&str>,
) -> Result<(Option<InputChange>, String)> {
    let reader = PeopleReader::latest(context.clone()).await?;
    let Some(after) = after.map(parse_position).transpose()? else {
        return Ok((None, position(&reader)));
    };
    let catalog = context.catalog();
    let inputs = context.lineage_of(&catalog).await.upstream(&parsed(expr)?);
    let change = |since, is_mixed| {
        let cause = cause_since(&catalog, &inputs, since)?;
        Some(InputChange { cause, is_mixed })
    };
    let earlier = replaced_version(&catalog, &inputs, after.0);
    let mut found = change(after.0, false).or_else(|| change(earlier?, true));
    if found.is_none() && RecentLoads::of(&catalog, &inputs, after).follows_unreadable_undo() {
        found = Some(InputChange {
            cause: WaveCause::Undo,
            is_mixed: true,
        });
    }
    Ok((found, position(&reader)))
}

/// The index of the oldest tag version that a run after `after` has replaced. A change reaches the
/// tags that depend on it only with their next run.
fn replaced_version(
    catalog: &Catalog,
    inputs: &BTreeSet<DataObject>,
    after: LogIndex,
) -> Option<LogIndex> {
    let replaced = tags(catalog, inputs).filter_map(|tag| {
        let has_run = tag.versions.last()?.index > after;
        let replaced = tag.versions_at(after).next_back()?;
        has_run.then_some(replaced.index)
    });
    replaced.min()
}

/// The loads that can have changed the members of an expression after a position.
pub(super) struct RecentLoads {
    catalog: Arc<Catalog>,
    loads: Vec<(ProducerId, Producer)>,
    /// The members at the position reflect the rows up to this index.
    since: LogIndex,
}

impl RecentLoads {
    pub(super) async fn read(context: &Context, expr: &str, after: &str) -> Result<Self> {
        let catalog = context.catalog();
        let inputs = context.lineage_of(&catalog).await.upstream(&parsed(expr)?);
        Ok(Self::of(&catalog, &inputs, parse_position(after)?))
    }

    fn of(
        catalog: &Arc<Catalog>,
        inputs: &BTreeSet<DataObject>,
        (after, as_of): (LogIndex, AsOf),
    ) -> Self {
        let since = replaced_version(catalog, inputs, after).unwrap_or(after);
        let is_recent = |index: LogIndex| {
            let time = catalog.arrival_time(index);
            index > since || time.is_some_and(|time| time.0 > as_of.0 - LIVE_DELAY)
        };
        let loads = catalog.producers.iter().filter(|(_, one)| {
            let load = one.load.as_ref().filter(|load| load.undone.is_none());
            load.is_some_and(|load| reads_table(inputs, &load.table)) && is_recent(one.last_index)
        });
        Self {
            catalog: Arc::clone(catalog),
            loads: loads.map(|(id, one)| (*id, one.clone())).collect(),
            since,
        }
    }

    /// The load that may have caused the largest share of `entries`.
    pub(super) fn largest(&self, entries: u64) -> Option<LoadShare> {
        let catalog = &self.catalog;
        let shares = self.loads.iter().filter_map(|(id, one)| {
            let table = catalog.table_at(one.load.as_ref()?.table.as_str(), catalog.applied)?;
            // A row of a reference table can concern any number of people.
            let is_reference = table.kind == TableKind::Reference;
            let rows = if is_reference { u64::MAX } else { one.rows };
            // Counts from the position, because a nightly import can be several loads.
            let first = one.first_index.min(LogIndex(self.since.0 + 1));
            Some(LoadShare {
                load: id.0,
                entries: entries.min(rows),
                rows,
                table: table.name.to_string(),
                first_arrival: RowSeq::new(first, 0)?.0,
            })
        });
        shares.max_by_key(|share| share.entries)
    }

    /// The undone loads whose table one of the recent loads has written since the undo.
    pub(super) fn undone(&self) -> Vec<Producer> {
        let undone = self.catalog.producers.values().filter(|old| {
            let mut loads = self.loads.iter();
            loads.any(|(_, new)| follows_undo(new, old))
        });
        undone.cloned().collect()
    }

    /// Whether one of the recent loads is its table's first after an undo at or below the floor, so
    /// that the members before the undo can no longer be read.
    fn follows_unreadable_undo(&self) -> bool {
        self.undone().iter().any(|old| {
            let undo = old.load.as_ref().and_then(|load| load.undone);
            let mut all = self.catalog.producers.iter();
            let first = all.find(|(_, new)| follows_undo(new, old));
            undo.is_some_and(|undo| undo.index <= self.catalog.floor)
                && first.is_some_and(|(id, _)| self.loads.iter().any(|one| one.0 == *id))
        })
    }
}

/// Whether the load `new` has written the table of the load `old` after that was undone.
fn follows_undo(new: &Producer, old: &Producer) -> bool {
    let (Some(new_load), Some(old_load)) = (&new.load, &old.load) else {
        return false;
    };
    let undo = old_load.undone;
    undo.is_some_and(|undo| undo.index < new.last_index) && new_load.table == old_load.table
}

/// As [`tagma_delivery::Host::load_of_rows`].
pub(super) fn load_of_rows(catalog: &Catalog, arrivals: &[i64]) -> Option<LoadShare> {
    let mut arrivals = arrivals.to_vec();
    arrivals.sort_unstable();
    let shares = catalog.producers.iter().filter_map(|(id, one)| {
        let entries = count_rows(one, &arrivals)?;
        let table = &one.load.as_ref()?.table;
        (entries > 0).then(|| LoadShare {
            load: id.0,
            entries,
            rows: one.rows,
            table: table.to_string(),
            first_arrival: arrivals[0],
        })
    });
    shares.max_by_key(|share| share.entries)
}

/// How many of the ascending arrival numbers (`_seq`) in `arrivals` belong to rows of the load
/// `producer`. `None` if it is not a load, or the numbers of its rows are not known.
fn count_rows(producer: &Producer, arrivals: &[i64]) -> Option<u64> {
    let before = |bound: i64| arrivals.partition_point(|&arrival| arrival < bound) as u64;
    let ranges = producer.load.as_ref()?.rows_at.as_ref()?.iter();
    let counts = ranges.map(|&(start, end)| before(end) - before(start));
    Some(counts.sum::<u64>())
}

/// The expression and the time zone of each saved segment that `expr` names, directly or through
/// other segments. An invalid expression names none.
pub(super) fn segment_definitions(catalog: &Catalog, expr: &str) -> BTreeMap<String, String> {
    let (expr, mut found) = (parsed(expr).ok(), BTreeMap::new());
    let mut open = expr.as_ref().map(references).unwrap_or_default();
    while let Some(name) = open.pop() {
        if let Some(segment) = catalog.segment_at(name.as_str(), catalog.applied) {
            let zone = segment.timezone.as_deref().unwrap_or_default();
            let definition = format!("{zone}\n{}", segment.expr);
            if found.insert(name.to_string(), definition).is_none() {
                open.extend(references(&segment.expr));
            }
        }
    }
    found
}

/// The expressions and tags on which an expression depends, directly or not.
#[derive(Default)]
pub(in crate::service) struct Dependencies<'a> {
    /// The expression itself, and those of saved segments and of the conditions of tags.
    pub(in crate::service) exprs: Vec<&'a Expr>,
    pub(in crate::service) tags: Vec<&'a TagDefinition>,
}

impl<'a> Dependencies<'a> {
    pub(in crate::service) fn of(catalog: &'a Catalog, exprs: &'a [Expr]) -> Self {
        let now = catalog.applied;
        let mut found = Self::default();
        let mut open = Vec::from_iter(exprs);
        let mut segments = BTreeSet::new();
        while let Some(expr) = open.pop() {
            found.exprs.push(expr);
            let new = references(expr)
                .into_iter()
                .filter(|name| segments.insert(*name));
            open.extend(new.filter_map(|name| Some(&catalog.segment_at(name.as_str(), now)?.expr)));
            let mut names = Vec::from_iter(expr.tags().into_iter().cloned());
            while let Some(name) = names.pop() {
                let tag = catalog.tag_called(name.as_str(), now);
                let Some(tag) = tag.filter(|tag| found.tags.iter().all(|one| one.name != tag.name))
                else {
                    continue;
                };
                found.tags.push(tag);
                open.extend(tag.conditions());
                let sql = summarize_tag(tag);
                names.extend(sql.columns.iter().filter(|one| sql.names_tag(one)).cloned());
            }
        }
        found
    }

    /// The tags that have kept older values because their last run failed.
    pub(in crate::service) fn failed_tags(&self, catalog: &Catalog) -> Vec<String> {
        let names = self.tags.iter().map(|tag| tag.name.as_str());
        let published = names.filter(|name| catalog.version_at(name, catalog.applied).is_some());
        let failed = published.filter(|name| catalog.failing_at(name, catalog.applied).is_some());
        failed.map(str::to_owned).collect()
    }
}

/// As [`tagma_delivery::Host::failed_tag`].
pub(super) fn failed_tag(catalog: &Catalog, expr: &str) -> Option<String> {
    let exprs = [parsed(expr).ok()?];
    Dependencies::of(catalog, &exprs).failed_tags(catalog).pop()
}

/// As [`tagma_delivery::Host::input_definitions`].
pub(super) fn input_definitions(catalog: &Catalog, expr: &str) -> BTreeMap<String, String> {
    let expr = parsed(expr).ok();
    let read = Dependencies::of(catalog, expr.as_slice());
    let mut found = BTreeMap::new();
    for tag in &read.tags {
        let values = Vec::from_iter(tag.rules.iter().map(|rule| rule.value.to_text()));
        let sql = without_matched_orders(tag.executed_sql());
        let definition = format!("{sql}\n{}", values.join("\n"));
        found.insert(format!("tag {}", tag.name), definition);
    }
    for (position, expr) in read.exprs.iter().enumerate() {
        found.insert(format!("condition {position}"), expr.to_string());
        for name in lists(expr) {
            let last = catalog
                .lists
                .get(name)
                .and_then(|list| list.iter().next_back());
            found.extend(last.map(|(index, _)| (format!("list {name}"), index.to_string())));
        }
        for name in expr.tables() {
            let version = catalog.business_event_defined_at(name.as_str(), catalog.applied);
            found.extend(version.map(|index| (format!("event {name}"), index.to_string())));
        }
    }
    found
}

fn tags<'a>(
    catalog: &'a Catalog,
    inputs: &'a BTreeSet<DataObject>,
) -> impl Iterator<Item = &'a TagState> {
    inputs.iter().filter_map(|input| match input {
        DataObject::Tag(name) => catalog.tags.get(name),
        _ => None,
    })
}

/// Whether `inputs` include a table's rows or one of its columns. A tag with `source` reads only a
/// column.
pub(super) fn reads_table(inputs: &BTreeSet<DataObject>, table: &Name) -> bool {
    inputs.iter().any(|input| match input {
        DataObject::Rows(name) | DataObject::Column(name, _) => name == table,
        _ => false,
    })
}

fn cause_since(
    catalog: &Catalog,
    inputs: &BTreeSet<DataObject>,
    since: LogIndex,
) -> Option<WaveCause> {
    let of_tag = tags(catalog, inputs).find_map(|tag| tag_cause(tag, since));
    let is_redefined = |input: &DataObject| match input {
        DataObject::Segment(name) => {
            let expr_at = |index| Some(&catalog.segment_at(name.as_str(), index)?.expr);
            expr_at(since) != expr_at(catalog.applied)
        }
        _ => false,
    };
    let mut loads = catalog.producers.values().flat_map(|one| &one.load);
    let is_undone = loads.any(|load| {
        let end = load
            .undone
            .map(|one| one.settled.unwrap_or(catalog.applied));
        end > Some(since) && reads_table(inputs, &load.table)
    });
    of_tag.or(is_undone.then_some(WaveCause::Undo)).or_else(|| {
        inputs
            .iter()
            .any(is_redefined)
            .then_some(WaveCause::Redefinition)
    })
}

fn tag_cause(tag: &TagState, since: LogIndex) -> Option<WaveCause> {
    let is_new = |version: &&Published| version.index > since && !version.is_backfill();
    let mut new = tag.versions.iter().filter(is_new);
    if new.clone().any(|version| version.rolled_back_to.is_some()) {
        return Some(WaveCause::Rollback);
    }
    let newest = new.next_back()?;
    let is_redefined = match tag.versions_at(since).next_back() {
        Some(old) => !same_computation(&old.definition, &newest.definition),
        // The version has expired, or these are the tag's first values.
        None => newest.version.0 == 1 || tag.definitions.iter().any(|(index, _)| index > since),
    };
    is_redefined.then_some(WaveCause::Redefinition)
}
