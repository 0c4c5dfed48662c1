//! Computes SQL tags on the SQL threads: one alone, or several with a shared scan.

use std::collections::BTreeSet;

use tagma_core::job::TagJobSpec;
use tagma_core::live::LiveBase;
use tagma_core::schema::TagKind;
use tagma_core::{ErrorKind, LogIndex};
use tagma_engine::section::EncodedSection;
use tagma_sql::analyse::LiveForm;
use tagma_sql::tag_run::{SectionTarget, SharedScanError, run_shared_scan, tag_section};
use tagma_sql::{ShardAt, SqlRuntime, SqlThreads, TagPart, TagSpec, tag_run};
use tokio::time::timeout;

use super::error::Error;
use super::job::Computed;
use crate::exec::error::Result;

/// Runs SQL over one shard.
pub(super) struct SqlRunner<'a> {
    pub(super) threads: &'a SqlThreads,
    pub(super) shard: ShardAt,
    pub(super) target: SectionTarget,
}

impl SqlRunner<'_> {
    /// Computes one tag at `index`. `loaded` names the tags whose sections the shard has.
    pub(super) async fn alone(
        &self,
        job: &TagJobSpec,
        index: LogIndex,
        spec: &TagSpec,
        loaded: &BTreeSet<String>,
    ) -> Result<Computed> {
        let (section, form) = self.compute_in_time(spec.clone(), loaded).await?;
        let mut computed = Computed::from(section);
        let Some(form) = form else {
            return Ok(computed);
        };
        if form.joining.is_by_moment() {
            let moments = TagSpec {
                kind: TagKind::Timestamp,
                part: TagPart::Moments,
                ..spec.clone()
            };
            computed.moments = Some(self.compute_in_time(moments, loaded).await?.0);
        }
        computed.live = Some(live_base(job, spec, form, index)?);
        Ok(computed)
    }

    /// Computes one tag within the SQL time limit. The query stops by itself at that limit, but may
    /// be slow to notice, so a timeout keeps the caller from waiting longer.
    async fn compute_in_time(
        &self,
        spec: TagSpec,
        loaded: &BTreeSet<String>,
    ) -> Result<(EncodedSection, Option<LiveForm>)> {
        let (sql, tag) = (self.threads.sql().clone(), spec.name.clone());
        let (shard, target, loaded) = (self.shard.clone(), self.target, loaded.clone());
        let limit = sql.time_limit();
        let computing = async move { compute(&sql, &spec, &shard, target, &loaded).await };
        match timeout(limit, self.threads.run(computing)).await {
            Ok(computed) => Ok(computed??),
            Err(_) => Err(Error::of_sql(&tag, tag_run::Error::late(&tag, limit)).into()),
        }
    }

    /// Computes the sections of tags that share a scan. On failure, returns the number of smaller
    /// groups in which to retry them.
    pub(super) async fn together(
        &self,
        specs: Vec<TagSpec>,
        memory_bytes: usize,
    ) -> Result<Vec<EncodedSection>, usize> {
        let (sql, shard, target) = (self.threads.sql().clone(), self.shard.clone(), self.target);
        let (limit, tags) = (sql.time_limit(), specs.len());
        let scan = async move { run_shared_scan(&sql, &specs, &shard, target, memory_bytes).await };
        let error = match timeout(limit, self.threads.run(scan)).await {
            Ok(Ok(Ok(sections))) => return Ok(sections),
            Ok(Ok(Err(error))) => error,
            // A timeout or a panic.
            Ok(Err(_)) | Err(_) => return Err(tags),
        };
        tracing::debug!(tags, %error, "retrying a shared tag scan in smaller groups");
        Err(match (&error, error.kind()) {
            (SharedScanError::TooLarge { parts }, _) => *parts,
            // Halving finds the tag at fault quickly, unless each attempt waits for a timeout.
            (_, ErrorKind::Timeout | ErrorKind::Unavailable) => tags,
            _ => 2,
        })
    }
}

fn live_base(
    job: &TagJobSpec,
    spec: &TagSpec,
    form: LiveForm,
    index: LogIndex,
) -> Result<LiveBase, Error> {
    let table = job.tables.iter().find(|t| t.name.as_str() == form.table);
    let mut table = table.cloned().ok_or_else(|| Error::NotLoaded {
        tag: spec.name.clone(),
    })?;
    table.timezone.get_or_insert_with(|| job.zone.clone());
    Ok(LiveBase {
        index,
        sql: spec.sql.clone(),
        zone: spec.zone.name().to_owned(),
        table,
        joining: form.joining,
    })
}

/// The section that the SQL returns, and how it is updated if the tag is live.
pub(in crate::exec) async fn compute(
    sql: &SqlRuntime,
    spec: &TagSpec,
    shard: &ShardAt,
    target: SectionTarget,
    loaded: &BTreeSet<String>,
) -> Result<(EncodedSection, Option<LiveForm>), Error> {
    let computed = tag_section(sql, spec, shard, target).await;
    let (section, query) = computed.map_err(|error| Error::of_sql(&spec.name, error))?;
    // Tags that were not loaded would have been read as having no values.
    if !query.reads_tags.is_subset(loaded) {
        let tag = spec.name.clone();
        return Err(Error::NotLoaded { tag });
    }
    Ok((section, query.live))
}
