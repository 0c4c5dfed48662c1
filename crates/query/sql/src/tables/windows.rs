//! Reads the ordered streams of a table one window of consecutive OneIDs at a time.
//!
//! All rows of a window come before those of the next, in no particular order. A batch may span
//! several windows. No keys are compared, and only `oneid` has to be decoded.

use std::ops::Range;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use datafusion::common::Result;
use futures::{Stream, stream};

use super::feed::Feeds;
use super::scan::{BATCH_ROWS, UNCOPIED_ROWS_MIN};

/// The number of consecutive OneIDs in a window; not zero.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct WindowSize(pub(crate) u32);

impl WindowSize {
    /// The OneIDs of the window that contains `oneid`.
    pub(crate) fn around(self, oneid: i64) -> Range<i64> {
        let size = i64::from(self.0);
        let start = oneid - oneid.rem_euclid(size);
        start..start + size
    }
}

/// The rows of `feeds`, ordered by their window of `size`.
pub(super) fn by_window(
    feeds: Feeds,
    size: WindowSize,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    let windows = Windows {
        current: feeds.open.len(),
        feeds,
        size,
        end: 0,
    };
    stream::try_unfold(windows, |mut windows| async move {
        let batch = windows.next_batch().await?;
        Ok(batch.map(|batch| (batch, windows)))
    })
}

struct Windows {
    feeds: Feeds,
    size: WindowSize,
    /// The feed that is being read; those before it have no more rows in the window.
    current: usize,
    /// The first OneID after the window.
    end: i64,
}

impl Windows {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        let (mut slices, mut total) = (Vec::new(), 0);
        while self.current < self.feeds.open.len() || self.next_window().await? {
            let feed = &mut self.feeds.open[self.current];
            feed.fill(&self.feeds.memory).await?;
            let end = self.end;
            let rows = feed.oneids().partition_point(|oneid| *oneid < end);
            if rows == 0 {
                self.current += 1;
            } else if total == 0 && rows >= UNCOPIED_ROWS_MIN {
                return Ok(Some(feed.consume(rows)));
            } else if rows >= UNCOPIED_ROWS_MIN || total + rows > BATCH_ROWS {
                break;
            } else {
                slices.push(feed.consume(rows));
                total += rows;
            }
        }
        Ok(match slices.len() {
            0 | 1 => slices.pop(),
            _ => Some(concat_batches(slices[0].schema_ref(), &slices)?),
        })
    }

    /// Moves to the next window that has rows; whether there is one.
    async fn next_window(&mut self) -> Result<bool> {
        self.feeds.fill().await?;
        let firsts = self.feeds.open.iter().map(|feed| feed.oneids()[0]);
        let Some(first) = firsts.min() else {
            return Ok(false);
        };
        (self.current, self.end) = (0, self.size.around(first).end);
        Ok(true)
    }
}
