//! `ForestChange`: what one batch does to the forest; 40 bytes in a layer.

use tagma_core::{LogIndex, OneId};

use super::{SharedValue, Suppression};
use crate::codec::Reader;
use crate::key::IdentifierHash;

/// Bytes of an encoded change.
pub(crate) const CHANGE_BYTES: usize = 40;

const DECIDED: u8 = 1;
const LANDED: u8 = 2;
const CUT: u8 = 3;
const SEPARATED: u8 = 4;
const LIFTED: u8 = 5;
const QUARANTINED: u8 = 6;
const RELEASED: u8 = 7;
const LINKED: u8 = 8;
const SHARED: u8 = 9;
const ERASED: u8 = 10;
const IDENTIFIER_ERASED: u8 = 11;
const SUPPRESSION_LIFTED: u8 = 12;
const FORMER_HOLDER: u8 = 13;

/// The two identifiers of a record that caused a merge, as the first eight bytes of their hashes.
///
/// These prefixes are unique among the identifiers of the merged people, so they suffice to find
/// them again. Both are zero for a manual merge.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Evidence {
    /// The record's strongest identifier that belonged to the loser.
    pub loser: u64,
    /// The record's strongest identifier that belonged to the survivor.
    pub survivor: u64,
}

impl Evidence {
    /// The evidence for a merge caused by these two identifiers.
    pub fn of(loser: IdentifierHash, survivor: IdentifierHash) -> Self {
        Self {
            loser: loser.high(),
            survivor: survivor.high(),
        }
    }

    /// Whether an identifier is one of the two.
    pub fn names(&self, identifier: IdentifierHash) -> bool {
        *self != Self::default() && [self.loser, self.survivor].contains(&identifier.high())
    }
}

/// One step of a merge, a separation, a quarantine, a sharing count or an erasure. It takes effect
/// at the log index of its layer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ForestChange {
    /// A merge is decided: every new row of `loser` now goes to `survivor`.
    Decided {
        /// The person who is merged away.
        loser: OneId,
        /// The person who remains.
        survivor: OneId,
        /// The identifiers that caused the merge.
        evidence: Evidence,
    },
    /// The loser's rows have moved; it is an alias now.
    Landed {
        /// The person who was merged away.
        loser: OneId,
    },
    /// The merge is undone.
    Cut {
        /// The alias that becomes a separate person again.
        loser: OneId,
    },
    /// Rules may no longer merge the two people.
    Separated {
        /// The loser of the undone merge.
        loser: OneId,
        /// The survivor of the undone merge.
        survivor: OneId,
    },
    /// A separation ends.
    Lifted {
        /// The loser of the separation.
        loser: OneId,
        /// The survivor of the separation.
        survivor: OneId,
    },
    /// An identifier has linked as many people as its type allows, and is ignored from now on.
    Quarantined {
        /// The identifier.
        identifier: IdentifierHash,
    },
    /// A quarantine ends.
    Released {
        /// The identifier.
        identifier: IdentifierHash,
    },
    /// Sets how many values of a stronger type an identifier has linked, for its sharing limit.
    Linked {
        /// The identifier.
        identifier: IdentifierHash,
        /// Number of the stronger type.
        stronger_type: u16,
        /// The new count.
        count: u32,
    },
    /// An identifier exceeds its sharing limit and is quarantined.
    Shared(SharedValue),
    /// A OneID is erased, with its merges and separations.
    Erased {
        /// A person or an alias.
        person: OneId,
    },
    /// An identifier of an erased person, or a blocked one, loses its link counts (see
    /// [`super::Sharing`]) and may be suppressed.
    IdentifierErased {
        /// The identifier.
        identifier: IdentifierHash,
        /// How it is suppressed, unless it already has a stronger suppression.
        suppression: Option<Suppression>,
    },
    /// The suppression of an identifier ends, if it has one.
    SuppressionLifted {
        /// The identifier.
        identifier: IdentifierHash,
    },
    /// Data of an erased person was stored under another person.
    FormerHolder {
        /// The other person.
        person: OneId,
        /// The index at which the data left that person; 0 removes the person from the list.
        until: LogIndex,
    },
}

impl ForestChange {
    /// Encodes the change: byte 0 kind, 1–7 zero, 8–15 loser i64 LE, 16–23 survivor i64 LE (0 where
    /// none), or 8–23 the identifier; 24–31 and 32–39 the evidence, loser's first, big-endian (0
    /// where none).
    ///
    /// After the identifier, `Linked` has the stronger type (u16 LE) at 24 and the count (u32 LE)
    /// at 28. `Shared` has the stronger type at 24, its own at 26 and the producer (u64 LE) at 32.
    /// `IdentifierErased` has the mode at 24 (0 none, 1 older rows, 2 permanent) and the cutoff
    /// (i64 LE) at 32. `FormerHolder` has its index (u64 LE) in the place of the survivor.
    pub(crate) fn to_bytes(self) -> [u8; CHANGE_BYTES] {
        let mut bytes = [0; CHANGE_BYTES];
        bytes[0] = self.kind();
        match self {
            Self::Quarantined { identifier }
            | Self::Released { identifier }
            | Self::SuppressionLifted { identifier } => {
                bytes[8..24].copy_from_slice(&identifier.0);
                return bytes;
            }
            Self::IdentifierErased {
                identifier,
                suppression,
            } => {
                let (mode, cutoff) = match suppression {
                    None => (0, 0),
                    Some(Suppression::Before(cutoff)) => (1, cutoff),
                    Some(Suppression::Permanent) => (2, 0),
                };
                bytes[8..24].copy_from_slice(&identifier.0);
                bytes[24] = mode;
                bytes[32..].copy_from_slice(&cutoff.to_le_bytes());
                return bytes;
            }
            Self::FormerHolder { person, until } => {
                bytes[8..16].copy_from_slice(&person.get().to_le_bytes());
                bytes[16..24].copy_from_slice(&until.0.to_le_bytes());
                return bytes;
            }
            Self::Linked {
                identifier,
                stronger_type,
                count,
            } => {
                bytes[8..24].copy_from_slice(&identifier.0);
                bytes[24..26].copy_from_slice(&stronger_type.to_le_bytes());
                bytes[28..32].copy_from_slice(&count.to_le_bytes());
                return bytes;
            }
            Self::Shared(value) => {
                bytes[8..24].copy_from_slice(&value.identifier.0);
                bytes[24..26].copy_from_slice(&value.stronger_type.to_le_bytes());
                bytes[26..28].copy_from_slice(&value.type_number.to_le_bytes());
                bytes[32..].copy_from_slice(&value.producer.to_le_bytes());
                return bytes;
            }
            _ => {}
        }
        let (loser, survivor, evidence) = self.people();
        bytes[8..16].copy_from_slice(&loser.map_or(0, OneId::get).to_le_bytes());
        bytes[16..24].copy_from_slice(&survivor.map_or(0, OneId::get).to_le_bytes());
        bytes[24..32].copy_from_slice(&evidence.loser.to_be_bytes());
        bytes[32..].copy_from_slice(&evidence.survivor.to_be_bytes());
        bytes
    }

    /// Decodes a change; `None` if the bytes are not a valid one.
    pub(crate) fn from_bytes(bytes: &[u8; CHANGE_BYTES]) -> Option<Self> {
        let change = Self::parse(bytes)?;
        (change.to_bytes() == *bytes).then_some(change)
    }

    fn parse(bytes: &[u8; CHANGE_BYTES]) -> Option<Self> {
        let mut reader = Reader::new(&bytes[8..]);
        if let QUARANTINED | RELEASED | LINKED | SHARED = bytes[0] {
            let identifier = IdentifierHash(reader.array().ok()?);
            let (stronger_type, type_number) = (reader.u16().ok()?, reader.u16().ok()?);
            let (count, producer) = (reader.u32().ok()?, reader.u64().ok()?);
            return Some(match bytes[0] {
                QUARANTINED => Self::Quarantined { identifier },
                RELEASED => Self::Released { identifier },
                LINKED => Self::Linked {
                    identifier,
                    stronger_type,
                    count,
                },
                _ => Self::Shared(SharedValue {
                    identifier,
                    type_number,
                    stronger_type,
                    producer,
                }),
            });
        }
        if let ERASED..=FORMER_HOLDER = bytes[0] {
            return Self::parse_erasure(bytes[0], reader);
        }
        let loser = OneId::from_i64(reader.i64().ok()?)?;
        let survivor = OneId::from_i64(reader.i64().ok()?);
        let evidence = Evidence {
            loser: u64::from_be_bytes(reader.array().ok()?),
            survivor: u64::from_be_bytes(reader.array().ok()?),
        };
        match (bytes[0], survivor) {
            (DECIDED, Some(survivor)) => Some(Self::Decided {
                loser,
                survivor,
                evidence,
            }),
            (SEPARATED, Some(survivor)) => Some(Self::Separated { loser, survivor }),
            (LIFTED, Some(survivor)) => Some(Self::Lifted { loser, survivor }),
            (LANDED, None) => Some(Self::Landed { loser }),
            (CUT, None) => Some(Self::Cut { loser }),
            _ => None,
        }
    }

    fn parse_erasure(kind: u8, mut reader: Reader<'_>) -> Option<Self> {
        if let ERASED | FORMER_HOLDER = kind {
            let person = OneId::from_i64(reader.i64().ok()?)?;
            let until = LogIndex(reader.u64().ok()?);
            return Some(match kind {
                ERASED => Self::Erased { person },
                _ => Self::FormerHolder { person, until },
            });
        }
        let identifier = IdentifierHash(reader.array().ok()?);
        if kind == SUPPRESSION_LIFTED {
            return Some(Self::SuppressionLifted { identifier });
        }
        let suppression = match (reader.u64().ok()?, reader.i64().ok()?) {
            (0, _) => None,
            (1, cutoff) => Some(Suppression::Before(cutoff)),
            (2, _) => Some(Suppression::Permanent),
            _ => return None,
        };
        Some(Self::IdentifierErased {
            identifier,
            suppression,
        })
    }

    fn kind(&self) -> u8 {
        match self {
            Self::Decided { .. } => DECIDED,
            Self::Landed { .. } => LANDED,
            Self::Cut { .. } => CUT,
            Self::Separated { .. } => SEPARATED,
            Self::Lifted { .. } => LIFTED,
            Self::Quarantined { .. } => QUARANTINED,
            Self::Released { .. } => RELEASED,
            Self::Linked { .. } => LINKED,
            Self::Shared(_) => SHARED,
            Self::Erased { .. } => ERASED,
            Self::IdentifierErased { .. } => IDENTIFIER_ERASED,
            Self::SuppressionLifted { .. } => SUPPRESSION_LIFTED,
            Self::FormerHolder { .. } => FORMER_HOLDER,
        }
    }

    /// The change's loser, survivor and evidence, if any. An erased person takes the loser's place.
    fn people(&self) -> (Option<OneId>, Option<OneId>, Evidence) {
        match *self {
            Self::Decided {
                loser,
                survivor,
                evidence,
            } => (Some(loser), Some(survivor), evidence),
            Self::Separated { loser, survivor } | Self::Lifted { loser, survivor } => {
                (Some(loser), Some(survivor), Evidence::default())
            }
            Self::Landed { loser } | Self::Cut { loser } | Self::Erased { person: loser } => {
                (Some(loser), None, Evidence::default())
            }
            Self::Quarantined { .. }
            | Self::Released { .. }
            | Self::Linked { .. }
            | Self::IdentifierErased { .. }
            | Self::SuppressionLifted { .. }
            | Self::FormerHolder { .. }
            | Self::Shared(_) => (None, None, Evidence::default()),
        }
    }
}
