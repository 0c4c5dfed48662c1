//! The purchase and the other concepts of an import, proposed from the loaded rows.

use std::collections::BTreeMap;

use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::{
    catalog::v1::{
        BusinessEvent, ListBusinessEventsRequest, ProposeBusinessEventRequest,
        ProposeBusinessEventResponse,
    },
    ingest::v1::ProposeImportResponse,
};

use super::{
    command::ImportSession,
    questions::{ask_open_question, check_decided},
    statuses::choose_classes,
    tables::is_new_table,
};
use crate::{commands::event::all_questions, console::Console};

pub(super) async fn confirmed_purchase(
    connection: &Connection,
) -> Result<Option<BusinessEvent>, Failure> {
    let request = ListBusinessEventsRequest::default();
    let events = connection.list_business_events(request).await?.events;
    let mut events = events.into_iter();
    Ok(events.find(|one| one.kind == "purchase" && one.confirmed))
}

fn reads_table(event: &BusinessEvent, table: &str) -> bool {
    let mut sources = event.sources.iter();
    sources.any(|one| one.table == table || one.lines_table == table || one.refunds == table)
}

/// The table that the key of a question is about.
fn question_table(key: &str) -> &str {
    key.split('.').next().unwrap_or_default()
}

/// How to change a decision of the confirmed purchase `name`.
fn correction_advice(name: &str) -> String {
    format!(
        "edit the output of `tagma event show {name}`, and apply it with `tagma apply -f FILE`; or \
         discard its definition with `tagma delete event {name}`, and import all of its tables \
         again with --answer"
    )
}

/// Explains the printed `--answer` flags, which a later import cannot apply to the purchase.
pub(super) fn describe_assumptions(purchase: &ProposeBusinessEventResponse, console: &mut Console) {
    let event = purchase.preview.as_ref().and_then(|one| one.event.as_ref());
    if let Some(event) = event
        && purchase.questions.iter().any(|question| question.open)
    {
        console.note(&format!(
            "this import confirms the assumed answers. To change one afterwards, {}",
            correction_advice(&event.name)
        ));
    }
}

/// Warns of existing tables of orders or refunds that `saved` does not read. They are not added:
/// an interrupted import may have created them, but a user may also have removed them.
fn unread_table_warnings(model: &ProposeImportResponse, saved: &BusinessEvent) -> Vec<String> {
    let mut warnings = Vec::new();
    for target in model.tables.iter().filter_map(|one| one.target.as_ref()) {
        let table = &target.table;
        let is_wanted = model.purchase_tables.contains(table) && target.kind != "reference";
        if is_wanted && !target.create && !reads_table(saved, table) {
            warnings.push(format!(
                "the figures of `{}` omit table `{table}`: to add it, see `tagma event propose \
                 {table}`",
                saved.name
            ));
        }
    }
    warnings
}

/// Proposes confirmed concepts, without saving them. A purchase that is confirmed already keeps
/// its decisions, and only gains new tables. Without those it has no preview, which would read all
/// of its rows.
pub(super) async fn propose_purchase(
    session: &mut ImportSession<'_>,
    model: &ProposeImportResponse,
    saved: Option<BusinessEvent>,
    answers: BTreeMap<String, String>,
) -> Result<ProposeBusinessEventResponse, Failure> {
    let mut tables = model.purchase_tables.clone();
    let mut hints = BTreeMap::from_iter(model.purchase_answers.clone());
    let mut statuses = model.purchase_statuses.clone();
    let is_decided =
        |key: &str| (saved.as_ref()).is_some_and(|event| reads_table(event, question_table(key)));
    let (decided, undecided): (Vec<String>, Vec<String>) =
        answers.keys().cloned().partition(|key| is_decided(key));
    if let Some(saved) = &saved {
        for key in decided {
            session.console.warn(vec![format!(
                "--answer `{key}` does not change `{}`, which is already confirmed: {}",
                saved.name,
                correction_advice(&saved.name)
            )]);
        }
        session.console.warn(unread_table_warnings(model, saved));
        tables.retain(|table| is_new_table(model, table));
        hints.retain(|key, _| is_new_table(model, question_table(key)));
        statuses.retain(|choice| is_new_table(model, &choice.source));
    }
    if tables.is_empty() && model.concept_tables.is_empty() {
        let unused = undecided
            .iter()
            .map(|key| format!("--answer `{key}` matches no question"));
        session.console.warn(unused.collect());
        note_missing_purchase(saved.as_ref(), session.console);
        return Ok(ProposeBusinessEventResponse::default());
    }
    let mut request = ProposeBusinessEventRequest {
        tables,
        concept_tables: model.concept_tables.clone(),
        answers: answers.into_iter().collect(),
        statuses,
        confirm: true,
        ..ProposeBusinessEventRequest::default()
    };
    let mut proposal = match propose(session, &request, &mut hints).await {
        // A caller may load without the permission to read rows.
        Err(failure) if request.tables.is_empty() => {
            let warning = format!("no events or tags are proposed: {failure}");
            session.console.warn(vec![warning]);
            ProposeBusinessEventResponse::default()
        }
        proposal => proposal?,
    };
    while let Some((key, value)) = ask_open_question(session, &all_questions(&proposal)).await? {
        request.answers.insert(key, value);
        proposal = propose(session, &request, &mut hints).await?;
    }
    check_decided(&proposal.questions)?;
    let mut choices = choose_classes(session, model, &proposal, saved.is_some()).await?;
    if !choices.is_empty() {
        request.statuses.append(&mut choices);
        proposal = propose(session, &request, &mut hints).await?;
    }
    if proposal.preview.is_none() {
        note_missing_purchase(saved.as_ref(), session.console);
    }
    Ok(proposal)
}

fn note_missing_purchase(saved: Option<&BusinessEvent>, console: &mut Console) {
    if saved.is_none() {
        console.note("no table looks like orders: see `tagma event propose --help`");
    }
}

/// Proposes with `hints`, the answers that the samples suggest. They are dropped if they do not fit
/// all of the rows or the user's answers.
async fn propose(
    session: &mut ImportSession<'_>,
    request: &ProposeBusinessEventRequest,
    hints: &mut BTreeMap<String, String>,
) -> Result<ProposeBusinessEventResponse, Failure> {
    let connection = session.connection;
    let mut hinted = request.clone();
    for (key, value) in &*hints {
        hinted
            .answers
            .entry(key.clone())
            .or_insert_with(|| value.clone());
    }
    match connection.propose_business_event(hinted).await {
        Err(error) if error.kind == ErrorKind::Invalid && !hints.is_empty() => {
            let proposal = connection.propose_business_event(request.clone()).await?;
            hints.clear();
            let reason = error.message;
            session.console.warn(vec![format!(
                "the purchase is proposed without what the samples suggested: {reason}"
            )]);
            Ok(proposal)
        }
        proposal => Ok(proposal?),
    }
}
