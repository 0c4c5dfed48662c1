//! Who is who.

pub(crate) mod explain;
mod lift;
mod merge;
mod pair;
mod release;
mod repair;
pub(crate) mod reresolve;
mod resolve;
mod types;
mod unbind;
mod unmerge;
mod verb;

pub(crate) use self::verb::{IdentityVerb, run};
