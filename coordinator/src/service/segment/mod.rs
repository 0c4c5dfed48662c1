//! Audiences: counts, members, static lists, membership changes, and profiles of people.

pub(super) mod changes;
pub(super) mod count_many;
pub(super) mod list_draft;
pub(super) mod list_purge;
pub(super) mod lists;
pub(crate) mod person;
pub(super) mod purposes;
pub(super) mod queries;
