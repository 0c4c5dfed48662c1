//! Conditions on the order of a person's rows (sequences, funnels, paths), and their matchers.

mod anchor;
mod asked;
mod funnel_search;
mod path;
mod pattern;
mod rule;
mod sequence_search;

pub use self::anchor::Anchor;
pub use self::asked::{CONDITIONS_MAX, FunnelStep, Sequence};
pub use self::funnel_search::FunnelSearch;
pub use self::path::{PATH_STEPS_MAX, PathRule, PathStep};
pub use self::pattern::{InvalidPattern, PatternItem, SequencePattern};
pub use self::rule::{FunnelMode, FunnelRule};
pub use self::sequence_search::{Moment, SequenceSearch};
