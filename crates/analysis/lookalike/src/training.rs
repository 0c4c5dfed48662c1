//! Trains one model at one snapshot, and sends it to the shards for scoring.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    Diagnostic, ErrorKind, Value,
    insight::{
        TallySpec,
        lookalike::{FeatureCounts, Model, Omission, ScoreSpec, Scores, Trainer},
        withheld,
    },
    schema::{LookalikeForm, LookalikeModel, Name},
    segment::{Bound, Expr, Predicate, bucket_lots},
};
use tagma_insight::{Error, PreparedQuery, Result};

use crate::{
    ResolvedLists, Snapshot, ValueVisitor,
    boosted::Sample,
    features::{leaking, requested},
};

/// The minimum number of people in the source audience, and outside it.
const PEOPLE_MIN: u64 = 50;

/// `bucket(0, 5, HOLDOUT_SEED)` is held out. With a common seed, a source that is itself a sample
/// would be held out entirely.
const HOLDOUT_SEED: u32 = 1_000_003;
const HOLDOUT_BUCKETS: u32 = 5;

/// Boosting reads about this many people of the source, and of the rest, at most.
const SAMPLE_PEOPLE: u64 = 8_000;

/// What to train, with all names resolved.
pub(crate) struct TrainingSpec {
    pub(crate) source: Expr,
    /// Has `source` as its only predicate.
    pub(crate) bound: Bound,
    pub(crate) tags: BTreeSet<Name>,
    pub(crate) method: LookalikeModel,
    pub(crate) include_source: bool,
    /// Set for a partner audience: smaller groups get no weight.
    pub(crate) min_group_size: Option<u64>,
}

impl TrainingSpec {
    pub(crate) fn of_form(point: &dyn Snapshot, form: &LookalikeForm) -> Result<Self> {
        let tags: Vec<String> = form.tags.iter().map(Name::to_string).collect();
        Ok(Self {
            source: form.source_expr.clone(),
            bound: point.bind_saved(&[&form.source_expr])?,
            tags: requested(point, &tags, &[])?,
            method: form.model,
            include_source: form.include_source,
            min_group_size: None,
        })
    }
}

/// A model with the snapshot that it was trained on.
pub(crate) struct TrainedModel<'a> {
    pub(crate) point: &'a dyn Snapshot,
    /// Its `bound` has the model's tags too, and its lists and rankings are resolved.
    pub(crate) spec: TrainingSpec,
    pub(crate) lists: Box<dyn ResolvedLists>,
    pub(crate) source_size: u64,
    /// The people of the source who are not held out.
    pub(crate) trained_size: u64,
    pub(crate) rest_size: u64,
    /// In the order of the model's features.
    pub(crate) counts: Vec<FeatureCounts>,
    pub(crate) model: Model,
    pub(crate) left_out: BTreeMap<Name, Omission>,
}

impl<'a> TrainedModel<'a> {
    /// # Errors
    /// Invalid if there are too few people or no usable tags; those of counting.
    pub(crate) async fn train(point: &'a dyn Snapshot, mut spec: TrainingSpec) -> Result<Self> {
        let lineage = point.lineage().await;
        let left_out = leaking(&lineage, &spec.source, &spec.tags);
        let usable = spec.tags.iter().filter(|tag| !left_out.contains_key(*tag));
        let usable: Vec<String> = usable.map(Name::to_string).collect();
        let (bound, lists) = point.resolve(&spec.bound).await?;
        spec.bound = bound;
        let slots = point.add_tags(&mut spec.bound, &usable)?;
        let mut trained = Self {
            point,
            spec,
            lists,
            source_size: 0,
            trained_size: 0,
            rest_size: 0,
            counts: Vec::new(),
            model: Model::default(),
            left_out,
        };
        trained.count(&slots).await?;
        if trained.counts.is_empty() {
            let message = "no usable tag is left: a lookalike needs published tags other than \
                           those that define the source audience or are derived from them";
            let diagnostic = Diagnostic::new("lookalike_without_tags");
            return Err(Error::new(ErrorKind::Invalid, message).with_diagnostic(diagnostic));
        }
        trained.model = trained.weighted(&trained.counts);
        if trained.spec.method == LookalikeModel::Boosted {
            trained.model = trained.boosted().await?;
        }
        Ok(trained)
    }

    async fn count(&mut self, slots: &[u32]) -> Result<()> {
        let slots = slots.iter().map(|slot| *slot as usize);
        let tags = Vec::from_iter(slots.map(|slot| (slot, self.spec.bound.tags[slot].kind)));
        let (trained, held) = (sampled(self.source(), u64::MAX), held_out(self.source()));
        let sets = vec![Predicate::All, trained, held, Predicate::All];
        let question = self.question(sets).await?;
        let mut trainer = Trainer::new(&tags);
        while let Some(request) = trainer.request() {
            let tally = question.tally(&request).await?.0;
            if let [all, trained, held, _] = tally.sizes[..] {
                (self.source_size, self.rest_size) = (trained + held, all - trained - held);
                self.trained_size = trained;
            }
            let minimum = self.spec.min_group_size.unwrap_or(PEOPLE_MIN);
            if self.source_size.min(self.rest_size) < minimum {
                let message = format!(
                    "a lookalike needs at least {minimum} people in the source audience, and as \
                     many outside it"
                );
                let diagnostic = Diagnostic::new("lookalike_too_small").with("minimum", minimum);
                return Err(Error::new(ErrorKind::Invalid, message).with_diagnostic(diagnostic));
            }
            trainer.accept(tally);
        }
        for (slot, result) in trainer.finish() {
            let name = self.spec.bound.tags[slot].name.clone();
            match result {
                Ok(counts) => self.counts.push(counts),
                Err(reason) => self.left_out.extend([(name, reason)]),
            }
        }
        Ok(())
    }

    /// The naive Bayes model without the held-out people of the rest.
    pub(crate) async fn validation_model(&self) -> Result<Model> {
        let question = self
            .question(vec![held_out(self.rest()), Predicate::All])
            .await?;
        let mut counts = self.counts.clone();
        let request = TallySpec {
            tags: counts
                .iter()
                .map(|one| (one.slot, one.grouping()))
                .collect(),
            ..TallySpec::default()
        };
        let tally = question.tally(&request).await?.0;
        for (counts, held) in counts.iter_mut().zip(&tally.tags) {
            counts.remove_from_rest(held);
        }
        Ok(self.weighted(&counts))
    }

    /// The naive Bayes model of these counts. Withheld groups get 0.
    pub(crate) fn weighted(&self, counts: &[FeatureCounts]) -> Model {
        let features = counts.iter().map(|counts| {
            let mut feature = counts.naive_bayes();
            let hidden = withheld(&counts.people, self.spec.min_group_size.unwrap_or(0));
            for (weight, _) in feature.weights.iter_mut().zip(hidden).filter(|one| one.1) {
                *weight = 0;
            }
            feature
        });
        Model {
            features: features.collect(),
        }
    }

    async fn boosted(&self) -> Result<Model> {
        let mut sample = Sample::new(self.model.clone());
        let sides = [
            (self.source(), self.source_size, true),
            (self.rest(), self.rest_size, false),
        ];
        for (people, size, is_source) in sides {
            let people = sampled(people, (u64::MAX / size).saturating_mul(SAMPLE_PEOPLE));
            let mut push = |values: &[Value]| sample.push(values, is_source);
            self.read_values(people, &mut push).await?;
        }
        let fitted = tokio::task::spawn_blocking(move || sample.fit()).await;
        fitted.map_err(|error| Error::wrap(ErrorKind::Internal, &error))
    }

    /// Calls `visit` with each person's values for the model's tags, in the order of OneIDs.
    pub(crate) async fn read_values(
        &self,
        people: Predicate,
        visit: &mut ValueVisitor<'_>,
    ) -> Result<()> {
        let set = self.spec.bound.asking(vec![people]);
        let slots = self.counts.iter().map(|one| one.slot as u32).collect();
        self.lists.read_values(&set, slots, visit).await
    }

    /// Scores each of `sets`, which get one histogram each.
    pub(crate) async fn score(&self, mut sets: Vec<Predicate>, spec: ScoreSpec) -> Result<Scores> {
        let count = sets.len();
        sets.push(Predicate::All);
        let question = self.question(sets).await?;
        let request = TallySpec {
            scores: Some(spec),
            ..TallySpec::default()
        };
        let tally = question.tally(&request).await?.0;
        let scores = tally.scores.filter(|all| all.histograms.len() == count);
        scores.ok_or_else(|| Error::new(ErrorKind::Internal, "the workers returned no scores"))
    }

    pub(crate) fn score_spec(&self, select: Option<(i64, i64)>) -> ScoreSpec {
        let model = self.model.clone();
        ScoreSpec { model, select }
    }

    async fn question(&self, sets: Vec<Predicate>) -> Result<Box<dyn PreparedQuery>> {
        self.lists.prepare(&self.spec.bound.asking(sets)).await
    }

    pub(crate) fn source(&self) -> Predicate {
        self.spec.bound.predicates[0].clone()
    }

    pub(crate) fn rest(&self) -> Predicate {
        Predicate::Not(Box::new(self.source()))
    }

    /// The people who can be chosen.
    pub(crate) fn candidates(&self) -> Predicate {
        if self.spec.include_source {
            Predicate::All
        } else {
            self.rest()
        }
    }
}

/// Those of `people` on whom a model is evaluated.
pub(crate) fn held_out(people: Predicate) -> Predicate {
    with_hashes(people, 0, *bucket_lots(0, HOLDOUT_BUCKETS).end())
}

/// Those of `people` whose sampling hash is among the first `hashes` that are not held out.
fn sampled(people: Predicate, hashes: u64) -> Predicate {
    let first = *bucket_lots(1, HOLDOUT_BUCKETS).start();
    with_hashes(people, first, first.saturating_add(hashes))
}

fn with_hashes(people: Predicate, first: u64, last: u64) -> Predicate {
    let seed = HOLDOUT_SEED;
    Predicate::And(vec![people, Predicate::Lots { seed, first, last }])
}
