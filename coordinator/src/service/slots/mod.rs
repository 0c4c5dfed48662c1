//! Slots: their documents, counts, impressions and reports. `segment::person::decide` has the
//! decisions, and `tagma_slots` the rules.

mod counts;
mod documents;
mod outcomes;

pub(crate) use self::counts::{CountedSet, count};
pub(in crate::service) use self::documents::{authorize_change, find, key_changes, stage};
pub(crate) use self::documents::{draft, list, save};
pub(crate) use self::outcomes::{record, report, token_key};
