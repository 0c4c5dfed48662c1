//! Decides whether integer amounts are hundredths of the currency, as in payment systems.

use tagma_core::{
    business_event::{EventSource, Refunds},
    error::ServiceResult as Result,
    message,
    schema::{ColumnType, Name, TableSchema},
    segment::Scalar,
};

use super::{
    formula::Formula,
    sample::Sample,
    source::{SourceDraft, expression},
    words,
};

const SCALE: &str = " * 0.01";
/// Integers may be cents if no sale is below the first of these, and the median reaches the second.
const CENTS_MIN: f64 = 100.0;
const MEDIAN_CENTS_MIN: f64 = 500.0;

fn is_integer(table: &TableSchema, name: &Name) -> bool {
    let column = table.column(name.as_str());
    column.is_some_and(|one| one.column_type == ColumnType::Int)
}

impl SourceDraft<'_, '_> {
    /// Sets `is_in_cents` by the amount of the sales, which is in `table`. A table of refunds has
    /// the unit of its orders.
    pub(super) fn choose_unit(
        &mut self,
        table: &TableSchema,
        amount: &Formula<'_>,
        sample: Option<&Sample>,
    ) -> Result<()> {
        let Some(&name) = amount
            .factors
            .first()
            .filter(|name| is_integer(table, name) && !self.is_refund_table)
        else {
            return Ok(());
        };
        let sample = sample.unwrap_or(&self.sample);
        let mut sales = Vec::from_iter(sample.rows.iter().map(|row| amount.value(sample, *row)));
        sales.retain(|sale| *sale > 0.0);
        sales.sort_by(f64::total_cmp);
        let may_be_cents = sales.first().is_some_and(|least| *least >= CENTS_MIN)
            && sales[(sales.len() - 1) / 2] >= MEDIAN_CENTS_MIN;
        let is_named = words::CENTS.fits(table, name) || name.as_str().ends_with("_分");
        let mut options = vec![
            ("no".to_owned(), message!("proposal_whole_units", "no")),
            (
                "yes".to_owned(),
                message!("proposal_hundredths", "yes, divide it by 100"),
            ),
        ];
        options.rotate_left(usize::from(is_named));
        let text = message!("proposal_cents", "Is `{column}` in cents?", column = name);
        let chosen = self.decide("cents", text, options, may_be_cents && !is_named)?;
        self.require("cents");
        self.is_in_cents = (chosen == 0) == is_named;
        Ok(())
    }
}

/// Whether [`divide_cents`] has changed the amount of a source's sales.
pub(super) fn has_cents(source: &EventSource) -> bool {
    let of_lines = source.lines.as_ref().and_then(|one| one.amount.as_ref());
    let amount = source
        .amount
        .as_ref()
        .or(source.total.as_ref())
        .or(of_lines);
    amount.is_some_and(|amount| amount.to_string().ends_with(SCALE))
}

/// Divides each amount of a source by 100 that starts with an integer column of `tables`.
pub(super) fn divide_cents(source: &mut EventSource, tables: &[&TableSchema]) -> Result<()> {
    let mut amounts: Vec<&mut Scalar> = source.amount.iter_mut().chain(&mut source.total).collect();
    if let Some(lines) = source.lines.as_deref_mut() {
        amounts.extend(lines.amount.iter_mut().chain(&mut lines.refund));
    }
    match &mut source.refunds {
        Some(Refunds::Column(refund)) => amounts.push(refund),
        Some(Refunds::Table(refunds)) => amounts.extend(&mut refunds.amount),
        Some(Refunds::Where(_)) | None => {}
    }
    for amount in amounts {
        let first = amount.columns().first().map(|column| column.name.clone());
        if first.is_some_and(|name| tables.iter().any(|table| is_integer(table, &name))) {
            *amount = expression(&format!("({amount}){SCALE}"))?;
        }
    }
    Ok(())
}
