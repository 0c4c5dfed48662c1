//! The statuses of an import. It keeps no rows whose status has no class, because every figure
//! would omit them.

use std::collections::BTreeMap;

use tagma_client::Failure;
use tagma_core::{
    business_event::{StatusClass, UNCLASSIFIED},
    document::{Document, parse_documents},
};
use tagma_proto::pb::{
    catalog::v1::{
        BusinessEvent, PreviewBusinessEventRequest, ProposeBusinessEventResponse, StatusChoice,
        StatusTotal,
    },
    ingest::v1::ProposeImportResponse,
};

use super::{
    command::ImportSession,
    purchase::confirmed_purchase,
    questions::choose,
    source::ImportSource,
    tables::{is_new_table, table_name},
};
use crate::{
    commands::event::{check_classified, save_changes},
    output::quantity,
};

/// Rejects the sampled statuses that no flag classifies, before anything is loaded. A terminal asks
/// after the loads. `answers` about the purchase may choose another status column.
pub(super) fn check_sampled_statuses(
    session: &ImportSession<'_>,
    source: &ImportSource,
    model: &ProposeImportResponse,
    answers: &BTreeMap<String, String>,
) -> Result<(), Failure> {
    if session.is_interactive || !answers.is_empty() {
        return Ok(());
    }
    let sampled = model.unclassified_statuses.iter();
    let open = sampled.filter(|total| session.classes.iter().all(|one| one.value != total.value));
    if source.samples.iter().all(|sample| sample.complete) {
        check_classified(open, "order", "orders")
    } else {
        check_classified(open, "sampled order", "sampled orders")
    }
}

/// Gives the confirmed purchase the classes of those flags whose status is in a sample of its
/// tables, so that these files are not held.
pub(super) async fn classify_saved(
    session: &mut ImportSession<'_>,
    source: &ImportSource,
    model: &ProposeImportResponse,
) -> Result<(), Failure> {
    let connection = session.connection;
    if session.classes.is_empty() {
        return Ok(());
    }
    let Some(saved) = confirmed_purchase(connection).await? else {
        return Ok(());
    };
    let mut request = PreviewBusinessEventRequest {
        name: saved.name.clone(),
        ..PreviewBusinessEventRequest::default()
    };
    for part in saved.sources.iter().filter(|one| !one.status.is_empty()) {
        let tables = model.tables.iter();
        let tables = tables.filter(|table| table_name(table) == part.table);
        let samples = tables.flat_map(|table| &table.samples);
        let columns = samples.flat_map(|one| &source.samples[*one as usize].columns);
        let cells = columns.flat_map(|column| &column.values);
        for choice in &session.classes {
            let value = choice.value.as_deref().unwrap_or_default();
            if cells.clone().any(|cell| cell == value) {
                request.statuses.push(StatusChoice {
                    source: part.name.clone(),
                    ..choice.clone()
                });
            }
        }
    }
    // A preview reads all rows, and a nightly command repeats its flags.
    if has_classes(&saved, &request.statuses) {
        return Ok(());
    }
    if let Some(preview) = connection.preview_business_event(request).await?.preview {
        save_changes(&preview, connection, session.console).await?;
    }
    Ok(())
}

/// Whether `choices` would leave `saved` as it is.
fn has_classes(saved: &BusinessEvent, choices: &[StatusChoice]) -> bool {
    let documents = parse_documents(&saved.yaml, &saved.name).unwrap_or_default();
    let class_of = |choice: &StatusChoice| {
        let Document::BusinessEvent(event) = documents.first()? else {
            return None;
        };
        let mut sources = event.sources.iter();
        let source = sources.find(|one| one.name.as_str() == choice.source)?;
        let class = source.status.as_ref()?.classes.get(&choice.value)?;
        Some(class.name())
    };
    let mut choices = choices.iter();
    choices.all(|choice| class_of(choice) == Some(choice.status_class.as_str()))
}

/// The classes that the flags or the user give to the statuses of the loaded rows. With `is_saved`,
/// the purchase is confirmed already, and only its new tables matter.
///
/// # Errors
/// Invalid if a status remains without a class.
pub(super) async fn choose_classes(
    session: &mut ImportSession<'_>,
    model: &ProposeImportResponse,
    proposal: &ProposeBusinessEventResponse,
    is_saved: bool,
) -> Result<Vec<StatusChoice>, Failure> {
    let mut totals = Vec::from_iter(proposal.preview.iter().flat_map(|one| &one.statuses));
    totals.retain(|total| !is_saved || is_new_table(model, &total.source));
    let has_statuses = !is_saved && !totals.is_empty();
    let others = proposal.concepts.iter().flat_map(|one| &one.preview);
    for total in others.flat_map(|one| &one.statuses) {
        if is_new_table(model, &total.source) && !model.purchase_tables.contains(&total.source) {
            totals.push(total);
        }
    }
    // The other flags name statuses of later files.
    let mut choices = session.classes.clone();
    choices.retain(|one| has_statuses && totals.iter().all(|total| total.value != one.value));
    let mut open = Vec::new();
    for total in totals {
        let given = session.classes.iter().find(|one| one.value == total.value);
        let status_class = match given.map(|one| one.status_class.clone()) {
            Some(class) => class,
            None if total.status_class != UNCLASSIFIED => continue,
            None if !total.suggested_class.is_empty() => total.suggested_class.clone(),
            None if session.is_interactive => ask_class(session, total).await?.to_owned(),
            None => {
                open.push(total);
                continue;
            }
        };
        choices.push(StatusChoice {
            source: total.source.clone(),
            value: total.value.clone(),
            status_class,
        });
    }
    check_classified(open.into_iter(), "line", "lines")?;
    Ok(choices)
}

async fn ask_class(
    session: &mut ImportSession<'_>,
    status: &StatusTotal,
) -> Result<&'static str, Failure> {
    use StatusClass::{Cancelled, Counted, Pending, Refunded};
    let classes = [Counted, Pending, Cancelled, Refunded].map(StatusClass::name);
    let question = format!(
        "Which class has the status `{}` of `{}` ({})?",
        status.value.as_deref().unwrap_or("NULL"),
        status.source,
        quantity(status.rows, "line", "lines")
    );
    Ok(classes[choose(session, &question, &classes, 0).await?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_flag_changes_no_class() {
        let saved = BusinessEvent {
            yaml: "{business_event: purchase, sources: [{table: orders, \
                   status: {value: state, counted: [Collected], cancelled: [Lapsed]}}]}"
                .to_owned(),
            ..BusinessEvent::default()
        };
        let counted = |value: &str| StatusChoice {
            source: "orders".to_owned(),
            value: Some(value.to_owned()),
            status_class: "counted".to_owned(),
        };
        assert!(has_classes(&saved, &[counted("Collected")]));
        assert!(!has_classes(&saved, &[counted("Lapsed")]));
        assert!(!has_classes(
            &saved,
            &[counted("Collected"), counted("Posted")]
        ));
    }
}
