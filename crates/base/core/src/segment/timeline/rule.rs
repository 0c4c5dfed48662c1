//! The rule of a funnel: its time limits and modes.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// Seconds of the longest time between two instants of years 1 to 9999.
pub(super) const SECONDS_MAX: i64 = 315_537_897_599;

/// Times and modes of a funnel.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FunnelRule {
    /// Maximum seconds from the first step to any other.
    pub window: i64,
    /// Maximum seconds from one step to the next.
    pub gap: Option<i64>,
    /// If empty, rows between steps are ignored, and one row may fill consecutive steps.
    pub modes: BTreeSet<FunnelMode>,
}

/// An option that changes how funnel steps match. Modes can be combined.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum FunnelMode {
    /// No other row that passes the filter may occur between two steps.
    StrictOrder,
    /// With strict order: allows rows that repeat a step which the chain has already completed.
    Reentry,
    /// Each step has a later time than the one before.
    StrictIncrease,
    /// A row fills at most one step.
    Once,
}

impl FunnelMode {
    /// The modes by their names in the segment language.
    pub const NAMES: [(&str, Self); 4] = [
        ("strict_order", Self::StrictOrder),
        ("reentry", Self::Reentry),
        ("strict_increase", Self::StrictIncrease),
        ("once", Self::Once),
    ];

    /// The mode's name in the segment language.
    pub fn name(self) -> &'static str {
        match self {
            Self::StrictOrder => "strict_order",
            Self::Reentry => "reentry",
            Self::StrictIncrease => "strict_increase",
            Self::Once => "once",
        }
    }
}

impl FunnelRule {
    /// Whether rows that satisfy neither a step nor the exclusion can affect the result.
    pub fn sees_others(&self) -> bool {
        self.modes.contains(&FunnelMode::StrictOrder)
    }

    /// Why the rule is invalid, if it is.
    pub fn problem(&self) -> Option<&'static str> {
        let is_time = |seconds: i64| (0..=SECONDS_MAX).contains(&seconds);
        if !is_time(self.window) || !self.gap.is_none_or(is_time) {
            return Some(
                "the window and gap of a funnel must be between 0 seconds and 10,000 years",
            );
        }
        let has = |mode| self.modes.contains(&mode);
        let alone = has(FunnelMode::Reentry) && !has(FunnelMode::StrictOrder);
        alone.then_some("mode 'reentry' requires 'strict_order'")
    }
}
