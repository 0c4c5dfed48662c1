//! [`ContactSync`]: makes the table equal to the service, for all people or for one.
//!
//! A callback only says whose state to read again, so repeated and reordered callbacks do no harm.
//! The next listing makes up for lost ones.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    hash::{BuildHasher, RandomState},
    num::NonZeroU64,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tagma_channels::{
    ChannelError,
    contact_source::{ContactNotice, ContactRecord, ContactSource, Listing, TagNames},
};
use tagma_client::Failure;
use tagma_core::{ErrorKind, Message, ToMessage, message, time::MICROS_PER_SECOND};
use tagma_load::{connector::ContactRun, is_unusual_deletion};
use tokio::sync::{Mutex, Semaphore};

use crate::{
    Changes, ContactEvent, Store,
    changes::is_arrival,
    layout::{GROUPED_TAGS, OPTIONAL_COLUMNS},
};

const ROWS_PER_WRITE: usize = 2_000;
/// A listing fails after this many consecutive failed calls.
const ATTEMPTS: u32 = 6;
const CONCURRENT_REFRESHES: usize = 8;
const WAITING_CALLBACKS_MAX: usize = 1_000;
/// How long callbacks believe that a customer is still unassigned. The list can have many pages.
const UNASSIGNED_CACHE: i64 = 60 * MICROS_PER_SECOND;

/// Contacts by their person's ID.
type People = BTreeMap<String, Vec<ContactRecord>>;

/// What a complete listing has found.
#[derive(Default)]
struct Listed {
    listing: Listing,
    /// The new contacts. Their events depend on their person's other pairs, so they are written
    /// after all others.
    arrivals: People,
    has_contacts: bool,
    has_unionid: bool,
}

/// The customers of resigned staff, whose rows stay until they have a successor.
#[derive(Default)]
struct Unassigned {
    /// The hashed key of each pair.
    keys: HashSet<u64>,
    /// The number of the read that returned it, from 1.
    read: u64,
    expires_at: i64,
    /// Why the app may not read the list.
    problem: Option<Message>,
}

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
    unassigned: Mutex<Arc<Unassigned>>,
    /// How many reads of that list have started.
    unassigned_reads: AtomicU64,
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
            unassigned: Mutex::default(),
            unassigned_reads: AtomicU64::new(0),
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
        let had_callbacks = !std::mem::take(&mut *self.refreshed.lock().await).is_empty();
        let mut unseen = Fingerprints::default();
        let mut add = |old: ContactRecord| {
            let row = (self.row_hash(&old), old.added_at);
            unseen.0.push((self.key(&old), Some(row)));
        };
        self.store.read(None, &mut add).await?;
        unseen.0.sort_unstable();
        unseen.0.dedup_by_key(|one| one.0);
        let stored = unseen.0.len() as u64;
        let listed = self.write_listed(&mut unseen, &tags, since).await?;
        let had_callbacks = had_callbacks || !self.refreshed.lock().await.is_empty();
        let mut run = ContactRun {
            warnings: self.warnings(&listed, &tags, had_callbacks),
            ..ContactRun::default()
        };
        let unlicensed = listed.listing.unlicensed;
        self.unlicensed.lock().await.clone_from(&unlicensed);
        let mut missing = Vec::new();
        // The hashed IDs of the people who have a row that stays, although it is not listed.
        let mut kept = HashSet::new();
        if unseen.0.iter().any(|one| one.1.is_some()) {
            let unassigned = loop {
                let result = self.read_unassigned().await;
                if let Some(list) = self.or_pause(result, &mut failures).await? {
                    break list;
                }
            };
            run.warnings.extend(unassigned.problem.clone());
            let mut add = |old: ContactRecord| {
                let key = self.key(&old);
                if unseen.remove(key).is_none() {
                    return;
                }
                if unlicensed.contains(&old.staff) || unassigned.keys.contains(&key) {
                    kept.insert(self.hasher.hash_one(&old.id));
                } else {
                    missing.push(old);
                }
            };
            self.store.read(None, &mut add).await?;
        }
        if allows_deletions || !is_unusual_deletion(missing.len() as u64, stored) {
            self.delete_missing(missing, &kept, &tags, since).await?;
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

    /// What the set-up in the service or the table lacks.
    fn warnings(&self, listed: &Listed, tags: &TagNames, had_callbacks: bool) -> Vec<Message> {
        let mut warnings = Vec::new();
        let listing = &listed.listing;
        if !listing.unlicensed.is_empty() {
            warnings.push(message!(
                "contacts_unlicensed",
                "the customers of {count} staff members are not updated, because they have no \
                 WeCom licence",
                count = listing.unlicensed.len()
            ));
        }
        if let Some(example) = listing.unknown_tags.first() {
            warnings.push(message!(
                "contact_tags_unknown",
                "{count} tags, such as `{example}`, are not imported, because WeCom does not name \
                 them to this app: replace the tags of rule groups with the corporation's tags",
                count = listing.unknown_tags.len(),
                example
            ));
        }
        if tags.has_equal_names() && !self.store.has_column(GROUPED_TAGS.0[0]) {
            warnings.push(message!(
                "contact_tags_ambiguous",
                "tags of different groups have the same name in `tags`: add the text column \
                 `grouped_tags` to the table, and the next run fills it"
            ));
        }
        if listed.has_contacts && !listed.has_unionid {
            warnings.push(message!(
                "contacts_without_unionid",
                "no contact has a unionid, so none is joined with a member: bind the account to \
                 your company's WeChat Open Platform account (in WeCom: 微信开发者ID)"
            ));
        }
        if self.source.has_callbacks() && !had_callbacks && !listed.arrivals.is_empty() {
            warnings.push(message!(
                "contact_callbacks_missing",
                "no callback has reported the {count} new contacts: check the callback URL, and \
                 in WeCom select the event 外部联系人变更回调",
                count = listed.arrivals.len()
            ));
        }
        warnings
    }

    /// Empties the fields that the table has no column for, so that equal rows compare as equal.
    fn fit_to_table(&self, contacts: &mut [ContactRecord]) {
        for ([name, ..], field) in OPTIONAL_COLUMNS {
            if !self.store.has_column(name) {
                contacts.iter_mut().for_each(|one| field(one).clear());
            }
        }
    }

    /// The list for a callback whose person has lost the pairs with these hashed keys. An earlier
    /// list can confirm a resignation, but cannot rule one out.
    async fn unassigned_among(&self, keys: &[u64]) -> Result<Arc<Unassigned>, ChannelError> {
        let earlier_reads = self.unassigned_reads.load(Ordering::SeqCst);
        let mut cached = self.unassigned.lock().await;
        let has_all = keys.iter().all(|key| cached.keys.contains(key));
        let confirms = has_all && self.store.now() < cached.expires_at;
        // Callbacks that wait together share one read.
        if !confirms && cached.read <= earlier_reads {
            *cached = self.read_unassigned().await?;
        }
        Ok(Arc::clone(&cached))
    }

    /// An app that may not read the list gets an empty one.
    async fn read_unassigned(&self) -> Result<Arc<Unassigned>, ChannelError> {
        let mut list = Unassigned {
            read: self.unassigned_reads.fetch_add(1, Ordering::SeqCst) + 1,
            expires_at: self.store.now() + UNASSIGNED_CACHE,
            ..Unassigned::default()
        };
        match self.source.unassigned().await {
            Ok(pairs) => list.keys.extend(pairs.iter().map(|one| self.key(one))),
            Err(ChannelError::Fatal(error)) => {
                list.problem = Some(message!(
                    "contacts_unassigned_unknown",
                    "the customers of resigned staff count as removed, because WeCom does not \
                     list them: {error}",
                    error
                ));
            }
            Err(error) => return Err(error),
        }
        Ok(Arc::new(list))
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

    /// Writes the listed contacts that have changed, and removes all listed ones from `unseen`.
    async fn write_listed(
        &self,
        unseen: &mut Fingerprints,
        tags: &TagNames,
        since: i64,
    ) -> Result<Listed, Failure> {
        let mut listed = Listed::default();
        let mut changes = Changes::default();
        let mut failures = 0;
        while !listed.listing.is_complete {
            let page = self.source.page(&mut listed.listing, tags).await;
            let mut page = self
                .or_pause(page, &mut failures)
                .await?
                .unwrap_or_default();
            self.fit_to_table(&mut page);
            for contact in page {
                listed.has_contacts = true;
                listed.has_unionid |= !contact.unionid.is_empty();
                let (hash, added_at) = unseen.remove(self.key(&contact)).unzip();
                if is_arrival(&contact, added_at, since) {
                    let pairs = listed.arrivals.entry(contact.id.clone()).or_default();
                    pairs.push(contact);
                } else if hash != Some(self.row_hash(&contact)) {
                    changes.written.push(contact);
                }
            }
            if listed.listing.is_complete || changes.written.len() >= ROWS_PER_WRITE {
                self.write_unrefreshed(std::mem::take(&mut changes)).await?;
            }
        }
        if !listed.arrivals.is_empty() {
            self.write_arrivals(&listed.arrivals, since).await?;
        }
        Ok(listed)
    }

    async fn write_arrivals(&self, arrivals: &People, since: i64) -> Result<(), Failure> {
        let mut stored = People::new();
        let mut add = |old: ContactRecord| {
            if arrivals.contains_key(&old.id) {
                stored.entry(old.id.clone()).or_default().push(old);
            }
        };
        self.store.read(None, &mut add).await?;
        let mut changes = Changes::default();
        for (id, pairs) in arrivals {
            changes.put(pairs, &stored.remove(id).unwrap_or_default(), since);
            if changes.written.len() >= ROWS_PER_WRITE {
                self.write_unrefreshed(std::mem::take(&mut changes)).await?;
            }
        }
        self.write_unrefreshed(changes).await
    }

    /// Pages can shift during a listing, so the service confirms each deletion.
    async fn delete_missing(
        &self,
        missing: Vec<ContactRecord>,
        kept: &HashSet<u64>,
        tags: &TagNames,
        since: i64,
    ) -> Result<(), Failure> {
        let mut people = People::new();
        for old in missing {
            people.entry(old.id.clone()).or_default().push(old);
        }
        let mut changes = Changes::default();
        let mut failures = 0;
        while let Some((id, stored)) = people.pop_first() {
            let current = self.source.records(&id, tags).await;
            let Some(current) = self.or_pause(current, &mut failures).await? else {
                people.insert(id, stored);
                continue;
            };
            let keeps_others = kept.contains(&self.hasher.hash_one(&id));
            changes.remove(stored, &current, keeps_others, since, self.store.now());
            if people.is_empty() || changes.deleted.len() >= ROWS_PER_WRITE {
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
        let mut current = self.source.records(id, &tags).await.map_err(failure)?;
        self.fit_to_table(&mut current);
        self.refreshed.lock().await.insert(hash);
        let mut stored: Vec<ContactRecord> = Vec::new();
        self.store
            .read(Some(id), &mut |old| stored.push(old))
            .await?;
        let mut changes = Changes::default();
        changes.put(&current, &stored, since);
        let rows = stored.len();
        let unlicensed = self.unlicensed.lock().await.clone();
        stored.retain(|old| !unlicensed.contains(&old.staff));
        let is_missing = |old: &&ContactRecord| current.iter().all(|one| one.staff != old.staff);
        let missing = Vec::from_iter(stored.iter().filter(is_missing).map(|old| self.key(old)));
        if !missing.is_empty() {
            let unassigned = self.unassigned_among(&missing).await.map_err(failure)?;
            stored.retain(|old| !unassigned.keys.contains(&self.key(old)));
        }
        let keeps_others = stored.len() < rows;
        changes.remove(stored, &current, keeps_others, since, self.store.now());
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
