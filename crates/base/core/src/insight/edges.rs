//! Builds bins from edges that the user specifies.

use super::{
    error::{BINS_MAX, InsightError},
    group::Group,
};
use crate::{
    number::Decimal,
    order_statistics::Span,
    schema::TagKind,
    segment::TagSlot,
    time::{TimestampText, Zone, local_to_utc, parse_date, parse_timestamp},
    value::Value,
};

/// A bin and its range of raw values; `None` if the tag cannot have a value in it.
pub(super) type Bin = (Group, Option<Span>);

/// A bin edge, with its value rounded up (`ceiling`) and down (`floor`) to the tag's raw units.
struct Edge {
    value: Value,
    ceiling: i128,
    floor: i128,
}

/// The bins of a tag of numbers, dates or timestamps; timestamps without an offset are local to
/// `zone`.
///
/// # Errors
/// If the tag's kind has no order, or if edges are invalid, not ascending, too few or too many.
pub(super) fn bins(tag: &TagSlot, texts: &[String], zone: Zone) -> Result<Vec<Bin>, InsightError> {
    let asked = texts.len().saturating_sub(1);
    if !(1..=BINS_MAX).contains(&asked) {
        return Err(InsightError::Bins {
            tag: tag.name.clone(),
            asked,
            limit: BINS_MAX,
        });
    }
    let edges = texts.iter().map(|text| edge(tag, text.trim(), zone));
    let edges = edges.collect::<Result<Vec<_>, _>>()?;
    let mut bins = Vec::with_capacity(asked);
    for (index, pair) in edges.windows(2).enumerate() {
        let [low, high] = pair else { continue };
        if !ascend(&low.value, &high.value) {
            return Err(InsightError::Order {
                tag: tag.name.clone(),
                edge: texts[index].clone(),
                next: texts[index + 1].clone(),
            });
        }
        let closed = index + 1 == asked;
        let last = if closed { high.floor } else { high.ceiling - 1 };
        let group = Group::Bin {
            low: low.value.clone(),
            high: high.value.clone(),
            closed,
        };
        bins.push((group, span(low.ceiling, last)));
    }
    Ok(bins)
}

fn ascend(low: &Value, high: &Value) -> bool {
    match (number(low), number(high)) {
        (Some(low), Some(high)) => low < high,
        _ => low < high,
    }
}

fn number(value: &Value) -> Option<Decimal> {
    match value {
        Value::Decimal { unscaled, scale } => Decimal::new(*unscaled, *scale).ok(),
        _ => None,
    }
}

/// The range `low..=high` limited to Int64, which tags store; `None` if that is empty.
fn span(low: i128, high: i128) -> Option<Span> {
    let span = Span {
        low: low.max(i64::MIN.into()),
        high: high.min(i64::MAX.into()),
    };
    (span.low <= span.high).then_some(span)
}

fn edge(tag: &TagSlot, text: &str, zone: Zone) -> Result<Edge, InsightError> {
    let (edge, form) = match tag.kind {
        TagKind::Int => (of_number(text, 0), "a number, such as 100 or 0.5"),
        TagKind::Decimal { scale, .. } => (of_number(text, scale), "a number, such as 100 or 0.5"),
        TagKind::Date => (of_date(text), "a date as YYYY-MM-DD"),
        TagKind::Timestamp => (
            of_timestamp(text, zone),
            "a timestamp as YYYY-MM-DD or YYYY-MM-DD HH:MM:SS+08:00",
        ),
        TagKind::Bool | TagKind::Category | TagKind::Set | TagKind::Text => {
            return Err(InsightError::NoBins {
                tag: tag.name.clone(),
                kind: tag.kind,
            });
        }
    };
    edge.ok_or_else(|| InsightError::Edge {
        tag: tag.name.clone(),
        text: text.chars().take(64).collect(),
        form,
    })
}

/// Parses a numeric edge, and rounds it up and down to multiples of `10^-scale`.
fn of_number(text: &str, scale: u8) -> Option<Edge> {
    let number: Decimal = text.parse().ok()?;
    let (floor, ceiling) = match number.rescale(scale) {
        // Rescaling truncates toward zero.
        Ok(cut) => (
            cut.unscaled() - i128::from(cut > number),
            cut.unscaled() + i128::from(cut < number),
        ),
        // The edge needs more than 38 digits, so it is outside the range of all values.
        Err(_) if number.unscaled() < 0 => (i128::MIN / 2, i128::MIN / 2),
        Err(_) => (i128::MAX / 2, i128::MAX / 2),
    };
    Some(Edge {
        value: Value::Decimal {
            unscaled: number.unscaled(),
            scale: number.scale(),
        },
        ceiling,
        floor,
    })
}

fn of_date(text: &str) -> Option<Edge> {
    let days = parse_date(text).ok()?;
    Some(exactly(Value::Date(days), days.into()))
}

fn of_timestamp(text: &str, zone: Zone) -> Option<Edge> {
    let micros = match parse_timestamp(text).ok()? {
        TimestampText::Instant(micros) => micros,
        TimestampText::Local(micros) => local_to_utc(micros, zone).ok()?,
    };
    Some(exactly(Value::Timestamp(micros), micros))
}

fn exactly(value: Value, raw: i64) -> Edge {
    Edge {
        value,
        ceiling: raw.into(),
        floor: raw.into(),
    }
}
