//! Measures tag values on the shards: coverage, drift and a sketch, once per version and day.

use std::{collections::BTreeMap, sync::Arc};

use futures::{FutureExt, StreamExt, stream};
use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, Value,
    catalog::Published,
    insight::TallySpec,
    job::ShardPlan,
    quality::Share,
    schema::{Name, TagKind},
    segment::{Bound, Expr, Predicate, TagSlot, parse},
    tag_checks::{groups, stability},
    time::MICROS_PER_DAY,
};

use crate::{
    Error, Result, Snapshot,
    findings::{Inspection, ValueFacts},
    sketch::Sketch,
};

/// Tags that are measured concurrently.
const CONCURRENCY: usize = 2;
/// Below this size, a distribution shifts by chance.
const DRIFT_PEOPLE_MIN: u64 = 100;

/// What a measurement depends on. It also expires, because merges and live rows change values.
#[derive(Debug, PartialEq, Eq)]
struct MeasurementKey {
    manifest: String,
    baseline: Option<String>,
    period: i64,
}

#[derive(Debug)]
pub(crate) struct Measurement {
    key: MeasurementKey,
    pub(crate) facts: ValueFacts,
    pub(crate) sketch: Sketch,
}

/// The last measurement of each tag on this coordinator, for all callers without a row scope.
#[derive(Default)]
pub(crate) struct MeasurementCache(Mutex<CacheState>);

#[derive(Default)]
struct CacheState {
    tags: BTreeMap<Name, Arc<Measurement>>,
    /// Both directions of each pair.
    duplicates: BTreeMap<Name, BTreeMap<Name, Share>>,
}

impl MeasurementCache {
    /// The measurements that are valid at a snapshot, and the published tags that have none.
    pub(crate) fn current(
        &self,
        snapshot: &dyn Snapshot,
    ) -> (BTreeMap<Name, Arc<Measurement>>, Vec<Name>) {
        let mut cached = self.0.lock().tags.clone();
        let (mut valid, mut missing) = (BTreeMap::new(), Vec::new());
        for name in snapshot.catalog().tags.keys() {
            let Some((key, ..)) = subject(snapshot, name) else {
                continue;
            };
            match cached.remove(name).filter(|known| known.key == key) {
                Some(known) => drop(valid.insert(name.clone(), known)),
                None => missing.push(name.clone()),
            }
        }
        (valid, missing)
    }

    /// Includes deleted and hidden tags.
    pub(crate) fn duplicates(&self, of: &Name) -> BTreeMap<Name, Share> {
        self.0
            .lock()
            .duplicates
            .get(of)
            .cloned()
            .unwrap_or_default()
    }

    /// Forgets the tags that no longer exist.
    pub(crate) fn retain(&self, exists: impl Fn(&Name) -> bool) {
        let mut state = self.0.lock();
        let gone = Vec::from_iter(state.tags.keys().filter(|name| !exists(name)).cloned());
        gone.iter().for_each(|name| state.remove(name));
    }

    /// Adds tags to the cache one by one, so a cancelled call keeps its progress. A tag that fails
    /// stays unmeasured and does not stop the others. The caller must have no row scope.
    pub(crate) async fn measure_all(&self, snapshot: &dyn Snapshot, names: &[Name]) {
        let tags: Vec<_> = names
            .iter()
            .map(|name| self.measure(snapshot, name).boxed())
            .collect();
        let results = stream::iter(tags).buffer_unordered(CONCURRENCY).boxed();
        let results: Vec<Result<()>> = results.collect().await;
        if let Some(error) = results.into_iter().find_map(Result::err) {
            tracing::warn!(%error, "failed to measure a tag for its quality score");
        }
    }

    async fn measure(&self, snapshot: &dyn Snapshot, name: &Name) -> Result<()> {
        let Some((key, newest, baseline)) = subject(snapshot, name) else {
            return Ok(());
        };
        let kind = newest.definition.kind;
        let present = tag_condition(name.as_str(), "IS NOT NULL")?;
        let marked = match kind {
            TagKind::Bool => tag_condition(name.as_str(), "= TRUE")?,
            _ => present.clone(),
        };
        let bound = snapshot.bind_saved(&[&present, &marked])?;
        let _permit = snapshot.admit_count(&bound).await?;
        let counted = snapshot.count(&bound).await?;
        let mut sketch = Sketch::new(kind, counted.sets.last().copied().unwrap_or(0));
        let set = bound.asking(vec![bound.predicates[1].clone()]);
        sample(snapshot, &mut sketch, &set, None).await?;
        let mut facts = ValueFacts {
            people: counted.sets.first().copied().unwrap_or(0),
            population: counted.population,
            drift: None,
        };
        if let Some(baseline) = baseline {
            facts.drift = psi(snapshot, baseline, newest)
                .await?
                .map(|psi| (psi, baseline.version.0));
        }
        let measurement = Measurement {
            key,
            facts,
            sketch: sketch.sorted(),
        };
        self.0.lock().insert(name, measurement);
        Ok(())
    }
}

impl CacheState {
    fn remove(&mut self, name: &Name) {
        self.tags.remove(name);
        for other in self.duplicates.remove(name).unwrap_or_default().into_keys() {
            self.duplicates.entry(other).or_default().remove(name);
        }
    }

    fn insert(&mut self, name: &Name, new: Measurement) {
        self.remove(name);
        for (other, known) in &self.tags {
            let Some(overlap) = new.sketch.overlap(&known.sketch, new.facts.population) else {
                continue;
            };
            for (from, to) in [(name, other), (other, name)] {
                self.duplicates
                    .entry(from.clone())
                    .or_default()
                    .insert(to.clone(), overlap);
            }
        }
        self.tags.insert(name.clone(), Arc::new(new));
    }
}

/// The key of a published tag, its version, and the version that drift is measured against.
fn subject<'a>(
    snapshot: &'a dyn Snapshot,
    name: &Name,
) -> Option<(MeasurementKey, &'a Published, Option<&'a Published>)> {
    let (catalog, index, now) = (snapshot.catalog(), snapshot.index(), snapshot.as_of().0);
    let tag = catalog.tag_at(name.as_str(), index)?;
    let newest = catalog.version_at(name.as_str(), index)?;
    // Dates move with the calendar, and texts have no distribution.
    let can_drift = !tag.live
        && !matches!(
            newest.definition.kind,
            TagKind::Date | TagKind::Timestamp | TagKind::Text
        );
    let baseline = Inspection::new(catalog, tag, now).drift_baseline();
    let baseline = baseline.filter(|old| {
        can_drift && old.index < newest.index && old.rows.min(newest.rows) >= DRIFT_PEOPLE_MIN
    });
    let key = MeasurementKey {
        manifest: newest.manifest.key.clone(),
        baseline: baseline.map(|old| old.manifest.key.clone()),
        period: now / (MICROS_PER_DAY / if tag.live { 144 } else { 1 }),
    };
    Some((key, newest, baseline))
}

/// The expression `"TAG" CONDITION`.
pub(crate) fn tag_condition(tag: &str, condition: &str) -> Result<Expr> {
    parse(&format!("\"{tag}\" {condition}"))
        .map_err(|error| Error::wrap(ErrorKind::Internal, &error))
}

/// Adds the sampled people of one set, with `value`, or else with that of the set's first tag.
pub(crate) async fn sample(
    snapshot: &dyn Snapshot,
    sketch: &mut Sketch,
    set: &Bound,
    value: Option<&Value>,
) -> Result<()> {
    let sampled = set.asking(vec![sketch.sampled(set.predicates[0].clone())]);
    for (person, value) in snapshot.members(&sampled, value).await? {
        sketch.add(person, &value);
    }
    Ok(())
}

async fn psi(
    snapshot: &dyn Snapshot,
    before: &Published,
    after: &Published,
) -> Result<Option<f64>> {
    let grouping = groups(before.definition.kind, &snapshot.stats(before).await?);
    let slots = [before, after].map(|version| TagSlot {
        name: version.definition.name.clone(),
        kind: version.definition.kind,
        version: Some(version.version),
    });
    let plan = ShardPlan::new(
        vec![Predicate::All, Predicate::All],
        slots.into(),
        snapshot.as_of(),
    );
    let spec = TallySpec {
        tags: vec![(0, grouping.clone()), (1, grouping)],
        ..TallySpec::default()
    };
    let tally = snapshot.tally(&plan, &spec).await?;
    Ok(match tally.tags.as_slice() {
        [before, after] => stability(&before.groups, &after.groups),
        _ => None,
    })
}
