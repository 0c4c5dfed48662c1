//! Puts the current one of a person's identifiers of a type first: the one in their member list.
//!
//! Tasks, messages and exports all reach a person by that one. Lists need not store identifiers,
//! because each row has their marks in `_ids`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Int64Type};
use arrow::error::ArrowError;
use tagma_core::groups::{Mark, marks_of};
use tagma_sql::columns::{Ids, numbers};
use tagma_sql::run::BlockReader;

use super::few_people::FewPeople;
use super::identities::Identifier;
use super::snapshot::Snapshot;
use super::stored_rows::{Error, visit_rows};

/// By person and identifier mark, the time and sequence number of the latest row.
type LatestRows = BTreeMap<(i64, Mark), (Option<i64>, i64)>;

/// The member lists of a shard at a snapshot.
pub(super) struct MemberLists {
    /// By table, the name of its time column, or an empty string.
    pub(super) tables: BTreeMap<String, String>,
    pub(super) snapshot: Snapshot,
    pub(super) blocks: BlockReader,
}

impl MemberLists {
    /// Orders each person's values of a type by the latest row that names them, by time and then
    /// arrival. It reads only the rows of people with several. `all` are by person and type.
    pub(super) async fn put_current_first(&self, all: &mut [Identifier]) -> Result<(), Error> {
        let groups = all.chunk_by_mut(|a, b| a.oneid == b.oneid && a.kind == b.kind);
        let groups = Vec::from_iter(groups.filter(|group| group.len() > 1));
        let mut people = Vec::from_iter(groups.iter().map(|group| group[0].oneid));
        people.dedup();
        if people.is_empty() {
            return Ok(());
        }
        let people = Arc::new(FewPeople::new(people));
        let mut latest = BTreeMap::new();
        for (table, time) in &self.tables {
            let hidden = self.snapshot.state.hidden.get(table.as_str());
            let first = hidden.map_or(0, |hidden| hidden.replaced_before(self.snapshot.index));
            let add = |batch: &RecordBatch| add_latest_rows(&mut latest, batch, time, first);
            visit_rows(&self.snapshot, &self.blocks, table, time, &people, add).await?;
        }
        let rank = |one: &Identifier| latest.get(&(one.oneid, one.mark?)).copied();
        for group in groups {
            group.sort_by_key(|one| Reverse(rank(one)));
        }
        Ok(())
    }
}

/// Updates `latest` with the rows of `batch` from the sequence number `first` on.
fn add_latest_rows(
    latest: &mut LatestRows,
    batch: &RecordBatch,
    time: &str,
    first: i64,
) -> Result<(), ArrowError> {
    let oneids = numbers(batch, "oneid")?;
    let seqs = numbers(batch, "_seq")?;
    let times = batch.column_by_name(time);
    let times = times.map(|all| cast(all, &DataType::Int64)).transpose()?;
    for row in (0..batch.num_rows()).filter(|row| seqs.value(*row) >= first) {
        let times = times.as_ref().filter(|times| times.is_valid(row));
        let time = times.map(|times| times.as_primitive::<Int64Type>().value(row));
        let rank = (time, seqs.value(row));
        for mark in marks_of(Ids::of(batch).row(row).unwrap_or_default()) {
            let known = latest.entry((oneids.value(row), mark)).or_insert(rank);
            *known = rank.max(*known);
        }
    }
    Ok(())
}
