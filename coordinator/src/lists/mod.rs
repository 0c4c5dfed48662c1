//! Static lists on this node: their entries, and the people they resolve to at an index.
//!
//! Owns the list objects and their cache. Must not decide which list a name refers to, which is the
//! catalog's job.

mod known;
mod people;

pub(crate) use self::known::Lists;
pub(crate) use self::people::{HeldPeople, ListPeople};
