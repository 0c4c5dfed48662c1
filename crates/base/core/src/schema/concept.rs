//! The business meaning of a tag, by which templates and profiles find it without knowing its name.

use serde::{Deserialize, Serialize};

use super::TagKind;

/// The meaning of a tag. The first three describe what a customer has prepaid and not yet used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Concept {
    /// The remaining stored value, such as the balance of a prepaid card.
    Balance,
    /// The prepaid sessions that are left.
    RemainingSessions,
    /// The earliest expiry of a card that has sessions left.
    SessionsExpiry,
    /// The stage of the customer's life cycle, such as new or dormant.
    Layer,
    /// The time of the last visit.
    LastVisit,
    /// The employee who is responsible for the customer.
    Consultant,
    /// What to offer next.
    NextOffer,
    /// The date of birth.
    Birthday,
    /// The gender.
    Gender,
    /// The tier in the membership program.
    MemberLevel,
    /// The date on which the customer became a member.
    JoinedOn,
    /// The store that the customer belongs to.
    HomeStore,
}

impl Concept {
    /// Every concept.
    pub const ALL: [Self; 12] = [
        Self::Balance,
        Self::RemainingSessions,
        Self::SessionsExpiry,
        Self::Layer,
        Self::LastVisit,
        Self::Consultant,
        Self::NextOffer,
        Self::Birthday,
        Self::Gender,
        Self::MemberLevel,
        Self::JoinedOn,
        Self::HomeStore,
    ];

    /// The name in documents.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether a tag of this kind can have this concept.
    pub fn fits(self, kind: TagKind) -> bool {
        match self {
            Self::Balance | Self::RemainingSessions => {
                matches!(kind, TagKind::Int | TagKind::Decimal { .. })
            }
            Self::SessionsExpiry | Self::LastVisit | Self::Birthday | Self::JoinedOn => {
                matches!(kind, TagKind::Date | TagKind::Timestamp)
            }
            Self::Layer => kind == TagKind::Category,
            Self::NextOffer => matches!(kind, TagKind::Category | TagKind::Text | TagKind::Set),
            Self::Consultant | Self::Gender | Self::MemberLevel | Self::HomeStore => {
                matches!(kind, TagKind::Category | TagKind::Text | TagKind::Int)
            }
        }
    }
}
