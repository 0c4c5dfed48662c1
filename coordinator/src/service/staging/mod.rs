//! Definitions before they are applied: whether they are valid, and what they read.

pub(super) mod derived_tables;
pub(super) mod live_tags;
pub(super) mod order_sums;
mod order_tables;
pub(super) mod sql_dependencies;
pub(super) mod staged;
pub(super) mod tag_rules;
pub(super) mod takeover;
