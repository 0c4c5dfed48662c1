//! Finds rows that no page will have: late commits in the overlap, and rows without a cursor value.
//!
//! Each run fetches them all, and writes only those that the previous run did not see. If this
//! process has no complete previous run, they are compared with the table instead.

use std::collections::HashMap;

use tagma_client::{Failure, thousands};
use tagma_core::{message, schema::TableKind};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    difference::RowComparer,
    fingerprint::{EncodedColumn, row_hash},
    row_set::RowSet,
    run::{DatabaseRun, FetchedRows},
};
use crate::{
    read::database::{Overlap, Reread, Selection},
    send::{one_file::open_chunks, staged::PlannedSource},
};

/// A run that reads more rows leaves no [`SeenRows`].
const SEEN_ROWS_MAX: u64 = 2_000_000;

/// More rows without a cursor value than this are worth a better query.
const NULL_ROWS_MANY: u64 = 100_000;

/// The rows that one run has read.
#[derive(Debug, Default)]
pub(crate) struct SeenRows {
    /// The columns of the query's result.
    names: Vec<String>,
    /// A hash of each row, in the order of reading.
    hashes: Vec<u64>,
}

impl SeenRows {
    /// Adds the rows of a page; `None` if there are too many.
    pub(super) fn with(mut self, page: &PlannedSource) -> Result<Option<Self>, Failure> {
        if self.hashes.len() as u64 + page.scan.rows > SEEN_ROWS_MAX {
            return Ok(None);
        }
        let mut chunks = open_chunks(&page.source, &page.scan, &page.plan)?;
        while let Some(read) = chunks.next()? {
            let columns = read.columns.into_iter().map(EncodedColumn::new);
            let columns: Vec<EncodedColumn> = columns.collect::<Result<_, _>>()?;
            let first = self.hashes.len();
            (self.hashes).extend((0..read.rows).map(|row| row_hash(&columns, row)));
            for letter in read.rejected {
                let row = first + (letter.source_row - read.first_row) as usize;
                self.hashes[row] = xxh3_64(letter.original.as_bytes());
            }
        }
        Ok(Some(self))
    }

    /// The rows that `earlier` does not have. Equal rows are counted.
    fn without(&self, earlier: &Self) -> RowSet {
        let mut copies: HashMap<u64, u32> = HashMap::new();
        for hash in &earlier.hashes {
            *copies.entry(*hash).or_default() += 1;
        }
        let mut unseen = RowSet::default();
        for (row, hash) in (0..).zip(&self.hashes) {
            match copies.get_mut(hash) {
                Some(count) if *count > 0 => *count -= 1,
                _ => unseen.insert(row),
            }
        }
        unseen
    }
}

impl DatabaseRun<'_> {
    /// Takes the rows of the previous run from `earlier`, and returns those that it has read.
    pub(super) async fn reread(
        &mut self,
        earlier: &mut Option<SeenRows>,
    ) -> Result<Option<SeenRows>, Failure> {
        let is_events = self.table.kind == TableKind::Events;
        let selection = Selection::Reread(Reread {
            overlap: self.source.overlap()?,
            floor: self.writer.position.floor.clone(),
            // Such a row would come again once it has a cursor value.
            includes_nulls: !is_events,
        });
        let fetched = self.fetch(selection).await?;
        self.allows_overlap = !is_events || fetched.stores_cursor;
        self.warn(&fetched)?;
        self.record_columns(&fetched.names).await?;
        let earlier = earlier.take().filter(|own| own.names == fetched.names);
        let earlier = earlier.or_else(|| self.writer.is_new().then(SeenRows::default));
        let seen = SeenRows {
            names: fetched.names.clone(),
            hashes: Vec::new(),
        };
        let Some(page) = fetched.page.as_ref().filter(|_| self.allows_overlap) else {
            return Ok(Some(seen));
        };
        let seen = seen.with(page)?;
        let both = seen.as_ref().zip(earlier);
        let rows = match both.map(|(seen, earlier)| seen.without(&earlier)) {
            Some(unseen) if unseen.is_empty() || !is_events => unseen,
            unseen => self.missing_rows(page, unseen).await?,
        };
        self.write_selected(Some(page), rows).await?;
        Ok(seen)
    }

    /// The rows to write according to the table. `unseen` are the candidates, if they are known.
    async fn missing_rows(
        &mut self,
        page: &PlannedSource,
        unseen: Option<RowSet>,
    ) -> Result<RowSet, Failure> {
        let mut comparer = RowComparer::open(self, Some(page)).await?;
        let mut found = comparer.compare(None).await?;
        if found.invalid > 0 {
            self.warnings.push(message!(
                "reread_rejected",
                "{rows} rows that were read again are not in the table, because they have an \
                 invalid value, an empty key or no usable identifier",
                rows = thousands(found.invalid)
            ));
        }
        if self.table.kind != TableKind::Events {
            found.writes.add_all(&found.links);
            return Ok(found.writes);
        }
        let has_dead_letters = self.job.document.totals(&self.job.host.catalog()).rejected > 0;
        let (rows, has_unmatched) = match unseen {
            Some(unseen) => (
                found.writes.intersection(&unseen),
                !found.unmatched.intersection(&unseen).is_empty(),
            ),
            // A missing row may be a dead letter that has become valid, and will be replayed.
            None if has_dead_letters && !found.writes.is_empty() => (RowSet::default(), true),
            None => (found.writes, found.lacks_unmatched),
        };
        if has_unmatched && !self.writer.position.has_unmatched {
            self.writer.position.has_unmatched = true;
            self.writer.write(None).await?;
        }
        Ok(rows)
    }

    fn warn(&mut self, fetched: &FetchedRows) -> Result<(), Failure> {
        let (cursor, table, survey) = (&self.source.cursor, &self.table.name, &fetched.survey);
        let (nulls, future) = (thousands(survey.nulls), thousands(survey.future));
        let coalesce =
            format!("select a value such as coalesce({cursor}, created_at) as the cursor");
        if self.table.kind == TableKind::Events && survey.nulls > 0 {
            self.warnings.push(message!(
                "null_cursor_skipped",
                "{nulls} rows are not loaded, because their `{cursor}` is NULL and an events table \
                 would have them twice once it is set: convert the table to kind keyed, \
                 {coalesce}, or exclude them in the query",
                nulls,
                cursor,
                coalesce
            ));
        } else if survey.nulls > NULL_ROWS_MANY {
            self.warnings.push(message!(
                "null_cursor_reread",
                "{nulls} rows are read in every run, because their `{cursor}` is NULL: {coalesce}",
                nulls,
                cursor,
                coalesce
            ));
        }
        if survey.future > 0 {
            self.warnings.push(message!(
                "future_cursor",
                "{future} rows have a `{cursor}` in the future, and the cursor does not read them \
                 until then: correct them, or add `?timezone=` to the URL if the application \
                 writes another time zone than the database's",
                future,
                cursor
            ));
        }
        if !self.allows_overlap && self.source.overlap()? != Overlap::Rows(0) {
            let problem = message!(
                "late_rows_missed",
                "rows that are committed late are missed, because table `{table}` does not store \
                 `{cursor}` with its type: add that column, or accept this with `overlap: 0`",
                table,
                cursor
            );
            if self.is_new() {
                return Err(Failure::invalid(problem));
            }
            self.warnings.push(problem);
        }
        if !fetched.unknown.is_empty() {
            self.warnings.push(message!(
                "columns_not_loaded",
                "the source's columns `{columns}` are not loaded, because table `{table}` does not \
                 have them: add them to the table, set its `add_columns: true`, or list them under \
                 the connector's `exclude`",
                columns = fetched.unknown.join("`, `"),
                table
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_further_copy_of_a_row_is_unseen() {
        let seen = |hashes: &[u64]| SeenRows {
            names: Vec::new(),
            hashes: hashes.to_vec(),
        };
        let unseen = seen(&[5, 6, 5, 7]).without(&seen(&[7, 5, 8]));
        assert_eq!(unseen.flags(0, 5), [false, true, true, false, false]);
    }
}
