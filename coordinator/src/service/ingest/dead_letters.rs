//! Lists dead letters (rejected rows) in pages, across all shards.
//!
//! The shards omit the dead letters of undone loads. This module omits those that have expired
//! according to the catalog.

use std::{io::Cursor, sync::Arc, time::Duration};

use arrow::{error::ArrowError, ipc::reader::StreamReader};
use futures::future::try_join_all;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, ShardId,
    catalog::{Catalog, ProducerId},
    id::RowSeq,
    message,
};
use tagma_sql::columns::{numbers, texts};
use tokio::sync::Mutex;

use crate::{
    error::{Error, Result},
    query::Letters,
    service::{Context, authn::Caller},
};

/// The default number of dead letters per page.
const PAGE: usize = 1_000;
/// The maximum number of dead letters per page.
pub(super) const PAGE_MAX: usize = 10_000;

/// The maximum total size of the rows in a page that has more than one dead letter.
const PAGE_BYTES_MAX: usize = 16 << 20;

/// How long a read waits for the shards to reach its index.
pub(super) const SERVED_TIMEOUT: Duration = Duration::from_secs(10);

/// Lists and replays dead letters.
#[derive(Clone)]
pub(crate) struct DeadLetterService {
    pub(in crate::service) context: Context,
    /// Held during the replay of a page, because a concurrent replay would fence it.
    pub(super) replaying: Arc<Mutex<()>>,
}

/// Selects dead letters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct DeadLetterFilter {
    /// The filter that the shards apply. A limit of 0 means the default page size.
    pub(crate) letters: Letters,
    /// Restricts the result to this load.
    pub(crate) load: Option<ProducerId>,
}

/// A rejected row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeadLetter {
    /// The shard that keeps it.
    pub(crate) shard: ShardId,
    /// Its `_seq` number, which ascends in order of arrival.
    pub(crate) letter: RowSeq,
    /// The table that it was meant for.
    pub(crate) table: String,
    /// The name of the file or producer that it came from.
    pub(crate) source: String,
    /// Its row number in that source.
    pub(crate) source_row: u64,
    /// Why it was rejected.
    pub(crate) reason: Message,
    /// The row as it was received.
    pub(crate) original: String,
    /// Commit time, if it is still known.
    pub(crate) at: Option<AsOf>,
}

/// A page of dead letters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Page {
    /// The dead letters, in order of arrival.
    pub(crate) letters: Vec<DeadLetter>,
    /// The number of the page's last dead letter, if more follow.
    pub(crate) next: Option<RowSeq>,
}

impl DeadLetterService {
    pub(crate) fn new(context: Context) -> Self {
        Self {
            context,
            replaying: Arc::default(),
        }
    }

    /// The same service, acting for a caller.
    pub(crate) fn acting_for(&self, caller: Arc<Caller>) -> Self {
        Self {
            context: self.context.acting_for(caller),
            replaying: Arc::clone(&self.replaying),
        }
    }

    /// Rejects a filter that could match rows of a table with hidden columns. A dead letter is a
    /// whole source row, and even a filter on its reason would disclose values.
    async fn authorize(&self, wanted: &DeadLetterFilter) -> Result<()> {
        let view = self.context.view().await;
        let producer = wanted
            .load
            .and_then(|load| view.whole().producers.get(&load));
        let load = producer.and_then(|producer| producer.load.as_ref());
        let table = load.map_or(wanted.letters.table.as_str(), |load| load.table.as_str());
        let mut hidden = view.partly_hidden_tables().into_iter();
        if !hidden.any(|hidden| table.is_empty() || hidden.as_str() == table) {
            return Ok(());
        }
        let message = message!(
            "dead_letters_hidden",
            "dead letters contain whole rows: specify a table for all of whose columns you have \
             the clearance"
        );
        Err(Error::new(ErrorKind::PermissionDenied, message))
    }

    /// The first page of dead letters at `index` that match `wanted`.
    ///
    /// # Errors
    /// NotFound for an unknown table or load; Unavailable if a shard cannot be reached.
    pub(crate) async fn list(&self, wanted: DeadLetterFilter, index: LogIndex) -> Result<Page> {
        self.authorize(&wanted).await?;
        let erasure = self.context.catalog().erasures.last;
        if erasure <= index {
            return self.page(wanted, index).await;
        }
        // An erasure misses dead letters that were replayed, undone or expired before it, and older
        // indexes still show those. So read at the erasure's index.
        self.context.served_at(erasure, SERVED_TIMEOUT).await?;
        let mut page = self.page(wanted, erasure).await?;
        page.keep(&[(0, RowSeq::end_of(index).0)]);
        Ok(page)
    }

    /// As [`Self::list`], but without authorization and at exactly `index`.
    pub(super) async fn page(&self, wanted: DeadLetterFilter, index: LogIndex) -> Result<Page> {
        let DeadLetterFilter {
            letters: wanted,
            load,
        } = wanted;
        let limit = match wanted.limit {
            0 => PAGE,
            limit => limit.min(PAGE_MAX),
        };
        let catalog = self.context.catalog();
        let expired = match catalog.letters_expired(index) {
            LogIndex::ZERO => 0,
            through => RowSeq::end_of(through).0 - 1,
        };
        let mut wanted = Letters {
            limit,
            after: wanted.after.max(expired),
            ..wanted
        };
        let own = load.map(|load| rows_of(&catalog, load)).transpose()?;
        if let Some((file, rows)) = &own {
            if !wanted.source.is_empty() && wanted.source != *file {
                return Ok(Page::default());
            }
            wanted.source.clone_from(file);
            let first = rows.first().map_or(i64::MAX, |(start, _)| *start);
            wanted.after = wanted.after.max(first - 1);
        }
        if !wanted.table.is_empty() && catalog.table_at(&wanted.table, index).is_none() {
            let message = message!(
                "unknown_name",
                "table `{name}` does not exist: see `tagma table list`",
                name = wanted.table,
                kind = "table"
            );
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        let shards = catalog.shards_at(index).into_iter();
        let (router, known, wanted) = (&self.context.router, &catalog, &wanted);
        let pages = shards.map(|shard| async move {
            let page = router.dead_letters(known, index, (shard, wanted)).await?;
            Ok::<_, Error>((shard, page))
        });
        let mut parts = Vec::new();
        for (shard, (stream, more)) in try_join_all(pages).await? {
            parts.push((read(&stream, shard, &catalog).map_err(unreadable)?, more));
        }
        let mut page = Page::of(parts, limit);
        if let Some((_, rows)) = own {
            page.keep(&rows);
        }
        Ok(page)
    }
}

impl Page {
    /// Merges the shards' pages, each with a flag for whether the shard has more. The result stops
    /// at the earliest end of such a partial page, so that no dead letter is skipped.
    fn of(parts: Vec<(Vec<DeadLetter>, bool)>, limit: usize) -> Self {
        let ends = parts.iter().filter(|(_, more)| *more);
        let ends = ends.filter_map(|(letters, _)| letters.last());
        let end = ends.map(|letter| letter.letter).min();
        let letters = parts.into_iter().flat_map(|(letters, _)| letters);
        let mut letters: Vec<DeadLetter> = letters.collect();
        letters.sort_unstable_by_key(|letter| letter.letter);
        let known = letters.partition_point(|letter| end.is_none_or(|end| letter.letter <= end));
        let mut bytes = 0;
        let fitting = letters.iter().take_while(|letter| {
            bytes += letter.original.len();
            bytes <= PAGE_BYTES_MAX
        });
        let limit = limit.min(fitting.count().max(1));
        let more = end.is_some() || letters.len() > limit;
        letters.truncate(known.min(limit));
        let last = letters.last().map(|last| last.letter);
        Self {
            next: last.filter(|_| more),
            letters,
        }
    }

    /// Keeps only the dead letters in `rows`: half-open ranges, ascending and disjoint.
    fn keep(&mut self, rows: &[(i64, i64)]) {
        let has = |letter: &DeadLetter| {
            let next = rows.partition_point(|(_, end)| *end <= letter.letter.0);
            rows.get(next)
                .is_some_and(|(start, _)| *start <= letter.letter.0)
        };
        self.letters.retain(has);
        let end = rows.last().map_or(0, |(_, end)| *end);
        self.next = self.next.filter(|next| next.0 < end);
    }
}

/// A load's file name, and the ranges of sequence numbers of its rows and dead letters.
fn rows_of(catalog: &Catalog, load: ProducerId) -> Result<(String, Vec<(i64, i64)>)> {
    let known = catalog.producers.get(&load);
    let known = known.and_then(|producer| producer.load.as_ref());
    let Some(known) = known else {
        let message = message!(
            "unknown_name",
            "load {name} does not exist: see `tagma load list`",
            name = load.0,
            kind = "load"
        );
        return Err(Error::new(ErrorKind::NotFound, message));
    };
    // Old loads are folded into a summary only after their dead letters have expired.
    if !known.folded.is_empty() {
        return Ok((known.file.clone(), Vec::new()));
    }
    let Some(rows) = &known.rows_at else {
        let message = message!(
            "load_too_old",
            "load {number} ({file}) was started by an older version that did not record where its \
             rows are stored: specify its file as the source instead",
            number = load.0,
            file = known.file
        );
        return Err(Error::new(ErrorKind::Conflict, message));
    };
    Ok((known.file.clone(), rows.iter().copied().collect()))
}

fn read(stream: &[u8], shard: ShardId, catalog: &Catalog) -> Result<Vec<DeadLetter>, ArrowError> {
    let mut letters = Vec::new();
    if stream.is_empty() {
        return Ok(letters);
    }
    for batch in StreamReader::try_new(Cursor::new(stream), None)? {
        let batch = batch?;
        let (seqs, rows) = (numbers(&batch, "_seq")?, numbers(&batch, "source_row")?);
        let (tables, sources) = (texts(&batch, "table_name")?, texts(&batch, "source")?);
        let (reasons, originals) = (texts(&batch, "reason")?, texts(&batch, "original")?);
        letters.extend((0..batch.num_rows()).map(|row| {
            let letter = RowSeq(seqs.value(row));
            DeadLetter {
                shard,
                letter,
                table: tables.value(row).to_owned(),
                source: sources.value(row).to_owned(),
                source_row: rows.value(row).cast_unsigned(),
                reason: Message::from_stored(reasons.value(row)),
                original: originals.value(row).to_owned(),
                at: catalog.arrival_time(letter.index()),
            }
        }));
    }
    Ok(letters)
}

fn unreadable(error: ArrowError) -> Error {
    let message = format!("dead letters cannot be read: {error}");
    Error::new(ErrorKind::Corrupt, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(letters: &[i64], more: bool) -> (Vec<DeadLetter>, bool) {
        let letter = |number: &i64| DeadLetter {
            shard: ShardId::new(1).expect("a shard"),
            letter: RowSeq(*number),
            table: "t".to_owned(),
            source: "s".to_owned(),
            source_row: 1,
            reason: "r".into(),
            original: "o".to_owned(),
            at: None,
        };
        (letters.iter().map(letter).collect(), more)
    }

    fn page(parts: &[(&[i64], bool)], limit: usize) -> (Vec<i64>, Option<i64>) {
        let parts = parts.iter().map(|(letters, more)| part(letters, *more));
        let page = Page::of(parts.collect(), limit);
        let letters = page.letters.iter().map(|letter| letter.letter.0);
        (letters.collect(), page.next.map(|next| next.0))
    }

    #[test]
    fn a_page_ends_where_a_shard_may_have_more() {
        assert_eq!(page(&[(&[], false)], 9), (vec![], None));
        let whole: [(&[i64], bool); 2] = [(&[1, 4], false), (&[2, 9], false)];
        assert_eq!(page(&whole, 9), (vec![1, 2, 4, 9], None));
        assert_eq!(page(&whole, 3), (vec![1, 2, 4], Some(4)));
        let cut: [(&[i64], bool); 2] = [(&[1, 4], true), (&[2, 9], false)];
        assert_eq!(page(&cut, 9), (vec![1, 2, 4], Some(4)));
        assert_eq!(page(&cut, 2), (vec![1, 2], Some(2)));
        let both: [(&[i64], bool); 2] = [(&[1, 4], true), (&[2, 3], true)];
        assert_eq!(page(&both, 9), (vec![1, 2, 3], Some(3)));
    }

    #[test]
    fn a_load_has_the_letters_of_its_rows() {
        let mut page = Page::of(vec![part(&[1, 4, 5, 9], true)], 9);
        page.keep(&[(2, 5), (8, 12)]);
        let left: Vec<i64> = page.letters.iter().map(|letter| letter.letter.0).collect();
        assert_eq!((left, page.next), (vec![4, 9], Some(RowSeq(9))));
        page.keep(&[(4, 5)]);
        assert_eq!((page.letters.len(), page.next), (1, None));
    }
}
