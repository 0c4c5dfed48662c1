//! Syncs: keeping an outside set equal to an audience by sending only the difference.

mod apply;
mod calls;
mod difference;
mod members;
mod rules;
mod sets;
mod syncer;
mod tag_values;
mod withdraw;

pub(crate) use self::difference::{Verdict, scan_people};
pub(crate) use self::members::SetSlot;
pub(crate) use self::sets::SetName;
pub use self::sets::StoredSets;
pub(crate) use self::syncer::Syncer;
pub(crate) use self::tag_values::fields;
pub(crate) use self::withdraw::SetWithdrawal;
