//! Business events.

mod concepts;
mod output;
mod statuses;
mod verbs;

pub(crate) use self::{
    concepts::{all_questions, concept_json, describe_concepts, save_concepts},
    output::{answer_line, describe_preview, describe_questions, preview_json, question_json},
    statuses::{ClassArgs, check_classified},
    verbs::{EventVerb, parse_answer, run, save_changes},
};
