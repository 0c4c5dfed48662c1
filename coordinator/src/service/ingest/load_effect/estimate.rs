//! Estimates the figures after a load from rows that are not loaded yet. Nothing is written.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::RecordBatch;
use bytes::Bytes;
use tagma_cells::RowLimit;
use tagma_core::{
    ErrorKind,
    number::Decimal,
    schema::{Name, TableSchema},
};

use super::{
    figures::LoadFigure,
    people::{PeopleEstimate, resolve_people},
    rows::{RowChange, RowLayout, deletion_flags},
    sales::SalesPlan,
    statuses::with_inferred_statuses,
};
use crate::{
    error::{Error, Result},
    service::{Context, ingest::coverage::lacking_rows, read::point::ReadPoint},
};

/// Sets `after` in those `figures` that can be estimated, and adds `merges` and `rejected`.
///
/// # Errors
/// As [`RowLimit::read`]; those of the identity map.
#[tagma_macros::boxed]
pub(super) async fn estimate(
    context: &Context,
    point: &ReadPoint,
    name: &Name,
    ipc: Bytes,
    replaces: bool,
    covers: bool,
    figures: &mut Vec<LoadFigure>,
) -> Result<()> {
    if ipc.is_empty() {
        for figure in figures {
            figure.after = figure.before;
        }
        return Ok(());
    }
    // The caller's catalog may hide the identifier columns, which every file has.
    let table = context
        .catalog()
        .table_at(name.as_str(), point.index)
        .cloned();
    let table = table.ok_or_else(|| Error::unknown("table", name.as_str(), None))?;
    let batch = RowLimit::of_estimate(table.columns.len()).read(ipc)?;
    let people = estimate_people(context, point, &table, &batch).await?;
    let growth = people.created.cast_signed() - people.merges.cast_signed();
    let mut of_load = vec![LoadFigure::of_load(
        "rejected",
        people.rejected.len() as u64,
    )];
    if add(figures, "people", None, Decimal::from(growth)) {
        of_load.insert(0, LoadFigure::of_load("merges", people.merges));
    }
    for figure in &mut of_load {
        figure.is_estimated = true;
    }
    figures.extend(of_load);
    if !context.caller.sees_statistics() {
        return Ok(());
    }

    let plans = sales_plans(point, &table, &batch, figures);
    let needed = BTreeSet::from_iter(plans.values().flat_map(|plan| plan.stored_columns(&table)));
    let layout = RowLayout::new(&table, needed);
    let mut new = layout.planned_rows(&batch, &people)?;
    if covers {
        for deletions in lacking_rows(context, &table, &batch).await? {
            let no_people = PeopleEstimate {
                owners: vec![None; deletions.num_rows()],
                ..PeopleEstimate::default()
            };
            new.extend(layout.planned_rows(&deletions, &no_people)?);
        }
    }
    let mut stored = Vec::new();
    if !replaces {
        let Ok(found) = layout.stored_rows(context, point, &new, &people).await else {
            return Ok(());
        };
        stored = found;
    }
    let change = layout.net_change(new, stored);
    add_rows(figures, &change, replaces);
    for (event, plan) in &plans {
        if let Some(change) = plan
            .change(context, point, &layout, &change, replaces)
            .await
        {
            add(figures, "sales", Some(event), change.sales);
            add(figures, "orders", Some(event), change.orders);
        }
    }
    Ok(())
}

pub(super) async fn estimate_people(
    context: &Context,
    point: &ReadPoint,
    table: &TableSchema,
    batch: &RecordBatch,
) -> Result<PeopleEstimate> {
    context.directory.reached_soon(point.index).await?;
    let context = context.clone();
    let table = table.clone();
    let batch = batch.clone();
    let index = point.index;
    let resolving = tokio::task::spawn_blocking(move || {
        let deletions = deletion_flags(&table, &batch);
        resolve_people(&context, &table, &batch, &deletions, index)
    });
    let resolved = resolving.await;
    resolved.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}

/// A [`SalesPlan`] for each business event in `figures` whose change can be computed from the rows
/// of `table` alone.
fn sales_plans(
    point: &ReadPoint,
    table: &TableSchema,
    rows: &RecordBatch,
    figures: &[LoadFigure],
) -> BTreeMap<Name, SalesPlan> {
    let scope = point.catalog.event_scope(point.index);
    let mut plans = BTreeMap::new();
    for event in point.catalog.business_events_at(point.index) {
        let is_shown = figures
            .iter()
            .any(|one| one.event.as_ref() == Some(&event.name));
        let event = with_inferred_statuses(event, &table.name, rows);
        if is_shown && let Some(plan) = SalesPlan::for_estimate(&event, &scope, &table.name) {
            plans.insert(event.name.clone(), plan);
        }
    }
    plans
}

fn add_rows(figures: &mut [LoadFigure], change: &RowChange, replaces: bool) {
    let added = change.added.len() as i64;
    let removed = change.removed.len() as i64;
    add(figures, "rows", None, Decimal::from(added - removed));
    if replaces && let Some(rows) = figures.iter_mut().find(|one| one.name == "rows") {
        rows.after = Some(Decimal::from(added));
    }
}

/// Estimates a figure as its earlier value plus `change`. Returns whether there is such a figure.
fn add(figures: &mut [LoadFigure], name: &str, event: Option<&Name>, change: Decimal) -> bool {
    let mut all = figures.iter_mut();
    let Some(figure) = all.find(|one| one.name == name && one.event.as_ref() == event) else {
        return false;
    };
    figure.after = figure.before.and_then(|before| before.add(change).ok());
    figure.is_estimated = figure.after.is_some();
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_added_exactly_and_only_to_the_figure_of_its_event() {
        let number = |text: &str| text.parse::<Decimal>().expect("a number");
        let name = |text: &str| Name::new(text).expect("a name");
        let sales = |event: &str| LoadFigure {
            name: "sales",
            event: Some(name(event)),
            before: Some(number("100.10")),
            after: None,
            is_estimated: false,
        };
        let mut figures = [sales("booking"), sales("purchase")];
        assert!(add(
            &mut figures,
            "sales",
            Some(&name("purchase")),
            number("-0.3")
        ));
        assert!(!add(&mut figures, "people", None, number("1")));
        assert_eq!(figures[0], sales("booking"));
        assert_eq!(figures[1].after, Some(number("99.80")));
        assert!(figures[1].is_estimated);
    }
}
