//! What a definition asks of `tagma-ml`, and whether the tables allow it.

use tagma_core::{
    business_event::BusinessEvent,
    schema::{ModelForm, ModelMethod, TableSchema},
    segment::Scope,
};
use tagma_ml::{
    Error,
    features::{ColumnRef, PredictionSpec, Purchases, VisitorWindow},
    scan::event_table,
};

use crate::host::Result;

/// Checks the tables and columns that a form names. Its conditions are bound by the caller.
///
/// # Errors
/// Invalid with the first problem.
pub fn check(form: &ModelForm, mut tables: Vec<TableSchema>, scope: &dyn Scope) -> Result<()> {
    let names = scope.business_event_names();
    let events = Vec::from_iter(names.iter().filter_map(|name| scope.business_event(name)));
    tables.retain(|table| scope.table(table.name.as_str()).is_some());
    let tables = &with_events(tables, &events);
    if let ModelMethod::LifetimeValue { .. } = form.method {
        return Ok(purchases(form).check(tables)?);
    }
    for (table, column) in form.exclude.iter().cloned() {
        let Some(schema) = tables.iter().find(|known| known.name == table) else {
            return Err(Error::UnknownTable { table }.into());
        };
        if let Some(column) = column.filter(|name| schema.column(name.as_str()).is_none()) {
            return Err(Error::UnknownColumn { table, column }.into());
        }
    }
    Ok(spec(form).check(tables)?)
}

/// Adds each business event as a table.
pub(crate) fn with_events(
    mut tables: Vec<TableSchema>,
    events: &[BusinessEvent],
) -> Vec<TableSchema> {
    for event in events {
        tables.extend(event_table(event, &tables));
    }
    tables
}

pub(crate) fn spec(form: &ModelForm) -> PredictionSpec {
    let included = form.include.iter().map(|one| ColumnRef {
        table: one.table.clone(),
        column: one.column.clone(),
    });
    PredictionSpec {
        outcome: form.rows.clone(),
        horizon_days: form.horizon_days,
        is_negated: form.method == ModelMethod::Predict { negate: true },
        eligible: form.eligible.clone(),
        needs_no_activity: matches!(form.method, ModelMethod::Uplift(_)),
        included: included.collect(),
        excluded: form.exclude.clone(),
        without_history: Vec::new(),
        lag_days: 0,
        visitors: VisitorWindow::default(),
    }
}

pub(crate) fn purchases(form: &ModelForm) -> Purchases {
    let amount = match &form.method {
        ModelMethod::LifetimeValue { amount, .. } => amount.clone(),
        ModelMethod::Predict { .. } | ModelMethod::Uplift(_) => None,
    };
    Purchases {
        rows: form.rows.clone(),
        amount,
        separates_amounts: true,
    }
}
