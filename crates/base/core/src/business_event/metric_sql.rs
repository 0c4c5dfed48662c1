//! A metric as one SQL aggregate over the view of its business event.

use super::{
    metric::{EventAggregate, EventMeasure},
    resolved_metric::{Formula, ResolvedMetric},
};
use crate::{
    Message, message,
    schema::operand_with,
    segment::{ArithmeticOp, Scalar, print_scalar},
    sql_text::quoted,
};

/// Identifies an occurrence that has a key. A guest's `oneid` is NULL.
const OCCURRENCE_KEY: &str = "coalesce(CAST(oneid AS VARCHAR), '') || ':' || \"source\" || ':' || \
                              CAST(occurrence AS VARCHAR)";

impl ResolvedMetric {
    /// An aggregate expression over the unqualified columns of the event's view.
    ///
    /// # Errors
    /// If the metric reads several events, or its value depends on more than the rows of a group.
    pub fn aggregate_sql(&self) -> Result<String, Message> {
        if self.events.len() > 1 {
            return Err(message!(
                "metric_sql_several_events",
                "metric `{metric}` reads several events, so it is not an SQL aggregate: use \
                 `tagma events --metric {metric}`",
                metric = self.reference,
            ));
        }
        let is_per_person = |measure: &EventMeasure| {
            measure.buyers.is_some()
                || matches!(measure.aggregate, EventAggregate::People { at_least: 2.. })
        };
        if self.measures.iter().any(is_per_person) {
            return Err(message!(
                "metric_sql_per_person",
                "metric `{metric}` depends on each person's other occurrences, so it is not an SQL \
                 aggregate: use `tagma events --metric {metric}`",
                metric = self.reference,
            ));
        }
        self.formula_sql(&self.formula)
    }

    fn formula_sql(&self, formula: &Formula) -> Result<String, Message> {
        Ok(match formula {
            Formula::Measure(position) => measure_sql(&self.measures[*position])?,
            Formula::Number(number) => print_scalar(&Scalar::Literal(number.clone())),
            Formula::Arithmetic(op, left, right) => {
                let sign = match op {
                    ArithmeticOp::Add => '+',
                    ArithmeticOp::Sub => '-',
                    ArithmeticOp::Mul => '*',
                    ArithmeticOp::Div => '/',
                };
                let left = self.formula_sql(left)?;
                let right = self.formula_sql(right)?;
                format!("({left} {sign} {right})")
            }
        })
    }
}

fn measure_sql(measure: &EventMeasure) -> Result<String, Message> {
    let mut conditions = Vec::new();
    if let Some(filter) = &measure.filter {
        let sql = operand_with(filter, &|column| quoted(&column.name));
        conditions.push(sql.map_err(Message::from)?);
    }
    if !measure.reads_refunds() {
        conditions.push("NOT is_refund".to_owned());
    }
    let selected = |value: &str| {
        if conditions.is_empty() {
            return value.to_owned();
        }
        format!("CASE WHEN {} THEN {value} END", conditions.join(" AND "))
    };
    Ok(match &measure.aggregate {
        EventAggregate::Sum(name) => format!("coalesce(sum({}), 0)", selected(&quoted(name))),
        EventAggregate::Distinct(name) => format!("count(DISTINCT {})", selected(&quoted(name))),
        EventAggregate::People { .. } => format!("count(DISTINCT {})", selected("oneid")),
        EventAggregate::Occurrences => format!(
            "(count(DISTINCT {}) + count({}))",
            selected(OCCURRENCE_KEY),
            selected("CASE WHEN occurrence IS NULL THEN 1 END")
        ),
    })
}

#[cfg(test)]
mod tests {
    use crate::{
        business_event::{MetricRef, resolve_metric},
        document::Declarations,
    };

    const SHOP: &str = "
identifier: member
---
table: orders
kind: events
time: at
identifiers: {member: who}
columns: {at: date, num: text, paid: int}
---
business_event: purchase
kind: purchase
sources: [{table: orders, occurrence: num, amount: paid}]
---
{metric: large, of: purchase, sum: net_amount, where: amount > 5}
---
{metric: share, formula: 100 * large / purchase.buyers}
---
{metric: loyal, of: purchase, count: occurrences, buyers: returning}
";

    fn sql(name: &str) -> Result<String, String> {
        let declared = Declarations::of(&[SHOP]);
        let metric = resolve_metric(&MetricRef::parse(name).unwrap(), &declared.scope());
        metric.unwrap().aggregate_sql().map_err(|error| error.text)
    }

    #[test]
    fn a_formula_combines_aggregates_of_the_selected_lines() {
        assert_eq!(
            sql("share").unwrap(),
            "((100 * coalesce(sum(CASE WHEN (\"amount\" > 5) THEN \"net_amount\" END), 0)) / \
             count(DISTINCT CASE WHEN NOT is_refund THEN oneid END))"
        );
    }

    #[test]
    fn a_metric_of_peoples_histories_is_not_an_aggregate() {
        for name in ["purchase.repeat_rate", "purchase.new_buyers", "loyal"] {
            assert!(sql(name).unwrap_err().contains("tagma events"), "{name}");
        }
    }
}
