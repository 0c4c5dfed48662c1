//! Finds the people whose identity may need repair after a load was undone.
//!
//! Examines the people who had rows of the load, a page at a time. Reads no declared columns and
//! changes nothing. It may report false positives: the leader has more information, and decides.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use arrow::array::{Array, RecordBatch};
use arrow::error::ArrowError;
use tagma_core::catalog::ProducerId;
use tagma_core::groups::{Groups, MARK_BYTES, Mark, marks_of};
use tagma_core::journal::{IDENTITIES, MERGES};
use tagma_core::schema::HIDDEN_COLUMNS;
use tagma_core::{LogIndex, OneId};
use tagma_sql::columns::{Ids, numbers};
use tagma_sql::run::{BlockReader, SectionFile};
use tagma_sql::tables::RetractedLoad;
use tokio::task::yield_now;

use super::error::Result;
use super::few_people::FewPeople;
use super::section_cursor::{Cursor, Wanted};
use super::snapshot::Snapshot;
use super::stored_rows::{self, project, there, visit_rows};

/// The bounds of the number of people that one call examines. A call decodes at least one page of
/// every section, so small calls decode the same pages many times.
const PEOPLE: RangeInclusive<usize> = 4_096..=32_768;

/// The number of rows that one call should examine.
const ROWS: u64 = 1 << 20;

/// The size of the OneID range that one call searches for rows of the load, so that a call's
/// duration does not depend on the size of the shard.
const RANGE: i64 = 1 << 20;

/// The column of `identities` that is null if the row unbinds its identifier.
const SOURCE_ROW: &str = "source_row";

/// An undone load, and where to continue the search.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UndoneLoad {
    /// The load.
    pub load: ProducerId,
    /// Its table.
    pub table: String,
    /// People after this OneID; 0: from the first one on.
    pub after: i64,
}

/// One page of the people who may need repair.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Unsettled {
    /// Living people whose remaining rows and identifiers may no longer all be linked, or who have
    /// an identifier that the load attached. Ascending.
    pub people: Vec<OneId>,
    /// People who are no longer alive. If they were merged, the survivor must be examined.
    pub merged: Vec<OneId>,
    /// The last OneID that was examined; `None` if the shard is finished.
    pub through: Option<OneId>,
}

/// Examines the next page of the people who had rows of the load just before it was undone.
///
/// # Errors
/// See [`super::Error`].
pub async fn unsettled(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    wanted: &UndoneLoad,
) -> Result<Unsettled> {
    let Some(undone) = snapshot.state.retracted.load(wanted.load) else {
        return Ok(Unsettled::default());
    };
    let end = OneId::new(snapshot.shard, snapshot.state.ordinals).get();
    let range = next_people(snapshot, wanted.after, end);
    let range_end = range.end;
    let rows = snapshot.state.tables.values().map(|table| table.rows());
    let most = page_size(rows.sum(), u64::from(snapshot.state.ordinals));
    let had_rows = had_rows(snapshot, blocks, (wanted, undone), range, most).await?;
    let last = match had_rows.last() {
        Some(last) if had_rows.len() == most => *last,
        _ => range_end - 1,
    };
    let mut found = Unsettled {
        through: OneId::from_i64(last).filter(|last| last.get() + 1 < end),
        ..Unsettled::default()
    };
    if had_rows.is_empty() {
        return Ok(found);
    }
    let alive = snapshot.state.people.at(snapshot.index)?;
    let had_rows = had_rows.into_iter().filter_map(OneId::from_i64);
    let (living, merged): (Vec<_>, _) = had_rows.partition(|one| alive.contains(one.ordinal()));
    found.merged = merged;
    let mut seen = Seen::of(&living);
    let snapshot = &seen.those.narrow(snapshot);
    seen.look(snapshot, blocks, IDENTITIES).await?;
    // Such a person is reported without reading their other rows: those rarely name an identifier
    // from the load, and the leader reads them anyway.
    found.people = seen.take(|person| person.has_identifier_from(undone));
    for name in snapshot.state.tables.keys() {
        if ![IDENTITIES, MERGES].contains(&name.as_str()) {
            seen.look(snapshot, blocks, name.as_str()).await?;
        }
    }
    let divided = seen.take(|person| !person.holds_together());
    found.people.extend(divided);
    found.people.sort_unstable();
    Ok(found)
}

/// The number of people that one call examines, given the shard's numbers of rows and people.
fn page_size(rows: u64, people: u64) -> usize {
    let fitting = ROWS * people / rows.max(1);
    let fitting = usize::try_from(fitting).unwrap_or(usize::MAX);
    fitting.clamp(*PEOPLE.start(), *PEOPLE.end())
}

/// The next range of at most [`RANGE`] OneIDs after `after`. `end` is past the shard's last one.
fn next_people(snapshot: &Snapshot, after: i64, end: i64) -> Range<i64> {
    let first = OneId::new(snapshot.shard, 0).get();
    let start = first.max(after.saturating_add(1));
    start..start.saturating_add(RANGE).min(end)
}

/// The first `most` people of a range who had rows of the load at the index before it was undone.
async fn had_rows(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    (wanted, undone): (&UndoneLoad, &RetractedLoad),
    mut range: Range<i64>,
    most: usize,
) -> Result<Vec<i64>, stored_rows::Error> {
    let table = snapshot.state.tables.get(wanted.table.as_str());
    let table = table.cloned().unwrap_or_default();
    let before = LogIndex(undone.at.0.saturating_sub(1));
    // If the undo is the deletion of the table, it covers every row, also those of streams.
    let is_deletion = snapshot.state.deleted.hidden_at(&wanted.table) == undone.at;
    let choose = |batch: RecordBatch| -> Result<Vec<i64>, ArrowError> {
        let batch = there(&snapshot.state, &wanted.table, batch, before)?;
        let [oneid, seq, ..] = HIDDEN_COLUMNS;
        let (oneids, seqs) = (numbers(&batch, oneid)?, numbers(&batch, seq)?);
        let rows = oneids.values().iter().zip(seqs.values());
        let own = rows.filter(|(_, seq)| is_deletion || undone.has(**seq));
        Ok(own.map(|(oneid, _)| *oneid).collect())
    };
    let [oneid, seq, from, origin, _] = HIDDEN_COLUMNS;
    let columns = [oneid, seq, from, origin];
    let mut people = BTreeSet::new();
    for hot in table.hot.iter().filter(|hot| hot.index <= before) {
        for batch in &hot.batches {
            let own = choose(project(batch, &columns)?)?.into_iter();
            people.extend(own.filter(|oneid| range.contains(oneid)));
        }
    }
    for run in &table.runs {
        for (number, section) in run.sections.iter().enumerate() {
            let concerned = section.oneid.max >= range.start
                && section.oneid.min < range.end
                && (is_deletion || undone.overlaps(section.seq.min, section.seq.max));
            if !concerned {
                continue;
            }
            let file = SectionFile::new(blocks.clone(), Arc::clone(run), number);
            let rows = Cursor::open_columns(file, Wanted::Range(&range), Some(&columns));
            let mut rows = rows.await?;
            // Sections are sorted by OneID, so only the first `most` people of each are needed.
            let mut own = BTreeSet::new();
            while own.len() < most
                && let Some(batch) = rows.next().await?
            {
                own.extend(choose(batch)?);
                yield_now().await;
            }
            people.extend(own);
            // Leave the people beyond the first `most` to a later call.
            if let Some(next) = people.iter().nth(most).copied() {
                range.end = next;
                people.retain(|oneid| *oneid < next);
            }
        }
    }
    Ok(people.into_iter().take(most).collect())
}

/// The remaining rows and identifiers of the people being examined.
struct Seen {
    those: Arc<FewPeople>,
    /// One entry per person, in the order of `those`.
    people: Vec<Person>,
}

/// The remaining rows and identifiers of one person.
#[derive(Debug, Clone, Default)]
struct Person {
    groups: Groups,
    /// The `_ids` of the previous row, which the next row usually repeats.
    last: Vec<u8>,
    /// By hash prefix of the identifier: the `_seq` of its latest row, and whether it is still
    /// bound to the person.
    identifiers: BTreeMap<[u8; MARK_BYTES], (i64, bool)>,
    /// Whether some row does not record its identifiers.
    is_unclear: bool,
}

impl Person {
    fn add_row(&mut self, ids: Option<&[u8]>) {
        match ids {
            Some(ids) if *ids == *self.last && !ids.is_empty() => {}
            Some(ids) => {
                self.groups.row(marks_of(ids));
                ids.clone_into(&mut self.last);
            }
            None => self.is_unclear = true,
        }
    }

    fn add_identifier(&mut self, ids: Option<&[u8]>, told: (i64, bool)) {
        let Some((id, _)) = ids.and_then(|ids| ids.split_first_chunk::<MARK_BYTES>()) else {
            self.is_unclear = true;
            return;
        };
        let known = self.identifiers.entry(*id).or_insert(told);
        *known = told.max(*known);
    }

    /// Whether a row of the load attached an identifier that is still bound to the person.
    fn has_identifier_from(&self, load: &RetractedLoad) -> bool {
        let mut identifiers = self.identifiers.values();
        identifiers.any(|(seq, is_its)| *is_its && load.has(*seq))
    }

    /// Whether the remaining rows are all linked to each other, and cover all bound identifiers.
    fn holds_together(&mut self) -> bool {
        for (id, (_, is_its)) in &self.identifiers {
            if *is_its {
                self.groups.know(Mark::Identifier(*id));
            }
        }
        !self.is_unclear && self.groups.are_one()
    }
}

impl Seen {
    /// Starts with no rows for `oneids`, which must be ascending.
    fn of(oneids: &[OneId]) -> Self {
        let people = vec![Person::default(); oneids.len()];
        let those = Arc::new(FewPeople::new(oneids.iter().map(|one| one.get()).collect()));
        Self { those, people }
    }

    /// Removes and returns the people whom `is_taken` selects.
    fn take(&mut self, is_taken: impl Fn(&mut Person) -> bool) -> Vec<OneId> {
        let (mut taken, mut rest) = (Vec::new(), Vec::new());
        let people = std::mem::take(&mut self.people);
        for (oneid, mut person) in self.those.all().iter().zip(people) {
            if is_taken(&mut person) {
                taken.extend(OneId::from_i64(*oneid));
            } else {
                rest.push(*oneid);
                self.people.push(person);
            }
        }
        self.those = Arc::new(FewPeople::new(rest));
        taken
    }

    /// Reads these people's rows of one table.
    async fn look(
        &mut self,
        snapshot: &Snapshot,
        blocks: &BlockReader,
        name: &str,
    ) -> Result<(), stored_rows::Error> {
        let those = Arc::clone(&self.those);
        let add = |batch: &RecordBatch| self.add(name, batch);
        visit_rows(snapshot, blocks, name, SOURCE_ROW, &those, add).await
    }

    fn add(&mut self, name: &str, batch: &RecordBatch) -> Result<(), ArrowError> {
        let [oneid, seq, ..] = HIDDEN_COLUMNS;
        let (oneids, seqs) = (numbers(batch, oneid)?, numbers(batch, seq)?);
        let (ids, told_by) = (Ids::of(batch), batch.column_by_name(SOURCE_ROW));
        for (row, place) in self.those.positions(oneids.values()).enumerate() {
            let Some(place) = place else {
                continue;
            };
            let person = &mut self.people[place];
            match name == IDENTITIES {
                true => {
                    let is_its = told_by.is_none_or(|told_by| told_by.is_valid(row));
                    person.add_identifier(ids.row(row), (seqs.value(row), is_its));
                }
                false => person.add_row(ids.row(row)),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_has_fewer_people_if_they_have_many_rows() {
        let sizes = [0, 20, 128, 5_000].map(|each| page_size(each * 500_000, 500_000));
        assert_eq!(sizes, [32_768, 32_768, 8_192, 4_096]);
        assert_eq!(page_size(0, 0), 4_096);
    }
}
