//! `tagma privacy`: erasure, its receipts, and the export of one person.

mod erase;
mod export;
mod purposes;
mod receipt;
mod requests;
mod verb;

pub(crate) use self::verb::{PrivacyVerb, run};
