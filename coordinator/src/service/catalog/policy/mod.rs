//! The tag policy and the life cycle of tags, as checks on changes of definitions.

mod document;
mod enforce;
mod life_cycle;

pub(super) use self::document::add_policy_keys;
pub(crate) use self::life_cycle::{
    TagOperation, refuse_deprecated_in_campaign, refuse_deprecated_in_delivery,
};
