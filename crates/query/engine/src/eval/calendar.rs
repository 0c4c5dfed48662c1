//! Conditions that read a date or timestamp tag only through one calendar field, such as
//! `month(birthday) = 3`.
//!
//! Such a condition has the same result for all values with the same field, so it is evaluated once
//! per field value. For a date tag, the matching days also become ranges that a kernel can scan.

use tagma_core::{
    Value, ValueType,
    segment::{CalendarField, Node, NodeKind, scalar},
    time::{Zone, zone},
};

use super::{domain::ValueSet, interval::IntervalSet};
use crate::section::TagSection;

/// Maximum number of days, about 179 years, that are enumerated to build ranges. Their codes fit
/// in 16 bits, which the kernel tests against one lookup table.
const ENUMERATED_DAYS_MAX: u64 = 1 << 16;

/// A calendar field of a tag's raw values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TagField {
    field: CalendarField,
    /// The time zone if the tag is a timestamp, `None` if it is a date.
    zone: Option<Zone>,
}

impl TagField {
    /// The field through which a leaf reads its only tag; `None` if it reads the tag in any other
    /// way too.
    pub(super) fn of_leaf(leaf: &Node) -> Option<Self> {
        let mut found = None;
        let mut open = vec![leaf];
        while let Some(node) = open.pop() {
            match &node.kind {
                NodeKind::CalendarField {
                    field,
                    value,
                    zone: name,
                } if matches!(value.kind, NodeKind::Tag(_)) => {
                    let zone = match value.value_type {
                        ValueType::Date => None,
                        _ => Some(zone(name).ok()?),
                    };
                    let own = Self {
                        field: *field,
                        zone,
                    };
                    if *found.get_or_insert(own) != own {
                        return None;
                    }
                }
                NodeKind::Tag(_) => return None,
                _ => open.extend(node.operands()),
            }
        }
        found
    }

    /// The field of a raw value, at most [`CalendarField::MAX`]; `None` for an invalid value.
    pub(super) fn of_raw(self, raw: i64) -> Option<usize> {
        let number = match self.zone {
            Some(zone) => self.field.of_timestamp(raw, zone)?,
            None => self.field.of_date(i32::try_from(raw).ok()?)?,
        };
        (number <= CalendarField::MAX).then_some(number as usize)
    }
}

/// The days of a date tag for which the leaf is TRUE, within the section's bounds. `None` unless
/// the leaf reads only one calendar field and does not fail, and the section has values that span
/// at most `ENUMERATED_DAYS_MAX` days.
pub(super) fn days_where(leaf: &Node, section: &TagSection) -> Option<ValueSet> {
    let field = TagField::of_leaf(leaf)?;
    let bounds = section.all_bounds()?;
    if bounds.max.abs_diff(bounds.min) >= ENUMERATED_DAYS_MAX {
        return None;
    }
    let holds = |value: Value| scalar::matches(leaf, &mut |_| value.clone()).ok();
    let mut results = vec![None; CalendarField::MAX as usize + 1];
    let mut ranges: Vec<(i64, i64)> = Vec::new();
    for day in bounds.min..=bounds.max {
        let result = &mut results[field.of_raw(day)?];
        if result.is_none() {
            *result = Some(holds(Value::Date(i32::try_from(day).ok()?))?);
        }
        if *result != Some(true) {
            continue;
        }
        match ranges.last_mut() {
            Some((_, last)) if *last + 1 == day => *last = day,
            _ => ranges.push((day, day)),
        }
    }
    Some(ValueSet {
        raws: IntervalSet::from_ranges(ranges),
        null: holds(Value::Null)?,
    })
}
