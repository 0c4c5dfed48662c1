//! The floor and pins, which decide what is readable, and the truncation of older state.

use super::super::{
    outcome::Outcome,
    state::{Catalog, Pin},
};
use crate::{error::ErrorKind, id::LogIndex, known_bug};

impl Catalog {
    pub(super) fn advance_floor(&mut self, to: LogIndex) -> Outcome {
        if to > self.applied || to < self.floor {
            let message = format!(
                "cannot move the oldest readable index from {} to {to}: it can only advance, up to \
                 the applied index",
                self.floor
            );
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        self.floor = to;
        let kept = self.oldest_kept();
        self.forget_stamps(kept);
        self.forget_lists(kept);
        self.trim_loads();
        let names: Vec<_> = self.tags.keys().cloned().collect();
        let in_use = self.versions_in_use();
        for name in names {
            let Some(tag) = self.tags.get_mut(&name) else {
                continue;
            };
            tag.forget(kept, in_use.get(&name).map_or(&[], Vec::as_slice));
            if tag.is_gone() {
                self.tags.remove(&name);
            }
        }
        let expired: Vec<u64> = self
            .pins
            .iter()
            .filter(|(_, p)| p.expires_at < self.stamp)
            .map(|(id, _)| *id)
            .collect();
        for id in expired {
            self.pins.remove(&id);
        }
        Outcome::Done
    }

    /// Drops the commit times up to the index `kept`, except the newest, which applies to `kept`.
    fn forget_stamps(&mut self, kept: LogIndex) {
        while self
            .stamps
            .keys()
            .nth(1)
            .is_some_and(|second| *second <= kept)
        {
            let oldest = self.stamps.get_min().map(|(index, stamp)| (*index, *stamp));
            if let Some((index, stamp)) = oldest {
                self.remember_hour(index, stamp);
            }
            self.stamps = self.stamps.without_min().1;
        }
    }

    pub(super) fn pin(&mut self, index: LogIndex, owner: &str, expires_at: i64) -> Outcome {
        if index < self.floor || index > self.applied {
            let message = format!(
                "index {index} is outside the readable range [{}, {}]",
                self.floor, self.applied
            );
            return Outcome::refused(ErrorKind::Expired, message);
        }
        let id = self.applied.0;
        self.pins.insert(
            id,
            Pin {
                index,
                owner: owner.to_owned(),
                expires_at,
            },
        );
        Outcome::Pinned(id)
    }

    pub(super) fn unpin(&mut self, pin: u64) -> Outcome {
        match self.pins.remove(&pin) {
            Some(_) => Outcome::Done,
            None => Outcome::refused(ErrorKind::NotFound, format!("pin {pin} does not exist")),
        }
    }

    /// Drops the journal references that no follower needs: those covered by every shard's manifest
    /// and by the identity checkpoint.
    pub(super) fn trim_journal(&mut self) {
        // The new shards will continue from the manifest that is being copied for them.
        if self.pending_shards() > 0 {
            return;
        }
        let flushed = |a: &super::super::Assignment| {
            a.manifest.as_ref().map_or(LogIndex::ZERO, |m| m.flushed)
        };
        let shards = self.shards.values().map(flushed).min().unwrap_or_default();
        let identity = self.checkpoint.as_ref().map_or(LogIndex::ZERO, |c| c.index);
        let needed_after = match known_bug("bug.trims_unread_journal") {
            true => self.applied,
            false => shards.min(identity),
        };
        self.trimmed = self.trimmed.max(needed_after);
        while self
            .journal
            .get_min()
            .is_some_and(|(index, _)| *index <= needed_after)
        {
            self.journal = self.journal.without_min().1;
        }
    }

    /// The oldest index whose rows shards must keep. The identity repair after an undo reads the
    /// load's rows at the index just before the undo.
    pub fn oldest_stored(&self) -> LogIndex {
        let undone = self.pending_undos.values();
        let before = undone.map(|at| LogIndex(at.0.saturating_sub(1)));
        before.fold(self.oldest_kept(), Ord::min)
    }

    /// The oldest index that is readable or pinned.
    pub fn oldest_kept(&self) -> LogIndex {
        if known_bug("bug.forgets_what_is_pinned") {
            return self.floor;
        }
        let pins = self.pins.values().map(|p| p.index);
        let jobs = self.jobs.values().map(|j| j.index);
        pins.chain(jobs)
            .min()
            .map_or(self.floor, |oldest| oldest.min(self.floor))
    }
}
