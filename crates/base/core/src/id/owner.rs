//! The special `oneid` values of stored rows that belong to no person (ADR 135).
//!
//! Values below 2^32 name no shard, so they are never a [`super::OneId`]. 0 marks the rows of
//! reference tables and other rows without an owner, and no filter omits them.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::ShardId;

/// The `oneid` of a child row whose parent is unknown.
pub const WAITING: i64 = 1;

/// The `oneid` of a child row whose parent is deleted.
pub const DETACHED: i64 = 2;

/// The `oneid`s of guests' rows. The rows of one order share a slot, and so do unrelated orders.
pub const GUEST_SLOTS: Range<i64> = 1 << 22..1 << 23;

/// The lowest `oneid` of a person.
const FIRST_PERSON: i64 = 1 << 32;

/// The slot of a guest's order with this hash.
pub fn guest_slot(hash: u64) -> i64 {
    let slots = (GUEST_SLOTS.end - GUEST_SLOTS.start).unsigned_abs();
    GUEST_SLOTS.start + (hash % slots).cast_signed()
}

/// The shard that stores `slot`, if guests are spread over the first `shards` shards.
pub fn guest_shard(slot: i64, shards: u16) -> ShardId {
    let offset = slot.rem_euclid(i64::from(shards.max(1)));
    let number = u16::try_from(offset + 1).ok();
    number.and_then(ShardId::new).unwrap_or(ShardId::FIRST)
}

/// Whose rows a scan returns.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Owners {
    /// The rows of people.
    #[default]
    People,
    /// The rows of guests, whose `oneid` is in [`GUEST_SLOTS`].
    Guests,
    /// The child rows without a parent, whose `oneid` is [`WAITING`] or [`DETACHED`].
    Waiting,
    /// Every row.
    All,
}

impl Owners {
    /// Whether a row with this stored `oneid` is returned. A row with 0 always is.
    pub fn includes(self, oneid: i64) -> bool {
        self.includes_all(oneid, oneid)
    }

    /// Whether every row with a `oneid` from `min` to `max`, inclusive, is returned.
    pub fn includes_all(self, min: i64, max: i64) -> bool {
        if min == 0 && max == 0 {
            return true;
        }
        match self {
            Self::People => min >= FIRST_PERSON,
            Self::Guests => min >= GUEST_SLOTS.start && max < GUEST_SLOTS.end,
            Self::Waiting => min >= 0 && max <= DETACHED,
            Self::All => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::OneId;

    #[test]
    fn each_stored_oneid_has_one_kind_of_owner() {
        let person = OneId::new(ShardId::FIRST, 0).get();
        let cases = [
            (WAITING, Owners::Waiting),
            (DETACHED, Owners::Waiting),
            (guest_slot(0), Owners::Guests),
            (guest_slot(u64::MAX), Owners::Guests),
            (person, Owners::People),
        ];
        for (oneid, owner) in cases {
            assert_eq!(OneId::from_i64(oneid).is_some(), owner == Owners::People);
            assert!(Owners::All.includes(oneid));
            for owners in [Owners::People, Owners::Guests, Owners::Waiting] {
                assert_eq!(owners.includes(oneid), owners == owner, "{oneid}");
                assert!(owners.includes(0));
            }
        }
        assert!(!Owners::People.includes_all(0, person));
        assert!(!Owners::Guests.includes_all(GUEST_SLOTS.start, person));
    }

    #[test]
    fn slots_and_their_shards_never_change() {
        assert_eq!(guest_slot((1 << 22) + 5), 4_194_309);
        assert_eq!(guest_shard(4_194_309, 8).get(), 6);
        assert_eq!(guest_shard(4_194_309, 1), ShardId::FIRST);
    }
}
