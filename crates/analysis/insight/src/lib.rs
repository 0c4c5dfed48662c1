//! Audience insights: distributions, TGI, overlaps, funnels, retention, affinity, value search and
//! [`history`].
//!
//! Each use case is a function that validates a request, decides what the shards count, and builds
//! the result. It reaches the cluster only through [`Host`] and a [`Snapshot`], which applies the
//! caller's clearance and row scope. The statistics are in `tagma_core::insight`.
//!
//! ```
//! use tagma_core::segment::ExpressionInput;
//! use tagma_insight::{Host, Result, compare};
//!
//! async fn sizes(host: &dyn Host) -> Result<Vec<u64>> {
//!     let audiences = ["vip", "age >= 30"].map(|text| ExpressionInput::Text(text.to_owned()));
//!     Ok(compare(host, audiences.into(), &[]).await?.answer.sizes)
//! }
//! ```

mod affinity;
mod distinctive_values;
mod distributions;
pub mod events;
mod funnel;
mod funnel_split;
mod histogram;
pub mod history;
mod host;
pub mod people_search;
mod retention;
mod value_search;

pub use tagma_core::error::{ServiceError as Error, ServiceResult as Result};

pub use self::affinity::{Affinity, AffinityQuery, Item, ItemSource, Rule, affinity};
pub use self::distinctive_values::{DistinctiveValues, distinctive_values};
pub use self::distributions::{
    Baseline, CountedTag, Insight, InsightQuery, Spread, TagGroups, compare, count, distribution,
    published, tgi,
};
pub use self::funnel::{Bar, Funnel, funnel};
pub use self::funnel_split::{FunnelGroup, FunnelSplit};
pub use self::histogram::{NumberSummary, histograms};
pub use self::host::{AudienceSql, ColumnVisitor, Host, PreparedQuery, Snapshot, ValueCounts};
pub use self::retention::{Cohort, RetentionQuery, retention};
pub use self::value_search::{
    SuggestedValue, Suggestions, ValueQuery, ValueSource, suggest_values,
};
