//! The quality of sources: what a loaded file held, how its rows were judged, and how that differs
//! from the file before (`docs/reference/source-quality.md`).
//!
//! Owns what is kept of a load, its bounds, and the rules of drift. Must never hold a value of an
//! identifier: [`FileProfile::admitted`] takes them out before anything enters the log.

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
pub use self::profile::{ColumnProfile, FileProfile};
pub use self::reason::Reason;
pub use self::share::Share;

#[cfg(test)]
mod tests;
