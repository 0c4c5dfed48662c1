//! Loads that replace a part of their table: some dates, or the lines of some orders (ADR 136).
//!
//! ```text
//! files ──▶ FileComparison ──▶ a hold, or the loads ──▶ NewCoverage ──▶ Coverage in the catalog
//!                                                                            │
//!                             an undo, a dump or a replay ◀── Covers ◀───────┘
//! ```

pub(crate) mod comparison;
pub(crate) mod covers;
pub(crate) mod hold;
pub(crate) mod new_coverage;
pub(crate) mod rule;
pub(super) mod scanned;
