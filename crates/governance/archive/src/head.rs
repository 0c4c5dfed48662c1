//! The end of an archive, and whether a log contains it.
//!
//! Index and term do not tell: a node on an old disk appends an entry in a new term with each
//! election. The time of the last command does.

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, codec},
};
use tagma_store::Store;

use crate::{
    Error, Result,
    log::{Span, read_entries, spans},
    objects::read_catalog,
};

/// The end of a cluster's archive. The default is that of an empty one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Head {
    /// The index of the last entry.
    pub index: LogIndex,
    /// The index and the stamp of the last command.
    command: Option<(LogIndex, i64)>,
}

impl Head {
    /// The end of an archive whose last state is `catalog`.
    pub fn of(catalog: &Catalog) -> Self {
        Self {
            index: catalog.applied,
            command: catalog.stamps.get_max().copied(),
        }
    }

    /// Usually needs one listing and one object. Skips corrupt objects, so that a leader can
    /// repair them.
    ///
    /// # Errors
    /// Those of the store.
    #[tagma_macros::boxed]
    pub async fn read(store: &Store, cluster: &str) -> Result<Self> {
        let mut spans = spans(store, cluster).await?;
        let index = spans.last().map_or(LogIndex::ZERO, |span| span.through);
        let mut command = None;
        while command.is_none()
            && let Some(span) = spans.pop()
        {
            command = match last_command(store, cluster, span).await {
                Ok(found) => found,
                Err(error) if is_unreadable(&error) => None,
                Err(error) => return Err(error),
            };
        }
        Ok(Self { index, command })
    }

    /// Whether the log that led to `catalog` has the archive's last command.
    pub fn is_in(&self, catalog: &Catalog) -> bool {
        if catalog.applied < self.index {
            return false;
        }
        let Some((index, stamp)) = self.command else {
            return true;
        };
        let Some((own_index, own_stamp)) = catalog.stamps.get_prev(&index) else {
            // Later commands have expired that part of the history.
            return !catalog.stamps.is_empty();
        };
        // The catalog raises a stamp to that of the previous command.
        let previous = catalog.commit_time(LogIndex(index.0.saturating_sub(1)));
        let is_raised = *own_stamp > stamp && previous.is_none_or(|time| time.0 == *own_stamp);
        *own_index == index && (*own_stamp == stamp || is_raised)
    }

    /// As [`Self::is_in`].
    ///
    /// # Errors
    /// Conflict, with what the operator must do.
    pub fn check(&self, catalog: &Catalog) -> Result<()> {
        if self.is_in(catalog) {
            return Ok(());
        }
        let message = format!(
            "this coordinator's log lacks changes that the store's archive has up to index {}, as \
             after a return to an old disk snapshot: start a coordinator that has a current disk, \
             or run `tagma cluster recover`",
            self.index
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }
}

fn is_unreadable(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Corrupt | ErrorKind::NotFound | ErrorKind::Incompatible
    )
}

async fn last_command(store: &Store, cluster: &str, span: Span) -> Result<Option<(LogIndex, i64)>> {
    if span.after.is_none() {
        let catalog = read_catalog(store, &span.key(cluster)).await?;
        return Ok(Head::of(&catalog).command);
    }
    let entries = read_entries(store, cluster, span).await?;
    Ok(entries.iter().rev().find_map(|entry| {
        let decoded = codec::decode_entry(&entry.command).ok()?;
        Some((entry.index, decoded.stamp))
    }))
}
