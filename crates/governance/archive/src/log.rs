//! The format of the archive, and reading it. A log object is a series of consecutive entries:
//!
//! | Bytes | Content |
//! | --- | --- |
//! | 8 | The term, little-endian |
//! | 8 | The length of the command, n, little-endian |
//! | n | The command, as in the Raft log |

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{
    ErrorKind, LogIndex, Term,
    catalog::{Catalog, codec},
};
use tagma_store::Store;

use crate::{
    Error, Result,
    objects::{CONCURRENCY, content, key_part, read_catalog},
};

pub(crate) const PREFIX: &str = "archive";

/// An entry of the Raft log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    /// Its position.
    pub index: LogIndex,
    /// Its term.
    pub term: Term,
    /// The encoded command; empty for an entry that only concerns Raft.
    pub command: Bytes,
}

/// What one object of the archive covers.
#[derive(Clone, Copy)]
pub(crate) struct Span {
    /// The index before its first entry; `None` for a catalog.
    pub(crate) after: Option<LogIndex>,
    pub(crate) through: LogIndex,
}

impl Span {
    pub(crate) fn key(self, cluster: &str) -> String {
        let start = format!("{}{:020}", prefix(cluster), self.through.0);
        match self.after {
            Some(after) => format!("{start}-log-{}", after.0),
            None => format!("{start}-catalog"),
        }
    }

    /// `None` unless the key is in the archive of `cluster`.
    pub(crate) fn parse(key: &str, cluster: &str) -> Option<Self> {
        let (through, kind) = key.strip_prefix(&prefix(cluster))?.split_once('-')?;
        let after = match kind {
            "catalog" => None,
            _ => Some(LogIndex(kind.strip_prefix("log-")?.parse().ok()?)),
        };
        let through = LogIndex(through.parse().ok()?);
        Some(Self { after, through })
    }
}

fn prefix(cluster: &str) -> String {
    format!("{PREFIX}/{}/", key_part(cluster))
}

pub(crate) fn encode(entries: &[LogEntry]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for entry in entries {
        bytes.extend(entry.term.0.to_le_bytes());
        bytes.extend((entry.command.len() as u64).to_le_bytes());
        bytes.extend_from_slice(&entry.command);
    }
    bytes
}

fn decode(mut bytes: &[u8], after: LogIndex) -> Option<Vec<LogEntry>> {
    let mut entries = Vec::new();
    while !bytes.is_empty() {
        let (term, rest) = bytes.split_first_chunk::<8>()?;
        let (length, rest) = rest.split_first_chunk::<8>()?;
        let length = usize::try_from(u64::from_le_bytes(*length)).ok()?;
        let (command, rest) = rest.split_at_checked(length)?;
        entries.push(LogEntry {
            index: LogIndex(after.0 + 1 + entries.len() as u64),
            term: Term(u64::from_le_bytes(*term)),
            command: Bytes::copy_from_slice(command),
        });
        bytes = rest;
    }
    Some(entries)
}

/// Applies those of the ascending `entries` that `catalog` lacks, up to the first gap.
///
/// # Errors
/// Corrupt or Incompatible for a command that cannot be decoded.
pub fn apply(catalog: &mut Catalog, entries: &[LogEntry]) -> Result<()> {
    for entry in entries {
        if entry.index.0 != catalog.applied.0 + 1 {
            continue;
        }
        if entry.command.is_empty() {
            catalog.pass(entry.index, entry.term);
        } else {
            let command = codec::decode_entry(&entry.command);
            let command = command.map_err(|error| Error::wrap(error.kind(), &error))?;
            catalog.apply(entry.index, entry.term, &command);
        }
    }
    Ok(())
}

/// Ascending by their last index.
pub(crate) async fn spans(store: &Store, cluster: &str) -> Result<Vec<Span>> {
    let listed = store.list(&prefix(cluster)).await?.into_iter();
    Ok(listed
        .filter_map(|(key, _)| Span::parse(&key, cluster))
        .collect())
}

/// The highest index in the keys of a cluster's archive; `None` if it has no archive.
///
/// # Errors
/// Those of the store.
pub async fn last_index(store: &Store, cluster: &str) -> Result<Option<LogIndex>> {
    Ok(spans(store, cluster).await?.last().map(|span| span.through))
}

/// The fingerprint of a cluster's identifier key; `None` if no archived catalog has one.
///
/// # Errors
/// Corrupt, naming the object; those of the store.
pub async fn key_fingerprint(store: &Store, cluster: &str) -> Result<Option<String>> {
    let spans = spans(store, cluster).await?;
    let Some(base) = spans.iter().rfind(|span| span.after.is_none()) else {
        return Ok(None);
    };
    let catalog = read_catalog(store, &base.key(cluster)).await?;
    Ok(catalog.cluster.map(|info| info.key_fingerprint))
}

/// The last archived state of a cluster; `None` if it has no archive.
///
/// # Errors
/// Corrupt, naming the object or the gap; those of the store.
#[tagma_macros::boxed]
pub async fn read(store: &Store, cluster: &str) -> Result<Option<Catalog>> {
    match read_listed(store, cluster).await {
        // A running cluster may have replaced objects during the listing or after it.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Corrupt) => {
            read_listed(store, cluster).await
        }
        result => result,
    }
}

async fn read_listed(store: &Store, cluster: &str) -> Result<Option<Catalog>> {
    let mut spans = spans(store, cluster).await?;
    let Some(last) = spans.last().copied() else {
        return Ok(None);
    };
    let lacks = |what: &str| {
        Error::new(
            ErrorKind::Corrupt,
            format!("`{}` lacks {what}", prefix(cluster)),
        )
    };
    let base = spans.iter().rfind(|span| span.after.is_none()).copied();
    let base = base.ok_or_else(|| lacks("a catalog"))?;
    let mut catalog = read_catalog(store, &base.key(cluster)).await?;
    spans.retain(|span| span.through > base.through);
    let reads = stream::iter(spans).map(|span| read_entries(store, cluster, span));
    let mut reads = reads.buffered(CONCURRENCY);
    while let Some(entries) = reads.try_next().await? {
        apply(&mut catalog, &entries)?;
    }
    if catalog.applied < last.through {
        return Err(lacks(&format!("the entry after index {}", catalog.applied)));
    }
    Ok(Some(catalog))
}

pub(crate) async fn read_entries(
    store: &Store,
    cluster: &str,
    span: Span,
) -> Result<Vec<LogEntry>> {
    let key = span.key(cluster);
    let entries = decode(&content(store, &key).await?, span.after.unwrap_or_default());
    entries.ok_or_else(|| Error::new(ErrorKind::Corrupt, format!("`{key}` is truncated")))
}
