//! Finding people, and the profile of one.

pub(crate) mod lookup;
pub(crate) mod profile;
mod profile_response;
pub(crate) mod search;
