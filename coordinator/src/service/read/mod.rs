//! What every query needs: a snapshot, resolved selections, global SQL.

pub(super) mod active_queries;
mod ad_hoc_tables;
pub(super) mod child_placement;
mod consistency;
pub(super) mod currencies;
pub(super) mod event_checks;
pub(super) mod event_notices;
mod excluded_lines;
pub(super) mod freshness;
pub(super) mod global_sql;
pub(super) mod guest_grouping;
pub(super) mod internal_sql;
pub(super) mod line_searches;
pub(super) mod order_matches;
pub(super) mod order_notices;
pub(super) mod order_queries;
mod person_identifiers;
pub(super) mod point;
pub(super) mod raw_sums;
pub(crate) mod refresh_wait;
pub(super) mod refusals;
pub(super) mod result_cache;
pub(super) mod selections;
pub(super) mod sql;
mod sql_metrics;
pub(super) mod table_problems;
pub(super) mod template_order;
