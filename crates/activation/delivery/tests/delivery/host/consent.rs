//! Tables with a consent column, whose account numbers are identifiers, and `consent_history`.

use std::collections::BTreeMap;

use async_trait::async_trait;
use tagma_core::{LogIndex, OneId, ShardId, Value, schema::Name};
use tagma_delivery::{
    Consent, ConsentCounts, Engine, Result,
    consent::{
        ConsentChange, ConsentColumn, ConsentHost, ConsentRow, LoadRows, Source, StatementView,
        TableVersion,
    },
};

use super::{Cluster, oneid, term::Term};

#[derive(Clone, Default)]
pub(crate) struct ConsentTables {
    pub(crate) rows: Vec<ConsentRow>,
    /// Rows that a merge is moving. The next read misses them, and later ones return them.
    pub(crate) moving: Vec<ConsentRow>,
    moved: Vec<ConsentRow>,
    /// The number of merges and splits.
    pub(super) regroupings: u64,
    /// The table of each row, by its arrival number.
    tables: BTreeMap<i64, &'static str>,
    version: TableVersion,
    undone: Vec<LoadRows>,
    /// The accounts of people who have no row.
    pub(crate) accounts: BTreeMap<OneId, u64>,
    /// The number of OneIDs that were given out after the first 100.
    pub(crate) created: u32,
    /// The table of consent, by account and position.
    pub(crate) published: BTreeMap<(u64, usize), (OneId, StatementView)>,
    position: String,
}

impl ConsentTables {
    /// Loads `members`. Each row is a person, an account, a value and a version.
    pub(crate) fn load(&mut self, now: i64, rows: &[(u32, u64, &str, i128)]) -> LoadRows {
        let rows = rows
            .iter()
            .map(|&(person, account, value, version)| ConsentRow {
                holder: Some(oneid(person)),
                origin: Some(oneid(person)),
                is_versioned: true,
                occurred: Value::Null,
                accounts: vec![account],
                key: 0,
                value: Value::Text(value.to_owned()),
                rank: Value::Int(version),
                seq: 0,
                arrived: now,
            });
        self.append("members", now, rows.collect())
    }

    /// Stores rows under the next arrival numbers.
    pub(crate) fn append(
        &mut self,
        table: &'static str,
        now: i64,
        rows: Vec<ConsentRow>,
    ) -> LoadRows {
        let start = self.version.rows.cast_signed();
        self.version.rows += rows.len() as u64;
        for (seq, row) in (start..).zip(rows) {
            self.tables.insert(seq, table);
            self.rows.push(ConsentRow { seq, ..row });
        }
        LoadRows {
            ranges: vec![(start, self.version.rows.cast_signed())],
            since: now,
        }
    }

    fn rows_of(&self, column: &ConsentColumn) -> Vec<ConsentRow> {
        let is_in_table = |row: &&ConsentRow| self.tables[&row.seq] == column.table.as_str();
        self.rows.iter().filter(is_in_table).cloned().collect()
    }

    pub(crate) fn undo(&mut self, load: &LoadRows) {
        let (start, end) = load.ranges[0];
        self.rows.retain(|row| !(start..end).contains(&row.seq));
        self.undone.push(load.clone());
        self.version.reset = self.version.reset.next();
    }
}

/// Records a choice that a program reports.
pub(crate) async fn set_consent(
    engine: &Engine,
    channel: &str,
    consent: Consent,
    addresses: &[String],
    people: &[OneId],
) -> Result<ConsentCounts> {
    let change = ConsentChange {
        consent,
        source: Source::Api,
        topic: "",
        overrides: None,
    };
    engine
        .change_consent("", channel, change, addresses, people)
        .await
}

impl Cluster {
    /// Records refusals that a program reports.
    pub(crate) async fn opt_out(&self, channel: &str, addresses: &[String]) -> ConsentCounts {
        self.report(channel, Consent::OptedOut, addresses, &[])
            .await
    }

    pub(crate) async fn opt_out_people(&self, channel: &str, people: &[OneId]) -> ConsentCounts {
        self.report(channel, Consent::OptedOut, &[], people).await
    }

    pub(crate) async fn opt_in(&self, channel: &str, addresses: &[String]) -> ConsentCounts {
        self.report(channel, Consent::OptedIn, addresses, &[]).await
    }

    pub(crate) async fn opt_in_people(&self, channel: &str, people: &[OneId]) -> ConsentCounts {
        self.report(channel, Consent::OptedIn, &[], people).await
    }

    async fn report(
        &self,
        channel: &str,
        consent: Consent,
        addresses: &[String],
        people: &[OneId],
    ) -> ConsentCounts {
        let engine = self.engine();
        let counts = set_consent(&engine, channel, consent, addresses, people);
        counts.await.unwrap()
    }
}

impl Term {
    fn consent_tables<T>(&self, access: impl FnOnce(&mut ConsentTables) -> T) -> T {
        access(&mut self.world.state.lock().people.consent)
    }

    /// Those of `rows` that a person holds.
    fn held_by(&self, person: OneId, rows: &[ConsentRow]) -> Vec<ConsentRow> {
        let group = self.world.state.lock().people.group(person);
        let is_held = |row: &&ConsentRow| row.holder.is_some_and(|one| group.contains(&one));
        rows.iter().filter(is_held).cloned().collect()
    }
}

#[async_trait]
impl ConsentHost for Term {
    /// The number of rows stands for the log index.
    fn version(&self, _: &ConsentColumn) -> Option<(TableVersion, LogIndex)> {
        self.consent_tables(|tables| Some((tables.version, LogIndex(tables.version.rows))))
    }

    fn last_move(&self) -> LogIndex {
        self.consent_tables(|tables| LogIndex(tables.moved.len() as u64 + tables.regroupings))
    }

    fn shard_sizes(&self) -> Vec<(ShardId, u32)> {
        self.consent_tables(|tables| vec![(oneid(0).shard(), 100 + tables.created)])
    }

    fn undone_loads(&self, _: &Name) -> Vec<LoadRows> {
        self.consent_tables(|tables| tables.undone.clone())
    }

    async fn current_values(&self, column: &ConsentColumn, people: &[OneId]) -> Result<Vec<Value>> {
        let rows = self.consent_tables(|tables| tables.rows_of(column));
        let newest = |person: &OneId| {
            let rows = self.held_by(*person, &rows).into_iter();
            let newest = rows.max_by_key(|row| row.rank.clone());
            newest.map_or(Value::Null, |row| row.value)
        };
        Ok(people.iter().map(newest).collect())
    }

    async fn stored_rows(
        &self,
        column: &ConsentColumn,
        holders: &[OneId],
        known: Option<LogIndex>,
    ) -> Result<Vec<ConsentRow>> {
        let mut rows = self.consent_tables(|tables| tables.rows_of(column));
        let start = known.unwrap_or_default().0.cast_signed();
        rows.retain(|row| row.holder.is_some_and(|one| holders.contains(&one)) && row.seq >= start);
        self.consent_tables(|tables| {
            rows.extend(tables.moved.iter().cloned());
            tables.moved.append(&mut tables.moving);
        });
        Ok(rows)
    }

    async fn accounts(&self, people: &[OneId]) -> Result<Vec<Vec<u64>>> {
        let rows = self.consent_tables(|tables| tables.rows.clone());
        let accounts = |person: &OneId| {
            let rows = self.held_by(*person, &rows);
            let people = &self.world.state.lock().people;
            let group = people.group(*person).into_iter();
            let others = group.filter_map(|one| people.consent.accounts.get(&one).copied());
            Vec::from_iter(rows.iter().map(|row| row.accounts[0]).chain(others))
        };
        Ok(people.iter().map(accounts).collect())
    }

    async fn open_table(&self) -> Result<String> {
        Ok(self.consent_tables(|tables| tables.position.clone()))
    }

    async fn write_table(&self, rows: &[(OneId, StatementView)], position: &str) -> Result<()> {
        self.consent_tables(|tables| {
            let keyed = rows
                .iter()
                .map(|row| ((row.1.account, row.1.position), row.clone()));
            tables.published.extend(keyed);
            position.clone_into(&mut tables.position);
        });
        Ok(())
    }
}
