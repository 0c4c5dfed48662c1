//! [`ContactSync`]: makes the table equal to the service, for all people or for one.
//!
//! A callback only says whose state to read again, so repeated and reordered callbacks do no harm.
//! The next listing makes up for lost ones.

use std::{
    collections::{BTreeSet, HashSet},
    hash::{BuildHasher, RandomState},
    num::NonZeroU64,
    sync::Arc,
    time::Duration,
};

use tagma_channels::{
    ChannelError,
    contact_source::{ContactNotice, ContactRecord, ContactSource, Listing, TagNames},
};
use tagma_client::Failure;
use tagma_core::{ErrorKind, ToMessage, message};
use tagma_load::{connector::ContactRun, is_unusual_deletion};
use tokio::sync::{Mutex, Semaphore};

use crate::{Changes, ContactEvent, Store};

const ROWS_PER_WRITE: usize = 2_000;
/// A listing fails after this many consecutive failed calls.
const ATTEMPTS: u32 = 6;
const CONCURRENT_REFRESHES: usize = 8;
const WAITING_CALLBACKS_MAX: usize = 1_000;

/// For the hash of each stored key, in ascending order: the hash of its row, and its `added_at`. A
/// hash table would need up to three times as much memory while it grows.
#[derive(Default)]
struct Fingerprints(Vec<(u64, Option<(NonZeroU64, i64)>)>);

impl Fingerprints {
    fn remove(&mut self, key: u64) -> Option<(NonZeroU64, i64)> {
        let position = self.0.binary_search_by_key(&key, |one| one.0).ok()?;
        self.0[position].1.take()
    }
}

/// One connector, shared by its scheduled runs and its callbacks.
pub struct ContactSync {
    /// The service.
    pub source: ContactSource,
    store: Arc<dyn Store>,
    hasher: RandomState,
    /// The hashed IDs that callbacks have named since the last listing started. What that listing
    /// has read about them may be outdated.
    refreshed: Mutex<HashSet<u64>>,
    /// The refreshes of one person run one at a time.
    person_locks: [Mutex<()>; CONCURRENT_REFRESHES],
    callbacks: Semaphore,
    /// The staff whose customers the last listing has withheld.
    unlicensed: Mutex<BTreeSet<String>>,
    /// The tags for callbacks, after the time at which they expire.
    tags: Mutex<(i64, Arc<TagNames>)>,
}

fn failure(error: ChannelError) -> Failure {
    Failure::local(error.kind(), error.to_message())
}

impl ContactSync {
    /// A connector that has not run.
    pub fn new(source: ContactSource, store: Arc<dyn Store>) -> Self {
        Self {
            source,
            store,
            hasher: RandomState::new(),
            refreshed: Mutex::default(),
            tags: Mutex::default(),
            unlicensed: Mutex::default(),
            person_locks: Default::default(),
            callbacks: Semaphore::new(WAITING_CALLBACKS_MAX),
        }
    }

    /// Lists all contacts and writes the differences. `own_tags` are not imported.
    ///
    /// # Errors
    /// Those of the service and the store. Nothing is deleted before the listing is complete.
    #[tagma_macros::boxed]
    pub async fn run(
        &self,
        own_tags: &BTreeSet<String>,
        allows_deletions: bool,
    ) -> Result<ContactRun, Failure> {
        let since = self.store.prepare().await?;
        let mut failures = 0;
        let tags = loop {
            let result = self.source.tag_names(own_tags).await;
            if let Some(tags) = self.or_pause(result, &mut failures).await? {
                break tags;
            }
        };
        self.tags.lock().await.0 = 0;
        self.refreshed.lock().await.clear();
        let mut unseen = Fingerprints::default();
        let mut add = |old: ContactRecord| {
            let row = (self.row_hash(&old), old.added_at);
            unseen.0.push((self.key(&old), Some(row)));
        };
        self.store.read(None, &mut add).await?;
        unseen.0.sort_unstable();
        unseen.0.dedup_by_key(|one| one.0);
        let stored = unseen.0.len() as u64;
        let unlicensed = self.write_listed(&mut unseen, &tags, since).await?;
        self.unlicensed.lock().await.clone_from(&unlicensed);
        let mut missing = Vec::new();
        if unseen.0.iter().any(|one| one.1.is_some()) {
            let mut add = |old: ContactRecord| {
                if unseen.remove(self.key(&old)).is_some() && !unlicensed.contains(&old.staff) {
                    missing.push(old);
                }
            };
            self.store.read(None, &mut add).await?;
        }
        let mut run = ContactRun::default();
        if !unlicensed.is_empty() {
            run.warnings.push(message!(
                "contacts_unlicensed",
                "the customers of {count} staff members are not updated, because they have no \
                 WeCom licence",
                count = unlicensed.len()
            ));
        }
        if allows_deletions || !is_unusual_deletion(missing.len() as u64, stored) {
            self.delete_missing(missing, &tags, since).await?;
        } else {
            run.held_deletions = missing.len() as u64;
            run.warnings.push(message!(
                "contact_deletions_held",
                "{rows} of {stored} contacts are no longer listed, and were kept: check the app's \
                 scope, or run the connector with --allow-deletions",
                rows = missing.len(),
                stored
            ));
        }
        Ok(run)
    }

    fn key(&self, contact: &ContactRecord) -> u64 {
        self.hasher.hash_one((&contact.id, &contact.staff))
    }

    fn row_hash(&self, contact: &ContactRecord) -> NonZeroU64 {
        NonZeroU64::MIN | self.hasher.hash_one(contact)
    }

    /// `None` after waiting, if the call should be repeated.
    async fn or_pause<T>(
        &self,
        result: Result<T, ChannelError>,
        failures: &mut u32,
    ) -> Result<Option<T>, Failure> {
        *failures = if result.is_ok() { 0 } else { *failures + 1 };
        match result {
            Err(ChannelError::Retry { after, .. }) if *failures < ATTEMPTS => {
                self.store
                    .pause(after.unwrap_or(Duration::from_millis(100 << *failures)))
                    .await;
                Ok(None)
            }
            other => other.map(Some).map_err(failure),
        }
    }

    /// Removes the listed contacts from `unseen`. Returns the staff who could not be listed.
    async fn write_listed(
        &self,
        unseen: &mut Fingerprints,
        tags: &TagNames,
        since: i64,
    ) -> Result<BTreeSet<String>, Failure> {
        let mut listing = Listing::default();
        let mut changes = Changes::default();
        let mut failures = 0;
        while !listing.is_complete {
            let page = self.source.page(&mut listing, tags).await;
            for contact in self
                .or_pause(page, &mut failures)
                .await?
                .unwrap_or_default()
            {
                let (hash, added_at) = unseen.remove(self.key(&contact)).unzip();
                if hash != Some(self.row_hash(&contact)) {
                    changes.put(contact, added_at, since);
                }
            }
            if listing.is_complete || changes.written.len() >= ROWS_PER_WRITE {
                self.write_unrefreshed(std::mem::take(&mut changes)).await?;
            }
        }
        Ok(listing.unlicensed)
    }

    /// Pages can shift during a listing, so the service confirms each deletion.
    async fn delete_missing(
        &self,
        mut missing: Vec<ContactRecord>,
        tags: &TagNames,
        since: i64,
    ) -> Result<(), Failure> {
        let mut changes = Changes::default();
        let mut failures = 0;
        while let Some(old) = missing.pop() {
            let current = self.source.records(&old.id, tags).await;
            match self.or_pause(current, &mut failures).await? {
                Some(current) => changes.remove(old, &current, since, self.store.now()),
                None => missing.push(old),
            }
            if missing.is_empty() || changes.deleted.len() >= ROWS_PER_WRITE {
                self.write_unrefreshed(std::mem::take(&mut changes)).await?;
            }
        }
        Ok(())
    }

    /// Holds the lock while it writes, so that a later refresh sees the rows.
    async fn write_unrefreshed(&self, mut changes: Changes) -> Result<(), Failure> {
        let refreshed = self.refreshed.lock().await;
        let is_current = |one: &ContactRecord| !refreshed.contains(&self.hasher.hash_one(&one.id));
        changes.events.retain(|event| is_current(&event.contact));
        changes.written.retain(is_current);
        changes.deleted.retain(is_current);
        self.store.write(changes).await
    }

    /// Stores what a verified callback reports.
    ///
    /// # Errors
    /// Exhausted if too many are waiting; those of the service and the store. Safe to repeat.
    #[tagma_macros::boxed]
    pub async fn receive(
        &self,
        notice: &ContactNotice,
        own_tags: &BTreeSet<String>,
    ) -> Result<(), Failure> {
        let busy = |_| Failure::local(ErrorKind::Exhausted, "too many callbacks are waiting");
        let _permit = self.callbacks.try_acquire().map_err(busy)?;
        let since = self.store.prepare().await?;
        // An erased customer who then removes a staff member must not become a person again.
        let is_wanted = notice.action != Some("left") || self.is_stored(&notice.id).await?;
        let mut result = Ok(());
        if notice.is_change {
            result = self.refresh(&notice.id, own_tags, since).await;
        }
        if result.is_err() {
            self.refreshed
                .lock()
                .await
                .remove(&self.hasher.hash_one(&notice.id));
        }
        // No listing has the action, so it is stored even if the service has failed.
        let mut changes = Changes::default();
        if is_wanted || self.is_stored(&notice.id).await? {
            changes.events.extend(ContactEvent::of_notice(notice));
        }
        self.store.write(changes).await.and(result)
    }

    async fn is_stored(&self, id: &str) -> Result<bool, Failure> {
        let mut is_found = false;
        self.store.read(Some(id), &mut |_| is_found = true).await?;
        Ok(is_found)
    }

    async fn refresh(
        &self,
        id: &str,
        own_tags: &BTreeSet<String>,
        since: i64,
    ) -> Result<(), Failure> {
        let hash = self.hasher.hash_one(id);
        let _lock = self.person_locks[hash as usize % CONCURRENT_REFRESHES]
            .lock()
            .await;
        let tags = self.tag_names(own_tags).await?;
        let current = self.source.records(id, &tags).await.map_err(failure)?;
        self.refreshed.lock().await.insert(hash);
        let mut stored: Vec<ContactRecord> = Vec::new();
        self.store
            .read(Some(id), &mut |old| stored.push(old))
            .await?;
        let mut changes = Changes::default();
        for contact in &current {
            let old = stored.iter().find(|old| old.staff == contact.staff);
            if old != Some(contact) {
                changes.put(contact.clone(), old.map(|old| old.added_at), since);
            }
        }
        let unlicensed = self.unlicensed.lock().await.clone();
        stored.retain(|old| !unlicensed.contains(&old.staff));
        for old in stored {
            changes.remove(old, &current, since, self.store.now());
        }
        self.store.write(changes).await
    }

    /// An Official Account may list its tags far less often than it gains followers.
    async fn tag_names(&self, own: &BTreeSet<String>) -> Result<Arc<TagNames>, Failure> {
        let mut cached = self.tags.lock().await;
        let now = self.store.now();
        if cached.0 <= now {
            let names = self.source.tag_names(own).await.map_err(failure)?;
            *cached = (now + self.source.tag_cache_micros(), Arc::new(names));
        }
        Ok(Arc::clone(&cached.1))
    }
}
