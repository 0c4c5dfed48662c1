//! The keys `order` and `refunds` of `aggregate` and `rfm`, and their part of the derived SQL.

use serde::{Deserialize, Serialize};

use super::{
    condition_sql::operand,
    definition::{Computation, RowForm, RowSelection},
};
use crate::{
    catalog::Refusal,
    diagnostic::Diagnostic,
    error::ErrorKind,
    id::AsOf,
    schema::Name,
    segment::{Rows, Scalar, Scope, rows_are_disjoint},
    sql_text::{quoted, string_literal},
};

/// How the rows of a table make up purchases. By default, every row is one purchase.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderLines {
    /// The column with the order number. A row in which it is NULL is an order of its own.
    pub order: Option<Name>,
    /// The condition that marks refunds, in the segment language, as written.
    pub refunds: Option<String>,
}

impl OrderLines {
    /// Whether every row is one purchase.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// The refunds among all rows of `table`; `None` without a condition for them.
    ///
    /// # Errors
    /// Why the text is not a condition.
    pub fn refund_rows(&self, table: &Name) -> Result<Option<Rows>, String> {
        let rows = self.refunds.as_ref().map(|condition| RowSelection {
            filter: Some(condition.clone()),
            ..RowSelection::all_of(table.clone())
        });
        rows.map(|rows| rows.filtered()).transpose()
    }

    /// Checks that SQL can express the condition for refunds.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn check_syntax(&self, table: &Name) -> Result<(), String> {
        self.sql(table).map(drop)
    }

    fn sql(&self, table: &Name) -> Result<LineSql, String> {
        let condition = self.refund_rows(table)?.and_then(|rows| rows.filter);
        Ok(LineSql {
            order: self.order.as_ref().map(quoted),
            refund: condition.map(|c| operand(&c)).transpose()?,
            is_signed: false,
        })
    }
}

/// [`OrderLines`] as SQL. Without `order` and `refund`, its aggregates are the plain ones.
pub(super) struct LineSql {
    pub(super) order: Option<String>,
    pub(super) refund: Option<String>,
    /// Whether refund amounts already have the right sign, so that they can simply be summed.
    pub(super) is_signed: bool,
}

impl LineSql {
    /// The SQL condition for rows that are not refunds; `None` if refunds are not distinguished.
    pub(super) fn purchase(&self) -> Option<String> {
        let refund = self.refund.as_ref()?;
        Some(format!("{refund} IS NOT TRUE"))
    }

    /// `aggregate` over the rows that are not refunds.
    pub(super) fn of_purchases(&self, aggregate: &str) -> String {
        filtered(aggregate, self.purchase().as_deref())
    }

    /// The `HAVING` clause that drops groups with only refunds; empty without a refund condition.
    pub(super) fn having_purchase(&self) -> String {
        match self.refund {
            Some(_) => format!("\nHAVING {} > 0", self.of_purchases("count(*)")),
            None => String::new(),
        }
    }

    /// The number of orders among the rows that satisfy `condition`.
    pub(super) fn orders(&self, condition: Option<&str>) -> String {
        let count = |argument: &str| filtered(&format!("count({argument})"), condition);
        match &self.order {
            Some(order) => {
                let distinct = count(&format!("DISTINCT {order}"));
                format!("({distinct} + {} - {})", count("*"), count(order))
            }
            None => count("*"),
        }
    }

    /// The SQL for the sum of `column` net of refunds. Unless `is_signed`, refunds are subtracted
    /// whatever their sign.
    pub(super) fn net_sum(&self, column: &str) -> String {
        match self.refund.as_ref().filter(|_| !self.is_signed) {
            Some(refund) => format!(
                "sum(CASE WHEN {refund} AND {column} > 0 THEN 0 - {column} ELSE {column} END)"
            ),
            None => format!("sum({column})"),
        }
    }
}

fn filtered(aggregate: &str, condition: Option<&str>) -> String {
    match condition {
        Some(condition) => format!("{aggregate} FILTER (WHERE {condition})"),
        None => aggregate.to_owned(),
    }
}

impl RowForm {
    /// The form's settings `order` and `refunds`, if it has one of them.
    pub fn order_lines(&self) -> Option<&OrderLines> {
        let lines = match &self.computation {
            Computation::Aggregate(form) => &form.lines,
            Computation::Rfm(form) => &form.lines,
            _ => return None,
        };
        (!lines.is_default()).then_some(lines)
    }

    /// Checks the names and types in `refunds`, and that `event` and `where` leave refunds to
    /// subtract.
    ///
    /// # Errors
    /// What is wrong and what to do.
    pub fn check_refunds(&self, scope: &dyn Scope, as_of: AsOf, zone: &str) -> Result<(), Refusal> {
        let invalid =
            |problem: String| Refusal::new(ErrorKind::Invalid, format!("`refunds`: {problem}"));
        let lines = self.order_lines();
        let refunds = lines.map(|lines| lines.refund_rows(&self.rows.table));
        let Some(refunds) = refunds.transpose().map_err(invalid)?.flatten() else {
            return Ok(());
        };
        let selected = self.rows.with_events().map_err(invalid)?;
        let is_excluded = rows_are_disjoint([selected, refunds], scope, as_of, zone)
            .map_err(|error| invalid(error.to_string()).with_diagnostic(error.diagnostic()))?;
        if is_excluded {
            let problem = "`event` or `where` excludes every refund, so none would be subtracted: \
                           select both purchases and refunds, or remove `refunds`";
            let diagnostic = Diagnostic::new("refunds_not_selected");
            return Err(invalid(problem.to_owned()).with_diagnostic(diagnostic));
        }
        Ok(())
    }
}

impl RowSelection {
    /// How the rows form orders and refunds: as the business event defines, or else as `keys` do.
    pub(super) fn lines(&self, keys: &OrderLines) -> Result<LineSql, String> {
        match self.business_event {
            Some(shape) => shape.lines(self),
            None => keys.sql(&self.table),
        }
    }

    /// As [`RowSelection::filtered`], with `event IN (…)` for `events` added to the filter.
    fn with_events(&self) -> Result<Rows, String> {
        let mut rows = self.filtered()?;
        if self.events.is_empty() {
            return Ok(rows);
        }
        let events = self.events.iter().map(|event| string_literal(event));
        let of_events = Self {
            filter: Some(format!("event IN ({})", Vec::from_iter(events).join(", "))),
            ..self.clone()
        };
        let conditions = [of_events.filtered()?.filter, rows.filter.take()];
        let mut conditions: Vec<Scalar> = conditions.into_iter().flatten().collect();
        rows.filter = match conditions.len() {
            1 => conditions.pop(),
            _ => Some(Scalar::And(conditions)),
        };
        Ok(rows)
    }
}
