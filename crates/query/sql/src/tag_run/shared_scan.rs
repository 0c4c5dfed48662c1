//! Computes several tags with one scan of the table that they read.
//!
//! A shared scan either returns exactly the sections of separate runs, or fails. Its error is not
//! for users: the caller splits the tags, until a tag that runs alone reports its own error.

use datafusion::common::DataFusionError;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::physical_plan::execute_stream;
use futures::TryStreamExt;
use tagma_core::ErrorKind;
use tagma_engine::section::EncodedSection;

use super::error::Error;
use super::job::TagSpec;
use super::row_steps::RowSteps;
use super::scan_budget::ScanBudget;
use super::section::{AlivePeople, SectionTarget, SectionWriter};
use super::shared_plan::shared_plan;
use crate::errors::kind_of;
use crate::runtime::on_deep_stack;
use crate::session::{Late, SessionSpec, ShardAt, SqlRuntime, Stop, bounded, build_session};

/// Why a shared scan has no result.
#[derive(Debug, thiserror::Error)]
pub enum SharedScanError {
    /// The sections need more memory than the scan may use.
    #[error("the sections need about {parts} times the memory of one scan")]
    TooLarge {
        /// The estimated number of scans that the tags need, at least 2.
        parts: usize,
    },
    /// The scan ran longer than one query may.
    #[error(transparent)]
    TimedOut(#[from] Late),
    /// The shared query or an expression of a tag failed.
    #[error(transparent)]
    Query(#[from] DataFusionError),
    /// The values of a tag are invalid, or the planner crashed.
    #[error(transparent)]
    Tag(#[from] Error),
}

impl SharedScanError {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::TooLarge { .. } => ErrorKind::Exhausted,
            Self::TimedOut(_) => ErrorKind::Timeout,
            Self::Query(source) => kind_of(source),
            Self::Tag(source) => source.kind(),
        }
    }
}

/// The sections of tags that have the same [`super::ScanKey`], in their order. Unfinished sections
/// use at most about `memory_bytes`. Stack and cancellation as for [`super::run_tag`].
///
/// # Errors
/// [`SharedScanError`]; the tags may still succeed in smaller groups.
#[tagma_macros::boxed]
pub async fn run_shared_scan(
    runtime: &SqlRuntime,
    specs: &[TagSpec],
    shard: &ShardAt,
    target: SectionTarget,
    memory_bytes: usize,
) -> Result<Vec<EncodedSection>, SharedScanError> {
    let limit = runtime.time_limit();
    let stop = runtime.stop_after(limit);
    let sections = scan(runtime, specs, shard, target, memory_bytes, &stop).await;
    // An expression that was stopped fails with an error of its own.
    sections.map_err(|error| {
        if stop.is_over() {
            return SharedScanError::TimedOut(Late::Timeout { limit });
        }
        error
    })
}

async fn scan(
    runtime: &SqlRuntime,
    specs: &[TagSpec],
    shard: &ShardAt,
    target: SectionTarget,
    memory_bytes: usize,
    stop: &Stop,
) -> Result<Vec<EncodedSection>, SharedScanError> {
    let Some(first) = specs.first() else {
        return Ok(Vec::new());
    };
    let session = shard.session(first.zone);
    let planning = start(runtime.clone(), session, specs.to_vec(), stop.clone());
    let started = stop.within(on_deep_stack(planning)).await?;
    let (mut stream, tags) = started.map_err(|_| Error::Planner {
        tag: first.name.clone(),
    })??;
    let alive = AlivePeople::of(shard, target.population)?;
    let mut writers = Vec::with_capacity(specs.len());
    for spec in specs {
        writers.push(SectionWriter::new(spec, shard, &alive, target));
    }
    let mut budget = ScanBudget::new(memory_bytes, target.population);
    while let Some(batch) = stop.within(stream.try_next()).await?? {
        for (steps, writer) in tags.iter().zip(&mut writers) {
            stop.check()?;
            if let Some(rows) = steps.evaluate(&batch)? {
                writer.write(&rows)?;
            }
        }
        let bytes = writers.iter().map(SectionWriter::memory_bytes).sum();
        let done = writers.iter().map(SectionWriter::ordinals_done).max();
        if let Some(parts) = budget.scans_needed(done.unwrap_or(0), bytes) {
            return Err(SharedScanError::TooLarge { parts });
        }
    }
    let mut sections = Vec::with_capacity(writers.len());
    for writer in writers {
        sections.push(writer.finish()?);
        tokio::task::yield_now().await;
    }
    Ok(sections)
}

async fn start(
    runtime: SqlRuntime,
    session: SessionSpec,
    specs: Vec<TagSpec>,
    stop: Stop,
) -> Result<(SendableRecordBatchStream, Vec<RowSteps>), DataFusionError> {
    let context = build_session(&runtime, &session, &stop)?;
    let shared = shared_plan(&context.state(), &specs, &stop).await?;
    let stream = execute_stream(bounded(shared.rows, &stop)?, context.task_ctx())?;
    Ok((stream, shared.tags))
}
