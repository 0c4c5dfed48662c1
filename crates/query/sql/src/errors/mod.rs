//! The errors that pass through DataFusion's plans, and the kind of any error of such a plan.

mod classify;
mod gather;
mod people;

pub(crate) use self::classify::{exhaustion_cause, kind_of};
pub use self::gather::GatherError;
pub use self::people::PeopleError;
