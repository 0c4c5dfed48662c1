//! `metric(NAME)` in ad hoc SQL: declares each metric's aggregate for the SQL guard.

use tagma_core::{
    ErrorKind, ToMessage,
    business_event::{
        EventAggregate,
        columns::{IS_REFUND, OCCURRENCE, SOURCE},
        resolve_metric,
    },
    schema::Name,
    segment::Scope,
    sql_summary::SqlSummary,
    sql_text::quoted,
    sql_views::{METRIC_PREFIX, declaration},
};

use crate::error::{Error, Result};

/// The SQL declarations of the metrics that a query names. Adds the columns that the metrics read
/// to `summary`, so that the views of their business events include those columns.
///
/// # Errors
/// Invalid: a metric is unknown, or is not an aggregate of rows.
pub(super) fn declare_metrics(summary: &mut SqlSummary, scope: &dyn Scope) -> Result<String> {
    let mut declarations = String::new();
    for reference in &summary.metrics {
        let metric = resolve_metric(reference, scope)
            .map_err(|error| Error::new(ErrorKind::Invalid, error.to_message()))?;
        let aggregate = metric
            .aggregate_sql()
            .map_err(|problem| Error::new(ErrorKind::Invalid, problem))?;
        for measure in &metric.measures {
            let mut fixed = vec![IS_REFUND];
            if measure.aggregate == EventAggregate::Occurrences {
                fixed.extend([SOURCE, OCCURRENCE]);
            }
            let fixed = fixed.into_iter().filter_map(|name| Name::new(name).ok());
            summary.columns.extend(fixed.chain(measure.read().columns));
        }
        // A metric that has an aggregate reads exactly one business event.
        for event in metric.events.keys() {
            let query = format!("SELECT {aggregate} AS metric FROM {}", quoted(event));
            declarations += &declaration(&format!("{METRIC_PREFIX}{reference}"), &query);
        }
    }
    Ok(declarations)
}
