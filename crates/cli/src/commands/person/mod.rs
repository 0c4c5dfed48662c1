//! Finding people, and the profile of one.

pub(crate) mod profile;
mod profile_response;
pub(crate) mod search;
