//! How `tagma event` prints definitions, figures and questions.

use serde_json::{Value, json};
use tagma_client::{Failure, thousands};
use tagma_core::business_event::UNCLASSIFIED;
use tagma_proto::pb::catalog::v1::{
    BusinessEvent, BusinessEventPreview, ProposalOption, ProposalQuestion,
    ProposeBusinessEventResponse,
};

use super::concepts::{concept_json, describe_concepts};
use crate::{
    console::Console,
    output::{Grid, quantity, text},
};

pub(super) fn event_json(event: &BusinessEvent) -> Value {
    let document = event.edit.as_ref().map_or("", |edit| edit.json.as_str());
    json!({
        "name": event.name,
        "kind": event.kind,
        "confirmed": event.confirmed,
        "sentence": event.sentence,
        "document": serde_json::from_str::<Value>(document).ok(),
    })
}

pub(crate) fn question_json(question: &ProposalQuestion) -> Value {
    let options = Vec::from_iter(question.options.iter().map(|option| &option.value));
    json!({
        "key": question.key,
        "text": question.text,
        "options": options,
        "answer": question.answer,
        "open": question.open,
        "required": question.required,
    })
}

/// The definition with its figures and questions.
pub(crate) fn preview_json(
    preview: &BusinessEventPreview,
    questions: &[ProposalQuestion],
) -> Value {
    let event = preview.event.clone().unwrap_or_default();
    let mut statuses = Vec::new();
    for status in &preview.statuses {
        statuses.push(json!({
            "source": status.source,
            "value": status.value,
            "class": status.status_class,
            "rows": status.rows,
            "amount": text(&status.amount),
        }));
    }
    json!({
        "event": event_json(&event),
        "statuses": statuses,
        "lines": preview.lines,
        "occurrences": preview.occurrences,
        "people": preview.people,
        "amount": text(&preview.amount),
        "refunds": text(&preview.refunds),
        "net_amount": text(&preview.net_amount),
        "questions": Value::from_iter(questions.iter().map(question_json)),
        "warnings": preview.warnings,
        "evidence": preview.evidence,
    })
}

/// Prints the documents to standard output and the rest to standard error, so that the former can
/// be saved as a file. `index` is that of the last entry that saved any of them.
pub(super) fn print_proposal(
    proposal: &ProposeBusinessEventResponse,
    index: Option<u64>,
    console: &mut Console,
) -> Result<(), Failure> {
    let preview = proposal.preview.as_ref();
    let concepts = &proposal.concepts;
    let mut answer = preview.map_or(json!({}), |one| preview_json(one, &proposal.questions));
    answer["index"] = json!(index);
    if !concepts.is_empty() {
        answer["concepts"] = concepts.iter().map(concept_json).collect();
    }
    if console.json(&answer)? {
        return Ok(());
    }
    let event = preview.and_then(|preview| preview.event.as_ref());
    let mut documents = Vec::from_iter(event.map(|event| event.yaml.trim_end()));
    documents.extend(concepts.iter().map(|one| one.yaml.trim_end()));
    console.line(&documents.join("\n---\n"))?;
    if let Some(preview) = preview {
        describe_preview(preview, &proposal.questions, console);
    } else if concepts.iter().any(|one| one.concept == "consumption") {
        console.note("sales are unchanged: these services are already paid for");
    }
    describe_concepts(concepts, console);
    if let Some(index) = index {
        let mut names = Vec::from_iter(event.map(|event| format!("event {}", event.name)));
        for concept in concepts {
            let kind = concept.preview.as_ref().map_or("tag", |_| "event");
            names.push(format!("{kind} {}", concept.name));
        }
        console.note(&format!("saved {} at index {index}", names.join(", ")));
    }
    Ok(())
}

/// Prints the definition in words, its figures and its open questions to standard error.
pub(crate) fn describe_preview(
    preview: &BusinessEventPreview,
    questions: &[ProposalQuestion],
    console: &mut Console,
) {
    console.note(preview.event.as_ref().map_or("", |event| &event.sentence));
    let mut grid = Grid::new(&["source", "status", "class", "rows", "amount"]);
    for status in &preview.statuses {
        grid.row([
            status.source.clone(),
            status.value.clone().unwrap_or_else(|| "NULL".to_owned()),
            status.status_class.clone(),
            thousands(status.rows),
            status.amount.clone(),
        ]);
    }
    if !preview.statuses.is_empty() {
        console.summary(&grid);
    }
    let lines = quantity(preview.lines, "line", "lines");
    let occurrences = quantity(preview.occurrences, "occurrence", "occurrences");
    let people = quantity(preview.people, "person", "people");
    console.note(&format!("counted: {lines}, {occurrences}, {people}"));
    let is_service = (preview.event.as_ref()).is_some_and(|event| event.kind == "consumption");
    if is_service && !preview.amount.is_empty() {
        console.note(&format!("amount: {} consumed", preview.net_amount));
    } else if !preview.amount.is_empty() {
        console.note(&format!(
            "amount: {} paid, {} refunded, {} net",
            preview.amount, preview.refunds, preview.net_amount
        ));
    }
    for fact in &preview.evidence {
        console.note(&format!("evidence: {fact}"));
    }
    for warning in &preview.warnings {
        console.note(&format!("warning: {warning}"));
    }
    if preview
        .statuses
        .iter()
        .any(|one| one.status_class == UNCLASSIFIED)
    {
        console
            .note("warning: unclassified statuses do not count: see `tagma event classify --help`");
    }
    describe_questions(questions, console);
}

/// The flag that chooses an option, and its description.
pub(crate) fn answer_line(question: &ProposalQuestion, option: &ProposalOption) -> String {
    format!(
        "--answer '{}={}': {}",
        question.key, option.value, option.text
    )
}

/// Prints the open questions to standard error, with the flag for each answer.
pub(crate) fn describe_questions(questions: &[ProposalQuestion], console: &mut Console) {
    for question in questions.iter().filter(|one| one.open) {
        console.note(&format!("question: {}", question.text));
        for option in &question.options {
            let mark = if option.value == question.answer && !question.required {
                " (assumed)"
            } else {
                ""
            };
            console.note(&format!("  {}{mark}", answer_line(question, option)));
        }
    }
}
