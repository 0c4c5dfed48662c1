//! `Lists`: a cache of the entries and the resolved people of recently queried static lists.
//!
//! The first query of a list resolves every entry. Later queries only apply the identity changes
//! since then, in time proportional to the number of changes.

use std::sync::Arc;

use tagma_cache::WeightedCache;
use tagma_core::{
    ErrorKind, LogIndex, Term,
    catalog::{KeptList, ObjectRef},
    id::PeopleList,
};
use tagma_identity::{Entries, Meant};
use tagma_store::{Nonce, ObjectKind, Store, decode_single, encode_single};
use tokio::sync::{Mutex as AsyncMutex, OnceCell};

use super::ListPeople;
use crate::{
    error::{Error, Result},
    identity::Directory,
};

/// Approximate memory of one cached list entry.
const ENTRY_BYTES: usize = 25;

/// The maximum number of ranges of log indexes ([`Stretch`]) that are cached for one list. There
/// are several, so that queries at older indexes do not evict the newest range.
const STRETCHES_MAX: usize = 3;

/// Once more people than this have joined a list since its cached range of log indexes began, a new
/// range begins, because each query sends these people to the workers.
const LATER_MAX: usize = 10_000;

/// This node's cache of static lists.
pub(crate) struct Lists {
    store: Store,
    directory: Arc<Directory>,
    /// The cached lists, by the key of their object. The weight of a list is its number of entries.
    known: WeightedCache<String, Arc<Known>>,
}

/// One cached version of a list.
struct Known {
    object: ObjectRef,
    entries: OnceCell<Arc<Entries>>,
    /// The people that the list resolves to in each cached range of log indexes, newest last.
    stretches: AsyncMutex<Vec<Stretch>>,
}

/// The people that a list resolves to over a range of log indexes.
#[derive(Clone)]
struct Stretch {
    meant: Meant,
    /// The people at the first index of the range.
    first: ListPeople,
}

impl Lists {
    pub(crate) fn new(store: Store, directory: Arc<Directory>, cache_bytes: usize) -> Self {
        Self {
            store,
            directory,
            known: WeightedCache::new((cache_bytes / ENTRY_BYTES).max(1)),
        }
    }

    /// The people that a list resolves to at `index`, including any that no longer exist.
    ///
    /// # Errors
    /// Unavailable if the identity map does not reach `index` in time; those of the store; Corrupt.
    pub(crate) async fn people(&self, list: &KeptList, index: LogIndex) -> Result<ListPeople> {
        self.directory.reached_soon(index).await?;
        let known = self.remembered(list);
        let entries = known.entries(&self.store).await?;
        // Concurrent queries of the same list wait, which is faster than resolving it again.
        let mut stretches = known.stretches.lock().await;
        if let Some(people) = stretches.iter().find_map(|stretch| stretch.people(index)) {
            return Ok(people);
        }
        let newest = stretches.last().cloned();
        let (directory, object) = (Arc::clone(&self.directory), known.object.key.clone());
        let found = tokio::task::spawn_blocking(move || {
            let followed = match newest {
                Some(stretch) => stretch.go_on(&directory, (&object, &entries), index)?,
                None => None,
            };
            match followed {
                Some(stretch) => Ok(stretch),
                None => Stretch::begin(&directory, (&object, &entries), index),
            }
        });
        let found = found.await;
        let found = found.map_err(|error| Error::wrap(ErrorKind::Internal, &error))??;
        let people = found.people(index).ok_or_else(|| {
            let message = "a list was resolved at a different log index than requested";
            Error::new(ErrorKind::Internal, message)
        })?;
        remember(&mut stretches, found);
        Ok(people)
    }

    /// The entries of a static list: its identifiers and OneIDs.
    ///
    /// # Errors
    /// Those of the store, Corrupt.
    pub(crate) async fn entries(&self, list: &KeptList) -> Result<Arc<Entries>> {
        self.remembered(list).entries(&self.store).await
    }

    /// As [`Self::entries`], without evicting the lists that queries use.
    ///
    /// # Errors
    /// Those of the store, Corrupt.
    pub(crate) async fn read_uncached(&self, list: &KeptList) -> Result<Arc<Entries>> {
        read_entries(&self.store, &list.entries.key).await
    }

    /// Stores a list's entries as an object, for a log entry that will be proposed in `term`.
    ///
    /// # Errors
    /// Those of the store.
    pub(crate) async fn put(&self, entries: &Entries, term: Term) -> Result<ObjectRef> {
        let nonce = Nonce::random();
        let key = format!("list/{:016}/{nonce}", term.0);
        let object = encode_single(ObjectKind::List, nonce, &entries.encode());
        let bytes = object.len() as u64;
        self.store.create(&key, object, nonce).await?;
        Ok(ObjectRef { key, bytes })
    }

    fn remembered(&self, list: &KeptList) -> Arc<Known> {
        let size = usize::try_from(list.identifiers + list.people).unwrap_or(usize::MAX);
        // An oversized list evicts all others, so that each query need not resolve it again.
        let weight = size.clamp(1, self.known.limit());
        let key = list.entries.key.clone();
        self.known.get_or_insert_with(key, weight, || {
            Arc::new(Known {
                object: list.entries.clone(),
                entries: OnceCell::new(),
                stretches: AsyncMutex::default(),
            })
        })
    }
}

impl Known {
    async fn entries(&self, store: &Store) -> Result<Arc<Entries>> {
        let read = || read_entries(store, &self.object.key);
        self.entries.get_or_try_init(read).await.cloned()
    }
}

async fn read_entries(store: &Store, key: &str) -> Result<Arc<Entries>> {
    let object = store.read(key).await?;
    let (_, bytes) = decode_single(ObjectKind::List, object, key)?;
    let entries = Entries::decode(&bytes).map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok(Arc::new(entries))
}

impl Stretch {
    fn begin(
        directory: &Directory,
        (key, entries): (&str, &Entries),
        index: LogIndex,
    ) -> Result<Self> {
        let meant = Meant::at(&directory.snapshot(), entries, index);
        let meant = meant.map_err(|error| Error::wrap(error.kind(), &error))?;
        Ok(Self::of(key, index, meant))
    }

    fn of(key: &str, index: LogIndex, meant: Meant) -> Self {
        let people = meant.people(index).map(|(first, _)| first);
        Self {
            first: ListPeople::new(key, index, people.unwrap_or_default()),
            meant,
        }
    }

    /// Extends the range to `index`; `None` if all entries must be resolved again.
    fn go_on(
        mut self,
        directory: &Directory,
        (key, entries): (&str, &Entries),
        index: LogIndex,
    ) -> Result<Option<Self>> {
        let (_, through) = self.meant.stretch();
        if index <= through {
            return Ok(None);
        }
        let Some(changes) = directory.changes(through, index) else {
            return Ok(None);
        };
        let map = directory.snapshot();
        let followed = self.meant.follow(&map, entries, &changes, index);
        if !followed.map_err(|error| Error::wrap(error.kind(), &error))? {
            return Ok(None);
        }
        if self.meant.later() <= LATER_MAX {
            return Ok(Some(self));
        }
        Ok(Some(Self::of(key, index, self.meant.renewed())))
    }

    fn people(&self, index: LogIndex) -> Option<ListPeople> {
        let (_, later): (_, PeopleList) = self.meant.people(index)?;
        Some(self.first.and(&later))
    }
}

/// Caches a range, replacing the one that it extends.
fn remember(stretches: &mut Vec<Stretch>, found: Stretch) {
    let (from, _) = found.meant.stretch();
    stretches.retain(|one| one.meant.stretch().0 != from);
    stretches.push(found);
    // Later queries extend the last range, so it must be the newest.
    stretches.sort_by_key(|one| one.meant.stretch().1);
    if stretches.len() > STRETCHES_MAX {
        stretches.remove(0);
    }
}
