//! What a [`RowForm`] requires of its table, and the kinds that its tag can have.

use super::definition::{AggregateFunction, Computation, EventValue, RowForm};
use crate::{
    catalog::Refusal,
    diagnostic::Diagnostic,
    error::ErrorKind,
    schema::{ColumnType, Name, TableSchema, TagKind},
    segment::nearest,
};

/// The precision of an inferred decimal kind, which is the maximum for a tag.
const PRECISION: u8 = 18;

/// The scale of values from a `float` column.
const FLOAT_SCALE: u8 = 4;

/// The minimum scale of a mean.
const MEAN_SCALE: u8 = 2;

fn decimal(scale: u8) -> TagKind {
    TagKind::Decimal {
        precision: PRECISION,
        scale: scale.min(PRECISION),
    }
}

impl ColumnType {
    /// The kind of a tag that has the values of such a column.
    pub fn tag_kind(self) -> TagKind {
        match self {
            Self::Bool => TagKind::Bool,
            Self::Int => TagKind::Int,
            Self::Float => decimal(FLOAT_SCALE),
            Self::Decimal { scale, .. } => decimal(scale),
            Self::Text => TagKind::Category,
            Self::Date => TagKind::Date,
            Self::Timestamp => TagKind::Timestamp,
        }
    }

    fn is_numeric(self) -> bool {
        matches!(self, Self::Int | Self::Float | Self::Decimal { .. })
    }
}

impl TableSchema {
    /// The type of a column as queries read it, which includes the aliases `ts` and `event`.
    pub fn queried_type(&self, name: &Name) -> Option<ColumnType> {
        match (self.column(name.as_str()), name.as_str()) {
            (Some(column), _) => Some(column.column_type),
            (None, "ts") => self.time.as_ref().map(|_| ColumnType::Timestamp),
            (None, "event") => self.event.as_ref().map(|_| ColumnType::Text),
            (None, _) => None,
        }
    }
}

impl RowForm {
    /// The column whose value a `first` or `last` tag has.
    pub fn copied_column(&self) -> Option<&Name> {
        use EventValue::{Column, RowColumn};
        match &self.computation {
            Computation::First(Column(column) | RowColumn(column, _))
            | Computation::Last(Column(column) | RowColumn(column, _)) => Some(column),
            _ => None,
        }
    }

    /// The tag's kind if its document specifies none.
    ///
    /// # Errors
    /// The column that the kind depends on, if `type_of` does not know it.
    pub fn inferred_kind(
        &self,
        type_of: impl Fn(&Name) -> Option<ColumnType>,
    ) -> Result<TagKind, Name> {
        let kind_of = |column: &Name| match type_of(column) {
            Some(column_type) => Ok(column_type.tag_kind()),
            None => Err(column.clone()),
        };
        Ok(match &self.computation {
            Computation::Aggregate(form) if !form.bins.is_empty() => TagKind::Category,
            Computation::Aggregate(form) => match &form.column {
                Some(column) if !form.function.is_count() => {
                    let is_mean = form.function == AggregateFunction::Avg;
                    match kind_of(column)? {
                        TagKind::Decimal { scale, .. } if is_mean => decimal(scale.max(MEAN_SCALE)),
                        _ if is_mean => decimal(MEAN_SCALE),
                        kind @ TagKind::Decimal { .. } => kind,
                        _ => TagKind::Int,
                    }
                }
                _ => TagKind::Int,
            },
            Computation::First(value) | Computation::Last(value) => match value {
                EventValue::Time => TagKind::Timestamp,
                EventValue::Date => TagKind::Date,
                EventValue::DaysSince => TagKind::Int,
                EventValue::Column(column) | EventValue::RowColumn(column, _) => kind_of(column)?,
            },
            Computation::Preference(form) if form.top > 1 => TagKind::Set,
            Computation::Preference(_) | Computation::Rfm(_) => TagKind::Category,
            Computation::Recommend(form) => form.inferred_kind(),
        })
    }

    /// Checks a kind that the document gives.
    ///
    /// # Errors
    /// The kinds that the tag can have.
    pub fn check_kind(&self, kind: TagKind) -> Result<(), &'static str> {
        let is_string = matches!(kind, TagKind::Category | TagKind::Text);
        let is_number = matches!(kind, TagKind::Int | TagKind::Decimal { .. });
        let (fits, expected) = match &self.computation {
            Computation::Aggregate(form) if form.bins.is_empty() => (is_number, "int or decimal"),
            Computation::Aggregate(_) | Computation::Rfm(_) => (is_string, "category"),
            Computation::First(value) | Computation::Last(value) => match value {
                EventValue::Time => (kind == TagKind::Timestamp, "timestamp"),
                EventValue::Date => (kind == TagKind::Date, "date"),
                EventValue::DaysSince => (kind == TagKind::Int, "int"),
                // The kind is checked when the derived SQL is type-checked.
                EventValue::Column(_) | EventValue::RowColumn(..) => return Ok(()),
            },
            Computation::Preference(form) if form.top > 1 => (kind == TagKind::Set, "set"),
            Computation::Preference(_) => (is_string || kind == TagKind::Set, "category or set"),
            Computation::Recommend(form) => form.fits(kind),
        };
        if fits { Ok(()) } else { Err(expected) }
    }

    /// Checks that the table has the columns that the computation needs. The row filter is not
    /// checked.
    ///
    /// # Errors
    /// What the table lacks.
    pub fn check_table(&self, table: &TableSchema) -> Result<(), Refusal> {
        let invalid = |message: String, diagnostic: Diagnostic| {
            Refusal::new(ErrorKind::Invalid, message).with_diagnostic(diagnostic)
        };
        let (name, key) = (&table.name, self.computation.key());
        let (needs_time, any, numeric) = match &self.computation {
            Computation::Aggregate(form) => (
                form.function == AggregateFunction::CountDays,
                form.column.as_ref(),
                form.column.as_ref().filter(|_| !form.function.is_count()),
            ),
            Computation::First(_) | Computation::Last(_) => (true, self.copied_column(), None),
            Computation::Preference(form) => (false, Some(&form.column), form.amount.as_ref()),
            Computation::Rfm(form) => (true, None, Some(&form.amount)),
            Computation::Recommend(form) => (true, Some(&form.column), None),
        };
        if table.time.is_none() && (needs_time || self.rows.days.is_some()) {
            return Err(invalid(
                format!("table `{name}` has no time column, which this `{key}` requires"),
                Diagnostic::new("no_time_column").with("table", name),
            ));
        }
        if table.event.is_none() && !self.rows.events.is_empty() {
            return Err(invalid(
                format!("table `{name}` has no event column: use `where` instead of `event`"),
                Diagnostic::new("no_event_column").with("table", name),
            ));
        }
        let order = self.order_lines().and_then(|lines| lines.order.as_ref());
        for column in any.into_iter().chain(numeric).chain(order) {
            let Some(column_type) = table.queried_type(column) else {
                let known = table.columns.iter().map(|known| known.name.as_str());
                let near = nearest(column.as_str(), known);
                let diagnostic = Diagnostic::unknown("column", column, near.as_ref());
                let hint = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
                let message = format!("table `{name}` has no column `{column}`{hint}");
                return Err(invalid(message, diagnostic));
            };
            if numeric == Some(column) && !column_type.is_numeric() {
                return Err(invalid(
                    format!("the column `{column}` must be numeric, but is of type {column_type}"),
                    Diagnostic::new("not_numeric").with("column", column),
                ));
            }
        }
        Ok(())
    }
}
