//! What a load changes: figures such as rows, people and sales, before and after it.

use std::collections::BTreeSet;

use tagma_client::{Connection, Failure};
use tagma_core::schema::Name;
use tagma_proto::pb::ingest::v1::{GetLoadEffectRequest, LoadFigure};

use crate::{LoadOutcome, PlannedRows};

/// Estimates the effect of rows that are not loaded yet. Changes nothing.
///
/// # Errors
/// As for every call.
#[tagma_macros::boxed]
pub async fn estimate_effect(
    connection: &Connection,
    table: &Name,
    planned: &PlannedRows,
) -> Result<Vec<LoadFigure>, Failure> {
    let mut figures = Vec::new();
    if !planned.is_new_table {
        let request = GetLoadEffectRequest {
            table: table.to_string(),
            rows_ipc: planned.rows_ipc.clone().unwrap_or_default().into(),
            replaces: planned.replaces,
            covers: planned.covers,
            ..GetLoadEffectRequest::default()
        };
        figures = connection.get_load_effect(request).await?.figures;
    }
    Ok(with_file_counts(figures, planned))
}

/// Adds what only the reader of the files knows to the server's `figures`.
fn with_file_counts(mut figures: Vec<LoadFigure>, planned: &PlannedRows) -> Vec<LoadFigure> {
    let estimate = |name: &str, count: u64| LoadFigure {
        name: name.to_owned(),
        after: Some(count.to_string()),
        estimated: true,
        ..LoadFigure::default()
    };
    if planned.is_new_table {
        figures.push(LoadFigure {
            before: Some("0".to_owned()),
            ..estimate("rows", planned.rows)
        });
    } else if planned.rows_ipc.is_none() {
        for figure in &mut figures {
            figure.after = None;
        }
    }
    let position = figures.iter().position(|figure| figure.name == "rejected");
    let unidentified =
        position.and_then(|position| figures.remove(position).after?.parse::<u64>().ok());
    figures.push(estimate(
        "rejected",
        planned.rejected + unidentified.unwrap_or(0),
    ));
    figures
}

/// Measures the effect of finished loads. Empty if they changed nothing or cannot be measured.
#[tagma_macros::boxed]
pub async fn measure_effect(
    connection: &Connection,
    table: &Name,
    outcome: &LoadOutcome,
) -> Vec<LoadFigure> {
    let Some(request) = measurement(table, outcome) else {
        return Vec::new();
    };
    let response = connection.get_load_effect(request).await;
    response
        .map(|response| response.figures)
        .unwrap_or_default()
}

/// `None` if the table is as it was.
fn measurement(table: &Name, outcome: &LoadOutcome) -> Option<GetLoadEffectRequest> {
    let mut loads = BTreeSet::new();
    let mut index = 0_u64;
    for load in &outcome.loads {
        if load.producer > 0 && !load.already_loaded {
            loads.insert(load.producer);
            index = index.max(load.index);
        }
    }
    // Confirming a held replacement deletes rows, although its files are already loaded.
    if let Some(replacement) = &outcome.replacement
        && replacement.index > 0
        && !replacement.already_replaced
    {
        loads.extend(replacement.loads.iter().copied());
        index = index.max(replacement.index);
    }
    (index > 0).then(|| GetLoadEffectRequest {
        table: table.to_string(),
        loads: loads.into_iter().collect(),
        at_least: Some(index),
        ..GetLoadEffectRequest::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LoadReport;

    fn figure(name: &str, before: Option<&str>, after: Option<&str>) -> LoadFigure {
        LoadFigure {
            name: name.to_owned(),
            before: before.map(str::to_owned),
            after: after.map(str::to_owned),
            estimated: name == "rejected",
            ..LoadFigure::default()
        }
    }

    #[test]
    fn unparsable_and_unidentified_rows_are_both_rejected() {
        let planned = PlannedRows {
            rows_ipc: Some(Vec::new()),
            rejected: 2,
            ..PlannedRows::default()
        };
        let figures = with_file_counts(vec![figure("rejected", None, Some("3"))], &planned);
        assert_eq!(figures, [figure("rejected", None, Some("5"))]);
    }

    #[test]
    fn rows_that_are_too_large_to_send_leave_the_result_unknown() {
        let unchanged = vec![figure("sales", Some("10"), Some("10"))];
        let figures = with_file_counts(unchanged, &PlannedRows::default());
        assert_eq!(figures[0], figure("sales", Some("10"), None));
    }

    #[test]
    fn files_that_were_already_loaded_are_not_measured() {
        let table = Name::new("till").expect("a name");
        let load = |producer: u64, already_loaded| LoadReport {
            producer,
            index: producer * 10,
            already_loaded,
            ..LoadReport::default()
        };
        let mut outcome = LoadOutcome::default();
        outcome.loads.push(load(1, true));
        assert_eq!(measurement(&table, &outcome), None);
        outcome.loads.push(load(2, false));
        let request = measurement(&table, &outcome).expect("a new load");
        assert_eq!((request.loads, request.at_least), (vec![2], Some(20)));
    }
}
