//! Resolves `list()`, `top()` and `sample()` in bound queries, which no shard can evaluate alone.
//!
//! This module runs the counting rounds. `tagma_core::segment::Decision` decides what to count and
//! who is chosen, and [`crate::lists`] resolves a list to its members.

use futures::StreamExt;
use tagma_core::{
    ErrorKind, OneId,
    business_event::BusinessEvent,
    catalog::{KeptList, Purpose},
    insight::{Tally, TallySpec},
    job::SqlRowScope,
    message,
    schema::Name,
    segment::{Bound, Decision, Expr, KeyCuts, Next, NodeKind, Order, Predicate, Selection},
};

use super::{
    currencies::check_amounts,
    point::{ReadPoint, shard_plan},
    refusals::{excluding, refusing_set},
    unmatched_events::require_matched_orders,
};
use crate::{
    error::{Error, Result},
    lists::{HeldPeople, ListPeople},
    query::{CountAnswer, Question, Router, people_of},
    service::Context,
};

/// Builds the request for the shards. Each list is replaced by its members, and then each selection
/// by the chosen people. Inner selections are resolved first, and equal ones only once.
///
/// # Errors
/// Invalid for amounts that mix currencies; any error of reading a list's members, or of counting.
#[tagma_macros::boxed]
pub(in crate::service) async fn question(
    context: &Context,
    point: &ReadPoint,
    bound: &Bound,
) -> Result<Question> {
    question_naming(context, point, bound, &[]).await
}

/// As [`question`], for predicates that already refer to the sets of people in `named`.
///
/// # Errors
/// As [`question`].
#[tagma_macros::boxed]
pub(in crate::service) async fn question_naming(
    context: &Context,
    point: &ReadPoint,
    bound: &Bound,
    named: &[HeldPeople],
) -> Result<Question> {
    let (bound, held) = resolved(context, point, bound, named).await?;
    Ok(point.question(&bound).naming(&held))
}

/// Counts each set intersected with the earlier ones. With a row scope, the population is the
/// scope's size.
///
/// # Errors
/// As [`question`].
#[tagma_macros::boxed]
pub(in crate::service) async fn count(
    context: &Context,
    point: &ReadPoint,
    bound: &Bound,
) -> Result<CountAnswer> {
    if bound.within.is_none() {
        let question = question(context, point, bound).await?;
        return context.router.count(&question).await;
    }
    let sets = [Predicate::All]
        .iter()
        .chain(&bound.predicates)
        .cloned()
        .collect();
    let question = question(context, point, &bound.asking(sets)).await?;
    let mut answer = context.router.count(&question).await?;
    answer.population = answer.counts.first().copied().unwrap_or(0);
    answer.counts.drain(..answer.counts.len().min(1));
    // The warnings name values that no person has, which reveals facts from outside the scope.
    answer.warnings.clear();
    Ok(answer)
}

/// Up to `limit` people of a set, in ascending order.
///
/// # Errors
/// As [`question`].
#[tagma_macros::boxed]
pub(in crate::service) async fn first_people(
    context: &Context,
    point: &ReadPoint,
    set: &Bound,
    limit: usize,
) -> Result<Vec<OneId>> {
    let question = question(context, point, set).await?;
    let mut parts = context
        .router
        .members(question, Vec::new(), Vec::new(), None);
    let mut found = Vec::new();
    while found.len() < limit
        && let Some(part) = parts.next().await
    {
        let people = people_of(&part?)?;
        found.extend(people.into_iter().take(limit - found.len()));
    }
    Ok(found)
}

/// The caller's row scope as shards apply it to SQL; `None` if the caller has none.
///
/// # Errors
/// As [`question`].
#[tagma_macros::boxed]
pub(in crate::service) async fn sql_row_scope(
    context: &Context,
    point: &ReadPoint,
) -> Result<Option<SqlRowScope>> {
    if point.caller.row_scope().is_none() {
        return Ok(None);
    }
    let all = point.bind_saved(&[&Expr::All])?;
    sql_audience(context, point, &all).await.map(Some)
}

/// Restricts SQL to the people of one set who are in the caller's row scope.
///
/// # Errors
/// As [`question`].
#[tagma_macros::boxed]
pub(in crate::service) async fn sql_audience(
    context: &Context,
    point: &ReadPoint,
    set: &Bound,
) -> Result<SqlRowScope> {
    let (mut bound, held) = resolved(context, point, set, &[]).await?;
    bound.within = None;
    for HeldPeople { name, people } in held {
        let people = Predicate::People(people);
        for set in &mut bound.predicates {
            *set = set.with_held(&name, &people);
        }
    }
    let slots = bound.tags.iter();
    let manifests = slots.map(|slot| point.whole.manifest_of(slot, point.index));
    Ok(SqlRowScope {
        tag_manifests: manifests.collect(),
        plan: shard_plan(&bound),
    })
}

/// The sets with their lists and selections resolved, each intersected with the caller's row scope.
/// Also returns the named sets of people that they refer to.
#[tagma_macros::boxed]
pub(in crate::service) async fn resolved(
    context: &Context,
    point: &ReadPoint,
    bound: &Bound,
    named: &[HeldPeople],
) -> Result<(Bound, Vec<HeldPeople>)> {
    let reads = |event: &BusinessEvent| bound.rows.events.contains(&event.name);
    require_matched_orders(context, point.index, point.whole.applied, &reads).await?;
    check_amounts(context, point, &bound.rows.amounts).await?;
    let mut held = named.to_vec();
    let mut bound = bound.clone();
    if let Some(within) = bound.within.take() {
        let mut scope = bound.asking(vec![within]);
        resolve_sets(context, point, &mut scope, &mut held).await?;
        bound.within = scope.predicates.pop();
    } else if point.caller.row_scope().is_some() {
        let message = "the query was bound without the caller's row scope";
        return Err(Error::new(ErrorKind::Internal, message));
    }
    resolve_sets(context, point, &mut bound, &mut held).await?;
    if let Some(within) = &bound.within {
        for set in &mut bound.predicates {
            *set = intersection(within, std::mem::replace(set, Predicate::Nothing));
        }
    }
    Ok((bound, held))
}

#[tagma_macros::boxed]
async fn resolve_sets(
    context: &Context,
    point: &ReadPoint,
    bound: &mut Bound,
    held: &mut Vec<HeldPeople>,
) -> Result<()> {
    let mut keep = |people: &ListPeople| {
        held.extend(people.held.iter().cloned());
        people.predicate()
    };
    name_people(context, point, &mut bound.predicates, &mut keep).await?;
    while let Some(selection) = first_open(bound) {
        let (mut inputs, mut candidates) = (bound.asking(Vec::new()), selection.clone());
        match &bound.within {
            Some(within) if !is_plain(&selection) => {
                candidates.within = intersection(within, candidates.within);
            }
            _ => inputs.within = None,
        }
        let people = decide(&context.router, (point, &inputs, held), candidates).await?;
        for predicate in &mut bound.predicates {
            *predicate = predicate.decided(&selection, &people);
        }
    }
    Ok(())
}

/// Whether a selection ranks all people by a tag or by the sampling hash. Any other selection could
/// disclose facts about people outside a row scope, so it ranks only those inside.
fn is_plain(selection: &Selection) -> bool {
    let is_plain_order = match &selection.by {
        Order::Greatest(metric) => matches!(metric.kind, NodeKind::Tag(_)),
        Order::Lot(_) => true,
    };
    is_plain_order && selection.within == Predicate::All
}

fn intersection(scope: &Predicate, set: Predicate) -> Predicate {
    match set {
        Predicate::All => scope.clone(),
        set => Predicate::And(vec![scope.clone(), set]),
    }
}

/// Replaces each list in `sets` by the predicate that `set` builds from its members. A partner
/// audience omits the people who refuse sharing.
///
/// # Errors
/// NotFound for an unknown list; any error of reading its members or the refusals.
#[tagma_macros::boxed]
pub(in crate::service) async fn name_people(
    context: &Context,
    point: &ReadPoint,
    sets: &mut [Predicate],
    set: &mut (dyn FnMut(&ListPeople) -> Predicate + Send),
) -> Result<()> {
    while let Some(name) = sets.iter().find_map(Predicate::list).cloned() {
        let list = named_list(point, &name)?;
        let found = context.lists.people(list, point.index).await?;
        let mut people = set(&found);
        if list.partner().is_some()
            && let Some(refusing) = refusing_set(context, Purpose::Sharing).await?
        {
            people = excluding(people, set(&refusing));
        }
        for one in &mut *sets {
            *one = one.with_list(&name, &people);
        }
    }
    Ok(())
}

pub(super) fn named_list<'p>(point: &'p ReadPoint, name: &Name) -> Result<&'p KeptList> {
    let list = point.whole.list_at(name.as_str(), point.index);
    list.ok_or_else(|| {
        let message = message!(
            "unknown_name",
            "list `{name}` does not exist at index {index}",
            name,
            index = point.index,
            kind = "list"
        );
        Error::new(ErrorKind::NotFound, message)
    })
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
    let inputs = (point, bound, held);
    if let Some(keys) = selection.ranking_keys() {
        let tally = tally_keys(router, inputs, selection.within.clone(), keys).await?;
        // An older worker returns no ranking. Fall back to the counting rounds then.
        if let Some(ranking) = tally.ranking {
            return Ok(selection.chosen(&ranking));
        }
    }
    let mut decision = Decision::new(selection);
    loop {
        let (people, keys) = match decision.next() {
            Next::Count(people, keys) => (people, keys),
            Next::Chosen(people) => return Ok(people),
        };
        decision.take(&tally_keys(router, inputs, people, keys).await?.keys);
    }
}

/// Counts or ranks `people` by their keys on all shards.
async fn tally_keys(
    router: &Router,
    (point, bound, held): (&ReadPoint, &Bound, &[HeldPeople]),
    people: Predicate,
    keys: KeyCuts,
) -> Result<Tally> {
    let to_shards = point.question(&bound.asking(vec![people, Predicate::All]));
    let spec = TallySpec {
        keys: Some(keys),
        ..TallySpec::default()
    };
    Ok(router.tally(&to_shards.naming(held), &spec).await?.tally)
}
