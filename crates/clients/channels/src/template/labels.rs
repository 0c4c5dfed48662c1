//! The filter `label`. The value of the tag before it is replaced, so the filter only passes it on.

use minijinja::{Environment, Value};
use tagma_core::{Value as TagValue, schema::ValueLabel};

use super::scan::Call;

pub(super) const LABEL: &str = "label";

pub(super) fn add_to(engine: &mut Environment<'_>) {
    engine.add_filter(LABEL, |value: &Value, _language: String| value.clone());
}

/// What is wrong with a use of the filter in the template `source`.
pub(super) fn problem(source: &str, call: &Call<'_>) -> Option<String> {
    let operand = source[..call.offset]
        .trim_end()
        .trim_end_matches('|')
        .trim_end();
    let before = operand.trim_end_matches(|one: char| one.is_alphanumeric() || one == '_');
    let follows_name = before.len() < operand.len() && !before.trim_end().ends_with(['|', '.']);
    let arguments = call
        .literal_arguments
        .clone()
        .map_or("", |range| &source[range]);
    let has_language = arguments.contains(['"', '\'']) && !arguments.contains([',', '=']);
    let rule = "`label` must directly follow a tag and name a language, as in `tier | label('en')`";
    (!follows_name || !has_language).then(|| rule.to_owned())
}

/// A value's label in a language, if it has one. A set has those of its elements.
pub(super) fn labelled(value: &TagValue, labels: &[ValueLabel], language: &str) -> Option<Value> {
    let label = |text: &str| {
        labels
            .iter()
            .find(|one| one.value == text)?
            .display
            .get(language)
    };
    match value {
        TagValue::Null => None,
        TagValue::Set(texts) => Some(
            texts
                .iter()
                .map(|text| label(text).unwrap_or(text).as_str())
                .collect(),
        ),
        other => label(&other.to_text()).map(|text| Value::from(text.as_str())),
    }
}
