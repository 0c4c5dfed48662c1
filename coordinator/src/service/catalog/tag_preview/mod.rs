//! Previews of tags: the values that a run would give, summarized and never stored.

mod groups;
mod request;
mod rfm;
mod rules;

pub(crate) use self::groups::Counts;
pub(crate) use self::request::TagPreview;
pub(crate) use self::rfm::RfmSummary;
pub(crate) use self::rules::RuleSummary;
