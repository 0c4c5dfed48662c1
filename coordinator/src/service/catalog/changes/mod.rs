//! Change requests: proposed changes of definitions that carry their plan through a review.

mod access;
mod plan;
mod record;
mod send_reviews;
mod token_creators;
mod workflow;

pub(crate) use self::access::VisibleChange;
pub(crate) use self::plan::StoredPlan;
pub(crate) use self::record::{ChangeAction, Proposal};
pub(crate) use self::send_reviews::authorize_review;
pub(crate) use self::workflow::{ChangeControl, NewChange};
