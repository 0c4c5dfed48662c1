//! Evaluates a plan for one person.

use tagma_core::{OneId, Value};
use tagma_engine::eval::Evaluator;

use super::error::Result;
use super::rows::Answered;
use super::units::Target;

/// The result of evaluating a plan for one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PersonAnswer {
    /// Whether the person is alive at the index.
    pub alive: bool,
    /// Whether the person matches each predicate of the plan.
    pub holds: Vec<bool>,
    /// Per tag slot: the value as text, `null` without one.
    pub values: Vec<String>,
    /// The result of each row subquery of the plan, as text.
    pub row_values: Vec<String>,
}

/// Evaluates every predicate and reads every tag for one person. `rows` has the results of the
/// plan's row subqueries for that person.
///
/// # Errors
/// See [`super::Error`].
pub fn person(target: &Target, person: OneId, rows: &[Answered]) -> Result<PersonAnswer> {
    let view = target.view()?;
    let evaluator = Evaluator::new(view).with_rows(rows);
    let ordinal = person.ordinal();
    let predicates = &target.plan().predicates;
    let slots = target.plan().tags.len();
    // A failed subquery is shown as empty. It is an error only if a predicate reads it.
    let shown = |answer: &Answered| {
        answer
            .as_ref()
            .map_or_else(|_| String::new(), Value::to_text)
    };
    let row_values = rows.iter().map(shown).collect();
    let Some(answers) = evaluator.why(ordinal, predicates)? else {
        return Ok(PersonAnswer {
            alive: false,
            holds: vec![false; predicates.len()],
            values: vec![Value::Null.to_text(); slots],
            row_values,
        });
    };
    let mut values = Vec::with_capacity(slots);
    for slot in 0..slots {
        values.push(evaluator.value(slot, ordinal)?.to_text());
    }
    Ok(PersonAnswer {
        alive: true,
        holds: answers.iter().map(|answer| answer.holds).collect(),
        values,
        row_values,
    })
}
