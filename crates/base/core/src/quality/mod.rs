//! Source quality: what a loaded file contained, which rows were rejected, and how that differs
//! from the previous file (`docs/reference/source-quality.md`).
//!
//! Owns a load's quality record, its size limits, and the drift rules. Must never store an
//! identifier's value: [`FileProfile::admitted`] removes them before anything enters the log.

mod counts;
mod drift;
mod drift_rules;
mod load;
mod profile;
mod reason;
mod share;

pub use self::counts::{IdentifierCounts, LoadCounts};
pub use self::drift::{Drift, DriftRule};
pub use self::drift_rules::drift;
pub use self::load::LoadQuality;
pub use self::profile::{ColumnProfile, FileProfile, profile_text};
pub use self::reason::Reason;
pub use self::share::Share;

#[cfg(test)]
mod tests;
