//! A [`Host`] whose shards scan rows in memory. All columns are numbers or dates.

use std::{
    collections::BTreeMap,
    pin::pin,
    task::{Context, Poll, Waker},
};

use tagma_core::{
    OneId, ShardId, Value,
    catalog::{Published, codec},
    document::declared_tables,
    id::PeopleList,
    journal::IDENTITIES,
    time::MICROS_PER_DAY,
};
use tagma_fake_host::FakeNode;
use tagma_ml::scan::{Cells, InputQuery, Membership, RowBatch, Scan, ScanResult, Scanner};

use crate::{Fitting, Host, Result, StoredModel, TrainingRun, train};

/// The name of the only tag.
pub(super) const TAG: &str = "score";

/// The first day of a cluster, since 1970-01-01.
pub(super) const START: i32 = 20_000;

/// People below this number are in the experiment, and the even ones are treated.
pub(super) const PEOPLE: u32 = 1_200;

/// A person, and cells by the names of their columns.
type Row = (u32, Vec<(&'static str, i32)>);

#[derive(Default)]
pub(super) struct Cluster {
    pub(super) node: FakeNode,
    shards: u16,
    /// Per table, by person and then by time.
    rows: BTreeMap<&'static str, Vec<Row>>,
    /// The stored model of each version.
    pub(super) models: Vec<Vec<u8>>,
    pub(super) refusing: Vec<u32>,
    /// The result of any SQL query.
    pub(super) selected: Vec<[i128; 3]>,
}

/// The output of a future that never waits.
pub(super) fn now<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("the cluster in memory does not wait"),
    }
}

fn cell(row: &Row, column: &str) -> i32 {
    row.1.iter().find(|one| one.0 == column).unwrap().1
}

impl Cluster {
    pub(super) fn new(shards: u16) -> Self {
        Self {
            shards,
            node: FakeNode::new(i64::from(START) * MICROS_PER_DAY, "UTC"),
            ..Self::default()
        }
    }

    pub(super) fn pass_days(&mut self, days: i64) {
        self.node.now += days * MICROS_PER_DAY;
    }

    /// Declares a table, or changes it.
    pub(super) fn declare(&mut self, yaml: &str) {
        let table = declared_tables(yaml).remove(0);
        let index = self.node.next_index();
        let history = self.node.catalog.tables.entry(table.name.clone());
        history.or_default().set(index, Some(table));
    }

    /// Moves the cutoffs of the tables with a maximum age to today. Their rows stay.
    pub(super) fn move_cutoffs(&mut self) {
        for (table, cutoff) in self.node.catalog.due_cutoffs(&[], &[], self.node.now) {
            self.node.catalog.row_cutoffs.insert(table, cutoff);
        }
    }

    /// Adds a row after all others of the table.
    pub(super) fn add(&mut self, table: &'static str, person: u32, cells: &[(&'static str, i32)]) {
        let rows = self.rows.entry(table).or_default();
        rows.push((person, cells.to_vec()));
    }

    /// Defines [`TAG`], runs it, and returns the unscaled value of each person.
    pub(super) fn run(&mut self, form: &str) -> Result<BTreeMap<u32, i64>> {
        self.node.define(&format!("tag: {TAG}\n{form}"));
        let tag = self.node.catalog.tags[TAG].definitions.current().unwrap();
        let run = TrainingRun {
            tag,
            form: tag.model().unwrap(),
            refusing: PeopleList::new(self.refusing.iter().map(|person| self.oneid(*person))),
            groups: Vec::new(),
        };
        let trained = now(train(&*self, run))?;
        let scoring: Scan = codec::decode(&trained.scoring, "model scan").unwrap();
        let mut values = BTreeMap::new();
        for shard in 0..self.shards {
            let scores = self.scan_shard(&scoring, shard)?.scores;
            values.extend(scores.ordinals.into_iter().zip(scores.values));
        }
        self.models.push(trained.stored);
        let published = self.node.publish(TAG);
        published.rows = values.len() as u64;
        published.model_inputs = trained.inputs;
        Ok(values)
    }

    fn shard_of(&self, person: u32) -> u16 {
        (person % u32::from(self.shards)) as u16
    }

    fn oneid(&self, person: u32) -> OneId {
        OneId::new(ShardId::new(self.shard_of(person) + 1).unwrap(), person)
    }

    /// The rows of an input. No key has two versions, so rewinding only drops rows.
    fn input_rows(&self, query: &InputQuery, scan: &Scan, shard: u16) -> Vec<Row> {
        let table = query.table.name.as_str();
        let mut rows = self.rows.get(table).cloned().unwrap_or_default();
        if table == IDENTITIES {
            rows.extend((0..PEOPLE).map(|person| (person, Vec::new())));
        }
        rows.retain(|row| self.shard_of(row.0) == shard);
        rows.retain(|row| scan.person.is_none_or(|one| one == self.oneid(row.0)));
        if let Some((before, column)) = query.before.zip(query.table.rank_column()) {
            rows.retain(|row| i64::from(cell(row, column.as_str())) < before);
        }
        rows
    }

    fn scan_shard(&self, scan: &Scan, shard: u16) -> Result<ScanResult> {
        let membership = |person: OneId| match person.ordinal() {
            PEOPLE.. => Membership::Other,
            number if number.is_multiple_of(2) => Membership::Treated,
            _ => Membership::Control,
        };
        let mut scanner = Scanner::new(scan.clone())?;
        let mut unread = Vec::from_iter(scanner.queries().into_iter().map(Some));
        while let Some(input) = scanner.wanted() {
            let Some(query) = unread[input].take() else {
                scanner.push(None, &membership)?;
                continue;
            };
            let rows = self.input_rows(&query, scan, shard);
            let oneids = Vec::from_iter(rows.iter().map(|row| self.oneid(row.0).get()));
            let identifiers = Vec::from_iter(rows.iter().map(|row| format!("p{}", row.0)));
            let selected = query.sql.split(" FROM ").next().unwrap();
            let mut names = selected.split('"').skip(1).step_by(2);
            let mut times = Vec::new();
            if query.has_time {
                let name = names.next().unwrap();
                times.extend(rows.iter().map(|row| Some(i64::from(cell(row, name)))));
            }
            let columns = names.map(|name| match name {
                "value" => Cells::Texts(identifiers.iter().map(|one| Some(one.as_str())).collect()),
                _ => Cells::Numbers(rows.iter().map(|row| f64::from(cell(row, name))).collect()),
            });
            let batch = RowBatch {
                oneids: &oneids,
                times,
                columns: columns.collect(),
            };
            scanner.push(Some(batch), &membership)?;
        }
        Ok(scanner.finish()?)
    }
}

tagma_fake_host::impl_snapshot!(Cluster);

#[async_trait::async_trait]
impl Host for Cluster {
    async fn scan(&self, scan: Scan) -> Result<ScanResult> {
        let mut all = ScanResult::default();
        for shard in 0..self.shards {
            all.add_shard(&self.scan_shard(&scan, shard)?.encode())?;
        }
        Ok(all)
    }

    async fn fit(&self, work: Fitting) -> Result<StoredModel> {
        work()
    }

    async fn stored_model(&self, version: &Published) -> Result<Vec<u8>> {
        Ok(self.models[version.version.0 as usize - 1].clone())
    }

    async fn select(&self, _: &str, _: &str, _: &Published) -> Result<Vec<Vec<Value>>> {
        let rows = self.selected.iter();
        Ok(rows.map(|row| row.map(Value::Int).to_vec()).collect())
    }

    async fn find_person(&self, name: &str) -> Result<OneId> {
        Ok(self.oneid(name.parse().unwrap()))
    }
}
