//! The result of resolving a batch: each record's person, the merges, and counts by rule.

use std::collections::BTreeMap;

use tagma_core::{Diagnostic, Message, OneId, ToMessage, catalog::RuleCounts};

use crate::key::IdentifierHash;
use crate::layer::Layer;

/// The person to whom a record is assigned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resolution {
    /// A person that was known before the record.
    Existing {
        /// The person at the end of the batch, who gets the row.
        oneid: OneId,
        /// Origin of the record's strongest known identifier, which the row stores as its own.
        origin: OneId,
    },
    /// A person that the record creates.
    Created {
        /// The person at the end of the batch; differs from `origin` if a later record merged them.
        oneid: OneId,
        /// The new person.
        origin: OneId,
    },
    /// The record becomes a dead letter and attaches nothing.
    Rejected(Rejection),
}

/// Why a record is a dead letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rejection {
    /// No identifier is left after normalising.
    NoIdentifier,
    /// Every identifier is in quarantine.
    Quarantined,
}

impl Rejection {
    /// The stable reason in dead letters and metrics.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::NoIdentifier => "no_identifier",
            Self::Quarantined => "quarantined",
        }
    }
}

impl ToMessage for Rejection {
    fn to_message(&self) -> Message {
        let diagnostic = match self {
            Self::NoIdentifier => Diagnostic::new("row_no_identifier"),
            Self::Quarantined => Diagnostic::new("row_quarantined"),
        };
        Message::new(self.reason(), diagnostic)
    }
}

impl Resolution {
    /// The person that the row goes to, if any.
    pub fn oneid(&self) -> Option<OneId> {
        match *self {
            Self::Existing { oneid, .. } | Self::Created { oneid, .. } => Some(oneid),
            Self::Rejected(_) => None,
        }
    }
}

/// A merge that a record has caused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Merge {
    /// The person who is merged away.
    pub loser: OneId,
    /// The person who remains: the one created first.
    pub survivor: OneId,
    /// Number of the record within the batch.
    pub record: u32,
    /// Position in [`super::Records::identifiers`] of the record's strongest identifier that
    /// belonged to the loser.
    pub identifier: u32,
    /// Whether the merge is already applied: the batch created the loser, so no rows must move.
    pub landed: bool,
}

/// An identifier that a rule has dropped from a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Dropped {
    /// Number of the record within the batch.
    pub record: u32,
    /// Position in [`super::Records::identifiers`].
    pub identifier: u32,
    /// The rule that dropped it.
    pub why: DropReason,
}

/// The rule that drops an identifier from a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DropReason {
    /// The person would have too many values of this type.
    Limit {
        /// Number of the type.
        type_number: u16,
    },
    /// The person would have two values of this type.
    Unique {
        /// Number of the type.
        type_number: u16,
    },
    /// The merged person would consist of too many OneIDs.
    Guard,
    /// The identifier links more people than its type allows.
    Quarantined,
    /// The identifier is in quarantine for exceeding the sharing limit of its type.
    Shared,
    /// The identifier belongs to a person who is separated from the record's person.
    Barred,
}

impl DropReason {
    /// Whether the rule is a limit, uniqueness or a sharing limit. A row records the identifiers
    /// that these drop, because the rules can change.
    pub fn is_of_type(self) -> bool {
        matches!(
            self,
            Self::Limit { .. } | Self::Unique { .. } | Self::Shared
        )
    }

    /// The stable name in reports and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Limit { .. } => "limit",
            Self::Unique { .. } => "unique",
            Self::Guard => "guard",
            Self::Quarantined | Self::Shared => "quarantined",
            Self::Barred => "barred",
        }
    }
}

/// A resolved batch.
#[derive(Debug)]
pub struct Resolved {
    /// The resolution of each record, in order.
    pub resolutions: Vec<Resolution>,
    /// What the batch adds to the map.
    pub layer: Layer,
    /// (record number, identifier) for each identifier that the layer attaches, in record order.
    pub attached: Vec<(u32, IdentifierHash)>,
    /// The attached identifiers whose origin is not their record's, but that of another form (plain
    /// or hashed) of the same value. Each maps to that origin.
    pub other_origins: BTreeMap<IdentifierHash, OneId>,
    /// The merges, in order. The layer has them too.
    pub merges: Vec<Merge>,
    /// The identifiers that rules have dropped, in the order of the records.
    pub dropped: Vec<Dropped>,
    /// How often each rule applied.
    pub counts: RuleCounts,
}
