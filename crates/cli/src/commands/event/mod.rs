//! Business events and metrics.

pub(crate) mod metric;
mod output;
mod verbs;

pub(crate) use self::{
    output::{describe_preview, describe_questions, preview_json, question_json},
    verbs::{EventVerb, parse_answer, run, save_changes},
};
