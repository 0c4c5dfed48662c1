//! The totals in a plan: the value of each new or redefined metric, before and after the change.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, ToMessage, Value,
    access::Permission,
    business_event::{
        EventAggregate, EventKind, MetricFormat, MetricRef, ResolvedMetric, resolve_metric,
    },
    catalog::Catalog,
    number::Decimal,
    schema::TableSchema,
    segment::BindError,
};

use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{internal_sql::select_over, line_searches::mixes_currencies, point::ReadPoint},
        staging::derived_tables::is_named_in,
    },
};

/// A metric's total over all time, before and after a change. A value is `None` if it is NULL or
/// cannot be computed yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MetricEffect {
    pub(crate) metric: MetricRef,
    pub(crate) display: BTreeMap<String, String>,
    pub(crate) format: MetricFormat,
    pub(crate) before: Option<String>,
    pub(crate) after: Option<String>,
}

/// The metrics that are new or computed differently in `after`, over the rows at `point`.
#[tagma_macros::boxed]
pub(super) async fn metric_effects(
    context: &Context,
    point: &ReadPoint,
    after: &Catalog,
) -> Result<Vec<MetricEffect>> {
    let mut effects = Vec::new();
    if !context.caller.allows(Permission::Count) {
        return Ok(effects);
    }
    let mut totals = Totals {
        context,
        point,
        by_sql: BTreeMap::new(),
    };
    for metric in all_metrics(after) {
        let old = resolved(&metric, &point.catalog);
        let Some(new) = resolved(&metric, after) else {
            continue;
        };
        let before = match &old {
            Some(old) if is_computed_alike(old, &new) => continue,
            Some(old) => totals.of(old).await?,
            None => None,
        };
        let after = totals.of(&new).await?;
        if before.is_some() || after.is_some() {
            effects.push(MetricEffect {
                metric,
                display: new.display,
                format: new.format,
                before,
                after,
            });
        }
    }
    Ok(effects)
}

fn resolved(metric: &MetricRef, catalog: &Catalog) -> Option<ResolvedMetric> {
    resolve_metric(metric, &catalog.event_scope(catalog.applied)).ok()
}

fn all_metrics(catalog: &Catalog) -> Vec<MetricRef> {
    let mut metrics = Vec::new();
    for event in catalog.business_events_at(catalog.applied) {
        // For a purchase, these repeat `orders` and `buyers`. Over all time, every buyer is new.
        let is_alias = |metric: &MetricRef| {
            event.kind == EventKind::Purchase
                && matches!(
                    metric.name.as_str(),
                    "count"
                        | "people"
                        | "new_buyers"
                        | "returning_buyers"
                        | "new_buyer_sales"
                        | "returning_buyer_sales"
                )
        };
        metrics.extend(event.metrics().into_iter().filter(|one| !is_alias(one)));
    }
    let stored = catalog.metrics_at(catalog.applied).into_iter();
    metrics.extend(stored.map(|metric| MetricRef {
        event: None,
        name: metric.name.clone(),
    }));
    metrics
}

fn is_computed_alike(old: &ResolvedMetric, new: &ResolvedMetric) -> bool {
    let mut events = old.events.values().zip(new.events.values());
    old.formula == new.formula
        && old.measures == new.measures
        && events.all(|(old, new)| old.sources == new.sources)
}

/// Computes the totals of metrics, and runs each distinct query once. The cache key includes the
/// derived tables, because the same SQL can read tables that are derived differently.
struct Totals<'a> {
    context: &'a Context,
    point: &'a ReadPoint,
    by_sql: BTreeMap<String, Value>,
}

impl Totals<'_> {
    async fn of(&mut self, metric: &ResolvedMetric) -> Result<Option<String>> {
        match self.value(metric).await {
            Ok(value) => Ok((!value.is_null()).then(|| value.to_text())),
            // The metric cannot be computed yet, for example because the same documents create its
            // table.
            Err(error) if error.kind() == ErrorKind::Invalid => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn value(&mut self, metric: &ResolvedMetric) -> Result<Value> {
        let point = self.point;
        let scope = point.catalog.event_scope(point.index);
        let mut values = Vec::new();
        for measure in &metric.measures {
            let event = &metric.events[&measure.event];
            if measure.amount_read(None).is_some()
                && mixes_currencies(self.context, point, event).await?
            {
                return Ok(Value::Null);
            }
            let invalid = |error: BindError| Error::new(error.kind(), error.to_message());
            let sql = measure.total_sql(event, &scope).map_err(invalid)?;
            let mut derived = event.derived_tables(&scope).map_err(invalid)?;
            derived.retain(|table| is_named_in(table, &sql));
            let is_of_people = measure.buyers.is_some()
                || matches!(measure.aggregate, EventAggregate::People { .. });
            values.push(self.number(&sql, derived, !is_of_people).await?);
        }
        let value = metric.evaluate(&values);
        value.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))
    }

    async fn number(
        &mut self,
        sql: &str,
        derived: Vec<TableSchema>,
        reads_guests: bool,
    ) -> Result<Value> {
        let key = format!("{sql} {derived:?} {reads_guests}");
        if let Some(known) = self.by_sql.get(&key) {
            return Ok(known.clone());
        }
        let rows = select_over(self.context, self.point, derived, reads_guests, sql).await?;
        let cell = rows.first().and_then(|row| row.first());
        let number = cell.and_then(|cell| cell.to_text().parse::<Decimal>().ok());
        let value = number.map_or(Value::Null, |number| Value::Decimal {
            unscaled: number.unscaled(),
            scale: number.scale(),
        });
        self.by_sql.insert(key, value.clone());
        Ok(value)
    }
}
