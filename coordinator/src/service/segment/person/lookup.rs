//! Online lookups: named tags and saved segments of one person or a batch.

use std::sync::Arc;

use futures::FutureExt;
use tagma_audit::Lookup;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId,
    schema::TagKind,
    segment::{Expr, Warning, nearest},
};

use super::{
    memberships::{PEOPLE_MAX, RESULTS_MAX, charge, check, resolve_names},
    person_sets::{PersonResults, PersonSetQuery},
    plan_cache::{PersonPlan, PlanCache, PlanSubject},
    profile::ProfileService,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        identity::lookup::PersonName,
        read::point::{ReadPoint, ReadRequest},
    },
};

const TAGS_MAX: usize = 500;
const SEGMENTS_MAX: usize = 100;

/// Which people to read, and which of their tags and saved segments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LookupQuery {
    pub(crate) people: Vec<String>,
    pub(crate) tags: Arc<[String]>,
    pub(crate) segments: Arc<[String]>,
    pub(crate) read: ReadRequest,
    /// Whether the kinds of the tags are returned, and the values of set tags are written as JSON.
    pub(crate) is_typed: bool,
}

/// One result per requested person, with the snapshot that was read.
pub(crate) struct LookupResults {
    pub(crate) people: Vec<PersonLookup>,
    /// The kind of each requested tag; empty unless [`LookupQuery::is_typed`].
    pub(crate) kinds: Vec<TagKind>,
    /// Warnings about the stale tags that were read.
    pub(crate) warnings: Vec<Warning>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

/// The result for one requested person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PersonLookup {
    /// The memberships and values, in the order of the query's segments and tags.
    Found(OneId, PersonResults),
    /// No person in the caller's row scope has the identifier or OneID.
    Unknown,
    /// Why the value can never identify a person.
    Unusable(String),
}

impl ProfileService {
    /// Reads the tags and segments of the requested people.
    ///
    /// # Errors
    /// Invalid beyond the limits; NotFound for an unknown tag, segment or identifier type;
    /// PermissionDenied beyond the daily budget; those of reading from the workers.
    pub(crate) async fn lookup(&self, query: &LookupQuery) -> Result<LookupResults> {
        let context = &self.context;
        query.check_size()?;
        let names = query.people.iter().map(|name| PersonName::parse(name));
        let names = names.collect::<Result<Vec<_>>>()?;
        let (point, plans) = PlanCache::resolve(context, &query.read).await?;
        let _permit = context.gates.counts.enter().await?;
        let subject = PlanSubject::Names(Arc::clone(&query.tags), Arc::clone(&query.segments));
        let prepare = prepare(context, &point, query).boxed();
        let plan = plans.plan(context, &point, subject, prepare).await?;
        let resolved = resolve_names(context, &names, &point).await?;
        let oneids: Vec<OneId> = resolved.iter().flatten().flatten().copied().collect();
        let mut found = plan.sets.ask(context, &point, &oneids).await?;
        charge(context, &names, &resolved, &found).await?;
        context.caller.record_lookup(Lookup {
            people: &Vec::from_iter(found.keys().copied()),
            tags: &query.tags,
            segments: &query.segments,
        });
        let warnings = plan.sets.stale_tags(context, &point).await;
        let mut kinds = Vec::new();
        if query.is_typed {
            kinds = plan.sets.kinds();
            for results in found.values_mut() {
                plan.sets.write_sets_as_json(results);
            }
        }
        // Results are moved out of `found`, unless a person is requested twice and needs a copy.
        let has_repeats = found.len() < oneids.len();
        let people = resolved.into_iter().map(|resolved| {
            let results = match resolved {
                Err(problem) => return PersonLookup::Unusable(problem),
                Ok(None) => None,
                Ok(Some(oneid)) if has_repeats => found.get(&oneid).map(|one| (oneid, one.clone())),
                Ok(Some(oneid)) => found.remove_entry(&oneid),
            };
            results.map_or(PersonLookup::Unknown, |(oneid, results)| {
                PersonLookup::Found(oneid, results)
            })
        });
        Ok(LookupResults {
            people: people.collect(),
            kinds,
            warnings,
            index: point.index,
            as_of: point.as_of,
        })
    }
}

impl LookupQuery {
    fn check_size(&self) -> Result<()> {
        let (people, names) = (self.people.len(), self.tags.len() + self.segments.len());
        check(people, 1, PEOPLE_MAX, "people")?;
        check(self.tags.len(), 0, TAGS_MAX, "tags")?;
        check(self.segments.len(), 0, SEGMENTS_MAX, "segments")?;
        if people * names <= RESULTS_MAX {
            return Ok(());
        }
        let message = format!(
            "{people} people times {names} tags and segments exceeds the limit of {RESULTS_MAX} \
             results: request fewer people at a time"
        );
        Err(Error::new(ErrorKind::Invalid, message))
    }
}

async fn prepare(context: &Context, point: &ReadPoint, query: &LookupQuery) -> Result<PersonPlan> {
    let mut named = point.bind_saved(&[&Expr::All])?;
    let slots = point.add_tags(&mut named, &query.tags)?.into_iter();
    let tags = Vec::from_iter(slots.map(|slot| named.tags[slot as usize].clone()));
    let segments = query.segments.iter().map(|name| saved_segment(point, name));
    let segments = segments.collect::<Result<Vec<_>>>()?;
    let sets = PersonSetQuery::new(context, point, &segments, &tags).await?;
    let used_tags = sets.tags().iter().map(|tag| tag.name.clone());
    Ok(PersonPlan {
        used_tags: Some(Arc::new(used_tags.collect())),
        query: None,
        sets,
    })
}

fn saved_segment(point: &ReadPoint, name: &str) -> Result<Expr> {
    if let Some(segment) = point.catalog.segment_at(&name.to_lowercase(), point.index) {
        return Ok(Expr::Segment(segment.name.clone()));
    }
    let known = point.saved_segments();
    let near = nearest(name, known.iter().map(|known| known.as_str()));
    Err(Error::unknown("segment", name, near))
}
