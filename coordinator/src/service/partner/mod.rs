//! Partner audiences: the people who match another company's hashed customer list.
//!
//! Each is a frozen list that is labelled as identifying, so every other use case hides it from
//! callers without `reveal`. This module gives those callers aggregates without small groups.

mod analysis;
mod audiences;
mod hashes;

pub(crate) use self::audiences::{PartnerAudience, PartnerService, PartnerUpload};
