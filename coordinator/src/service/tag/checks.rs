//! The steps between computing a run's values and publishing them: statistics that need all shards,
//! and the tags' tests.
//!
//! The unpublished values are queried at the run's index, through a draft of their manifest.
//! `tagma_core::gate` decides whether a test fails.

use std::{collections::BTreeSet, io::Cursor};

use arrow::{array::AsArray, datatypes::Int64Type, error::ArrowError, ipc::reader::StreamReader};
use futures::TryStreamExt;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId, TagVersion, Value,
    catalog::FailedTest,
    insight::{GroupTally, Grouping, TallySpec, Tenths},
    job::{ShardPlan, TagManifestEntry, TagStats},
    message,
    schema::{TagDefinition, TagKind, TagTest},
    segment::{Predicate, TagSlot},
    tag_checks::{Evidence, groups, judge, offenders, stability},
};

use crate::{
    error::{Error, Result},
    query::{Question, Router},
};

/// The maximum number of people that a failed test lists as examples.
const EXAMPLES: usize = 3;

/// The maximum number of tags in one decile query, and the maximum size of their sections, which
/// workers hold in memory. The tags of a query share its budget of bin boundaries, so small tags
/// get few bins and more, cheap rounds.
const DECILE_BATCH_TAGS: usize = 512;
const DECILE_BATCH_BYTES: u64 = 64 * 1024 * 1024;

/// Queries the unpublished values of a run.
pub(super) struct PublicationChecks<'a> {
    pub(super) router: &'a Router,
    pub(super) cluster_id: &'a str,
    pub(super) index: LogIndex,
    pub(super) as_of: AsOf,
    /// The key of the draft manifest, which locates the values.
    pub(super) draft: &'a str,
    /// The cluster's feature level.
    pub(super) level: u32,
}

/// A tag's currently published version: its manifest key and its statistics.
pub(super) struct LiveVersion {
    pub(super) manifest: String,
    pub(super) stats: TagStats,
}

/// Adds the deciles to the statistics of the numbers, dates and timestamps on which the shards
/// agree. `shards` has each tag's statistics per shard. Returns the positions of the others.
pub(super) fn add_agreed_deciles(
    tags: &mut [TagManifestEntry],
    shards: &[Vec<TagStats>],
) -> BTreeSet<usize> {
    let mut open = BTreeSet::new();
    for (position, (entry, shards)) in tags.iter_mut().zip(shards).enumerate() {
        let mut tenths = Tenths::default();
        tenths.add_shards((0, entry.kind), shards);
        if tenths.ask().is_some() {
            open.insert(position);
        } else {
            entry.stats.deciles = tenths.finish().pop().unwrap_or_default().1;
        }
    }
    open
}

impl PublicationChecks<'_> {
    /// Adds the deciles of the tags that [`add_agreed_deciles`] has left `open`.
    ///
    /// # Errors
    /// Those of counting.
    pub(super) async fn add_deciles(
        &self,
        tags: &mut [TagManifestEntry],
        shards: &[Vec<TagStats>],
        open: &BTreeSet<usize>,
    ) -> Result<()> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        let all = tags.iter_mut().zip(shards).enumerate();
        for (_, (entry, shards)) in all.filter(|(position, _)| open.contains(position)) {
            let sizes = entry.shards.iter().map(|shard| shard.section.length);
            bytes += sizes.sum::<u64>();
            batch.push((entry, shards.as_slice()));
            if batch.len() >= DECILE_BATCH_TAGS || bytes >= DECILE_BATCH_BYTES {
                self.query_deciles(std::mem::take(&mut batch)).await?;
                bytes = 0;
            }
        }
        self.query_deciles(batch).await
    }

    async fn query_deciles(
        &self,
        mut numbers: Vec<(&mut TagManifestEntry, &[TagStats])>,
    ) -> Result<()> {
        let mut tenths = Tenths::default();
        for (slot, (entry, shards)) in numbers.iter().enumerate() {
            tenths.add_shards((slot, entry.kind), shards);
        }
        let slots = numbers.iter().map(|(entry, _)| TagSlot {
            name: entry.name.clone(),
            kind: entry.kind,
            version: Some(TagVersion(0)),
        });
        let manifests = vec![self.draft.to_owned(); numbers.len()];
        let question = self.question(everybody(), slots.collect(), manifests);
        while let Some(spec) = tenths.ask() {
            let answer = self.router.tally(&question, &spec).await?;
            tenths.take(&answer.tally);
        }
        for (slot, values) in tenths.finish() {
            numbers[slot].0.stats.deciles = values;
        }
        Ok(())
    }

    /// The tests that new values of a tag fail.
    ///
    /// # Errors
    /// Those of counting.
    pub(super) async fn failed_tests(
        &self,
        tag: &TagDefinition,
        entry: &TagManifestEntry,
        last: Option<&LiveVersion>,
    ) -> Result<Vec<FailedTest>> {
        let mut failed = Vec::new();
        for test in &tag.tests {
            let (found, set) = match self.others(tag, test).await? {
                Some(others) => {
                    let set = offenders(test, tag.kind, &others);
                    let evidence = Evidence {
                        stats: &entry.stats,
                        population: entry.population,
                        offenders: self.people(tag, set.as_ref()).await?,
                        psi: self.psi(tag, test, last).await?,
                    };
                    (judge(test, &evidence), set)
                }
                None => (
                    Some(message!(
                        "too_many_values",
                        "the tag has too many distinct values to check",
                        tag = tag.name
                    )),
                    None,
                ),
            };
            if let Some(found) = found {
                failed.push(FailedTest {
                    test: test.to_string(),
                    found: found.to_stored(self.level),
                    examples: self.examples(tag, set).await?,
                });
            }
        }
        Ok(failed)
    }

    /// For an `accepted` test of a set tag, the stored strings that it does not accept; `None` if
    /// there are too many distinct values to list.
    async fn others(&self, tag: &TagDefinition, test: &TagTest) -> Result<Option<Vec<String>>> {
        let TagTest::Accepted(accepted) = test else {
            return Ok(Some(Vec::new()));
        };
        if tag.kind != TagKind::Set {
            return Ok(Some(Vec::new()));
        }
        let mut groups = self.tally(tag, &[self.draft], &Grouping::Values).await?;
        let Some(GroupTally::Values(values)) = groups.pop() else {
            return Ok(None);
        };
        let others = values.into_keys();
        let others = others.filter(|value| accepted.binary_search(value).is_err());
        Ok(Some(others.map(|value: Value| value.to_text()).collect()))
    }

    async fn people(&self, tag: &TagDefinition, set: Option<&Predicate>) -> Result<u64> {
        let Some(set) = set else {
            return Ok(0);
        };
        let answer = self.router.count(&self.about(tag, set.clone())).await?;
        Ok(answer.counts.last().copied().unwrap_or(0))
    }

    async fn psi(
        &self,
        tag: &TagDefinition,
        test: &TagTest,
        last: Option<&LiveVersion>,
    ) -> Result<Option<f64>> {
        let (TagTest::Drift { .. }, Some(last)) = (test, last) else {
            return Ok(None);
        };
        if tag.kind.is_ordered() && last.stats.deciles.is_empty() {
            // No person had a value, or the version is older than this statistic.
            return Ok(None);
        }
        let manifests = [last.manifest.as_str(), self.draft];
        let grouping = groups(tag.kind, &last.stats);
        let counted = self.tally(tag, &manifests, &grouping).await?;
        Ok(match counted.as_slice() {
            [before, after] => stability(before, after),
            _ => None,
        })
    }

    /// Counts all people by the tag's value, once for each of `manifests`.
    async fn tally(
        &self,
        tag: &TagDefinition,
        manifests: &[&str],
        grouping: &Grouping,
    ) -> Result<Vec<GroupTally>> {
        let slots = vec![slot(tag); manifests.len()];
        let spec = TallySpec {
            tags: (0..slots.len()).map(|at| (at, grouping.clone())).collect(),
            ..TallySpec::default()
        };
        let manifests = manifests.iter().map(|key| (*key).to_owned()).collect();
        let question = self.question(everybody(), slots, manifests);
        let answer = self.router.tally(&question, &spec).await?;
        let tags = answer.tally.tags.into_iter();
        Ok(tags.map(|tag| tag.groups).collect())
    }

    /// The first [`EXAMPLES`] people who match `set`, as examples for a failed test.
    async fn examples(&self, tag: &TagDefinition, set: Option<Predicate>) -> Result<Vec<OneId>> {
        let mut found = Vec::new();
        let Some(set) = set else {
            return Ok(found);
        };
        let question = self.about(tag, set);
        let mut parts = self.router.members(question, Vec::new(), Vec::new(), None);
        while found.len() < EXAMPLES
            && let Some(part) = parts.try_next().await?
        {
            let people = people(&part).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))?;
            found.extend(people);
        }
        found.truncate(EXAMPLES);
        Ok(found)
    }

    fn about(&self, tag: &TagDefinition, set: Predicate) -> Question {
        self.question(vec![set], vec![slot(tag)], vec![self.draft.to_owned()])
    }

    fn question(
        &self,
        predicates: Vec<Predicate>,
        tags: Vec<TagSlot>,
        manifests: Vec<String>,
    ) -> Question {
        let plan = ShardPlan::new(predicates, tags, self.as_of);
        Question::over(self.cluster_id, self.index, &plan, manifests)
    }
}

/// The two sets of a tally over all people: the target set, and the population.
fn everybody() -> Vec<Predicate> {
    vec![Predicate::All, Predicate::All]
}

fn slot(tag: &TagDefinition) -> TagSlot {
    TagSlot {
        name: tag.name.clone(),
        kind: tag.kind,
        version: Some(TagVersion(0)),
    }
}

/// The first OneIDs of each batch in an Arrow IPC stream, from its first column.
fn people(stream: &[u8]) -> Result<Vec<OneId>, ArrowError> {
    let mut people = Vec::new();
    for batch in StreamReader::try_new(Cursor::new(stream), None)? {
        let batch = batch?;
        let column = batch.column(0).as_primitive_opt::<Int64Type>();
        let raw = column.into_iter().flat_map(|column| column.values().iter());
        people.extend(raw.take(EXAMPLES).filter_map(|raw| OneId::from_i64(*raw)));
    }
    Ok(people)
}
