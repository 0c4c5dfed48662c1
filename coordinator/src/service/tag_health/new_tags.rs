//! Warns that a new tag repeats an existing one: by its definition, and in a plan by its values.

use std::time::Duration;

use futures::{FutureExt, TryStreamExt};
use tagma_core::{
    ErrorKind, Value,
    catalog::Catalog,
    schema::{TagDefinition, TagKind},
    segment::{Expr, Predicate},
};
use tagma_sql::tag_run::PersonValues;
use tokio::time::{Instant, timeout_at};

use super::{findings::same_computation, measurements::Measurer, sketch::Sketch};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{
            global_sql::{SqlSnapshot, failed},
            point::ReadPoint,
            selections,
        },
    },
};

/// What a plan spends on comparing values. The other tags are compared after their first run.
const COMPARED_TAGS_MAX: usize = 10;
const TIMEOUT: Duration = Duration::from_secs(5);

fn is_new(catalog: &Catalog, tag: &TagDefinition) -> bool {
    catalog.tag_at(tag.name.as_str(), catalog.applied).is_none()
}

/// The existing tag with the same computation. A deprecated one is expected to have a successor.
fn original<'a>(catalog: &'a Catalog, tag: &TagDefinition) -> Option<&'a TagDefinition> {
    let mut existing = catalog
        .tags
        .values()
        .filter_map(|state| state.definitions.current());
    existing.find(|other| {
        other.status.is_published() && other.live == tag.live && same_computation(other, tag)
    })
}

/// A warning for each new tag that is defined like an existing one.
pub(in crate::service) fn repeated_definitions(
    catalog: &Catalog,
    tags: &[TagDefinition],
) -> Vec<String> {
    let new = tags.iter().filter(|tag| is_new(catalog, tag));
    let warnings = new.filter_map(|tag| {
        let (name, other) = (&tag.name, &original(catalog, tag)?.name);
        Some(format!(
            "tag `{name}` repeats tag `{other}`: they have the same definition"
        ))
    });
    warnings.collect()
}

impl Context {
    /// A warning for each new tag that would have almost the values of an existing one.
    pub(in crate::service) async fn repeated_values(
        &self,
        point: &ReadPoint,
        tags: &[TagDefinition],
    ) -> Vec<String> {
        let (catalog, mut warnings) = (&point.catalog, Vec::new());
        if !self.caller.sees_statistics()
            || catalog.tags.values().all(|tag| tag.versions.is_empty())
        {
            return warnings;
        }
        let new = tags
            .iter()
            .filter(|tag| is_new(catalog, tag) && original(catalog, tag).is_none());
        let new: Vec<&TagDefinition> = new.take(COMPARED_TAGS_MAX).collect();
        let deadline = Instant::now() + TIMEOUT;
        for tag in new {
            match timeout_at(deadline, self.repeated_tag(point, tag).boxed()).await {
                Ok(Ok(warning)) => warnings.extend(warning),
                // For example, it reads something that the same plan creates.
                Ok(Err(error)) => {
                    tracing::debug!(kind = %error.kind(), "a new tag was not compared")
                }
                Err(_) => break,
            }
        }
        warnings
    }

    async fn repeated_tag(&self, point: &ReadPoint, tag: &TagDefinition) -> Result<Option<String>> {
        let zone = tag.timezone.as_ref().unwrap_or(&point.cluster_zone);
        let point = &point.clone().in_zone(zone.clone());
        let sketch = if tag.rules.is_empty() {
            self.sketch_of_sql(point, tag).boxed().await?
        } else {
            self.sketch_of_rules(point, tag).boxed().await?
        };
        let (cache, measurer) = (&self.tag_health().measurements, Measurer::new(self, point));
        let mut candidates = Vec::new();
        for name in cache.current(point).1 {
            let Some(version) = point.catalog.version_at(name.as_str(), point.index) else {
                continue;
            };
            let mut people = version.rows;
            if version.definition.kind == TagKind::Bool {
                let top = measurer.stats(version).await?.top;
                people = top
                    .iter()
                    .filter(|(value, _)| is_marked(value))
                    .map(|one| one.1)
                    .sum();
            }
            candidates.extend(sketch.is_about(people).then_some(name));
        }
        measurer.measure_all(&candidates).await;
        let matches = cache
            .current(point)
            .0
            .into_iter()
            .filter_map(|(name, known)| {
                point
                    .catalog
                    .tag_at(name.as_str(), point.index)
                    .filter(|tag| tag.status.is_published())?;
                Some((sketch.overlap(&known.sketch, known.facts.population)?, name))
            });
        let best = matches.min_by_key(|(overlap, _)| overlap.of - overlap.part);
        Ok(best.map(|(overlap, other)| {
            format!(
                "tag `{}` repeats tag `{other}`: they agree for {} of {} compared people",
                tag.name, overlap.part, overlap.of
            )
        }))
    }

    async fn sketch_of_sql(&self, point: &ReadPoint, tag: &TagDefinition) -> Result<Sketch> {
        let _permit = self.gates.sql.enter().await?;
        let snapshot = SqlSnapshot::at(
            &point.catalog,
            (point.index, point.as_of),
            &point.cluster_zone,
        );
        let query = (tag.sql.as_str(), point.zone.as_str(), Some(tag.kind));
        let mut answer = snapshot.ask(self, query, TIMEOUT).await?;
        let (mut reader, mut sketch) = (PersonValues::new(tag.kind), Sketch::new(tag.kind, 0));
        let mut add = |(person, value)| {
            if is_marked(&value) {
                sketch.people += 1;
                sketch.add(person, &value);
            }
        };
        while let Some(batch) = answer.rows.try_next().await.map_err(failed)? {
            let values = reader
                .read(&batch)
                .map_err(|problem| Error::new(ErrorKind::Invalid, problem))?;
            values.into_iter().for_each(&mut add);
        }
        reader.finish().into_iter().for_each(add);
        Ok(sketch.sorted())
    }

    async fn sketch_of_rules(&self, point: &ReadPoint, tag: &TagDefinition) -> Result<Sketch> {
        let conditions: Vec<&Expr> = tag.rules.iter().map(|rule| &rule.expr).collect();
        let bound = point.bind_saved(&conditions)?;
        let _permit = self.gates.insights.enter().await?;
        let (mut unmatched, mut layers, mut people) = (vec![Predicate::All], Vec::new(), 0);
        for (rule, condition) in tag.rules.iter().zip(&bound.predicates) {
            let mut first_match = unmatched.clone();
            first_match.push(condition.clone());
            unmatched.push(Predicate::Not(Box::new(condition.clone())));
            if is_marked(&rule.value) {
                let set = bound.asking(vec![Predicate::And(first_match)]);
                people += selections::count(self, point, &set)
                    .await?
                    .counts
                    .iter()
                    .sum::<u64>();
                layers.push((set, &rule.value));
            }
        }
        let (mut sketch, measurer) = (Sketch::new(tag.kind, people), Measurer::new(self, point));
        for (set, value) in layers {
            measurer.sample(&mut sketch, &set, Some(value)).await?;
        }
        Ok(sketch.sorted())
    }
}

fn is_marked(value: &Value) -> bool {
    !matches!(value, Value::Null | Value::Bool(false))
}
