//! Finds the current state of the rows that made people enter a campaign.
//!
//! Most are still with their person, whose rows shards find quickly. Only the others are searched
//! for in the whole table.

use std::{cmp::Reverse, collections::HashMap};

use futures::TryStreamExt;
use tagma_core::OneId;
use tagma_delivery::{CurrentRow, EventQuery, RowState, TiedRow};

use super::source::{CANCELLED, Key, LIST_MAX, Line, MATCHES, Source, TIME, Versions};
use crate::{
    clock::now_micros,
    error::Result,
    service::delivery::{goals::SEQ, people::PeopleReader, table_rows::ranges},
};

/// A row and its position in the request.
type Wanted = (usize, TiedRow);
/// The stored rows that a search found, by person and key values.
type Found = HashMap<(OneId, Vec<String>), Vec<Line>>;

/// The search for the rows that are identified by one key of one source.
struct Search<'a> {
    reader: &'a PeopleReader,
    source: &'a Source,
    key: &'a Key,
}

impl PeopleReader {
    /// As [`tagma_delivery::Host::row_states`].
    pub(in crate::service::delivery) async fn row_states(
        &self,
        query: &EventQuery,
        rows: &[TiedRow],
    ) -> Result<Vec<RowState>> {
        let mut states = vec![RowState::Unknown; rows.len()];
        for source in Source::all(self, query)? {
            for key in &source.keys {
                let search = Search {
                    reader: self,
                    source: &source,
                    key,
                };
                let mut wanted = Vec::from_iter(rows.iter().cloned().enumerate());
                wanted.retain(|one| one.1.key.source == key.name);
                search.decide(&wanted, &mut states).await?;
                wanted.retain(|one| {
                    !matches!(states[one.0], RowState::Present(_) | RowState::Cancelled)
                });
                for missing in wanted.chunks_mut(LIST_MAX) {
                    search.add_owners(missing).await?;
                    search.decide(missing, &mut states).await?;
                }
            }
        }
        Ok(states)
    }
}

fn lines_of<'f>(found: &'f Found, row: &TiedRow) -> Vec<&'f Line> {
    let own = |&oneid: &OneId| found.get(&(oneid, row.key.values.clone()));
    row.oneids.iter().filter_map(own).flatten().collect()
}

/// Sorts the line that represents a row first: a matching one, then the one whose `_seq` is `own`,
/// then the newest. Rows that share only their time do not update each other, so with `is_keyless`
/// the oldest comes first, because it started the campaign entry.
fn sort_lines(lines: &mut [&Line], own: Option<i64>, is_keyless: bool) {
    let direction = if is_keyless { -1 } else { 1 };
    lines.sort_by_key(|line| {
        let is_own = Some(line.arrival) == own;
        Reverse((line.holds(MATCHES), is_own, direction * line.arrival))
    });
}

impl Search<'_> {
    /// Sets the state of each wanted row from the stored rows of its `oneids` that have its key.
    async fn decide(&self, wanted: &[Wanted], states: &mut [RowState]) -> Result<()> {
        let current = self.read(Versions::Current, wanted).await?;
        let matches = |found: &Found, row: &TiedRow| {
            lines_of(found, row).iter().any(|line| line.holds(MATCHES))
        };
        let has_changed = |one: &&Wanted| self.source.is_keyed() && !matches(&current, &one.1);
        let changed = Vec::from_iter(wanted.iter().filter(has_changed).cloned());
        let versions = self.read(Versions::All, &changed).await?;
        let expired_before = self
            .source
            .table
            .max_age
            .map(|age| now_micros() - age.micros());
        for (slot, row) in wanted {
            let mut lines = lines_of(&current, row);
            lines.retain(|line| self.source.is_keyed() || line.arrival >= row.arrival);
            let mut has_matched =
                lines.iter().any(|line| line.holds(MATCHES)) || matches(&versions, row);
            if let Some(derived) = &self.source.derived {
                let is_order = |line: &&Line| derived.arrival(line).is_some();
                if lines.iter().any(is_order) {
                    // An order can be several rows of one table. Only the row with its status says
                    // whether it is cancelled.
                    lines.retain(is_order);
                    has_matched |= lines.iter().any(|line| derived.is_yielded(line));
                } else {
                    // An order that is gone has no lines with which a version could match.
                    let earlier = lines_of(&versions, row);
                    has_matched |= earlier.iter().any(|line| derived.counts(line));
                }
            }
            states[*slot] = if lines.is_empty() && Some(row.time) <= expired_before {
                RowState::Unknown
            } else if has_matched {
                self.state(row, lines)
            } else {
                RowState::Undone
            };
        }
        Ok(())
    }

    /// The state of a row that has matched at some time, from the current rows with its key.
    fn state(&self, row: &TiedRow, mut lines: Vec<&Line>) -> RowState {
        let count = lines.len();
        lines.retain(|line| !line.holds(CANCELLED));
        // An occurrence is valid while any of its lines is. In a plain table, a later row with the
        // same key updates it.
        let is_log = !self.source.is_business_event;
        let own = (!is_log).then_some(row.arrival);
        sort_lines(&mut lines, own, is_log && self.key.columns.start == TIME);
        match lines.first().copied() {
            Some(first) if is_log && lines.len() == count => {
                RowState::Present(vec![self.current_row(first)])
            }
            Some(first) if !is_log => {
                lines.retain(|line| {
                    line.oneid == first.oneid && line.holds(MATCHES) == first.holds(MATCHES)
                });
                RowState::Present(lines.iter().map(|line| self.current_row(line)).collect())
            }
            _ if count == 0 => RowState::Deleted,
            _ => RowState::Cancelled,
        }
    }

    fn current_row(&self, line: &Line) -> CurrentRow {
        let source = self.source;
        CurrentRow {
            oneid: line.oneid,
            arrival: line.arrival,
            matches: line.holds(MATCHES),
            line: source.line_name(line),
            conditions: Vec::from_iter(source.conditions.clone().map(|one| line.holds(one))),
            properties: line.cells[source.properties.clone()].to_vec(),
        }
    }

    async fn read(&self, versions: Versions, wanted: &[Wanted]) -> Result<Found> {
        let mut found = Found::new();
        let Some(first) = wanted.iter().map(|one| one.1.arrival).min() else {
            return Ok(found);
        };
        for (_, row) in wanted {
            for &oneid in &row.oneids {
                // Most rows have one line.
                found.insert((oneid, row.key.values.clone()), Vec::with_capacity(1));
            }
        }
        let mut people = Vec::from_iter(found.keys().map(|key| key.0));
        people.sort_unstable();
        people.dedup();
        let mut condition = format!("({})", ranges(&people));
        if !self.source.is_keyed() {
            condition += &format!(" AND {SEQ} >= {first}");
        }
        if wanted.len() <= LIST_MAX {
            condition += &format!(" AND {}", self.among(wanted));
        }
        let sql = self.source.lines_sql(&condition);
        let mut pages = self.source.lines(self.reader, versions, &sql).await?;
        while let Some(page) = pages.try_next().await? {
            for line in page {
                if let Some(own) = found.get_mut(&(line.oneid, line.literals(&self.key.columns))) {
                    own.push(line);
                }
            }
        }
        Ok(found)
    }

    fn among(&self, wanted: &[Wanted]) -> String {
        let keys = Vec::from_iter(wanted.iter().map(|one| &one.1.key.values));
        self.source.among(&self.key.columns, &keys)
    }

    /// Adds to each row's `oneids` the people who have a version of it. Where people can share a
    /// key, a row is identified by its arrival number (`_seq`), which it keeps in an unmerge.
    async fn add_owners(&self, wanted: &mut [Wanted]) -> Result<()> {
        let is_wide = self.source.is_table_wide();
        let condition = if is_wide {
            self.among(wanted)
        } else {
            let arrivals = Vec::from_iter(wanted.iter().map(|one| one.1.arrival.to_string()));
            format!("{SEQ} IN ({})", arrivals.join(", "))
        };
        let condition = self.source.narrowed(self.reader, condition).await?;
        let sql = self.source.lines_sql(&condition);
        let mut pages = self.source.lines(self.reader, Versions::All, &sql).await?;
        let key = |values: Vec<String>, arrival: i64| (values, (!is_wide).then_some(arrival));
        let key_of = |row: &TiedRow| key(row.key.values.clone(), row.arrival);
        let mut owners: HashMap<_, Vec<OneId>> = wanted
            .iter()
            .map(|one| (key_of(&one.1), Vec::new()))
            .collect();
        while let Some(page) = pages.try_next().await? {
            for line in page {
                if let Some(own) =
                    owners.get_mut(&key(line.literals(&self.key.columns), line.arrival))
                {
                    own.push(line.oneid);
                }
            }
        }
        for (_, row) in wanted {
            let own = &owners[&key_of(row)];
            row.oneids.extend(own);
            row.oneids.sort_unstable();
            row.oneids.dedup();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::Value;

    use super::*;

    #[test]
    fn only_a_row_with_the_same_key_updates_an_entry() {
        let all = [(6, true), (4, false), (5, true), (7, true)].map(|(arrival, matches)| Line {
            oneid: OneId::from_i64(1 << 32).unwrap(),
            arrival,
            cells: vec![Value::Bool(matches)],
        });
        let first = |own: Option<i64>, is_keyless: bool| {
            let mut lines = Vec::from_iter(&all);
            sort_lines(&mut lines, own, is_keyless);
            lines[0].arrival
        };
        assert_eq!(first(None, true), 5);
        assert_eq!(first(None, false), 7);
        assert_eq!(first(Some(6), false), 6);
    }
}
