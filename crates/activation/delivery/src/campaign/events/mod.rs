//! Events in campaigns: entries that rows start, waits for rows and clicks, and the properties that
//! messages read.
//!
//! Only the start follows a stored position, which is committed with its entries. A wait is decided
//! by a query of the current rows, so what wakes a member can be lost or repeated without harm.

mod ended;
mod export;
mod follow;
mod messages;
mod queries;
mod reload;
mod start;
mod step_events;
mod tie;
mod waits;
mod watch;

pub(super) use self::queries::{check, first_position, goal_since, start_query};
pub(super) use self::reload::close_messages;
pub(crate) use self::step_events::{MessageEvent, StepEvents};
pub(super) use self::tie::{RowSource, Tie};
pub(super) use self::waits::have_happened;
pub(super) use self::watch::{EventState, POLL_INTERVAL};
