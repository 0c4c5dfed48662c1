//! Questions about people, one or many: which segments they are in, and all that is known of one.

mod memberships;
mod person_sets;
mod profile;
mod templates;
mod timeline;

pub(crate) use self::memberships::Membership;
pub(crate) use self::profile::{Profile, ProfileQuery, ProfileService};
pub(crate) use self::timeline::TimelineQuery;
