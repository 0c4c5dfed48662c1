//! What every query needs: a snapshot, resolved selections, global SQL.

pub(super) mod active_queries;
mod ad_hoc_tables;
pub(super) mod event_notices;
mod excluded_lines;
pub(super) mod freshness;
pub(super) mod global_sql;
pub(super) mod internal_sql;
mod notice_limits;
pub(super) mod point;
pub(super) mod refusals;
pub(super) mod result_cache;
pub(super) mod selections;
pub(super) mod sql;
