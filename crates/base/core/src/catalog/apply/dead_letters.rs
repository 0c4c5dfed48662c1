//! The replay and the expiry of dead letters.
//!
//! This module fences replays so that each dead letter is replayed once, and tracks their age. The
//! shards store the dead letters themselves.

use super::super::{
    arrival_times::Expired,
    outcome::Outcome,
    state::{Catalog, Producer, Recorded},
};
use crate::{error::ErrorKind, id::LogIndex};

/// The name of the producer of replayed dead letters. No stream or file can have this name.
const REPLAY: &str = "replay";

/// The minimum gap between the commit times that are kept below the floor, in microseconds.
const HOUR: i64 = 60 * 60 * 1_000_000;

/// Dead letters expire in steps of their retention period divided by this number.
const STEPS: i64 = 30;

impl Catalog {
    /// Starts a new epoch of the replay producer, so that dead letters read by an earlier replay
    /// can no longer be committed.
    pub(super) fn open_replay(&mut self) -> Outcome {
        let id = self.producer_id(REPLAY, None);
        self.next_epoch(id)
    }

    /// Fences a running replay, so that the dead letters it has read cannot be committed.
    pub(super) fn fence_replay(&mut self) {
        if let Some(id) = self.producer_names.get(REPLAY).copied() {
            self.next_epoch(id);
        }
    }

    /// Keeps the commit time of an index that falls below the floor, at most one per hour.
    pub(super) fn remember_hour(&mut self, index: LogIndex, stamp: i64) {
        let last = self.old_stamps.get_max().map(|(_, last)| *last);
        if last.is_none_or(|last| stamp >= last.saturating_add(HOUR)) {
            self.old_stamps.insert(index, stamp);
        }
    }

    /// Expires the range that the entry specifies, so that coordinators of all versions agree.
    /// Entries of early versions have no range, so it is computed from `kept_us`.
    pub(super) fn expire_letters(
        &mut self,
        index: LogIndex,
        kept_us: i64,
        decided: Option<Expired>,
    ) -> Outcome {
        if decided.is_some_and(|expired| expired.through >= index) {
            let message = "cannot expire dead letters at or beyond the current log index";
            return Outcome::refused(ErrorKind::Invalid, message);
        }
        let expired = decided.or_else(|| self.due_letters(kept_us, self.stamp));
        let Some(expired) = expired.filter(|expired| self.expires_more(expired)) else {
            return Outcome::Done;
        };
        self.expired_letters.insert(index, expired);
        // Of the expired ranges recorded up to the oldest readable index, only the newest is
        // needed.
        let kept = self.oldest_kept();
        let second = |all: &imbl::OrdMap<LogIndex, Expired>| all.keys().nth(1).copied();
        while second(&self.expired_letters).is_some_and(|second| second <= kept) {
            self.expired_letters = self.expired_letters.without_min().1;
        }
        while let Some((oldest, _)) = self.old_stamps.get_min()
            && *oldest <= expired.through
        {
            self.old_stamps = self.old_stamps.without_min().1;
        }
        Outcome::Done
    }

    /// The dead letters older than `kept_us` at `now`, in UTC microseconds. `None` if nothing more
    /// would expire, or if the cutoff would advance by less than a thirtieth of `kept_us`.
    pub fn due_letters(&self, kept_us: i64, now: i64) -> Option<Expired> {
        let stamp = now.saturating_sub(kept_us);
        let last = self.expired_letters.get_max().map(|(_, last)| *last);
        let step = kept_us / STEPS;
        if last.is_some_and(|last| stamp < last.stamp.saturating_add(step)) {
            return None;
        }
        let is_old = |(_, at): &(&LogIndex, &i64)| **at <= stamp;
        let recent = self.stamps.iter().take_while(is_old).last();
        let old = || self.old_stamps.iter().take_while(is_old).last();
        let (through, _) = recent.or_else(old)?;
        let expired = Expired {
            through: *through,
            stamp,
        };
        self.expires_more(&expired).then_some(expired)
    }

    /// Whether `expired` extends the range that has already expired.
    fn expires_more(&self, expired: &Expired) -> bool {
        let last = self.expired_letters.get_max();
        last.is_none_or(|(_, last)| expired.through > last.through)
    }

    /// The index up to which dead letters have expired, as of `index`.
    pub fn letters_expired(&self, index: LogIndex) -> LogIndex {
        let known = self.expired_letters.get_prev(&index);
        known.map_or(LogIndex::ZERO, |(_, expired)| expired.through)
    }
}

impl Producer {
    /// Credits this producer with its dead letters that the replay producer has committed.
    pub(super) fn take_back(&mut self, replayed: Recorded, bytes: u64) {
        self.last_index = replayed.index;
        self.rows += replayed.rows;
        self.suppressed += replayed.suppressed;
        let gone = replayed.rows + replayed.suppressed;
        self.rejected = self.rejected.saturating_sub(gone);
        self.created += replayed.created;
        if let Some(load) = &mut self.load {
            load.stored_bytes += bytes;
        }
    }
}
