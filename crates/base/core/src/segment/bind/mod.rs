//! Tree → plan: names resolved, literals typed, saved segments expanded, sets simplified.
//!
//! A plan depends only on the tree, the definitions in the [`Scope`], `as_of` and the time zone.

mod bound;
mod branches;
mod calendar;
mod certain;
mod choice;
mod date_bounds;
mod disjoint;
mod error;
mod events;
mod family;
mod fold;
mod funnel_parts;
mod growth;
mod lines;
mod list;
mod literal;
mod metric;
mod predicate;
mod rows;
mod scope;
mod set;
mod simplify;
mod timeline;
mod value;
mod whole_days;

pub(crate) use self::bound::meaning_changes;
pub use self::bound::{Bound, RowScope, bind, bind_each, bind_many, bind_within};
pub use self::branches::{BoundBranch, bind_branches, bind_order_branches};
pub use self::disjoint::rows_are_disjoint;
pub use self::error::BindError;
pub use self::lines::{LinePlan, bind_lines};
pub use self::scope::{SavedSegment, Scope};

#[cfg(test)]
mod tests;
