//! Finds the rows of a child table that are not stored beside their parent.

use arrow::array::{BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use datafusion::common::Result;
use datafusion::execution::TaskContext;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::id::{DETACHED, WAITING};
use tagma_core::row_changes::RowSet;

use super::index::KeyIndex;
use super::keys::KeyColumns;
use super::window::{Window, Windows, input_streams};
use crate::arrow_types::{ONEID, ORIGIN, SEQ};
use crate::columns::numbers;
use crate::run::Bounds;
use crate::tables::{Counting, TableAt};

/// Up to so many owners are read one by one. For more, all rows between them are read.
const SINGLE_OWNERS_MAX: usize = 16;

/// The positions of the two tables in a window.
const PARENT: usize = 0;
const CHILD: usize = 1;

struct StrayScan {
    windows: Windows,
    parent_key: KeyColumns,
    child_key: KeyColumns,
}

/// The rows of `child` beside which `parent` has no row with the same `oneid`, origin, key and
/// time, in no order. They have `oneid`, `_seq`, `_origin`, the parent key and the time, possibly
/// in compact types. `owners` are the stored `oneid`s to examine; `None`: all.
pub(crate) fn stray_children(
    parent: TableAt,
    child: TableAt,
    owners: Option<RowSet>,
    context: &TaskContext,
) -> Result<Counting> {
    let keys = || KeyColumns::of_parent_and_child(&parent.schema, &child.schema);
    let [of_parent, of_child] = keys();
    let mut parent_names = of_parent.names();
    parent_names.extend([ONEID, ORIGIN].map(String::from));
    let mut names = of_child.names();
    names.extend([ONEID, SEQ, ORIGIN].map(String::from));
    names.extend(child.schema.time.as_ref().map(ToString::to_string));
    let mut parts: Vec<Counting> = Vec::new();
    // These rows have no parent, and may be too many for one window.
    let has_waiting = |owners: &RowSet| owners.contains(WAITING) || owners.contains(DETACHED);
    if owners.as_ref().is_none_or(has_waiting) {
        let waiting = Bounds {
            min: WAITING,
            max: DETACHED,
        };
        parts = input_streams(context, child.clone(), &names, Vec::new(), waiting, None)?;
    }
    for oneids in placed_ranges(owners.as_ref()) {
        let mut windows = Windows::new(context, oneids);
        windows.add(context, parent.clone(), &parent_names, Vec::new())?;
        windows.add(context, child.clone(), &names, Vec::new())?;
        let [parent_key, child_key] = keys();
        let scan = StrayScan {
            windows,
            parent_key,
            child_key,
        };
        let by_window = stream::try_unfold(scan, StrayScan::next_strays);
        parts.push(by_window.try_flatten().boxed());
    }
    let strays = stream::iter(parts).flatten();
    let strays = strays.map(move |batch| of_owners(batch?, owners.as_ref()));
    Ok(strays.boxed())
}

/// Ranges that contain those of `owners` that can have a parent.
fn placed_ranges(owners: Option<&RowSet>) -> Vec<Bounds> {
    let Some(owners) = owners else {
        return vec![Bounds {
            min: DETACHED + 1,
            max: i64::MAX,
        }];
    };
    let single = |oneid: i64| Bounds {
        min: oneid,
        max: oneid,
    };
    let placed = || owners.iter().filter(|oneid| *oneid > DETACHED).map(single);
    if placed().nth(SINGLE_OWNERS_MAX).is_none() {
        return placed().collect();
    }
    Vec::from_iter(placed().reduce(Bounds::union))
}

fn of_owners(batch: RecordBatch, owners: Option<&RowSet>) -> Result<RecordBatch> {
    let Some(owners) = owners else {
        return Ok(batch);
    };
    let is_listed = owners.contains_each(numbers(&batch, ONEID)?.values());
    Ok(filter_record_batch(&batch, &BooleanArray::from(is_listed))?)
}

impl StrayScan {
    async fn next_strays(mut self) -> Result<Option<(Counting, Self)>> {
        let Some(window) = self.windows.next_window().await? else {
            return Ok(None);
        };
        let strays = self.strays(&window)?.into_iter().map(Ok);
        let strays: Counting = stream::iter(strays).boxed();
        Ok(Some((strays, self)))
    }

    fn strays(&self, window: &Window) -> Result<Vec<RecordBatch>> {
        let mut keys = Vec::new();
        let mut parent_origins = Vec::new();
        for batch in &window.inputs[PARENT] {
            keys.push(self.parent_key.read(batch, None)?);
            parent_origins.extend(origins(batch)?);
        }
        let index = KeyIndex::new(window, &keys);
        let mut strays = Vec::new();
        for batch in &window.inputs[CHILD] {
            let parents = index.find(&self.child_key.read(batch, None)?);
            let rows = parents.into_iter().zip(origins(batch)?);
            let is_stray = rows.map(|(at, own)| parent_origins.get(at as usize) != Some(&own));
            let is_stray = BooleanArray::from(Vec::from_iter(is_stray));
            if is_stray.true_count() > 0 {
                strays.push(filter_record_batch(batch, &is_stray)?);
            }
        }
        Ok(strays)
    }
}

/// A NULL origin is the row's own `oneid`.
fn origins(batch: &RecordBatch) -> Result<Vec<i64>> {
    let oneids = numbers(batch, ONEID)?.values().iter();
    let rows = numbers(batch, ORIGIN)?.iter().zip(oneids);
    Ok(rows.map(|(origin, own)| origin.unwrap_or(*own)).collect())
}
