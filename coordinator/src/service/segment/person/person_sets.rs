//! Tests individual people against several sets independently: a set that cannot be bound, or that
//! fails for one person, does not affect the others.

use std::collections::BTreeMap;

use futures::FutureExt;
use tagma_core::{
    ErrorKind, Message, OneId, ToMessage, Value,
    limits::LOOKUP_BYTES_MAX,
    message,
    schema::{Name, TagKind},
    segment::{Bound, Expr, Predicate, TagSlot, Warning},
};
use tokio::sync::OnceCell;

use crate::{
    error::{Error, Result},
    query::{PersonSets, Question},
    service::{
        Context,
        read::{point::ReadPoint, selections},
    },
};

/// A prepared query for the memberships and tag values of individual people.
pub(super) struct PersonSetQuery {
    question: Question,
    /// For each set, its position in `question`, or why it could not be included.
    places: Vec<Result<usize, Message>>,
    /// The positions in `bound.tags` of the tags whose values are returned.
    slots: Vec<usize>,
    bound: Bound,
    /// The warnings about stale tags, found once for all requests that share the plan.
    stale: OnceCell<Vec<Warning>>,
}

/// One person's result for each set, or the error that prevented it, and their tag values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PersonResults {
    pub(crate) holds: Vec<Result<bool, Message>>,
    /// The value of each requested tag, as text.
    pub(crate) values: Vec<Option<String>>,
    /// For each set tag whose text cannot be split at `;`: its position in the plan, and its
    /// strings.
    ambiguous_sets: Vec<(usize, Vec<String>)>,
}

impl PersonSetQuery {
    /// Prepares a query for `sets` and for the values of `tags`.
    ///
    /// # Errors
    /// Any error of resolving the sets for the shards, unless a single set causes it.
    pub(super) async fn new(
        context: &Context,
        point: &ReadPoint,
        sets: &[Expr],
        tags: &[TagSlot],
    ) -> Result<Self> {
        let mut places: Vec<Result<usize, Message>> = Vec::with_capacity(sets.len());
        // The first set is all people, so that the request always has at least one.
        let mut asked = vec![&Expr::All];
        for set in sets {
            places.push(match point.bind_saved(&[set]) {
                Ok(_) => {
                    asked.push(set);
                    Ok(asked.len() - 1)
                }
                Err(error) => Err(error.to_message()),
            });
        }
        let mut bound = point.bind_saved(&asked)?;
        // Skip the check for mixed currencies, so that a low-latency read does not wait for its
        // search.
        bound.rows.amounts.clear();
        let slots = point.add_slots(&mut bound, tags)?;
        let slots = slots.into_iter().map(|slot| slot as usize).collect();
        let mut question = selections::question(context, point, &bound).await;
        if question.as_ref().is_err_and(is_of_a_set) {
            leave_out_failing(context, point, &mut bound, &mut places).await?;
            question = selections::question(context, point, &bound).await;
        }
        Ok(Self {
            question: question?,
            places,
            slots,
            bound,
            stale: OnceCell::new(),
        })
    }

    /// The tags that the plan reads.
    pub(super) fn tags(&self) -> &[TagSlot] {
        &self.bound.tags
    }

    /// A warning for each stale tag that the plan reads.
    pub(super) async fn stale_tags(&self, context: &Context, point: &ReadPoint) -> Vec<Warning> {
        // A request for a given index gets no warnings, though it can share this plan with others.
        if !point.is_present {
            return Vec::new();
        }
        let stale = self.stale.get_or_init(|| async {
            let names = Vec::from_iter(self.tags().iter().map(|tag| tag.name.clone()));
            point.stale_tags(context, &names).boxed().await
        });
        stale.await.clone()
    }

    /// The kinds of the tags whose values are returned.
    pub(super) fn kinds(&self) -> Vec<TagKind> {
        self.slots
            .iter()
            .map(|slot| self.bound.tags[*slot].kind)
            .collect()
    }

    /// A person's value of one of the tags whose values are returned; null for any other tag.
    pub(super) fn value(&self, results: &PersonResults, tag: &Name) -> Value {
        let mut values = self.slots.iter().zip(&results.values);
        let found = values.find(|(slot, _)| self.bound.tags[**slot].name == *tag);
        let Some((slot, Some(text))) = found else {
            return Value::Null;
        };
        match results.ambiguous_sets.iter().find(|(own, _)| own == slot) {
            Some((_, strings)) => Value::Set(strings.clone()),
            None => tagma_slots::tag_value(self.bound.tags[*slot].kind, text),
        }
    }

    /// Replaces the text of each set tag's value by a JSON array.
    pub(super) fn write_sets_as_json(&self, results: &mut PersonResults) {
        for (slot, value) in self.slots.iter().zip(&mut results.values) {
            if let Some(text) = value
                && self.bound.tags[*slot].kind == TagKind::Set
            {
                let strings: serde_json::Value =
                    match results.ambiguous_sets.iter().find(|(own, _)| own == slot) {
                        Some((_, strings)) => strings.clone().into(),
                        None => text.split_terminator(';').collect(),
                    };
                *text = strings.to_string();
            }
        }
    }

    /// Evaluates the query for the `requested` people. It omits those who do not exist at the
    /// index, or are outside the caller's row scope.
    ///
    /// # Errors
    /// Those of querying their shards; Invalid if the results are too large, repeats included.
    pub(super) async fn ask(
        &self,
        context: &Context,
        point: &ReadPoint,
        requested: &[OneId],
    ) -> Result<BTreeMap<OneId, PersonResults>> {
        let people = requested.iter().copied();
        let people = people.filter(|person| point.catalog.shards.contains_key(&person.shard()));
        let mut people: Vec<OneId> = people.collect();
        people.sort_unstable();
        people.dedup();
        let with_values = !self.slots.is_empty();
        if with_values {
            // Note a reveal for each request, since the plan may have been prepared for another
            // one.
            point.note_shown(&self.bound);
        }
        let found = context.router.people(&self.question, &people, with_values);
        // The first set is all people within the caller's row scope.
        let is_visible = |sets: &PersonSets| sets.alive && sets.holds.first() == Some(&Ok(true));
        let mut found = found.await?;
        found.retain(|_, sets| is_visible(sets));
        let results = requested.iter().filter_map(|person| found.get(person));
        if results.map(|sets| self.bytes(sets)).sum::<usize>() > LOOKUP_BYTES_MAX {
            let problem = message!(
                "lookup_too_large",
                "the results exceed {limit} MiB: request fewer people or tags at a time",
                limit = LOOKUP_BYTES_MAX >> 20
            );
            return Err(Error::new(ErrorKind::Invalid, problem));
        }
        Ok(found
            .into_iter()
            .map(|(person, sets)| (person, self.answers(sets)))
            .collect())
    }

    /// The bytes of text that [`Self::answers`] would return.
    fn bytes(&self, sets: &PersonSets) -> usize {
        let values = self
            .slots
            .iter()
            .filter_map(|slot| sets.values.get(*slot)?.as_ref());
        let errors = self.places.iter().filter_map(|place| match place {
            Ok(place) => sets.holds.get(*place)?.as_ref().err(),
            Err(problem) => Some(&problem.text),
        });
        values.chain(errors).map(String::len).sum()
    }

    fn answers(&self, mut sets: PersonSets) -> PersonResults {
        let holds = self.places.iter().map(|place| match place {
            Ok(place) => match sets.holds.get(*place) {
                Some(answer) => answer.clone().map_err(Message::from),
                None => Ok(false),
            },
            Err(problem) => Err(problem.clone()),
        });
        let holds = holds.collect();
        // Usually the plan has exactly the requested tags, in their order.
        if !self.slots.iter().copied().eq(0..sets.values.len()) {
            let value = |slot: &usize| sets.values.get(*slot).cloned().flatten();
            sets.values = self.slots.iter().map(value).collect();
        }
        let values = sets.values;
        PersonResults {
            holds,
            values,
            ambiguous_sets: sets.ambiguous_sets,
        }
    }
}

/// Replaces each set that fails on its own by the empty set, and records its error. `top()` is
/// resolved across all shards, so it fails if it cannot be evaluated for any one person.
async fn leave_out_failing(
    context: &Context,
    point: &ReadPoint,
    bound: &mut Bound,
    places: &mut [Result<usize, Message>],
) -> Result<()> {
    for place in places {
        let Ok(number) = *place else {
            continue;
        };
        let alone = bound.asking(vec![bound.predicates[number].clone()]);
        let tried = selections::question(context, point, &alone).await;
        match tried {
            Ok(_) => {}
            Err(error) if is_of_a_set(&error) => {
                bound.predicates[number] = Predicate::Nothing;
                *place = Err(error.to_message());
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Whether an error is caused by the set itself, rather than by the cluster.
fn is_of_a_set(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound)
}
