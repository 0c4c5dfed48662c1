//! Prints and saves the concepts that a proposal has besides the purchase.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure, request_id};
use tagma_proto::pb::{
    catalog::v1::{ApplyRequest, ConceptProposal, ProposalQuestion, ProposeBusinessEventResponse},
    tag::v1::RunRequest,
};

use super::output::{describe_preview, preview_json};
use crate::{console::Console, output::text};

/// The questions about the purchase, and about the other events.
pub(crate) fn all_questions(proposal: &ProposeBusinessEventResponse) -> Vec<ProposalQuestion> {
    let others = proposal.concepts.iter().flat_map(|one| &one.questions);
    proposal.questions.iter().chain(others).cloned().collect()
}

pub(crate) fn concept_json(concept: &ConceptProposal) -> Value {
    let document = concept.edit.as_ref().map_or("", |edit| edit.json.as_str());
    let preview = concept.preview.as_ref();
    json!({
        "concept": concept.concept,
        "name": concept.name,
        "tables": concept.tables,
        "column": text(&concept.column),
        "document": serde_json::from_str::<Value>(document).ok(),
        "preview": preview.map(|preview| preview_json(preview, &concept.questions)),
    })
}

/// Prints each event with its figures, and each tag with its column, to standard error.
pub(crate) fn describe_concepts(concepts: &[ConceptProposal], console: &mut Console) {
    for one in concepts {
        let concept = &one.concept;
        let name = &one.name;
        let table = one.tables.join(", ");
        if let Some(preview) = &one.preview {
            console.note(&format!("{concept}: event `{name}`, from `{table}`"));
            describe_preview(preview, &one.questions, console);
        } else {
            let is_new = one.edit.as_ref().is_none_or(|edit| edit.revision == 0);
            let age = if is_new { "new" } else { "existing" };
            let column = &one.column;
            console.note(&format!(
                "{concept}: {age} tag `{name}`, from `{table}.{column}`"
            ));
        }
    }
}

/// Saves the concepts in one entry, whose index it returns, and computes the new tags.
pub(crate) async fn save_concepts(
    concepts: &[ConceptProposal],
    connection: &Connection,
    console: &mut Console,
) -> Result<Option<u64>, Failure> {
    if concepts.is_empty() {
        return Ok(None);
    }
    let request = ApplyRequest {
        request_id: request_id(),
        edits: concepts.iter().filter_map(|one| one.edit.clone()).collect(),
        ..ApplyRequest::default()
    };
    let applied = connection.apply(request).await?;
    connection.wait_served(applied.log_index).await?;
    console.warn(applied.warnings);
    let mut names = Vec::new();
    for concept in concepts.iter().filter(|one| one.preview.is_none()) {
        if concept.edit.as_ref().is_some_and(|edit| edit.revision == 0) {
            names.push(concept.name.clone());
        }
    }
    if !names.is_empty() {
        let request = RunRequest {
            names,
            request_id: request_id(),
            ..RunRequest::default()
        };
        // The leader runs them too, as it does after every load.
        if let Ok(run) = connection.run_tags(request).await {
            for failure in &run.failures {
                let tag = &failure.tag;
                let error = &failure.error;
                console.note(&format!("warning: tag {tag} was not computed: {error}"));
            }
            connection.wait_served(run.log_index).await?;
        }
    }
    Ok(Some(applied.log_index))
}
