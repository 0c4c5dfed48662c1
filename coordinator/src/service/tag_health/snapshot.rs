//! The queries that tag health sends to the shards.

use std::time::Duration;

use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, OneId, Value,
    catalog::Published,
    insight::{Tally, TallySpec},
    job::{ShardPlan, TagStats},
    schema::TagDefinition,
    segment::Bound,
};
use tagma_host::Permit;
use tagma_sql::tag_run::PersonValues;
use tagma_tag_health::{Counts, Result, Snapshot};
use tokio::sync::Mutex;

use crate::{
    error::Error,
    query::Question,
    service::{
        delivery::values::{cell, malformed, oneids},
        host::NodeSnapshot,
        read::{
            global_sql::{SqlSnapshot, failed},
            selections,
            sql::from_ipc,
        },
        tag::manifests::ManifestCache,
    },
};

#[tagma_macros::async_impl]
impl tagma_tag_health::Snapshot for NodeSnapshot {
    fn in_zone(&self, zone: Option<&str>) -> Box<dyn Snapshot + '_> {
        let zone = zone.unwrap_or(&self.point.cluster_zone).to_owned();
        let point = self.point.clone().in_zone(zone);
        Box::new(Self::new(self.context.clone(), point))
    }

    async fn is_served(&self, timeout: Duration) -> bool {
        let served = self.context.served_at(self.point.index, timeout).await;
        served.is_ok()
    }

    async fn admit_count(&self, sets: &Bound) -> Result<Permit> {
        let permit = self.context.gates.count(sets).await;
        Ok(Box::new(permit.map_err(Error::from)?))
    }

    async fn count(&self, sets: &Bound) -> Result<Counts> {
        let counted = selections::count(&self.context, &self.point, sets).await?;
        Ok(Counts {
            population: counted.population,
            sets: counted.counts,
        })
    }

    async fn members(&self, set: &Bound, value: Option<&Value>) -> Result<Vec<(OneId, Value)>> {
        let question = selections::question(&self.context, &self.point, set).await?;
        let slots = Vec::from_iter(value.is_none().then_some(0));
        let (router, mut members) = (&self.context.router, Vec::new());
        let mut parts = router.members(question, slots, Vec::new(), None);
        while let Some(part) = parts.try_next().await? {
            let batch = from_ipc(part).map_err(malformed)?;
            for (row, person) in oneids(&batch)?.into_iter().enumerate() {
                let value = match value {
                    Some(value) => value.clone(),
                    None => cell(batch.column(1).as_ref(), row)?,
                };
                members.push((person, value));
            }
        }
        Ok(members)
    }

    async fn run_sql(
        &self,
        tag: &TagDefinition,
        timeout: Duration,
        add: &mut (dyn FnMut(OneId, Value) + Send),
    ) -> Result<()> {
        let Self { context, point, .. } = self;
        let _permit = context.gates.insights.enter().await.map_err(Error::from)?;
        let at = (point.index, point.as_of);
        let snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
        let query = (tag.sql.as_str(), point.zone.as_str(), Some(tag.kind));
        let mut answer = snapshot.ask(context, query, timeout).await?;
        let mut reader = PersonValues::new(tag.kind);
        let mut add = |(person, value)| add(person, value);
        while let Some(batch) = answer.rows.try_next().await.map_err(failed)? {
            let values = reader
                .read(&batch)
                .map_err(|problem| Error::new(ErrorKind::Invalid, problem))?;
            values.into_iter().for_each(&mut add);
        }
        reader.finish().into_iter().for_each(add);
        Ok(())
    }

    async fn stats(&self, version: &Published) -> Result<TagStats> {
        let manifests = self.caches.get::<Mutex<ManifestCache>>();
        let mut manifests = manifests.lock().await;
        let entry = manifests.entry(&self.context.store, version).await?;
        Ok(entry.stats.clone())
    }

    async fn tally(&self, plan: &ShardPlan, spec: &TallySpec) -> Result<Tally> {
        let question = Question::new(&self.point.catalog, self.point.index, plan);
        Ok(self.context.router.tally(&question, spec).await?.tally)
    }
}
