//! The definition of a business event or a metric as one translatable sentence.

use super::{
    columns::{AMOUNT, NET_AMOUNT, REFUND},
    definition::{BusinessEvent, EventKind, EventSource, Refunds},
    expression::NULL,
    metric::{BuyerType, EventAggregate, EventMeasure},
    resolved_metric::{Formula, ResolvedMetric},
};
use crate::{
    Message, message,
    schema::Name,
    segment::{ArithmeticOp, Literal, Scalar},
};

impl BusinessEvent {
    /// A sentence that says which rows count, what an occurrence is, and where amounts and refunds
    /// come from.
    pub fn describe(&self) -> Message {
        message!(
            "event_sentence",
            "Counts {sources}.",
            sources = self.source_phrases()
        )
    }

    fn source_phrases(&self) -> Message {
        Message::join(
            &Vec::from_iter(self.sources.iter().map(source_phrase)),
            "; ",
        )
    }
}

/// The column and the values of `c IS NULL OR c NOT IN (…)`, the form in which a proposed business
/// event excludes rows; `None` for any other condition.
fn exclusion(condition: &Scalar) -> Option<(&Name, String)> {
    let Scalar::Or(parts) = condition else {
        return None;
    };
    let [
        Scalar::IsNull {
            value: tested,
            negated: false,
        },
        Scalar::In {
            value,
            list,
            negated: true,
        },
    ] = parts.as_slice()
    else {
        return None;
    };
    let Scalar::Column(column) = &**value else {
        return None;
    };
    let mut texts = Vec::new();
    for literal in list {
        let Literal::Text(text) = literal else {
            return None;
        };
        texts.push(text.as_str());
    }
    (tested == value).then(|| (&column.name, texts.join(" / ")))
}

fn filtered(mut rows: Message, filter: Option<&Scalar>) -> Message {
    let conditions = match filter {
        Some(Scalar::And(parts)) => parts.as_slice(),
        Some(condition) => std::slice::from_ref(condition),
        None => &[],
    };
    let mut others = conditions.to_vec();
    others.retain(|one| exclusion(one).is_none());
    if !others.is_empty() {
        let condition = if others.len() == 1 {
            others.remove(0)
        } else {
            Scalar::And(others)
        };
        rows = message!(
            "event_phrase_where",
            "{rows} where {condition}",
            rows,
            condition = &condition
        );
    }
    for (column, values) in conditions.iter().filter_map(exclusion) {
        rows = message!(
            "event_phrase_except",
            "{rows} (except where `{column}` is {values})",
            rows,
            column,
            values
        );
    }
    rows
}

fn source_phrase(source: &EventSource) -> Message {
    let rows = message!(
        "event_phrase_rows",
        "rows of `{table}`",
        table = source.table
    );
    let mut rows = filtered(rows, source.filter.as_ref());
    if let Some(status) = &source.status {
        let counted = status.of(source.counted_classes()).into_iter();
        let mut counted = Vec::from_iter(counted.map(|one| one.unwrap_or("NULL")));
        if counted.is_empty() {
            counted.push("—");
        }
        rows = message!(
            "event_phrase_status",
            "{rows} with the status {statuses}",
            rows,
            statuses = counted.join(" / ")
        );
    }
    if !source.occurrence.is_empty() {
        let key = Vec::from_iter(source.occurrence.iter().map(Name::as_str)).join(" + ");
        rows = message!("event_phrase_key", "{rows}, once per `{key}`", rows, key);
    }
    if let Some(amount) = &source.amount {
        rows = message!(
            "event_phrase_amount",
            "{rows}, with the amount `{amount}`",
            rows,
            amount
        );
    }
    rows = order_phrase(rows, source);
    match &source.refunds {
        None => rows,
        Some(Refunds::Column(refund)) => message!(
            "event_phrase_refund_column",
            "{rows} and the refund `{refund}`, dated at the purchase",
            rows,
            refund
        ),
        Some(Refunds::Where(condition)) => message!(
            "event_phrase_refund_rows",
            "{rows} and refunds where {condition}, at their own time",
            rows,
            condition
        ),
        Some(Refunds::Table(refunds)) => message!(
            "event_phrase_refund_table",
            "{rows} and refunds from `{table}`, at their own time",
            rows,
            table = refunds.table
        ),
    }
}

/// Extends the phrase `rows` with the source's `lines`, `total` and `yields_to`.
fn order_phrase(mut rows: Message, source: &EventSource) -> Message {
    if let Some(lines) = &source.lines {
        let table = lines.table.as_ref().unwrap_or(&source.table);
        rows = message!(
            "event_phrase_lines",
            "{rows}, with lines from `{table}`",
            rows,
            table
        );
        rows = filtered(rows, lines.filter.as_ref());
        if let Some(amount) = &lines.amount {
            rows = message!(
                "event_phrase_amount",
                "{rows}, with the amount `{amount}`",
                rows,
                amount
            );
        }
        if let Some(refund) = &lines.refund {
            rows = message!(
                "event_phrase_refund_column",
                "{rows} and the refund `{refund}`, dated at the purchase",
                rows,
                refund
            );
        }
    }
    if let Some(total) = source.total.as_ref().filter(|total| **total != NULL) {
        rows = message!(
            "event_phrase_total",
            "{rows}, with the order total `{total}`",
            rows,
            total
        );
    }
    if let Some(other) = &source.yields_to {
        rows = message!(
            "event_phrase_yields_to",
            "{rows}, except orders that `{other}` also has",
            rows,
            other
        );
    }
    rows
}

impl ResolvedMetric {
    /// A sentence that says how the metric is computed, and from which rows.
    pub fn describe(&self) -> Message {
        let events = self.events.values();
        let sources = events.map(|event| self.of_event(event.source_phrases(), &event.name));
        message!(
            "metric_sentence",
            "Equals {value}, counting {sources}.",
            value = self.formula_phrase(&self.formula),
            sources = Message::join(&Vec::from_iter(sources), "; ")
        )
    }

    /// Appends the business event's name to the phrase `value` if the metric reads several events.
    fn of_event(&self, value: Message, event: &Name) -> Message {
        if self.events.len() == 1 {
            return value;
        }
        message!("metric_phrase_event", "{value} (`{event}`)", value, event)
    }

    fn formula_phrase(&self, formula: &Formula) -> Message {
        let is_plain = |own: &EventMeasure| own.filter.is_none() && own.buyers.is_none();
        let operand = |operand: &Formula| {
            let value = self.formula_phrase(operand);
            match operand {
                Formula::Number(_) => value,
                Formula::Measure(position) if is_plain(&self.measures[*position]) => value,
                _ => message!("metric_phrase_group", "({value})", value),
            }
        };
        match formula {
            Formula::Measure(position) => self.measure_phrase(&self.measures[*position]),
            Formula::Number(number) => Scalar::Literal(number.clone()).to_string().into(),
            Formula::Arithmetic(op, left, right) => {
                let sign = match op {
                    ArithmeticOp::Add => "+",
                    ArithmeticOp::Sub => "−",
                    ArithmeticOp::Mul => "×",
                    ArithmeticOp::Div => "÷",
                };
                message!(
                    "metric_phrase_arithmetic",
                    "{left} {sign} {right}",
                    left = operand(left),
                    sign,
                    right = operand(right)
                )
            }
        }
    }

    fn measure_phrase(&self, measure: &EventMeasure) -> Message {
        let event = self.events.get(&measure.event);
        let unit = match event.map(|event| event.kind) {
            Some(EventKind::Purchase) => message!("metric_phrase_orders", "orders"),
            _ => message!("metric_phrase_occurrences", "occurrences"),
        };
        let value = match &measure.aggregate {
            EventAggregate::Occurrences => {
                message!("metric_phrase_count", "the number of {unit}", unit)
            }
            EventAggregate::People { at_least } => message!(
                "metric_phrase_people",
                "the people with {count} or more {unit}",
                count = at_least,
                unit
            ),
            EventAggregate::Distinct(column) => message!(
                "metric_phrase_distinct",
                "the number of distinct values of `{column}`",
                column
            ),
            EventAggregate::Sum(column) => match column.as_str() {
                AMOUNT => message!("metric_phrase_paid", "the amount before refunds"),
                REFUND => message!("metric_phrase_refunded", "the amount refunded"),
                NET_AMOUNT => message!("metric_phrase_net", "the amount after refunds"),
                _ => message!("metric_phrase_sum", "the sum of `{column}`", column),
            },
        };
        let value = match measure.buyers {
            Some(BuyerType::New) => message!(
                "metric_phrase_new_buyers",
                "{value}, among people whose first occurrence is in the period",
                value
            ),
            Some(BuyerType::Returning) => message!(
                "metric_phrase_returning_buyers",
                "{value}, among people whose first occurrence is before the period",
                value
            ),
            None => value,
        };
        self.of_event(filtered(value, measure.filter.as_ref()), &measure.event)
    }
}
