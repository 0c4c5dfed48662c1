//! The stored form of a ledger, in MessagePack.
//!
//! The record's first objects are pages: lists of [`PAGE_ENTRIES`] entries, fewer in the last. The
//! others are [`Delta`]s, in order. An entry is an array of:
//!
//! | Item | Content |
//! | --- | --- |
//! | 0 | OneID, or a placeholder once the person is purged |
//! | 1 | Hash of the address, or 0 |
//! | 2 | Time of the batch or decision, in microseconds |
//! | 3 | Position of the outcome in [`Outcome::ALL`] |
//! | 4, 5 | Reason and layer, as positions in the ledger's texts; 0 is the empty text |
//! | 6 | Number of the variant, from 1; or 0 |
//! | 7 | Number of retries |
//! | 8 | Whether the message is in flight |
//! | 9 | Its [`Cost`], only if the channel had a price. |

use serde::{Deserialize, Serialize};
use tagma_core::OneId;

use crate::{Outcome, coupon::CodeNumber, spec::Cost, storage::AddressHash};

pub(super) const PAGE_ENTRIES: usize = 65_536;

/// One person's state. 40 bytes, because a ledger of millions is held in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "StoredEntry", into = "StoredEntry")]
pub(crate) struct Entry {
    pub(crate) oneid: OneId,
    pub(crate) address: AddressHash,
    /// Unique to the batch, if the person was in one.
    pub(crate) time: i64,
    pub(crate) outcome: Outcome,
    pub(crate) reason: u16,
    pub(crate) layer: u16,
    pub(crate) variant: u8,
    pub(crate) attempt: u8,
    /// Whether the intent to send is recorded, but no result. The outcome is then `Pending`.
    pub(crate) in_flight: bool,
    /// The price of the message when its batch was recorded.
    pub(crate) cost: Cost,
}

#[derive(Serialize, Deserialize)]
struct StoredEntry(
    OneId,
    AddressHash,
    i64,
    u8,
    u16,
    u16,
    u8,
    u8,
    bool,
    #[serde(default, skip_serializing_if = "Cost::is_unpriced")] Cost,
);

impl Entry {
    pub(crate) fn pending(oneid: OneId, attempt: u8) -> Self {
        Self {
            oneid,
            address: AddressHash::default(),
            time: 0,
            outcome: Outcome::Pending,
            reason: 0,
            layer: 0,
            variant: 0,
            attempt,
            in_flight: false,
            cost: Cost::default(),
        }
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.outcome == Outcome::Pending && !self.in_flight
    }

    pub(crate) fn may_arrive(&self) -> bool {
        self.in_flight || self.outcome.may_arrive()
    }

    /// Whether this entry keeps others of the same person or address from getting the message.
    pub(super) fn is_taken(&self) -> bool {
        self.may_arrive() || self.outcome == Outcome::HeldOut
    }
}

impl From<Entry> for StoredEntry {
    fn from(entry: Entry) -> Self {
        Self(
            entry.oneid,
            entry.address,
            entry.time,
            entry.outcome as u8,
            entry.reason,
            entry.layer,
            entry.variant,
            entry.attempt,
            entry.in_flight,
            entry.cost,
        )
    }
}

impl TryFrom<StoredEntry> for Entry {
    type Error = &'static str;

    fn try_from(stored: StoredEntry) -> Result<Self, Self::Error> {
        let StoredEntry(
            oneid,
            address,
            time,
            code,
            reason,
            layer,
            variant,
            attempt,
            in_flight,
            cost,
        ) = stored;
        let outcome = *Outcome::ALL
            .get(usize::from(code))
            .ok_or("unknown outcome")?;
        Ok(Self {
            oneid,
            address,
            time,
            outcome,
            reason,
            layer,
            variant,
            attempt,
            in_flight,
            cost,
        })
    }
}

/// A batch for which receipts are expected: the entries in `first..=last` that have its time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SentBatch {
    pub(crate) first: u32,
    pub(crate) last: u32,
    /// The service's ID of the call.
    pub(crate) reference: Option<String>,
    pub(crate) is_polled: bool,
}

/// For each coupon pool's ID, positions and their codes.
pub(super) type StoredCodes = Vec<(String, Vec<(u32, CodeNumber)>)>;

/// A position, and the parameters of a short link in its message.
pub(crate) type StoredLink = (u32, Box<str>);

/// The changes of consecutive commits. The first delta after the pages has all texts, batches,
/// codes and links.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Delta {
    /// Texts to append.
    pub(super) texts: Vec<String>,
    /// Entries by ascending position. The position after the last entry appends one.
    pub(super) entries: Vec<(u32, Entry)>,
    /// Batches by time. Nil removes one.
    pub(super) batches: Vec<(i64, Option<SentBatch>)>,
    /// The coupon codes of `entries`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) codes: StoredCodes,
    /// The short links of `entries`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) links: Vec<StoredLink>,
}
