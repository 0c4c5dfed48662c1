//! Replays dead letters against the current table definitions, and stores those that are now valid.
//!
//! Each dead letter is replayed at most once, even with repeated or concurrent requests. A replay
//! first commits an entry that fences all earlier replays, and then reads at that entry's index. So
//! it does not see what an earlier replay has stored, and the earlier one can store no more. A
//! single entry both adds a row and removes its dead letter.

use std::collections::{BTreeMap, HashMap};

use tagma_cells::cells;
use tagma_core::{
    ErrorKind, ErrorReason, LogIndex,
    catalog::{Catalog, Command, Outcome, ProducerId, Recorded},
    id::RowSeq,
};
use tagma_load::events::profile_to_delete;

use super::dead_letters::{DeadLetter, DeadLetterFilter, DeadLetterService, Page, SERVED_TIMEOUT};
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    sequencer::{Preparer, RawWrite, ReplayedLetters, StoredDeadLetter},
    service::Context,
};

/// The default number of dead letters per page, which takes a few seconds at most.
const PAGE: usize = 2_000;

/// The maximum number of attempts at a page that another replay, or an undone load, fences.
const ATTEMPTS: usize = 5;

/// The result of replaying a page of dead letters.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ReplayedPage {
    /// The number of dead letters that became rows of their table.
    pub(crate) rows: u64,
    /// The number that remain dead letters, possibly with a new reason.
    pub(crate) staying: u64,
    /// The number of people whom the rows created.
    pub(crate) created: u64,
    /// The last dead letter of the page, if more follow.
    pub(crate) next: Option<RowSeq>,
    /// The log index from which these changes are visible.
    pub(crate) index: LogIndex,
}

/// The producer that writes replayed dead letters, with a new epoch for each replay.
struct Replay {
    producer: ProducerId,
    epoch: u64,
    last_sequence: u64,
    /// The index of the entry that opened this replay, at which the dead letters are read.
    index: LogIndex,
}

impl DeadLetterService {
    /// Replays the first page of dead letters that match `wanted`.
    ///
    /// # Errors
    /// NotFound for an unknown table or load; those of the sequencer. Rows stored before the error
    /// stay stored, and repeating the call continues with the rest.
    pub(crate) async fn replay(&self, mut wanted: DeadLetterFilter) -> Result<ReplayedPage> {
        if wanted.letters.limit == 0 {
            wanted.letters.limit = PAGE;
        }
        let _alone = self.replaying.lock().await;
        self.context.leads().await;
        let mut done = ReplayedPage::default();
        for _ in 1..ATTEMPTS {
            match self.replay_once(&wanted, &mut done).await {
                Err(error) if error.reason() == Some(ErrorReason::Fenced) => {}
                outcome => return outcome.map(|()| done),
            }
        }
        self.replay_once(&wanted, &mut done).await?;
        Ok(done)
    }

    async fn replay_once(&self, wanted: &DeadLetterFilter, done: &mut ReplayedPage) -> Result<()> {
        let mut replay = Replay::open(&self.context).await?;
        let page = self.list(wanted.clone(), replay.index).await?;
        done.next = page.next;
        done.index = done.index.max(replay.index);
        done.staying = 0;
        for (table, letters) in self.grouped(page, done) {
            let count = letters.letters.len() as u64;
            let Some(recorded) = replay.send(&self.context, table, letters).await? else {
                done.staying += count;
                continue;
            };
            done.rows += recorded.rows;
            done.staying += recorded.rejected;
            done.created += recorded.created;
            done.index = done.index.max(recorded.index);
        }
        Ok(())
    }

    /// Groups dead letters by table, producer and source. Those that cannot be parsed as a row are
    /// counted as staying.
    fn grouped(&self, page: Page, done: &mut ReplayedPage) -> Vec<(String, ReplayedLetters)> {
        let catalog = self.context.catalog();
        let sources = Sources::new(&catalog);
        let mut groups: BTreeMap<(String, Option<ProducerId>, String), ReplayedLetters> =
            BTreeMap::new();
        for letter in page.letters {
            // A request to delete a profile is found by its reason, which a replay would change.
            if cells(&letter.original, &mut Vec::new()).is_err()
                || profile_to_delete(&letter.original).is_some()
            {
                done.staying += 1;
                continue;
            }
            let of = sources.of(&letter);
            let key = (letter.table, of, letter.source);
            let source = key.2.clone();
            let group = groups.entry(key).or_insert_with(|| ReplayedLetters {
                of,
                source,
                letters: BTreeMap::new(),
            });
            let number = letter.letter;
            let letter = StoredDeadLetter {
                shard: letter.shard,
                source_row: letter.source_row,
                reason: letter.reason.text,
                original: letter.original,
            };
            group.letters.insert(number, letter);
        }
        let groups = groups.into_iter();
        groups
            .map(|((table, ..), letters)| (table, letters))
            .collect()
    }
}

impl Replay {
    /// Opens a replay that fences all earlier ones, and waits until its entry is served.
    async fn open(context: &Context) -> Result<Self> {
        context.room.check()?;
        let applied = propose_accepted(&context.raft, Command::OpenLetterReplay, None).await?;
        let Outcome::Producer {
            id,
            epoch,
            last_sequence,
            ..
        } = applied.outcome
        else {
            let message = "unexpected outcome of opening a replay";
            return Err(Error::new(ErrorKind::Internal, message));
        };
        context.served_at(applied.index, SERVED_TIMEOUT).await?;
        Ok(Self {
            producer: id,
            epoch,
            last_sequence,
            index: applied.index,
        })
    }

    /// Writes dead letters of one table as rows; `None` if that would change nothing.
    async fn send(
        &mut self,
        context: &Context,
        table: String,
        letters: ReplayedLetters,
    ) -> Result<Option<Recorded>> {
        let raw = RawWrite {
            letters: Some(letters),
            ..RawWrite::new(self.producer, self.epoch, self.last_sequence + 1, table)
        };
        let parts = context.clone();
        let prepare = move || {
            let catalog = parts.catalog();
            Preparer::new(&catalog, parts.directory.key()).prepare(raw)
        };
        let prepared = tokio::task::spawn_blocking(prepare).await;
        let mut write = prepared.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
        if !write.changes_something() {
            return Ok(None);
        }
        let catalog = context.catalog();
        let coverages = catalog.coverages_of(&write.table().name, None);
        let space = &context.sequencer.keys.space;
        let covers = context
            .router
            .read_covers(&catalog, write.table(), coverages, space)
            .await?;
        write.covers = Some(std::sync::Arc::new(covers));
        let recorded = context.sequencer.write(write).await?;
        self.last_sequence += 1;
        Ok(Some(recorded))
    }
}

/// Finds the producer that a dead letter came from.
struct Sources<'a> {
    catalog: &'a Catalog,
    /// Loads by the name of their file.
    loads: HashMap<&'a str, Vec<ProducerId>>,
}

impl<'a> Sources<'a> {
    fn new(catalog: &'a Catalog) -> Self {
        let mut loads: HashMap<&str, Vec<ProducerId>> = HashMap::new();
        for (id, producer) in &catalog.producers {
            if let Some(load) = &producer.load {
                loads.entry(&load.file).or_default().push(*id);
            }
        }
        Self { catalog, loads }
    }

    /// The load that contained the row, or else the stream named by the dead letter's source.
    fn of(&self, letter: &DeadLetter) -> Option<ProducerId> {
        let loads = self.loads.get(letter.source.as_str());
        let mut loads = loads.into_iter().flatten().copied();
        let load = loads.find(|id| self.catalog.has_row(*id, letter.letter));
        load.or_else(|| self.catalog.stream(&letter.source))
    }
}
