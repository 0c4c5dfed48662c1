//! The tools, one file per topic.

mod audiences;
mod business_events;
mod campaigns;
mod events;
mod insights;
mod tables;
mod tags;
mod values;

pub(crate) use self::business_events::list_events;
use crate::parameters::ToolSpec;

/// In the order in which an assistant usually needs them.
pub(crate) const TOOLS: &[&ToolSpec] = &[
    &audiences::SEGMENT_LANGUAGE,
    &tags::SEARCH_TAGS,
    &values::SEARCH_VALUES,
    &tables::DESCRIBE_TABLES,
    &audiences::SEARCH_AUDIENCES,
    &audiences::COUNT_AUDIENCE,
    &audiences::SAVE_DRAFT_AUDIENCE,
    &insights::EXPLAIN_AUDIENCE,
    &insights::COMPARE_AUDIENCES,
    &insights::ANALYZE_FUNNEL,
    &events::ANALYZE_EVENTS,
    &campaigns::LIST_CAMPAIGNS,
    &campaigns::CAMPAIGN_REPORT,
];
