//! Puts the current one of a person's identifiers of a type first: the one in their member list.
//!
//! Tasks, messages and exports all reach a person by that one. Lists need not store identifiers,
//! because each row has their marks in `_ids`.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Int64Type};
use arrow::error::ArrowError;
use tagma_core::groups::{DeletedAccount, marks_of};
use tagma_sql::columns::{Ids, numbers};
use tagma_sql::run::BlockReader;

use super::few_people::FewPeople;
use super::identities::Identifier;
use super::snapshot::Snapshot;
use super::stored_rows::{Error, visit_rows};

type RowsByPerson = BTreeMap<i64, Vec<ListRow>>;

/// A row of a member list.
struct ListRow {
    time: Option<i64>,
    seq: i64,
    ids: Vec<u8>,
}

impl ListRow {
    fn names(&self, identifier: &Identifier) -> bool {
        marks_of(&self.ids).any(|mark| Some(mark) == identifier.mark)
    }

    /// Whether this deletion removes a row of its person. Without a time, it goes by arrival.
    fn deletes(&self, row: &Self) -> bool {
        (self.time.and(row.time), row.seq) < (self.time, self.seq)
            && DeletedAccount::of(&self.ids).is_none_or(|account| account.covers(&row.ids))
    }
}

/// The member lists of a shard at a snapshot.
pub(super) struct MemberLists {
    /// By table, the name of its time column, or an empty string.
    pub(super) tables: BTreeMap<String, String>,
    pub(super) snapshot: Snapshot,
    pub(super) blocks: BlockReader,
}

impl MemberLists {
    /// Puts the values first that a list's latest row names. Of several lists, the row that arrived
    /// last decides. It reads only the rows of people with several. `all` are by person and type.
    pub(super) async fn put_current_first(&self, all: &mut [Identifier]) -> Result<(), Error> {
        let groups = all.chunk_by_mut(|a, b| a.oneid == b.oneid && a.kind == b.kind);
        let groups = Vec::from_iter(groups.filter(|group| group.len() > 1));
        let mut people = Vec::from_iter(groups.iter().map(|group| group[0].oneid));
        people.dedup();
        if people.is_empty() {
            return Ok(());
        }
        let people = Arc::new(FewPeople::new(people));
        let mut lists = Vec::new();
        for (table, time) in &self.tables {
            let mut rows = RowsByPerson::new();
            let add = |batch: &RecordBatch| add_rows(&mut rows, batch, time);
            visit_rows(&self.snapshot, &self.blocks, table, time, &people, add).await?;
            self.drop_hidden(table, &mut rows);
            lists.push(rows);
        }
        for group in groups {
            let latest_of_each = lists.iter().filter_map(|list| {
                let own = list.get(&group[0].oneid)?.iter();
                let naming = own.filter(|row| group.iter().any(|one| row.names(one)));
                naming.max_by_key(|row| (row.time, row.seq))
            });
            if let Some(latest) = latest_of_each.max_by_key(|row| row.seq) {
                group.sort_by_key(|one| !latest.names(one));
            }
        }
        Ok(())
    }

    /// Removes the rows of a table that are replaced or deleted, and the deletions themselves.
    fn drop_hidden(&self, table: &str, rows: &mut RowsByPerson) {
        let Some(hidden) = self.snapshot.state.hidden.get(table) else {
            return;
        };
        for own in rows.values_mut() {
            own.retain(|row| row.seq >= hidden.replaced_before(self.snapshot.index));
            let deletions = own.extract_if(.., |row| hidden.deletions().contains(row.seq));
            let deletions: Vec<ListRow> = deletions.collect();
            own.retain(|row| !deletions.iter().any(|deletion| deletion.deletes(row)));
        }
    }
}

fn add_rows(rows: &mut RowsByPerson, batch: &RecordBatch, time: &str) -> Result<(), ArrowError> {
    let oneids = numbers(batch, "oneid")?;
    let seqs = numbers(batch, "_seq")?;
    let times = batch.column_by_name(time);
    let times = times.map(|all| cast(all, &DataType::Int64)).transpose()?;
    for row in 0..batch.num_rows() {
        let times = times.as_ref().filter(|times| times.is_valid(row));
        rows.entry(oneids.value(row)).or_default().push(ListRow {
            time: times.map(|times| times.as_primitive::<Int64Type>().value(row)),
            seq: seqs.value(row),
            ids: Ids::of(batch).row(row).unwrap_or_default().to_vec(),
        });
    }
    Ok(())
}
