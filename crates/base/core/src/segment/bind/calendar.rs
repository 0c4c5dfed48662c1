//! Binds date and time operations: shifts, truncation, date parts and day differences.

use super::{
    error::BindError,
    family::{Family, family},
    fold::folded,
    set::Binder,
};
use crate::{
    segment::{
        calendar_field::{CalendarField, DatePart},
        plan::{Node, NodeKind},
        tree::{DateUnit, Interval, Literal, Scalar},
    },
    time::local_date,
    value::ValueType,
};

impl Binder<'_> {
    /// Converts a date to the timestamp of its local midnight. Other types are unchanged.
    pub(super) fn lifted(&self, node: Node) -> Node {
        if node.value_type != ValueType::Date {
            return node;
        }
        let kind = NodeKind::LocalMidnight {
            value: Box::new(node),
            zone: self.zone.name().to_owned(),
        };
        folded(ValueType::Timestamp, kind)
    }

    /// Binds a value that must be a date or a timestamp.
    fn time(&mut self, scalar: &Scalar, part: &Scalar) -> Result<Node, BindError> {
        let node = match scalar {
            Scalar::Literal(Literal::Text(text)) => self.moment(text, part)?,
            other => self.value(other, Some(ValueType::Timestamp))?,
        };
        match family(node.value_type) {
            Family::Time | Family::Null => Ok(node),
            _ => {
                let problem = format!(
                    "`{scalar}` has type {}, but a date or timestamp is required",
                    node.value_type
                );
                Err(Self::misfit(part, problem, "use a date or timestamp value"))
            }
        }
    }

    pub(super) fn shift(
        &mut self,
        value: &Scalar,
        by: Interval,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let mut value = self.time(value, part)?;
        if by.micros != 0 {
            value = self.lifted(value);
        }
        let value_type = time_type(value.value_type);
        let kind = NodeKind::Shift {
            value: Box::new(value),
            by,
            zone: self.zone.name().to_owned(),
        };
        Ok(folded(value_type, kind))
    }

    pub(super) fn date_trunc(
        &mut self,
        unit: DateUnit,
        value: &Scalar,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let value = self.time(value, part)?;
        let value_type = time_type(value.value_type);
        let kind = NodeKind::DateTrunc {
            unit,
            value: Box::new(value),
            zone: self.zone.name().to_owned(),
        };
        Ok(folded(value_type, kind))
    }

    pub(super) fn days_between(
        &mut self,
        from: &Scalar,
        to: &Scalar,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let kind = NodeKind::DaysBetween {
            from: Box::new(self.time(from, part)?),
            to: Box::new(self.time(to, part)?),
            zone: self.zone.name().to_owned(),
        };
        Ok(folded(ValueType::Int, kind))
    }

    pub(super) fn date_part(
        &mut self,
        date_part: DatePart,
        value: &Scalar,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let node = self.time(value, part)?;
        if date_part == DatePart::Hour && node.value_type == ValueType::Date {
            let problem = format!("`{value}` is a date, which has no hour");
            return Err(Self::misfit(part, problem, "use a timestamp"));
        }
        Ok(self.calendar_field(CalendarField::Part(date_part), node))
    }

    pub(super) fn days_until_anniversary(
        &mut self,
        value: &Scalar,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let node = self.time(value, part)?;
        let today = local_date(self.as_of.0, self.zone).map_err(BindError::AsOf)?;
        Ok(self.calendar_field(CalendarField::DaysUntilAnniversary { today }, node))
    }

    fn calendar_field(&self, field: CalendarField, value: Node) -> Node {
        let kind = NodeKind::CalendarField {
            field,
            value: Box::new(value),
            zone: self.zone.name().to_owned(),
        };
        folded(ValueType::Int, kind)
    }
}

/// The result type of a time operation: an untyped NULL operand gives a timestamp.
fn time_type(value_type: ValueType) -> ValueType {
    match value_type {
        ValueType::Null => ValueType::Timestamp,
        other => other,
    }
}
