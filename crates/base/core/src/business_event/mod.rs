//! Business events and metrics: what counts as a purchase, a booking or a visit, defined once.
//!
//! [`expand`] is the only interpreter of a definition. Row plans and SQL consume its [`Expansion`],
//! and know nothing of statuses or refunds.

mod check;
pub mod columns;
mod definition;
mod expansion;
mod expression;
mod inputs;
mod metric;
mod resolved_metric;
mod scope;
mod sentence;
mod sql;
mod typed_source;
mod view;

pub use self::check::DefinitionError;
pub use self::definition::{
    BusinessEvent, EventKind, EventSource, NO_TIME, Refunds, StatusClass, Statuses, UNCLASSIFIED,
};
pub use self::expansion::{Branch, EventRead, Expansion, Lines, expand};
pub use self::expression::{column, parse_expression};
pub use self::metric::{
    EventAggregate, EventMeasure, Metric, MetricDefinition, MetricFormat, MetricRef,
};
pub use self::resolved_metric::{Formula, ResolvedMetric, resolve_metric};
pub use self::scope::{Definitions, EventScope};
pub use self::view::EventView;

#[cfg(test)]
mod tests;
