//! People whom a load brings back into a segment or audience after an undo. They are not newcomers.
//!
//! An undo removes the people whom only its load named, and the next load gives them new OneIDs.
//! Entries that rows start are recognized by their rows instead, in `events`.

use std::collections::{BTreeMap, HashSet};

use tagma_core::OneId;

use super::{
    entry::{Newcomer, oneids},
    events::close_messages,
    runner::{Changes, Runner},
};
use crate::{READ_PEOPLE_MAX, Result, reason};

impl Runner {
    /// Those of `people` whom the re-entry rule admits, counting their entries from before an undo
    /// removed them. An unfinished one continues under the new OneID.
    pub(super) async fn omit_restored(&mut self, people: Vec<Newcomer>) -> Result<Vec<Newcomer>> {
        if people.is_empty() || self.roster.members().is_empty() {
            return Ok(people);
        }
        let (host, now) = (self.engine.host.clone(), self.now());
        let mut omitted = HashSet::new();
        let mut unfinished = BTreeMap::new();
        for chunk in oneids(&people).chunks(READ_PEOPLE_MAX) {
            let removed = host.removed_oneids(chunk, self.run.started_at).await?;
            for (oneid, former) in removed {
                let mut entries = self.roster.members_of(oneid, &former).into_iter();
                let active = entries.find(|index| self.roster.members()[*index].is_active());
                if let Some(index) = active
                    && omitted.insert(oneid)
                {
                    unfinished.entry(index).or_insert(oneid);
                }
                let entries = self.roster.members_of(oneid, &former).into_iter();
                let entered_at = entries.map(|index| self.roster.members()[index].entered_at);
                let last = entered_at.max();
                if last.is_some_and(|time| !self.run.spec.allows_reentry(now - time)) {
                    omitted.insert(oneid);
                }
            }
        }
        self.continue_entries(unfinished).await?;
        let others = people.into_iter();
        Ok(others.filter(|one| !omitted.contains(&one.oneid)).collect())
    }

    /// Gives the entries at these indexes to new OneIDs, with their steps, waits and groups.
    async fn continue_entries(&mut self, entries: BTreeMap<usize, OneId>) -> Result<()> {
        if entries.is_empty() {
            return Ok(());
        }
        let members = self.roster.members();
        let mut changes = Changes::at(self.now());
        changes.continues_entries = true;
        for (new_index, (index, oneid)) in (members.len()..).zip(entries) {
            let mut successor = members[index].clone();
            successor.oneid = oneid;
            if successor.event.has_open_message() {
                close_messages(&mut successor.event);
            }
            changes.exit((index, members[index].clone()), reason::GONE);
            changes.enter(new_index, successor);
        }
        changes.members.sort_unstable_by_key(|member| member.0);
        self.commit(self.run.clone(), changes).await
    }

    /// Those of the arrivals in a segment after a position who were not in it before an undo.
    ///
    /// A person whom the undone load had brought in, and who did not enter then, is a newcomer: the
    /// entries of the wrong file may have been held and discarded.
    pub(super) async fn omit_former_members(
        &self,
        segment: &str,
        after: Option<&str>,
        mut people: Vec<Newcomer>,
    ) -> Result<Vec<Newcomer>> {
        let Some(after) = after else {
            return Ok(people);
        };
        let (host, run) = (&self.engine.host, &self.run);
        let mut omitted = HashSet::new();
        for chunk in oneids(&people).chunks(READ_PEOPLE_MAX) {
            let found = host.former_members(&run.author, segment, after, chunk, run.started_at);
            for former in found.await? {
                let entries = self.roster.members_of(former.oneid, &former.other_oneids);
                if !former.is_from_undone_load || !entries.is_empty() {
                    omitted.insert(former.oneid);
                }
            }
        }
        people.retain(|one| !omitted.contains(&one.oneid));
        Ok(people)
    }
}
