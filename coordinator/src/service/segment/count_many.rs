//! Counts several segments at one snapshot, each independently of the others.

use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    segment::{Expr, ExpressionInput},
};

use super::queries::{Counted, SegmentService};
use crate::{
    error::{Error, Result},
    service::read::{
        point::{ReadPoint, ReadRequest},
        selections,
    },
};

/// Maximum number of segments in one request.
pub(crate) const COUNTED_SEGMENTS_MAX: usize = 256;

/// The number of one request's counts that run concurrently. Each takes its own permit.
const CONCURRENCY: usize = 4;

/// The sizes of several segments.
#[derive(Debug)]
pub(crate) struct SegmentCounts {
    /// The count of each segment, in request order, or the error that the segment itself causes.
    pub(crate) results: Vec<Result<Counted>>,
    pub(crate) population: u64,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

impl SegmentService {
    /// Counts each segment.
    ///
    /// # Errors
    /// Any error of resolving the snapshot or of the workers, but none that a single segment
    /// causes.
    pub(crate) async fn count_many(
        &self,
        segments: Vec<ExpressionInput>,
        read: &ReadRequest,
    ) -> Result<SegmentCounts> {
        let context = self.context();
        let point = ReadPoint::resolve(context, read).await?;
        // Count the population first, so that an invalid row scope or time zone fails the whole
        // call rather than each segment.
        let population = {
            let bound = point.bind_saved(&[&Expr::All])?;
            let _permit = context.gates.count(&bound).await?;
            selections::count(context, &point, &bound).await?.population
        };
        let counts = segments.into_iter();
        let counts: Vec<_> = counts.map(|one| self.count_one(&point, one)).collect();
        let results = stream::iter(counts).buffered(CONCURRENCY);
        Ok(SegmentCounts {
            results: results.try_collect().await?,
            population,
            index: point.index,
            as_of: point.as_of,
        })
    }

    /// Counts one segment. The inner error is caused by the segment, and the outer one by the
    /// cluster.
    async fn count_one(
        &self,
        point: &ReadPoint,
        segment: ExpressionInput,
    ) -> Result<Result<Counted>> {
        match Box::pin(self.count_at(point, segment, false)).await {
            Err(error) if !is_fault_of_segment(&error) => Err(error),
            result => Ok(result),
        }
    }
}

fn is_fault_of_segment(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound)
}
