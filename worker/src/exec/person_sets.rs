//! Tests one person against several sets. An error in one set does not affect the others.

use std::sync::atomic::{AtomicUsize, Ordering};

use tagma_core::error::chain;
use tagma_core::limits::LOOKUP_BYTES_MAX;
use tagma_core::{OneId, Value};
use tagma_engine::eval::{self, Evaluator};

use super::error::{Error, Result};
use super::rows::Answered;
use super::units::Target;

/// A person's membership in each set of a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PersonSets {
    /// Whether the person is alive at the index; if not, nothing else is known.
    pub alive: bool,
    /// For each predicate of the plan, whether the person matches, or why it cannot be evaluated.
    pub holds: Vec<Result<bool, String>>,
    /// The value of each tag slot as text, if values were requested.
    pub values: Vec<Option<String>>,
    /// (tag slot, elements) for each value of a set tag whose text form cannot be split at `;`.
    pub ambiguous_sets: Vec<(usize, Vec<String>)>,
}

/// Evaluates every predicate for one person, and reads every tag if `with_values` is set. `rows`
/// has the results of the plan's row subqueries. `bytes` accumulates the size of the values of all
/// people in the request.
///
/// # Errors
/// See [`Error`]. A condition that fails for this person is reported in `holds` instead.
pub fn person_sets(
    target: &Target,
    person: OneId,
    rows: &[Answered],
    with_values: bool,
    bytes: &AtomicUsize,
) -> Result<PersonSets> {
    let plan = target.plan();
    let evaluator = Evaluator::new(target.person_view()?).with_rows(rows);
    let ordinal = person.ordinal();
    if !evaluator.is_alive(ordinal) {
        return Ok(PersonSets::default());
    }
    let mut answer = PersonSets {
        alive: true,
        ..PersonSets::default()
    };
    for predicate in &plan.predicates {
        answer
            .holds
            .push(match evaluator.holds(ordinal, predicate) {
                Ok(holds) => Ok(holds),
                Err(eval::Error::Condition(error)) => Err(chain(&error)),
                Err(error) => return Err(error.into()),
            });
    }
    if with_values {
        answer.values.reserve_exact(plan.tags.len());
        for slot in 0..plan.tags.len() {
            let text = match evaluator.value(slot, ordinal)? {
                Value::Null => None,
                Value::Text(text) => Some(text),
                value => {
                    let text = value.to_text();
                    answer
                        .ambiguous_sets
                        .extend(ambiguous_set(value).map(|set| (slot, set)));
                    Some(text)
                }
            };
            let length = text.as_ref().map_or(0, String::len);
            if bytes.fetch_add(length, Ordering::Relaxed) + length > LOOKUP_BYTES_MAX {
                return Err(Error::LookupTooLarge(LOOKUP_BYTES_MAX >> 20));
            }
            answer.values.push(text);
        }
    }
    Ok(answer)
}

/// The elements of a set value, if one is empty or contains `;`, so that its text form cannot be
/// split again.
fn ambiguous_set(value: Value) -> Option<Vec<String>> {
    let is_ambiguous = |one: &String| one.is_empty() || one.contains(';');
    match value {
        Value::Set(strings) if strings.iter().any(is_ambiguous) => Some(strings),
        _ => None,
    }
}
