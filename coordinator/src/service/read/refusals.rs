//! Finds the people who refuse a purpose. Every feature that must exclude them calls [`refusing`],
//! except slot decisions, which must be fast and use a shared plan for the purpose's segment.

use std::sync::Arc;

use futures::TryStreamExt;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    catalog::{Catalog, Purpose},
    id::PeopleList,
    job::{ShardPlan, SqlRowScope},
    message,
    segment::{Bound, Expr, Predicate},
};
use tagma_identity::forest::Forest;

use super::{
    point::{ReadPoint, ReadRequest},
    selections,
};
use crate::{
    error::{Error, Result},
    lists::{HeldPeople, ListPeople},
    query::people_of,
    service::Context,
};

/// The people who refuse a purpose now, whatever the caller may see. It includes their aliases, so
/// it applies to the OneIDs of any index. With `among`, only those people are examined.
///
/// # Errors
/// Conflict if the purpose's segment cannot be evaluated; any error of the read. The caller must
/// then not use any person's data for the purpose.
#[tagma_macros::boxed]
pub(in crate::service) async fn refusing(
    context: &Context,
    purpose: Purpose,
    among: Option<&PeopleList>,
) -> Result<PeopleList> {
    if !context.catalog().has_refusals(purpose) {
        return Ok(PeopleList::default());
    }
    let (recorded, by_segment) = refusing_by_reason(context, purpose, among).await?;
    if by_segment.is_empty() {
        return Ok(recorded);
    }
    Ok(PeopleList::new(recorded.iter().chain(by_segment.iter())))
}

/// As [`refusing`], but as two sets: the people with a recorded refusal, and those in the purpose's
/// segment.
///
/// # Errors
/// As [`refusing`].
#[tagma_macros::boxed]
pub(in crate::service) async fn refusing_by_reason(
    context: &Context,
    purpose: Purpose,
    among: Option<&PeopleList>,
) -> Result<(PeopleList, PeopleList)> {
    let context = &context.acting_for(Arc::default());
    let catalog = context.catalog();
    let stored = catalog.refusals(purpose);
    // Wait for the settings' revision, since the segment may be newer than the served index.
    let read = ReadRequest::at_least(stored.revision.filter(|_| stored.segment.is_some()));
    let point = ReadPoint::resolve(context, &read).await?;
    context.directory.reached_soon(point.index).await?;
    let map = context.directory.snapshot();
    let candidates = among.map(|people| with_merged(map.forest(), people.as_slice()));
    let recorded = recorded(context, purpose, &catalog, point.index, candidates.as_ref()).await?;
    let mut members = Vec::new();
    if let Some(segment) = &stored.segment {
        let expr = Expr::Segment(segment.clone());
        let found = matching(context, &point, &expr, candidates).await;
        members = found.map_err(|error| segment_error(purpose, error))?;
    }
    let among = among.cloned();
    let completed = tokio::task::spawn_blocking(move || {
        let complete = |people: Vec<OneId>| {
            let people = with_merged(map.forest(), &people);
            match &among {
                Some(among) => PeopleList::new(among.iter().filter(|one| people.contains(*one))),
                None => people,
            }
        };
        (complete(recorded), complete(members))
    });
    let completed = completed.await;
    completed.map_err(|error| Error::wrap(ErrorKind::Internal, &error))
}

/// The people of [`refusing`] as a set that a query can refer to; `None` if no person refuses.
///
/// # Errors
/// As [`refusing`].
pub(in crate::service) async fn refusing_set(
    context: &Context,
    purpose: Purpose,
) -> Result<Option<ListPeople>> {
    let people = refusing(context, purpose, None).await?;
    Ok((!people.is_empty()).then(|| ListPeople::of(people)))
}

/// The people of `set` who are not in `refusing`.
pub(in crate::service) fn excluding(set: Predicate, refusing: Predicate) -> Predicate {
    let others = Predicate::Not(Box::new(refusing));
    match set {
        Predicate::All => others,
        set => Predicate::And(vec![set, others]),
    }
}

/// Narrows the people whom SQL sees to those who may be used to train a model.
///
/// # Errors
/// As [`refusing`].
pub(super) async fn scope_for_training(
    context: &Context,
    scope: Option<SqlRowScope>,
    as_of: AsOf,
) -> Result<Option<SqlRowScope>> {
    let people = refusing(context, Purpose::Personalization, None).await?;
    if people.is_empty() {
        return Ok(scope);
    }
    let mut scope = scope.unwrap_or_else(|| SqlRowScope {
        plan: ShardPlan::new(vec![Predicate::All], Vec::new(), as_of),
        tag_manifests: Vec::new(),
    });
    let sets = scope.plan.predicates.drain(..);
    let sets = sets.map(|set| excluding(set, Predicate::People(people.clone())));
    scope.plan.predicates = sets.collect();
    Ok(Some(scope))
}

/// All OneIDs of these people: survivors, aliases, and the losers of pending merges.
pub(in crate::service) fn with_merged(forest: &Forest, people: &[OneId]) -> PeopleList {
    let trees = people.iter().map(|one| forest.subtree(forest.root(*one)));
    PeopleList::new(trees.flatten())
}

/// The people with a stored or staged refusal, among the `candidates` if there are any.
pub(in crate::service) async fn recorded(
    context: &Context,
    purpose: Purpose,
    catalog: &Catalog,
    index: LogIndex,
    candidates: Option<&PeopleList>,
) -> Result<Vec<OneId>> {
    let mut found = Vec::new();
    for (_, people) in catalog.staged_refusals(purpose) {
        found.extend(people);
    }
    found.retain(|one| candidates.is_none_or(|all| all.contains(*one)));
    let stored = catalog.refusals(purpose);
    for part in &stored.parts {
        let people = context.lists.people(part, index).await?;
        match candidates {
            Some(candidates) => found.extend(candidates.iter().filter(|one| people.contains(*one))),
            None => found.extend(people.iter()),
        }
    }
    Ok(found)
}

/// The people who match `expr`, among the `candidates` if there are any.
pub(in crate::service) async fn matching(
    context: &Context,
    point: &ReadPoint,
    expr: &Expr,
    candidates: Option<PeopleList>,
) -> Result<Vec<OneId>> {
    let mut bound = point.bind_saved(&[expr])?;
    // Resolve lists here: the usual way filters partner audiences by refusals, which would recurse.
    let mut held = Vec::new();
    while let Some(name) = bound.predicates.iter().find_map(Predicate::list).cloned() {
        let list = selections::named_list(point, &name)?;
        let people = context.lists.people(list, point.index).await?;
        bound.predicates[0] = bound.predicates[0].with_list(&name, &people.predicate());
        held.extend(people.held);
    }
    if let Some(candidates) = candidates {
        let members = bound.predicates.remove(0);
        bound.predicates = vec![Predicate::And(vec![Predicate::People(candidates), members])];
    }
    let question = selections::question_naming(context, point, &bound, &held).await?;
    let router = &context.router;
    let mut parts = router.members(question, Vec::new(), Vec::new(), None);
    let mut members = Vec::new();
    while let Some(part) = parts.try_next().await? {
        members.extend(people_of(&part)?);
    }
    Ok(members)
}

/// Replaces an error of the purpose's segment by a generic one, because the original may name
/// definitions that the caller must not see.
fn segment_error(purpose: Purpose, error: Error) -> Error {
    if !matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound) {
        return error;
    }
    let purpose = purpose.name();
    tracing::warn!(purpose, kind = ?error.kind(), "the segment of a purpose cannot be evaluated");
    let message = message!(
        "purpose_segment_broken",
        "the segment of people who refuse {purpose} cannot be evaluated: fix it, or select another \
         one with `tagma privacy derive`",
        purpose
    );
    Error::new(ErrorKind::Conflict, message)
}

/// Counts the members of `set` who are among `people`. `held` has the people that `set` refers to.
///
/// # Errors
/// Those of counting.
#[tagma_macros::boxed]
pub(in crate::service) async fn count_among(
    context: &Context,
    point: &ReadPoint,
    set: &Bound,
    held: &[HeldPeople],
    people: &ListPeople,
) -> Result<u64> {
    if people.iter().next().is_none() {
        return Ok(0);
    }
    let parts = set.predicates.iter().cloned().chain([people.predicate()]);
    let both = set.asking(vec![Predicate::And(parts.collect())]);
    let held = [held, people.held.as_slice()].concat();
    let question = selections::question_naming(context, point, &both, &held).await?;
    let counted = context.router.count(&question).await?;
    Ok(counted.counts.last().copied().unwrap_or(0))
}
