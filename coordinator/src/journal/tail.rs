//! Streams a shard's part of the journal, and keeps following new entries.

use std::{ops::Bound, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{Stream, stream};
use tagma_core::{
    ErrorKind, LogIndex, ShardId,
    catalog::{Catalog, JournalRef, SectionRef},
    journal::{decode_section, encode_section},
};
use tokio::{sync::watch, time::timeout};

use super::JournalCache;
use crate::{
    error::{Error, Result},
    raft::RaftNode,
};

/// Maximum number of entries in one message.
const ENTRIES_PER_PART: usize = 64;

/// The size limit of a message, in bytes. Its first section, or a compressed last one, can exceed
/// it.
const BYTES_PER_PART: u64 = 8 * 1024 * 1024;

/// Time without new entries after which the stream checks for contact with a leader.
const QUIET: Duration = Duration::from_secs(2);

/// Time without contact with a leader after which the stream fails.
const LEADER_SILENCE: Duration = Duration::from_secs(5);

/// The next entries of a shard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TailPart {
    /// The entries as (log index, the shard's section, its CRC-32C), in ascending order.
    pub(crate) entries: Vec<(LogIndex, Bytes, u32)>,
    /// The shard has no other entries up to this index.
    pub(crate) through: LogIndex,
}

struct Tail {
    raft: RaftNode,
    journal: Arc<JournalCache>,
    applied: watch::Receiver<LogIndex>,
    shard: ShardId,
    after: LogIndex,
}

/// Streams the entries for `shard` after an index, including future ones. Ends when the node stops,
/// or with an error: the entries are truncated, the leader is unreachable, or an object is
/// unreadable, in which case all earlier entries are sent first.
pub(crate) fn tail(
    raft: RaftNode,
    journal: Arc<JournalCache>,
    shard: ShardId,
    after: LogIndex,
) -> impl Stream<Item = Result<TailPart>> + Send {
    let applied = raft.applied();
    let tail = Tail {
        raft,
        journal,
        applied,
        shard,
        after,
    };
    stream::unfold(Some(tail), |tail| async move {
        let mut tail = tail?;
        match tail.next().await {
            Ok(Some(part)) => Some((Ok(part), Some(tail))),
            Ok(None) => None,
            Err(error) => Some((Err(error), None)),
        }
    })
}

impl Tail {
    async fn next(&mut self) -> Result<Option<TailPart>> {
        let after = self.after;
        loop {
            let news = timeout(QUIET, self.applied.wait_for(|at| *at > after));
            match news.await.map(|news| news.is_ok()) {
                Ok(true) => break,
                Ok(false) => return Ok(None),
                Err(_) => self.in_touch()?,
            }
        }
        let catalog = self.raft.catalog();
        let trimmed = catalog.trimmed;
        if after < trimmed {
            let message = format!(
                "the journal is truncated up to index {trimmed}: reopen shard {} from its manifest",
                self.shard
            );
            return Err(Error::new(ErrorKind::Expired, message));
        }
        let mut part = TailPart {
            entries: Vec::new(),
            through: catalog.applied,
        };
        let mut bytes = 0;
        for (index, entry) in catalog
            .journal
            .range((Bound::Excluded(after), Bound::Unbounded))
        {
            let Some(section) = section_of(&entry.sections, self.shard) else {
                continue;
            };
            let is_full =
                part.entries.len() == ENTRIES_PER_PART || bytes + section.length > BYTES_PER_PART;
            if let Some((last, ..)) = part.entries.last().filter(|_| is_full) {
                part.through = *last;
                break;
            }
            if let Some(instead) = catalog.instead_of(*index, self.shard) {
                let instead = Bytes::copy_from_slice(instead);
                let crc = crc32c::crc32c(&instead);
                part.entries.push((*index, instead, crc));
                continue;
            }
            match self.read(&catalog, *index, entry, section).await {
                Ok((read, crc)) => {
                    bytes += read.len() as u64;
                    part.entries.push((*index, read, crc));
                }
                Err(error) if index.0 == after.0 + 1 => {
                    let is_trimmed = self.raft.catalog().trimmed >= *index;
                    return Err(unreadable(*index, is_trimmed, &error));
                }
                Err(_) => {
                    // Send the earlier entries first. The next part starts with the unreadable one.
                    part.through = LogIndex(index.0 - 1);
                    break;
                }
            }
        }
        self.after = part.through;
        Ok(Some(part))
    }

    /// Reads a section and its checksum. For an entry from before the shard was added, returns the
    /// first shard's section without that shard's people.
    async fn read(
        &self,
        catalog: &Catalog,
        index: LogIndex,
        entry: &JournalRef,
        section: &SectionRef,
    ) -> Result<(Bytes, u32)> {
        let (bytes, crc) = self.journal.section_with_crc(entry, section).await?;
        if index > catalog.shard_added_at(self.shard) {
            return Ok((bytes, crc));
        }
        let inherited =
            decode_section(&bytes).map_err(|error| Error::wrap(error.kind(), &error))?;
        let shared = encode_section(&inherited.shared(&|name| {
            let table = catalog.table_at(name.as_str(), index);
            table.is_some_and(|table| !table.kind.is_of_people())
        }));
        let crc = crc32c::crc32c(&shared);
        Ok((shared.into(), crc))
    }

    /// Fails if this coordinator is retired or has lost its leader, so that workers use another.
    fn in_touch(&self) -> Result<()> {
        let silence = self.raft.leader_silence();
        let hears = silence.is_some_and(|silence| silence < LEADER_SILENCE);
        if hears && self.raft.retired().is_none() {
            return Ok(());
        }
        let message = "this coordinator has no contact with a leader: follow the journal on \
                       another coordinator";
        Err(Error::new(ErrorKind::Unavailable, message))
    }
}

fn section_of(sections: &[(ShardId, SectionRef)], shard: ShardId) -> Option<&SectionRef> {
    let found = sections
        .binary_search_by_key(&shard, |(shard, _)| *shard)
        .ok()?;
    Some(&sections[found].1)
}

/// The error for an unreadable entry. An object that is missing before truncation is corruption.
fn unreadable(index: LogIndex, is_trimmed: bool, error: &Error) -> Error {
    let kind = match error.kind() {
        ErrorKind::NotFound if is_trimmed => ErrorKind::Expired,
        ErrorKind::NotFound => ErrorKind::Corrupt,
        kind => kind,
    };
    Error::new(kind, format!("journal entry {index}: {error}"))
}

#[cfg(test)]
mod tests {
    use futures::StreamExt;
    use tagma_core::{
        ErrorKind,
        catalog::{Command, FEATURE_LEVEL, SkipEntry},
    };
    use tagma_store::Store;

    use super::*;
    use crate::testing::Alone;

    #[tokio::test]
    async fn entries_before_a_damaged_one_are_given_before_its_error() {
        let node = Alone::start().await;
        let objects = node.folder.path().join("objects");
        let store = Store::open_local(&objects).expect("a store");
        let shard = ShardId::new(1).expect("a shard");
        let mut entries = Vec::new();
        for text in ["first", "second", "third"] {
            let sections = [(shard, text.as_bytes().to_vec())];
            entries.push(node.commit_batch(&store, &sections, &[]).await);
        }
        let (damaged, key) = &entries[2];
        let path = objects.join(key);
        let mut bytes = std::fs::read(&path).expect("the object");
        let place = bytes.windows(5).position(|part| part == b"third");
        bytes[place.expect("its rows")] ^= 1;
        std::fs::write(&path, bytes).expect("damaged");

        let journal = Arc::new(JournalCache::new(store));
        let stream = tail(node.raft.clone(), journal, shard, LogIndex::ZERO);
        let mut stream = std::pin::pin!(stream);
        let part = stream.next().await.expect("a part").expect("readable");
        let read: Vec<_> = part.entries.iter().map(|e| (e.0, &e.1[..])).collect();
        let whole: [(LogIndex, &[u8]); 2] = [(entries[0].0, b"first"), (entries[1].0, b"second")];
        assert_eq!(read, whole);
        assert_eq!(part.through, LogIndex(damaged.0 - 1));
        let error = stream.next().await.expect("an end").expect_err("damaged");
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
        assert!(
            error.to_string().contains(&format!("entry {damaged}")),
            "{error}"
        );
        assert!(stream.next().await.is_none());

        // An operator skips the entry, so that the shard can continue.
        let level = FEATURE_LEVEL;
        node.propose(Command::RaiseLevel { level }).await;
        node.propose(Command::SkipEntry(SkipEntry {
            entry: *damaged,
            instead: vec![(shard, b"instead".to_vec())],
        }))
        .await;
        let journal = Arc::new(JournalCache::new(
            Store::open_local(&objects).expect("a store"),
        ));
        let stream = tail(node.raft.clone(), journal, shard, entries[1].0);
        let part = std::pin::pin!(stream).next().await.expect("a part");
        let part = part.expect("readable");
        let instead = Bytes::from_static(b"instead");
        let crc = crc32c::crc32c(&instead);
        assert_eq!(part.entries, [(*damaged, instead, crc)]);
    }
}
