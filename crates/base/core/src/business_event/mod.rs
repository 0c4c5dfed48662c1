//! Business events and metrics: what counts as a purchase, a booking or a visit, defined once.
//!
//! [`expand`] is the only interpreter of a definition. Row plans and SQL consume its [`Expansion`],
//! and know nothing of statuses or refunds.

mod amount_read;
mod branch_builder;
mod built_in_metrics;
mod cancellation;
mod check;
pub mod columns;
mod definition;
mod derived_tables;
mod expansion;
mod expression;
mod inputs;
mod matched_orders;
mod metric;
mod metric_sql;
mod resolved_metric;
mod scope;
mod sentence;
mod sql;
mod typed_lines;
mod typed_source;
mod view;

pub use self::amount_read::AmountRead;
pub use self::cancellation::cancellation;
pub use self::check::DefinitionError;
pub use self::definition::{
    BusinessEvent, EventKind, EventSource, NO_TIME, ORDER_NOT_COUNTED, Refunds, SourceLines,
    StatusClass, Statuses, UNCLASSIFIED, YIELDED,
};
pub(crate) use self::expansion::expand_in_zone;
pub use self::expansion::{Branch, EventRead, Expansion, Grain, Lines, expand};
pub use self::expression::{column, parse_expression};
pub use self::matched_orders::{MatchedOrders, OrderKeys};
pub use self::metric::{
    BuyerType, EventAggregate, EventMeasure, Metric, MetricDefinition, MetricFormat, MetricRef,
};
pub use self::resolved_metric::{Formula, ResolvedMetric, resolve_metric};
pub use self::scope::{Definitions, EventScope};
pub(crate) use self::sql::NULL_ONEID;
pub(crate) use self::typed_source::has_guests;
pub use self::view::EventView;

#[cfg(test)]
mod order_tests;
#[cfg(test)]
mod tests;
