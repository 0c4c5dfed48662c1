//! Copies the refusals of bound columns into the record.
//!
//! A sweep reads the rows that all people got since the last one. Readers do not wait for it: while
//! it lags, they record the rows of their own people first.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tagma_core::{
    LogIndex, OneId, RowSeq,
    catalog::{CONSENT_LEVEL, Catalog, Expected, RecordChange},
    schema::Name,
};

use super::{Choice, ConsentColumn, ConsentRow, Record, Statement, TableVersion};
use crate::{Engine, Host, Result, codec, storage::AddressHash};

/// A restore rolls these records back, together with the rows that they describe.
const PROGRESS_PREFIX: &str = "consent-table/";

/// The number of people whose rows are in memory together.
const PEOPLE_PER_READ: usize = 16_384;

/// The record has all refusals of the rows up to `index`, except those that have moved since.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Progress {
    index: LogIndex,
    version: TableVersion,
    /// A hash of the values that agree.
    binding: u64,
    /// Rows moved during the sweep, perhaps to a person whom it had read already.
    #[serde(default)]
    has_gaps: bool,
}

impl Progress {
    pub(super) fn stored(host: &dyn Host, scope: &str) -> Option<Self> {
        codec::from_record(&host.record(&format!("{PROGRESS_PREFIX}{scope}"))?).ok()
    }

    /// Whether the row of a statement had arrived when the sweep began.
    pub(super) fn covers(self, statement: &Statement) -> bool {
        RowSeq(statement.seq).index() <= self.index
    }

    fn current(host: &dyn Host, column: &ConsentColumn) -> Option<Self> {
        let (version, index) = host.consent().version(column)?;
        Some(Self {
            index,
            version,
            binding: hash_of(&column.agrees),
            has_gaps: false,
        })
    }

    fn is_reached_by(self, record: &Record) -> bool {
        let own = record.progress.lock().filter(|own| !own.has_gaps);
        own.is_some_and(|own| own.version == self.version && own.binding == self.binding)
    }
}

/// The number of rows of a bound column's table that no completed sweep has read.
pub(super) fn unswept_rows(catalog: &Catalog, column: &ConsentColumn) -> u64 {
    let key = format!("{PROGRESS_PREFIX}{}", column.scope());
    let record = catalog.records.get(&key);
    let progress = record.and_then(|record| codec::from_record::<Progress>(record).ok());
    let swept = progress.map_or(0, |progress| progress.version.rows);
    catalog.rows_of(&column.table).rows.saturating_sub(swept)
}

pub(super) fn hash_of(value: &impl Serialize) -> u64 {
    let hash = blake3::hash(codec::to_json(value).as_bytes());
    u64::from_be_bytes(hash.as_bytes().first_chunk().copied().unwrap_or_default())
}

/// A bound column and its record.
pub(super) struct Recorder<'a> {
    pub(super) host: &'a dyn Host,
    pub(super) column: &'a ConsentColumn,
    pub(super) record: &'a Record,
}

impl Recorder<'_> {
    /// Makes the record current for `oneids`, which must include the people's aliases.
    pub(super) async fn update(&self, mut oneids: Vec<OneId>) -> Result<()> {
        let current = Progress::current(self.host, self.column);
        let Some(current) = current.filter(|one| !one.is_reached_by(self.record)) else {
            return Ok(());
        };
        oneids.sort_unstable();
        oneids.dedup();
        if *self.record.marked_undos.lock() != Some(current.version.reset) {
            self.mark_undone(current.version.reset);
        }
        for holders in oneids.chunks(PEOPLE_PER_READ) {
            self.record_rows_of(holders, None).await?;
        }
        Ok(())
    }

    async fn sweep(&self) -> Result<()> {
        let current = Progress::current(self.host, self.column);
        let Some(current) = current.filter(|one| !one.is_reached_by(self.record)) else {
            return Ok(());
        };
        let last = *self.record.progress.lock();
        let known = last
            .filter(|last| last.version.reset == current.version.reset)
            .filter(|last| last.binding == current.binding)
            .map(|last| last.index);
        if known.is_none() {
            self.mark_undone(current.version.reset);
        }
        let last_move = self.host.consent().last_move();
        for (shard, size) in self.host.consent().shard_sizes() {
            for start in (0..size).step_by(PEOPLE_PER_READ) {
                let ordinals = (start..size).take(PEOPLE_PER_READ);
                let holders = Vec::from_iter(ordinals.map(|ordinal| OneId::new(shard, ordinal)));
                self.record_rows_of(&holders, known).await?;
            }
        }
        *self.record.progress.lock() = Some(Progress {
            has_gaps: self.host.consent().last_move() != last_move,
            ..current
        });
        Ok(())
    }

    async fn save(&self) -> Result<()> {
        let scope = self.column.scope();
        let progress = *self.record.progress.lock();
        self.record.save(self.host).await?;
        if self.host.feature_level() < CONSENT_LEVEL
            || progress == Progress::stored(self.host, &scope)
        {
            return Ok(());
        }
        self.host.archive_consent().await?;
        let key = format!("{PROGRESS_PREFIX}{scope}");
        let change = RecordChange::put(key, Expected::Any, codec::to_json(&progress));
        self.host.commit(vec![change]).await.map(drop)
    }

    fn mark_undone(&self, reset: LogIndex) {
        let loads = self.host.consent().undone_loads(&self.column.table);
        let is_due = |one: &Statement| !one.is_undone && loads.iter().any(|it| it.contains(one));
        for key in self.record.keys(|one| one.statements.iter().any(is_due)) {
            self.record.change(key, None, self.host.now(), |history| {
                for statement in &mut history.statements {
                    statement.is_undone |= is_due(statement);
                }
            });
        }
        *self.record.marked_undos.lock() = Some(reset);
    }

    fn is_recorded(&self, account: u64) -> bool {
        self.record.read(account.into(), |_| ()).is_some()
    }

    fn refuses(&self, row: &ConsentRow) -> bool {
        let value = ConsentColumn::normalize(&row.value);
        value.is_some_and(|value| self.column.choice(&value) == Choice::Refused)
    }

    async fn record_rows_of(&self, holders: &[OneId], known: Option<LogIndex>) -> Result<()> {
        let source = self.host.consent();
        let mut rows = source.stored_rows(self.column, holders, known).await?;
        if known.is_some() {
            // An account's first refusal is compared with its earlier agreements.
            let is_first =
                |row: &&ConsentRow| self.refuses(row) && !self.is_recorded(row.accounts[0]);
            let first = BTreeSet::from_iter(rows.iter().filter(is_first).map(|row| row.holder));
            rows.retain(|row| !first.contains(&row.holder));
            let first = Vec::from_iter(first);
            rows.extend(source.stored_rows(self.column, &first, None).await?);
        }
        let erased = self.host.erased().await?;
        rows.retain(|row| !erased.contains(row.origin));
        rows.sort_unstable_by_key(|row| row.seq);
        self.record_rows(&rows);
        Ok(())
    }

    fn record_rows(&self, rows: &[ConsentRow]) {
        let mut by_account: BTreeMap<u64, Vec<&ConsentRow>> = BTreeMap::new();
        for row in rows.iter().filter(|row| self.refuses(row)) {
            by_account.entry(row.accounts[0]).or_default();
        }
        for row in rows {
            // An agreement also answers the refusal of a row that named only its phone number.
            let named = if self.refuses(row) { 1 } else { usize::MAX };
            for account in row.accounts.iter().take(named) {
                if by_account.contains_key(account) || self.is_recorded(*account) {
                    by_account.entry(*account).or_default().push(row);
                }
            }
        }
        let zone = self.host.consent().table_zone(&self.column.table);
        let now = self.host.now();
        for (account, rows) in by_account {
            let own = rows.iter().rfind(|row| row.accounts[0] == account);
            let person = own.map(|row| row.origin);
            let rows = rows.iter();
            let statements = rows.filter_map(|row| Statement::of_row(row, self.column, zone));
            self.record
                .change(AddressHash::from(account), person, now, |history| {
                    for statement in statements {
                        history.add_row(&statement);
                    }
                });
        }
    }
}

impl Engine {
    /// Records the refusals in the bound columns of a table, or of all tables, and makes them
    /// durable. Call it before rows are removed.
    #[tagma_macros::boxed]
    pub async fn record_column_refusals(&self, table: Option<&Name>) -> Result<()> {
        let _sweeping = self.consent_records.sweeping.lock().await;
        let mut result = Ok(());
        let mut columns = ConsentColumn::enforced(&self.host.node().catalog())?;
        columns.retain(|column| table.is_none_or(|table| column.table == *table));
        for column in &columns {
            let swept = async {
                let record = self.consent_record(&column.scope()).await?;
                if column.is_ignored {
                    return record.save(&*self.host).await;
                }
                let recorder = Recorder {
                    host: &*self.host,
                    column,
                    record: &record,
                };
                recorder.sweep().await?;
                recorder.save().await
            };
            // A failure in one column does not keep the others from being recorded.
            result = result.and(swept.await);
        }
        result
    }
}
