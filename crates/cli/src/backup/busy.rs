//! `Busy`: a note in a place that somebody is at work there.
//!
//! Owns that copies are not deleted while a backup relies on them: whoever copies and whoever
//! deletes first leaves a note, then looks for the other's. A note tells its time and is renewed,
//! so that those of dead processes count no longer after a while.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use tagma_client::Failure;
use tagma_core::ErrorKind;
use tagma_store::{Nonce, ObjectKind, encode_single};

use super::place::BackupPlace;

const FOLDER: &str = "busy";

/// Age at which a note is a dead process's.
const STALE: Duration = Duration::from_secs(15 * 60);

/// What is being done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Work {
    /// A backup is made.
    Create,
    /// One is deleted.
    Delete,
}

impl Work {
    fn name(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Delete => "delete",
        }
    }

    /// Any number may do the same at the same time.
    fn excluded(self) -> Self {
        match self {
            Self::Create => Self::Delete,
            Self::Delete => Self::Create,
        }
    }
}

/// Somebody at work.
pub(crate) struct Busy<'a> {
    place: &'a BackupPlace,
    work: Work,
    note: String,
}

impl<'a> Busy<'a> {
    /// Begins.
    ///
    /// # Errors
    /// Conflict where others are at work that does not go together with this; where the place
    /// cannot be written.
    pub(crate) async fn begin(place: &'a BackupPlace, work: Work) -> Result<Self, Failure> {
        let note = leave_note(place, work).await?;
        let busy = Self { place, work, note };
        let others = format!("{FOLDER}/{}-", work.excluded().name());
        for (key, _) in place.list(FOLDER).await? {
            let Some(rest) = key.strip_prefix(&others) else {
                continue;
            };
            let since = rest.split('-').next().and_then(|time| time.parse().ok());
            if is_stale(since.unwrap_or(0)) {
                place.delete(&key).await?;
                continue;
            }
            let message = format!(
                "`tagma backup {}` is in progress in `{}`: retry when it has finished (if it was \
                 killed, wait 15 minutes or delete `{key}` there)",
                work.excluded().name(),
                place.shown()
            );
            busy.end().await?;
            return Err(Failure::local(ErrorKind::Conflict, message));
        }
        Ok(busy)
    }

    /// It goes on.
    pub(crate) async fn renew(&mut self) -> Result<(), Failure> {
        let next = leave_note(self.place, self.work).await?;
        let last = std::mem::replace(&mut self.note, next);
        self.place.delete(&last).await
    }

    /// It is done.
    pub(crate) async fn end(self) -> Result<(), Failure> {
        self.place.delete(&self.note).await
    }
}

async fn leave_note(place: &BackupPlace, work: Work) -> Result<String, Failure> {
    let nonce = Nonce::random();
    let key = format!("{FOLDER}/{}-{:012}-{nonce}", work.name(), now_seconds());
    let note: Bytes = encode_single(ObjectKind::CatalogSnapshot, nonce, b"");
    place.create(&key, note, nonce).await?;
    Ok(key)
}

fn is_stale(since_seconds: u64) -> bool {
    now_seconds().saturating_sub(since_seconds) > STALE.as_secs()
}

fn now_seconds() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.unwrap_or_default().as_secs()
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::{BucketArgs, StorePlace};

    #[derive(clap::Parser)]
    struct Flags {
        #[command(flatten)]
        bucket: BucketArgs,
    }

    #[tokio::test]
    async fn nothing_is_deleted_while_somebody_copies_and_the_other_way_round() {
        let folder = tempfile::tempdir().expect("a folder");
        let place = StorePlace::Directory(folder.path().to_owned());
        let bucket = Flags::parse_from(["x"]).bucket;
        let place = BackupPlace::make(&place, &bucket).await.expect("made");
        for (first, second) in [(Work::Create, Work::Delete), (Work::Delete, Work::Create)] {
            let mut busy = Busy::begin(&place, first).await.expect("nobody is there");
            let same = Busy::begin(&place, first).await.expect("goes together");
            same.end().await.expect("ends");
            busy.renew().await.expect("goes on");
            let other = Busy::begin(&place, second).await.err();
            assert_eq!(other.map(|e| e.kind()), Some(ErrorKind::Conflict));
            busy.end().await.expect("ends");
        }
        assert!(place.list(FOLDER).await.expect("listed").is_empty());
        // A dead process is in nobody's way for long.
        let nonce = Nonce::random();
        let note = encode_single(ObjectKind::CatalogSnapshot, nonce, b"");
        let old = format!("{FOLDER}/create-000000000007-{nonce}");
        place.create(&old, note, nonce).await.expect("left");
        let busy = Busy::begin(&place, Work::Delete).await;
        busy.expect("it is stale").end().await.expect("ends");
        assert!(place.list(FOLDER).await.expect("listed").is_empty());
    }
}
