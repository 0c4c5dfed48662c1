//! Copies the rows of bound columns into the record: the refusals, and the agreements of people who
//! have refused.
//!
//! A sweep reads the rows that all people got since the last one. Readers do not wait for it: while
//! it lags, they record the rows of their own people first.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use tagma_core::{
    LogIndex, OneId, RowSeq, ShardId,
    catalog::{Catalog, Expected, RecordChange, SAFE_DEFAULTS_LEVEL},
    schema::Name,
    time::Zone,
};

use super::{Choice, ConsentColumn, ConsentRow, Record, Statement, Subject, TableVersion};
use crate::{Engine, Host, Result, codec, storage::AddressHash};

/// A restore rolls these records back, together with the rows that they describe.
const PROGRESS_PREFIX: &str = "consent-table/";

/// The number of people whose rows are in memory together.
const PEOPLE_PER_READ: usize = 16_384;

/// The record has all refusals of the rows up to `index`, except those that have moved since.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Progress {
    index: LogIndex,
    version: TableVersion,
    /// A hash of the values that agree.
    binding: u64,
    /// Rows moved during the sweep, perhaps to a person whom it had read already.
    #[serde(default)]
    has_gaps: bool,
}

/// Up to where a column's rows are recorded, and its undone loads are marked.
#[derive(Clone, Copy, Default)]
pub(super) struct SweepState {
    progress: Option<Progress>,
    marked_undos: Option<LogIndex>,
}

impl Progress {
    fn stored(catalog: &Catalog, scope: &str) -> Option<Self> {
        codec::from_record(catalog.records.get(&format!("{PROGRESS_PREFIX}{scope}"))?).ok()
    }
}

/// The number of rows of a bound column's table that no completed sweep has read.
pub(super) fn unswept_rows(catalog: &Catalog, column: &ConsentColumn) -> u64 {
    let swept = Progress::stored(catalog, &column.scope()).map_or(0, |one| one.version.rows);
    catalog.rows_of(&column.table).rows.saturating_sub(swept)
}

/// A hash of bindings. It changes with feature level 9, whose rule needs more facts of each row.
pub(super) fn hash_of(host: &dyn Host, value: &impl Serialize) -> u64 {
    let hash = blake3::hash(codec::to_json(value).as_bytes());
    let hash = u64::from_be_bytes(hash.as_bytes().first_chunk().copied().unwrap_or_default());
    hash ^ u64::from(host.feature_level() >= SAFE_DEFAULTS_LEVEL)
}

/// Records the rows of one bound column.
pub(super) struct Recorder<'a> {
    host: &'a dyn Host,
    record: &'a Record,
    column: &'a ConsentColumn,
    scope: String,
}

impl<'a> Recorder<'a> {
    pub(super) fn new(record: &'a Record, column: &'a ConsentColumn) -> Self {
        Self {
            host: &*record.host,
            record,
            column,
            scope: column.scope(),
        }
    }

    fn state<T>(&self, access: impl FnOnce(&mut SweepState) -> T) -> T {
        let mut all = self.record.sweeps.lock();
        access(all.entry(self.scope.clone()).or_insert_with(|| SweepState {
            progress: Progress::stored(&self.host.node().catalog(), &self.scope),
            marked_undos: None,
        }))
    }

    /// The progress that a sweep would reach now, unless the record has it. Marks undone loads.
    fn due_progress(&self) -> Option<Progress> {
        let (version, index) = self.host.consent().version(self.column)?;
        let binding = hash_of(self.host, &self.column.agrees);
        let state = self.state(|state| *state);
        let is_current =
            |own: Progress| !own.has_gaps && own.version == version && own.binding == binding;
        if state.progress.is_some_and(is_current) {
            return None;
        } else if state.marked_undos != Some(version.reset) {
            self.mark_undone();
            self.state(|state| state.marked_undos = Some(version.reset));
        }
        Some(Progress {
            index,
            version,
            binding,
            has_gaps: false,
        })
    }

    /// Makes the record current for `oneids`, which must include the people's aliases.
    pub(super) async fn update(&self, oneids: &BTreeSet<OneId>) -> Result<()> {
        if self.due_progress().is_some() {
            for holders in Vec::from_iter(oneids.iter().copied()).chunks(PEOPLE_PER_READ) {
                self.record_rows_of(holders, None).await?;
            }
        }
        Ok(())
    }

    /// Records all rows of `oneids`, also their agreements.
    pub(super) async fn complete(&self, oneids: &BTreeSet<OneId>) -> Result<()> {
        for holders in Vec::from_iter(oneids.iter().copied()).chunks(PEOPLE_PER_READ) {
            let rows = self.host.consent().stored_rows(self.column, holders, None);
            self.record_rows(rows.await?).await?;
        }
        Ok(())
    }

    /// An agreement of each of `people` who has one in any row, even a replaced or deleted one.
    pub(super) async fn past_agreements(
        &self,
        people: &[&Subject],
    ) -> Result<BTreeMap<OneId, Arc<str>>> {
        let mut holders = BTreeSet::new();
        self.silent(|silent| {
            let is_known = |one: &Subject| matches!(one.oneids[..], [own] if silent.contains(&own));
            let unknown = people.iter().filter(|one| !is_known(one));
            holders.extend(unknown.flat_map(|one| one.oneids.iter().copied()));
        });
        let source = self.host.consent();
        let undone = source.undone_loads(&self.column.table);
        let mut found = BTreeMap::new();
        for chunk in Vec::from_iter(holders.iter().copied()).chunks(PEOPLE_PER_READ) {
            for row in source.stored_rows(self.column, chunk, None).await? {
                let agreement = Statement::of_row(&row, self.column, Zone::UTC).filter(|one| {
                    one.choice == Choice::Agreed && !undone.iter().any(|load| load.contains(one))
                });
                found.extend(row.holder.zip(agreement.map(|one| one.value)));
            }
        }
        holders.retain(|one| !found.contains_key(one));
        self.silent(|silent| silent.extend(holders));
        Ok(found)
    }

    fn silent(&self, access: impl FnOnce(&mut BTreeSet<OneId>)) {
        let mut changes = self.record.changes.lock();
        access(changes.silent.entry(self.scope.clone()).or_default());
    }

    async fn sweep(&self) -> Result<()> {
        let Some(current) = self.due_progress() else {
            return Ok(());
        };
        let known = self
            .state(|state| state.progress)
            .filter(|last| last.version.reset == current.version.reset)
            .filter(|last| last.binding == current.binding)
            .map(|last| last.index);
        let last_move = self.host.consent().last_move();
        for holders in all_oneids(self.host, &BTreeMap::new(), PEOPLE_PER_READ) {
            self.record_rows_of(&holders, known).await?;
        }
        let progress = Progress {
            has_gaps: self.host.consent().last_move() != last_move,
            ..current
        };
        self.state(|state| state.progress = Some(progress));
        Ok(())
    }

    async fn save(&self) -> Result<()> {
        let progress = self.state(|state| state.progress);
        self.record.save().await?;
        if progress == Progress::stored(&self.host.node().catalog(), &self.scope) {
            return Ok(());
        }
        self.host.archive_consent().await?;
        let key = format!("{PROGRESS_PREFIX}{}", self.scope);
        let change = RecordChange::put(key, Expected::Any, codec::to_json(&progress));
        self.host.commit(vec![change]).await.map(drop)
    }

    fn mark_undone(&self) {
        let loads = self.host.consent().undone_loads(&self.column.table);
        let is_live = |one: &Statement| *one.place == self.scope && one.is_row() && !one.is_undone;
        for key in self.record.keys(|one| !loads.is_empty() && is_live(one)) {
            self.record.change_each(key, |one| {
                one.is_undone |= is_live(one) && loads.iter().any(|load| load.contains(one));
            });
        }
    }

    fn is_recorded(&self, account: u64) -> bool {
        let statements = self.record.get(account.into());
        statements.iter().any(|one| *one.place == self.scope)
    }

    fn refuses(&self, row: &ConsentRow) -> bool {
        let value = ConsentColumn::normalize(&row.value);
        value.is_some_and(|value| self.column.choice(&value) == Choice::Refused)
    }

    /// Whether a row refuses, or can end a refusal of its account or of its holder's `aliases`.
    fn matters(&self, row: &ConsentRow, aliases: &[OneId]) -> bool {
        let can_end = |one: &Statement| {
            let is_later_order = !row.occurred.is_null() && row.arrived > one.recorded;
            one.choice == Choice::Refused
                && (one.is_row() || (is_later_order && !one.source.needs_opt_in()))
        };
        let oneids = aliases.iter().chain(&row.holder);
        let mut keys = oneids.flat_map(|oneid| self.record.log.values().keys_of(*oneid));
        self.refuses(row)
            || row.accounts.iter().any(|one| self.is_recorded(*one))
            || keys.any(|key| self.record.get(key).iter().any(can_end))
    }

    async fn record_rows_of(&self, holders: &[OneId], known: Option<LogIndex>) -> Result<()> {
        let source = self.host.consent();
        let mut rows = source.stored_rows(self.column, holders, known).await?;
        let holders = BTreeSet::from_iter(rows.iter().filter_map(|row| row.holder));
        let holders = Vec::from_iter(holders);
        if holders.is_empty() {
            return Ok(());
        }
        self.silent(|silent| {
            for holder in &holders {
                silent.remove(holder);
            }
        });
        let aliases = self.host.aliases(&holders).await?;
        let aliases = BTreeMap::from_iter(holders.into_iter().map(Some).zip(aliases));
        let wanted = rows
            .iter()
            .filter(|row| self.matters(row, &aliases[&row.holder]));
        let wanted = BTreeSet::from_iter(wanted.map(|row| row.holder));
        rows.retain(|row| wanted.contains(&row.holder));
        if known.is_some() {
            // An account's first recorded row is compared with its earlier ones.
            let first = rows.iter().filter(|row| !self.is_recorded(row.accounts[0]));
            let first = BTreeSet::from_iter(first.map(|row| row.holder));
            rows.retain(|row| !first.contains(&row.holder));
            let first = Vec::from_iter(first.into_iter().flatten());
            rows.extend(source.stored_rows(self.column, &first, None).await?);
        }
        self.record_rows(rows).await
    }

    async fn record_rows(&self, mut rows: Vec<ConsentRow>) -> Result<()> {
        let erased = self.host.erased().await?;
        rows.retain(|row| !row.origin.is_some_and(|person| erased.contains(person)));
        rows.sort_by_key(|row| row.seq);
        let mut by_account: BTreeMap<u64, Vec<&ConsentRow>> = BTreeMap::new();
        for row in &rows {
            by_account.entry(row.accounts[0]).or_default();
        }
        for row in &rows {
            // An agreement also answers the refusal of a row that named only its phone number.
            let named = if self.refuses(row) { 1 } else { usize::MAX };
            for account in row.accounts.iter().take(named) {
                if by_account.contains_key(account) || self.is_recorded(*account) {
                    by_account.entry(*account).or_default().push(row);
                }
            }
        }
        let zone = self.column.zone(&self.host.node().catalog());
        for (account, rows) in by_account {
            let rows = rows.iter();
            let statements = rows.filter_map(|row| Statement::of_row(row, self.column, zone));
            self.record.change(AddressHash::from(account), |history| {
                statements.for_each(|statement| history.add_row(&statement));
            });
        }
        Ok(())
    }
}

/// The OneIDs that were given out after the first `skipped` of each shard, `size` at a time.
pub(super) fn all_oneids(
    host: &dyn Host,
    skipped: &BTreeMap<ShardId, u32>,
    size: usize,
) -> impl Iterator<Item = Vec<OneId>> + use<> {
    let shards = host.consent().shard_sizes().into_iter();
    let ranges = shards.map(|(shard, end)| (shard, skipped.get(&shard).map_or(0, |it| *it)..end));
    Vec::from_iter(ranges)
        .into_iter()
        .flat_map(move |(shard, range)| {
            let end = range.end;
            range.step_by(size).map(move |start| {
                Vec::from_iter((start..end).take(size).map(|one| OneId::new(shard, one)))
            })
        })
}

impl Engine {
    /// Records the refusals in the bound columns of a table, or of all tables, and makes them
    /// durable. Call it before rows are removed.
    #[tagma_macros::boxed]
    pub async fn record_column_refusals(&self, table: Option<&Name>) -> Result<()> {
        let record = self.consent_record().await?;
        let _sweeping = record.sweeping.lock().await;
        let mut result = Ok(());
        let mut columns = ConsentColumn::bound(&self.host.node().catalog())?;
        columns.retain(|column| table.is_none_or(|table| column.table == *table));
        for column in &columns {
            let recorder = Recorder::new(&record, column);
            let swept = async {
                recorder.sweep().await?;
                recorder.save().await
            };
            // A failure in one column does not keep the others from being recorded.
            result = result.and(swept.await);
        }
        result
    }

    /// Durably records the refusals among rows that the table of a bound column has rejected.
    #[tagma_macros::boxed]
    pub async fn record_rejected_rows(
        &self,
        column: &ConsentColumn,
        rows: &[ConsentRow],
    ) -> Result<()> {
        let record = self.consent_record().await?;
        let recorder = Recorder::new(&record, column);
        let mut rows = rows.to_vec();
        rows.retain(|row| recorder.refuses(row) && !row.accounts.is_empty());
        let seq = RowSeq::end_of(self.host.node().catalog().applied).0 - 1;
        for row in rows.iter_mut().filter(|row| row.seq == 0) {
            row.seq = seq;
        }
        recorder.record_rows(rows).await?;
        record.archive().await
    }
}
