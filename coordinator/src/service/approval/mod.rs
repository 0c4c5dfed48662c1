//! Which changes of definitions need approval under the tag policy.

pub(super) mod graph;
pub(super) mod rules;
