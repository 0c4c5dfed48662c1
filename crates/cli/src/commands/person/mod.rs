//! One person.

pub(crate) mod profile;
mod profile_response;
