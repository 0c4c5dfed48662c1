//! `EntryIndex`: who entered a campaign when and in which group, and whose addresses those are.
//!
//! The campaign's runner and the senders of its steps share one index. It is derived from the
//! stored members and the current addresses, and is never stored itself.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use tagma_core::{OneId, time::MICROS_PER_SECOND};
use tokio::sync::Mutex;

use super::{
    addresses::AddressReader,
    items::Items,
    journal::Journal,
    pass_time::PassTime,
    person_index::PersonIndex,
    roster::Roster,
    state::{Member, Run},
};
use crate::{Engine, Error, Field, Host, READ_PEOPLE_MAX, Result, storage::AddressHash};

/// The addresses of the hold-out group are read again after this time, or after `REFRESH_FACTOR`
/// times as long as reading them took if that is longer.
const REFRESH_MIN: i64 = 5 * MICROS_PER_SECOND;
const REFRESH_FACTOR: i64 = 20;

#[derive(Debug, Default)]
pub(super) struct EntryIndex {
    /// These two share their memory with the roster.
    journal: Journal<Member>,
    by_oneid: PersonIndex,
    /// What the addresses below were read from.
    fields: Vec<Field>,
    /// The addresses of treated people, each with one of their entries. Only new entries need it.
    treated: HashMap<AddressHash, u32>,
    /// (address, entry) for all held-out entries.
    held_out: BTreeSet<(AddressHash, usize)>,
    /// How many entries have been read for `treated`, and for `held_out`.
    treated_read: usize,
    held_out_read: usize,
    held_out_stale_at: i64,
    held_out_time: PassTime<i64>,
}

impl Engine {
    /// The index of a campaign, which lives for as long as a task refers to it.
    pub(super) fn entry_index(&self, run: &Run) -> Arc<Mutex<EntryIndex>> {
        let mut indexes = self.campaigns.entry_indexes.lock();
        indexes.retain(|_, index| index.strong_count() > 0);
        let slot = indexes.entry(run.id.clone()).or_default();
        slot.upgrade().unwrap_or_else(|| {
            let index = Arc::default();
            *slot = Arc::downgrade(&index);
            index
        })
    }

    /// Shares the members that a campaign's tasks have in memory, if any. Only a record that is
    /// read afterwards may be loaded into them, because a journal cannot return to an older one.
    pub(crate) async fn members_in_memory(&self, run: &Run) -> Journal<Member> {
        self.entry_index(run).lock().await.journal.clone()
    }
}

impl EntryIndex {
    pub(super) fn entries(&self) -> &Items<Member> {
        self.journal.items()
    }

    /// The entries of one person, oldest first.
    pub(super) fn entries_of(&self, oneid: OneId, aliases: &[OneId]) -> Vec<usize> {
        let oneid_at = |entry: usize| self.entries()[entry].oneid;
        self.by_oneid.positions(oneid, aliases, oneid_at)
    }

    /// The last entry under each OneID of a person. It has inherited the draws of the earlier ones.
    pub(super) fn last_entries_of(&self, oneid: OneId, aliases: &[OneId]) -> Vec<usize> {
        let last = |&oneid: &OneId| self.entries_of(oneid, &[]).pop();
        aliases.iter().chain([&oneid]).filter_map(last).collect()
    }

    /// Replaces the members with those of `roster`. [`Self::load`] continues from there.
    pub(super) fn share(&mut self, roster: &Roster) {
        (self.journal, self.by_oneid) = (roster.journal.clone(), roster.by_oneid.clone());
    }

    /// Catches up with the stored members.
    pub(super) async fn load(&mut self, host: &dyn Host, run: &Run) -> Result<()> {
        let current = Run::read(host, &run.spec.name)?.filter(|(now, _)| now.id == run.id);
        let (_, record) =
            current.ok_or_else(|| Error::conflict("the campaign has been deleted"))?;
        self.journal.load(host, Some(&record)).await?;
        let entries = self.journal.items();
        self.by_oneid
            .catch_up(entries.len(), |entry| entries[entry].oneid);
        Ok(())
    }

    /// Brings the addresses of the hold-out group up to date.
    pub(super) async fn read_held_out(
        &mut self,
        host: &dyn Host,
        reader: &AddressReader,
    ) -> Result<()> {
        if self.fields != reader.fields {
            self.fields.clone_from(&reader.fields);
            self.treated.clear();
            (self.treated_read, self.held_out_stale_at) = (0, i64::MIN);
        }
        let started = host.now();
        let is_stale = started >= self.held_out_stale_at;
        if is_stale {
            self.held_out.clear();
            self.held_out_read = 0;
        }
        for chunk in self.group(self.held_out_read, true).chunks(READ_PEOPLE_MAX) {
            let oneids = Vec::from_iter(chunk.iter().map(|&entry| self.entries()[entry].oneid));
            for (&entry, addresses) in chunk.iter().zip(reader.read(host, &oneids).await?) {
                let pairs = addresses.into_iter().map(|address| (address, entry));
                self.held_out.extend(pairs);
            }
        }
        self.held_out_read = self.entries().len();
        if is_stale {
            let now = host.now();
            let usual = self.held_out_time.record(now - started);
            self.held_out_stale_at = now + REFRESH_MIN.max(REFRESH_FACTOR * usual);
        }
        Ok(())
    }

    /// Reads the addresses of new treated entries. Call [`Self::read_held_out`] first.
    pub(super) async fn read_treated(
        &mut self,
        host: &dyn Host,
        reader: &AddressReader,
    ) -> Result<()> {
        for chunk in self.group(self.treated_read, false).chunks(READ_PEOPLE_MAX) {
            let oneids = Vec::from_iter(chunk.iter().map(|&entry| self.entries()[entry].oneid));
            for (&entry, addresses) in chunk.iter().zip(reader.read(host, &oneids).await?) {
                for address in addresses {
                    self.treated.entry(address).or_insert(entry as u32);
                }
            }
        }
        self.treated_read = self.entries().len();
        Ok(())
    }

    /// The entries of one group, from position `from`.
    fn group(&self, from: usize, held_out: bool) -> Vec<usize> {
        let entries = self.entries();
        (from..entries.len())
            .filter(|&entry| entries[entry].held_out == held_out)
            .collect()
    }

    fn held_out_at(&self, address: AddressHash) -> impl Iterator<Item = usize> {
        let pairs = self.held_out.range((address, 0)..=(address, usize::MAX));
        pairs.map(|pair| pair.1)
    }

    /// A treated and a held-out entry whose person has `address`, where there is one.
    pub(super) fn entries_at(&self, address: AddressHash) -> impl Iterator<Item = usize> {
        let treated = self.treated.get(&address).map(|&entry| entry as usize);
        treated.into_iter().chain(self.held_out_at(address).next())
    }

    /// Those of `addresses` that a held-out person has. A person who has been merged with a treated
    /// one is not held out any more.
    pub(super) async fn protected(
        &self,
        host: &dyn Host,
        addresses: &HashSet<AddressHash>,
    ) -> Result<HashSet<AddressHash>> {
        let mut owners = Vec::new();
        for &address in addresses {
            let entries = self.held_out_at(address);
            owners.extend(entries.map(|entry| (address, self.entries()[entry].oneid)));
        }
        let mut protected = HashSet::new();
        for chunk in owners.chunks(READ_PEOPLE_MAX) {
            let oneids = Vec::from_iter(chunk.iter().map(|owner| owner.1));
            for (&(address, oneid), aliases) in chunk.iter().zip(host.aliases(&oneids).await?) {
                let mut own = self.entries_of(oneid, &aliases).into_iter();
                if own.all(|entry| self.entries()[entry].held_out) {
                    protected.insert(address);
                }
            }
        }
        Ok(protected)
    }

    /// Records that the person with the entries `own` is contacted at `address`, so that people who
    /// enter later with that address are treated too.
    pub(super) fn record_contact(&mut self, address: AddressHash, own: &[usize]) {
        let entry = own.iter().find(|&&entry| !self.entries()[entry].held_out);
        if let Some(&entry) = entry.filter(|&&entry| entry < self.treated_read) {
            self.treated.entry(address).or_insert(entry as u32);
        }
    }
}
