//! Queries about individual people: segment memberships, tag lookups, profiles and timelines.

mod contacts;
mod contains;
pub(crate) mod decide;
mod event_reader;
mod lookup;
mod memberships;
mod names;
mod occurrences;
mod person_sets;
mod plan_cache;
mod profile;
mod search;
mod summary;
mod templates;
mod timeline;
mod totals;

pub(in crate::service) use self::contacts::{Contact, ContactSources};
pub(crate) use self::lookup::{LookupQuery, PersonLookup};
pub(crate) use self::memberships::Membership;
pub(crate) use self::occurrences::Occurrence;
pub(crate) use self::profile::{Profile, ProfileQuery, ProfileService, TagOfPerson};
pub(crate) use self::search::{SearchPage, SearchQuery};
pub(crate) use self::summary::{EventSummary, SpendGroup};
pub(crate) use self::timeline::TimelineQuery;
