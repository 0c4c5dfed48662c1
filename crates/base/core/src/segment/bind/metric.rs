//! Binds `metric(name)`: its measures become subqueries, and its formula combines their results.

use super::{
    error::BindError,
    events::event_read,
    fold::{folded, literal},
    set::Binder,
};
use crate::{
    business_event::{
        BusinessEvent, EventAggregate, EventMeasure, Formula, MetricRef, column, resolve_metric,
    },
    segment::{
        plan::{Node, NodeKind},
        row_plan::RowQuery,
        rows::{Aggregate, Rows, Subquery},
        tree::{CompareOp, Scalar},
    },
    value::{Value, ValueType},
};

impl Binder<'_> {
    /// The value of a metric over one person's lines.
    pub(super) fn metric(&mut self, query: &Subquery, call: &Scalar) -> Result<Node, BindError> {
        let Some(Scalar::Column(name)) = &query.argument else {
            let problem = "metric() requires the name of a metric";
            return Err(Self::misfit(
                call,
                problem,
                "for example, metric(purchase.orders)",
            ));
        };
        let metric = resolve_metric(&MetricRef::from(name), self.scope)?;
        if metric.measures.iter().any(|own| own.buyers.is_some()) {
            let problem = "new and returning buyers are defined only for a period";
            let hint = "use `tagma events --metric`, or compare min(ts) with a date";
            return Err(Self::misfit(call, problem, hint));
        }
        let event = self.scope.business_event(query.rows.table.as_str());
        let mut values = Vec::new();
        for measure in &metric.measures {
            let Some(event) = event.as_ref().filter(|event| event.name == measure.event) else {
                let problem = format!(
                    "the metric reads `{}`, not `{}`",
                    measure.event, query.rows.table
                );
                let hint = "select FROM the metric's event, with one subquery for each event";
                return Err(Self::misfit(call, problem, hint));
            };
            let mut parts = self.measure_queries(event, measure, &query.rows)?;
            if let EventAggregate::People { at_least } = measure.aggregate {
                values.push(one_if_at_least(self.rows.event_result(parts), at_least));
                continue;
            }
            if matches!(metric.formula, Formula::Measure(_)) {
                parts[0].text = call.to_string();
            }
            values.push(self.rows.event_result(parts));
        }
        self.formula(&metric.formula, &values, call)
    }

    /// The queries of one measure of a metric. For a measure of people, they count the person's
    /// occurrences.
    fn measure_queries(
        &mut self,
        event: &BusinessEvent,
        measure: &EventMeasure,
        rows: &Rows,
    ) -> Result<Vec<RowQuery>, BindError> {
        let (aggregate, argument) = match &measure.aggregate {
            EventAggregate::Occurrences | EventAggregate::People { .. } => (Aggregate::Count, None),
            EventAggregate::Sum(name) => (Aggregate::Sum, Some(column(name))),
            EventAggregate::Distinct(name) => (Aggregate::CountDistinct, Some(column(name))),
        };
        let filters = rows.filter.iter().chain(&measure.filter).cloned();
        let rows = Rows {
            filter: filters.reduce(|first, second| Scalar::And(vec![first, second])),
            ..rows.clone()
        };
        let by_occurrence = argument.is_none();
        let call = Scalar::Subquery(Box::new(Subquery {
            aggregate,
            argument,
            rows: rows.clone(),
        }));
        let mut read = event_read(&[&call]);
        read.lines = measure.read().lines;
        let mut parts = self.event_queries(event, &rows, &read, &call, by_occurrence)?;
        if by_occurrence {
            // Explanations of a segment show this text, so it names the metric instead of
            // `count(*)`.
            let counted = format!("metric({}.count)", event.name);
            parts[0].text = parts[0].text.replacen("count(*)", &counted, 1);
        }
        Ok(parts)
    }

    fn formula(
        &mut self,
        formula: &Formula,
        measures: &[Node],
        call: &Scalar,
    ) -> Result<Node, BindError> {
        match formula {
            Formula::Measure(number) => Ok(measures[*number].clone()),
            Formula::Number(number) => self.literal(number, None, call),
            Formula::Arithmetic(op, left, right) => {
                let left = self.formula(left, measures, call)?;
                let right = self.formula(right, measures, call)?;
                Self::computed(*op, left, right, call)
            }
        }
    }
}

/// `CASE WHEN count >= minimum THEN 1 ELSE 0 END`.
fn one_if_at_least(count: Node, minimum: u32) -> Node {
    let int = |number: u32| literal(ValueType::Int, Value::Int(number.into()));
    let is_counted = NodeKind::Compare {
        op: CompareOp::GtEq,
        left: Box::new(count),
        right: Box::new(int(minimum)),
    };
    let kind = NodeKind::Case {
        branches: vec![(folded(ValueType::Bool, is_counted), int(1))],
        otherwise: Some(Box::new(int(0))),
    };
    folded(ValueType::Int, kind)
}
