//! Campaign events from changes of rows: finds when a keyed row or a business event starts to match
//! a query, and its later state.
//!
//! A `keyed` table keeps every version of a row, and a query that calls it an `events` table reads
//! them all. Changes are derived from those versions, so they need no state of their own, and an
//! undo reverts them.

mod derived;
mod goal_times;
mod row_states;
mod source;
mod starts;

pub(super) use self::goal_times::GoalTimes;
pub(super) use self::source::{Source, appended_origin};
