//! Determines what each SQL tag of a job reads (its `TagOutline`), once for all shards that run the
//! job concurrently on this worker.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tagma_core::job::TagJobSpec;
use tagma_core::schema::Name;
use tagma_sql::tag_run::{TagOutline, outline_tags};
use tagma_sql::{SqlThreads, TagSpec};
use tokio::sync::OnceCell;

use super::error::Error;
use crate::exec::error::Result;

/// The `TagOutline`s of the jobs in progress. An entry lives as long as a shard holds it.
#[derive(Default)]
pub(crate) struct OutlineCache(Mutex<Vec<Weak<JobOutlines>>>);

/// What each SQL tag of one job reads, which depends only on the job's spec.
pub(super) struct JobOutlines {
    job: Arc<TagJobSpec>,
    outlines: OnceCell<Vec<TagOutline>>,
}

impl OutlineCache {
    pub(super) fn of(&self, job: &TagJobSpec) -> Arc<JobOutlines> {
        let mut jobs = self.0.lock();
        jobs.retain(|known| known.strong_count() > 0);
        let mut active = jobs.iter().filter_map(Weak::upgrade);
        if let Some(known) = active.find(|known| *known.job == *job) {
            return known;
        }
        let new = Arc::new(JobOutlines {
            job: Arc::new(job.clone()),
            outlines: OnceCell::new(),
        });
        jobs.push(Arc::downgrade(&new));
        new
    }
}

impl JobOutlines {
    /// One outline for each of `specs`, which are the job's shard-local SQL tags.
    pub(super) async fn get(
        &self,
        threads: &SqlThreads,
        specs: Vec<TagSpec>,
    ) -> Result<Vec<TagOutline>> {
        let outlining = outline(threads, Arc::clone(&self.job), specs);
        let outlines = self.outlines.get_or_try_init(move || outlining).await?;
        Ok(outlines.clone())
    }
}

async fn outline(
    threads: &SqlThreads,
    job: Arc<TagJobSpec>,
    specs: Vec<TagSpec>,
) -> Result<Vec<TagOutline>> {
    let names: Vec<Name> = specs.iter().map(|spec| spec.name.clone()).collect();
    let sql = threads.sql().clone();
    let found = threads.run(async move {
        let columns = |reader: &Name| job.people_columns(reader);
        outline_tags(&sql, &specs, &job.tables, &columns).await
    });
    let found = found.await?;
    let mut outlines = Vec::with_capacity(names.len());
    for (name, outline) in names.iter().zip(found) {
        outlines.push(outline.map_err(|error| Error::of_sql(name, error))?);
    }
    Ok(outlines)
}
