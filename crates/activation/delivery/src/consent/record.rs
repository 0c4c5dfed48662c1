//! The histories of one scope, stored under `consent-record/SCOPE`.
//!
//! A scope is a channel's name or `TABLE.COLUMN`. Its keys are hashes of addresses or identifiers,
//! which no merge, undo or restore changes. Below [`CONSENT_LEVEL`] it is kept only in memory.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;
use tagma_core::{LogIndex, OneId, catalog::CONSENT_LEVEL};
use tokio::sync::OnceCell;

use super::{History, Source, Statement, sweep::Progress};
use crate::{
    Engine, ErasedPeople, Host, Result,
    storage::{AddressHash, KeyLog},
};

pub(crate) const RECORD_PREFIX: &str = "consent-record/";

/// The records that this term has loaded.
#[derive(Default)]
pub(crate) struct Records {
    by_scope: Mutex<BTreeMap<String, Arc<OnceCell<Arc<Record>>>>>,
    /// Held during a sweep of the bound columns.
    pub(super) sweeping: tokio::sync::Mutex<()>,
}

pub(crate) struct Record {
    pub(super) log: KeyLog<History>,
    /// Held during every change of `log`.
    index: Mutex<Index>,
    /// For a column: up to where its rows are recorded, and its undone loads are marked.
    pub(super) progress: Mutex<Option<Progress>>,
    pub(super) marked_undos: Mutex<Option<LogIndex>>,
}

#[derive(Default)]
struct Index {
    by_person: BTreeSet<(OneId, AddressHash)>,
    /// The keys whose rows in the table of consent are outdated.
    unpublished: BTreeSet<AddressHash>,
}

impl Record {
    async fn load(host: &dyn Host, scope: &str) -> Result<Arc<Self>> {
        let log: KeyLog<History> = KeyLog::load(host, format!("{RECORD_PREFIX}{scope}")).await?;
        let mut index = Index::default();
        for (key, history) in log.values().iter() {
            index
                .by_person
                .extend(history.person.map(|one| (one, *key)));
        }
        let record = Self {
            log,
            index: Mutex::new(index),
            progress: Mutex::new(Progress::stored(host, scope)),
            marked_undos: Mutex::default(),
        };
        record.mark_rolled_back(host.now());
        Ok(Arc::new(record))
    }

    /// A restore rolls back the sweep's progress with the rows, but keeps the statements. Those
    /// beyond the progress must be marked before the next sweep passes their arrival numbers.
    fn mark_rolled_back(&self, now: i64) {
        let progress = *self.progress.lock();
        let is_due = |one: &Statement| {
            one.source == Source::Column && progress.is_none_or(|swept| !swept.covers(one))
        };
        for key in self.keys(|one| one.statements.iter().any(is_due)) {
            self.change(key, None, now, |history| {
                for statement in &mut history.statements {
                    statement.is_rolled_back |= is_due(statement);
                }
            });
        }
    }

    /// Assigns a key's history to a person, if it has one that belongs to no person.
    pub(crate) fn assign_if_unowned(&self, key: AddressHash, person: OneId, now: i64) {
        if self.read(key, |one| one.person.is_none()) == Some(true) {
            self.change(key, Some(person), now, |_| ());
        }
    }

    /// A function of a key's history, if it has one.
    pub(crate) fn read<T>(&self, key: AddressHash, read: impl FnOnce(&History) -> T) -> Option<T> {
        self.log.values().get(&key).map(read)
    }

    /// The keys whose history satisfies a condition.
    pub(super) fn keys(&self, is_wanted: impl Fn(&History) -> bool) -> Vec<AddressHash> {
        let values = self.log.values();
        Vec::from_iter(
            values
                .iter()
                .filter(|one| is_wanted(one.1))
                .map(|one| *one.0),
        )
    }

    /// The keys that last belonged to a OneID.
    pub(crate) fn keys_of(&self, person: OneId) -> Vec<AddressHash> {
        let range = (person, AddressHash::from(0))..=(person, AddressHash::from(u64::MAX));
        Vec::from_iter(self.index.lock().by_person.range(range).map(|one| one.1))
    }

    /// Edits a history, which starts empty, and assigns it to `person` if that is known. Takes
    /// effect at once, and is durable after [`Self::save`]. Returns whether anything changed.
    pub(crate) fn change(
        &self,
        key: AddressHash,
        person: Option<OneId>,
        now: i64,
        edit: impl FnOnce(&mut History),
    ) -> bool {
        let mut index = self.index.lock();
        let old = self.read(key, History::clone).unwrap_or_default();
        let mut new = old.clone();
        edit(&mut new);
        new.person = person.or(old.person);
        if new == old || new.statements.is_empty() {
            return false;
        }
        if let Some(former) = old.person {
            index.by_person.remove(&(former, key));
        }
        index.by_person.extend(new.person.map(|one| (one, key)));
        index.unpublished.insert(key);
        new.changed = now;
        new.statements.shrink_to_fit();
        self.log.update(key, |_| Some(new));
        true
    }

    pub(super) fn unpublished_count(&self) -> usize {
        self.index.lock().unpublished.len()
    }

    pub(super) fn take_unpublished(&self) -> BTreeSet<AddressHash> {
        std::mem::take(&mut self.index.lock().unpublished)
    }

    pub(super) fn add_unpublished(&self, keys: impl IntoIterator<Item = AddressHash>) {
        self.index.lock().unpublished.extend(keys);
    }

    pub(crate) async fn save(&self, host: &dyn Host) -> Result<()> {
        if host.feature_level() < CONSENT_LEVEL {
            return Ok(());
        }
        self.log.save(host).await
    }

    /// Removes the histories of erased people, and the free text of the histories without a person,
    /// which can be theirs too. Returns whether it wrote.
    pub(crate) async fn remove_erased(
        &self,
        host: &dyn Host,
        erased: &dyn ErasedPeople,
    ) -> Result<bool> {
        self.index.lock().by_person.retain(|(person, key)| {
            let is_erased = erased.contains(*person);
            if is_erased {
                self.log.update(*key, |_| None);
            }
            !is_erased
        });
        let has_reason = |one: &Statement| !one.reason.is_empty();
        for key in self.keys(|one| one.person.is_none() && one.statements.iter().any(has_reason)) {
            self.change(key, None, host.now(), |history| {
                for statement in &mut history.statements {
                    statement.reason = Box::default();
                }
            });
        }
        if host.feature_level() < CONSENT_LEVEL {
            return Ok(false);
        }
        self.log.compact(host).await
    }
}

impl Engine {
    pub(crate) async fn consent_record(&self, scope: &str) -> Result<Arc<Record>> {
        let cell = {
            let mut cells = self.consent_records.by_scope.lock();
            cells.entry(scope.to_owned()).or_default().clone()
        };
        let record = cell.get_or_try_init(|| Record::load(&*self.host, scope));
        record.await.cloned()
    }

    /// The scopes that have a record, stored or in memory.
    pub(crate) fn consent_scopes(&self) -> BTreeSet<String> {
        let stored = self.host.records(RECORD_PREFIX).into_iter();
        let mut scopes =
            BTreeSet::from_iter(stored.map(|one| one.0[RECORD_PREFIX.len()..].to_owned()));
        scopes.extend(self.consent_records.by_scope.lock().keys().cloned());
        scopes
    }
}
