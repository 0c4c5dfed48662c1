//! `list()`, `top()` and `sample()` in bound questions: who is in them, no shard knows alone.
//!
//! Owns the rounds of counting. What to count, and who is chosen, is
//! `tagma_core::segment::Decision`; whom a list means, [`crate::lists`] knows.

use tagma_core::{
    ErrorKind,
    insight::TallySpec,
    segment::{Bound, Decision, Next, Predicate, Selection},
};

use super::point::ReadPoint;
use crate::{
    error::{Error, Result},
    lists::{HeldPeople, ListPeople},
    query::{Question, Router},
    service::Context,
};

/// The question for shards. People stand in the place of every list, then those who are chosen in
/// the place of every selection, the inner ones decided first, and equal ones once.
///
/// # Errors
/// Those of finding the people of lists, and of counting.
pub(in crate::service) async fn question(
    context: &Context,
    point: &ReadPoint,
    bound: &Bound,
) -> Result<Question> {
    question_naming(context, point, bound, &[]).await
}

/// The same for sets that name people already.
///
/// # Errors
/// As [`question`].
pub(in crate::service) async fn question_naming(
    context: &Context,
    point: &ReadPoint,
    bound: &Bound,
    named: &[HeldPeople],
) -> Result<Question> {
    let mut held = named.to_vec();
    let mut bound = bound.clone();
    let keep = |people: &ListPeople| {
        held.extend(people.held.iter().cloned());
        people.predicate()
    };
    name_people(context, point, &mut bound.predicates, keep).await?;
    while let Some(selection) = first_open(&bound) {
        let asked = (point, &bound, held.as_slice());
        let people = decide(&context.router, asked, selection.clone()).await?;
        for predicate in &mut bound.predicates {
            *predicate = predicate.decided(&selection, &people);
        }
    }
    Ok(point.question(&bound).naming(&held))
}

/// Puts people in the place of every list, as `set` says them.
///
/// # Errors
/// Those of finding them.
pub(in crate::service) async fn name_people(
    context: &Context,
    point: &ReadPoint,
    sets: &mut [Predicate],
    mut set: impl FnMut(&ListPeople) -> Predicate,
) -> Result<()> {
    while let Some(name) = sets.iter().find_map(Predicate::list).cloned() {
        let list = point.catalog.list_at(name.as_str(), point.index);
        let list = list.ok_or_else(|| {
            let message = format!("list `{name}` does not exist at index {}", point.index);
            Error::new(ErrorKind::NotFound, message)
        })?;
        let found = context.lists.people(list, point.index).await?;
        let people = set(&found);
        for one in &mut *sets {
            *one = one.with_list(&name, &people);
        }
    }
    Ok(())
}

fn first_open(bound: &Bound) -> Option<Selection> {
    let found = bound.predicates.iter().find_map(Predicate::selection);
    found.cloned()
}

async fn decide(
    router: &Router,
    (point, bound, held): (&ReadPoint, &Bound, &[HeldPeople]),
    selection: Selection,
) -> Result<Predicate> {
    let mut decision = Decision::new(selection);
    loop {
        let (people, keys) = match decision.next() {
            Next::Count(people, keys) => (people, keys),
            Next::Chosen(people) => return Ok(people),
        };
        let to_shards = point.question(&bound.asking(vec![people, Predicate::All]));
        let spec = TallySpec {
            tags: Vec::new(),
            overlaps: false,
            keys: Some(keys),
        };
        let answer = router.tally(&to_shards.naming(held), &spec).await?;
        decision.take(&answer.tally.keys);
    }
}
