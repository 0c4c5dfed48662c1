//! The record of consent: the histories of all accounts and addresses.
//!
//! An account's key is the hash of its identifier, and an address's key is its hash on the channel
//! where the statement was made. No merge, undo or restore changes either.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;
use tagma_core::{
    OneId,
    catalog::{Catalog, Expected, RecordChange, SAFE_DEFAULTS_LEVEL},
    time::MICROS_PER_SECOND,
};

use super::{
    Choice, ConsentColumn, History, Medium, Source, Statement, migration, packed::PackedHistories,
    previous_release::Mirror, sweep::SweepState, unbound_columns,
};
use crate::{
    Engine, ErasedPeople, Host, Result,
    channel::{hash_key, placeholder},
    storage::{AddressHash, KeyMap, MapLog},
};

/// Any other record with this prefix is another cluster's, and is merged into [`RECORD_KEY`].
const PREFIX: &str = "consent-statements/";
pub(crate) const RECORD_KEY: &str = "consent-statements/all";

pub(crate) struct Record {
    pub(super) host: Arc<dyn Host>,
    pub(super) log: MapLog<PackedHistories>,
    /// Held during every change of `log`.
    pub(super) changes: Mutex<Changes>,
    channels: Mutex<Arc<Vec<KnownChannel>>>,
    /// For each column.
    pub(super) sweeps: Mutex<BTreeMap<String, SweepState>>,
    /// Held during a sweep of the bound columns.
    pub(super) sweeping: tokio::sync::Mutex<()>,
    /// The stored records whose statements `log` has. Its next save deletes them.
    merged: tokio::sync::Mutex<BTreeSet<String>>,
    pub(super) mirror: Mirror,
}

#[derive(Default)]
pub(super) struct Changes {
    pub(super) count: u64,
    /// How many of them added a statement that needs a person, and has none.
    pub(super) unowned: u64,
    /// The keys whose rows in the table of consent are outdated.
    pub(super) unpublished: BTreeSet<AddressHash>,
    /// The keys that may have an agreement whose order is unknown.
    pub(super) unordered: BTreeSet<AddressHash>,
    /// Hashes of the merged people whose rows have all been recorded since their last merge.
    pub(super) completed: BTreeSet<u64>,
    /// For each column, the OneIDs that are known never to have agreed in it.
    pub(super) silent: BTreeMap<String, BTreeSet<OneId>>,
}

/// A channel on which statements were made. It may have been deleted since.
#[derive(Clone)]
pub(super) struct KnownChannel {
    pub(super) name: Arc<str>,
    pub(super) medium: Option<Medium>,
    pub(super) hash_key: [u8; 32],
}

fn is_agreeing_row(statement: &Statement) -> bool {
    statement.is_row() && statement.choice == Choice::Agreed
}

/// Whether any person can refuse marketing, in a column or on a channel.
pub fn may_have_refusals(catalog: &Catalog) -> bool {
    let mut prefixes = migration::PREFIXES.into_iter().chain([PREFIX]);
    prefixes.any(|prefix| catalog.records_under(prefix).next().is_some())
        || !ConsentColumn::enforced(catalog).is_ok_and(|columns| columns.is_empty())
        || !unbound_columns(catalog).is_ok_and(|columns| columns.is_empty())
}

impl Record {
    async fn load(engine: &Engine) -> Result<Arc<Self>> {
        let host = &*engine.host;
        let mut record = Self {
            host: engine.host.clone(),
            log: MapLog::load(host, RECORD_KEY.to_owned()).await?,
            changes: Mutex::default(),
            channels: Mutex::default(),
            sweeps: Mutex::default(),
            sweeping: tokio::sync::Mutex::default(),
            merged: tokio::sync::Mutex::default(),
            mirror: Mirror::default(),
        };
        for kind in record.log.values().kinds() {
            record.note_channel(kind);
        }
        let unordered = record.keys(is_agreeing_row);
        record.changes.lock().unordered.extend(unordered);
        *record.merged.get_mut() = migration::import(engine, &record).await?;
        record.mirror.changed.lock().clear();
        Ok(Arc::new(record))
    }

    /// Adds the statements of other clusters' records. Their OneIDs can be other people's here, so
    /// the people are found again by their accounts and addresses, if they had any.
    async fn merge_copies(&self) -> Result<()> {
        let host = &*self.host;
        for (name, _) in host.records(PREFIX) {
            if name == RECORD_KEY {
                continue;
            }
            let mut merged = self.merged.lock().await;
            if merged.contains(&name) {
                continue;
            }
            let copy: MapLog<PackedHistories> = MapLog::load(host, name.clone()).await?;
            let copy = copy.values();
            for key in copy.all_keys() {
                for mut one in copy.get(key).unwrap_or_default().statements {
                    let hash_key = hash_key(host, &one.place);
                    one.person = one.person.filter(|it| placeholder(&hash_key, *it) == key);
                    self.change(key, |history| history.merge(&one));
                }
            }
            merged.insert(name);
        }
        Ok(())
    }

    fn note_channel(&self, statement: &Statement) {
        let mut channels = self.channels.lock();
        let is_known =
            |one: &KnownChannel| one.name == statement.place && one.medium == statement.medium;
        if !statement.is_in_column() && !channels.iter().any(is_known) {
            Arc::make_mut(&mut channels).push(KnownChannel {
                name: statement.place.clone(),
                medium: statement.medium,
                hash_key: hash_key(&*self.host, &statement.place),
            });
        }
    }

    pub(super) fn channels(&self) -> Arc<Vec<KnownChannel>> {
        self.channels.lock().clone()
    }

    pub(super) fn get(&self, key: AddressHash) -> Vec<Statement> {
        self.log.values().get(key).unwrap_or_default().statements
    }

    /// The keys that have a statement of a wanted kind, as [`PackedHistories::kinds`] has them.
    pub(super) fn keys(&self, is_kind: impl Fn(&Statement) -> bool) -> Vec<AddressHash> {
        Vec::from_iter(self.log.values().keys_with(is_kind, |_| true))
    }

    /// The time of a new statement. It follows all others, and every stored row, even if this
    /// node's clock is behind.
    pub(super) fn next_time(&self) -> i64 {
        let now = self.host.now().max(self.host.node().catalog().stamp);
        now.max(self.log.values().latest + 1)
    }

    /// Edits a history, which starts empty. Takes effect at once, and is durable after
    /// [`Self::save`]. Returns whether anything changed.
    pub(super) fn change(&self, key: AddressHash, edit: impl FnOnce(&mut History)) -> bool {
        let mut changes = self.changes.lock();
        let old = self.log.values().get(key).unwrap_or_default();
        let mut new = old.clone();
        edit(&mut new);
        if new == old {
            return false;
        }
        changes.count += 1;
        let is_unowned = |one: &&Statement| one.needs_person() && one.person.is_none();
        let unowned = |history: &History| history.statements.iter().filter(is_unowned).count();
        changes.unowned += u64::from(unowned(&new) > unowned(&old));
        if new.statements.iter().any(|one| one.person.is_some()) {
            changes.unpublished.insert(key);
        }
        if new.statements.iter().any(is_agreeing_row) {
            changes.unordered.insert(key);
        }
        new.statements.iter().for_each(|one| self.note_channel(one));
        new.changed_s = self.host.now() / MICROS_PER_SECOND;
        self.log
            .set(key, Some(new).filter(|new| !new.statements.is_empty()));
        self.mirror.note(&*self.host, key);
        true
    }

    /// Edits each statement of a history.
    pub(super) fn change_each(&self, key: AddressHash, edit: impl FnMut(&mut Statement)) -> bool {
        self.change(key, |history| history.statements.iter_mut().for_each(edit))
    }

    pub(super) async fn save(&self) -> Result<()> {
        self.write(false).await.map(drop)
    }

    /// As [`Self::save`], and the statements also survive a restore.
    pub(super) async fn archive(&self) -> Result<()> {
        self.save().await?;
        self.host.archive_consent().await
    }

    /// `compacts`: whether no replaced statement may stay stored. Returns whether it rewrote any.
    async fn write(&self, compacts: bool) -> Result<bool> {
        let host = &*self.host;
        if host.feature_level() < SAFE_DEFAULTS_LEVEL {
            return self.mirror.write(self, compacts).await;
        }
        let merged = {
            let mut merged = self.merged.lock().await;
            merged.extend(self.mirror.stop().await);
            merged.clone()
        };
        self.log.save(host).await?;
        if !merged.is_empty() {
            let deletions = merged.iter();
            let deletions = deletions.map(|key| RecordChange::delete(key, Expected::Any));
            host.commit(deletions.collect()).await?;
            self.merged.lock().await.retain(|key| !merged.contains(key));
        }
        Ok(compacts && self.log.compact(host).await?)
    }

    /// Removes the statements of erased people. What their addresses have refused or agreed to
    /// stays, without its person and source. The free text of statements without a person is
    /// removed too, because it can be theirs. Returns whether it wrote.
    pub(crate) async fn remove_erased(&self, erased: &dyn ErasedPeople) -> Result<bool> {
        let is_erased = |person: Option<OneId>| person.is_some_and(|one| erased.contains(one));
        let has_reason = |one: &Statement| !one.reason.is_empty();
        let mut keys = Vec::from_iter(self.log.values().keys_with(|_| true, is_erased));
        keys.extend(self.log.values().keys_with(has_reason, |one| one.is_none()));
        let anonymize = |one: &mut Statement| {
            let was_erased = is_erased(one.person);
            if was_erased {
                one.person = None;
                one.source = Source::Unknown;
                one.author = Arc::default();
            }
            if one.person.is_none() {
                one.reason = Arc::default();
            }
            !was_erased || !(one.is_in_column() || one.is_lifted || one.choice == Choice::Lifted)
        };
        for key in keys {
            self.change(key, |history| history.statements.retain_mut(anonymize));
        }
        self.write(true).await
    }
}

impl Engine {
    pub(crate) async fn consent_record(&self) -> Result<Arc<Record>> {
        let record = self.consent_record.get_or_try_init(|| Record::load(self));
        let record = record.await?;
        record.merge_copies().await?;
        Ok(record.clone())
    }

    /// Loads the record and the suppressions, so that an opt-out applies while the store is down,
    /// and saves what a failed request has left in memory.
    #[tagma_macros::boxed]
    pub async fn maintain_consent(&self) -> Result<()> {
        let mut saved = self.save_consent().await;
        for channel in self.list_channels()? {
            let name = channel.document.name.as_str();
            saved = saved.and(self.suppressions(name).await.map(drop));
        }
        match saved {
            // Suppressions are saved once an upgrade has finished.
            Err(error) if error.kind() == tagma_core::ErrorKind::Incompatible => Ok(()),
            result => result,
        }
    }

    /// Saves the statements and the suppressions that are in memory.
    pub(crate) async fn save_consent(&self) -> Result<()> {
        self.consent_record().await?.save().await?;
        self.save_suppressions().await
    }
}
