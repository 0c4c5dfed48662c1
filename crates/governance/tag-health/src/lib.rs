//! Tag health: which tags can be trusted, are current and are used, and what depends on them.
//!
//! Scores and lineage are derived from the catalog on request. Only the daily history and the
//! alerts that were sent are stored. Each use case is a function that reaches the cluster only
//! through a [`Host`], which acts for one caller.
//!
//! ```
//! use tagma_tag_health::{Host, Result, health_report};
//!
//! async fn lowest_score(host: &dyn Host) -> Result<Option<u32>> {
//!     let report = health_report(host, &[]).await?;
//!     Ok(report.tags.iter().map(|tag| tag.score).min())
//! }
//! ```

mod alerts;
mod daily_log;
mod findings;
mod freshness;
mod graph;
mod host;
mod impact;
mod measurements;
mod most_used;
mod new_tags;
mod open_lineage;
mod refresh;
mod refresh_graph;
mod report;
mod sketch;
mod usage;

pub use tagma_core::error::{ServiceError as Error, ServiceResult as Result};

pub use self::alerts::{TagAlert, alert_tag_owners};
pub use self::daily_log::{TagDays, store_tag_usage};
pub use self::findings::{Finding, same_computation};
pub use self::freshness::{Freshness, StaleCause, Staleness};
pub use self::graph::{DeliveryNode, NodeId};
pub use self::host::{Counts, Deliveries, Host, Snapshot, View};
pub use self::impact::{
    Conversion, DeliveryReport, Impact, ImpactNode, PeopleNumber, count_impact, lineage_around,
};
pub use self::most_used::most_used_tags;
pub use self::new_tags::{repeated_definitions, repeated_values};
pub use self::open_lineage::open_lineage;
pub use self::refresh::{Coverage, RefreshPlanner};
pub use self::refresh_graph::{RefreshGraph, depends_on_time};
pub use self::report::{HealthReport, TagHealth, TagHealthState, health_report, store_tag_health};
pub use self::usage::{UsageCounter, is_coverage_query};

#[cfg(test)]
mod tests;
