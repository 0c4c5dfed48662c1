//! The per-person SQL that summarizes purchases.

use tagma_core::{
    schema::{Name, RowSelection, TableSchema},
    sql_text::quoted,
};

use crate::{
    Error, Result,
    features::{TODAY, dated_table, is_number, row_conditions},
};

/// SQL for `oneid`, `repeats`, `last_day`, `age_days` and `repeat_spend` of every buyer, as in
/// [`super::Customer`]. It reads the days before that of `now()`. Without `amount`, the spend is 0.
///
/// # Errors
/// For a table without times, an amount that is not a number, or an invalid condition.
pub fn customers_sql(
    purchases: &RowSelection,
    amount: Option<&Name>,
    tables: &[TableSchema],
) -> Result<String> {
    let schema = dated_table(purchases, tables)?;
    let mut spend = "0".to_owned();
    if let Some(name) = amount {
        let (table, column) = (schema.name.clone(), name.clone());
        match schema.column(name.as_str()) {
            None => return Err(Error::UnknownColumn { table, column }),
            Some(found) if !is_number(found) => return Err(Error::NotAnAmount { table, column }),
            Some(_) => spend = format!("coalesce(sum({}), 0)", quoted(name)),
        }
    }
    let (table, conditions) = (quoted(&schema.name), row_conditions(purchases)?);
    Ok(format!(
        "SELECT oneid, count(*) - 1 AS repeats, max(age) - min(age) AS last_day,\n  \
         max(age) - 1 AS age_days,\n  \
         CAST(sum(spend) - max_by(spend, age) AS DOUBLE) AS repeat_spend\n\
         FROM (SELECT oneid, days_between(ts, now()) AS age, {spend} AS spend FROM {table}\n  \
         WHERE ts < {TODAY}{conditions} GROUP BY oneid, days_between(ts, now()))\n\
         GROUP BY oneid"
    ))
}
