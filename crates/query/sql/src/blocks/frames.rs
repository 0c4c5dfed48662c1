//! `Frames`: reads several sources together, the same people of each at a time.

use std::time::{Duration, Instant};

use datafusion::common::Result;
use futures::TryStreamExt;
use futures::stream::BoxStream;
use tagma_blocks::{Block, Frame, next_frames};

/// The usual rows of a frame, unless one person has more. Its columns stay in the processor's
/// cache.
pub(crate) const FRAME_ROWS: usize = 1 << 15;

/// After this time, other tasks get a turn and the query can be cancelled.
const YIELD_INTERVAL: Duration = Duration::from_millis(1);

/// Blocks in the order of their people.
pub(crate) struct BlockSource {
    /// A block with their columns, and no rows.
    pub(crate) empty: Block,
    /// None is empty.
    pub(crate) blocks: BoxStream<'static, Result<Block>>,
}

pub(crate) struct Frames {
    /// `None` once it has ended.
    streams: Vec<Option<BoxStream<'static, Result<Block>>>>,
    /// The rows of each source that have been read, and not returned.
    blocks: Vec<Block>,
    rows: usize,
    turn: Instant,
}

impl Frames {
    /// Frames of `sources`, with at most `rows` rows each unless one person has more.
    pub(crate) fn new(sources: Vec<BlockSource>, rows: usize) -> Self {
        let parts = sources.into_iter();
        let (streams, blocks) = parts.map(|own| (Some(own.blocks), own.empty)).unzip();
        Self {
            streams,
            blocks,
            rows,
            turn: Instant::now(),
        }
    }

    /// A frame without rows for each source.
    pub(crate) fn empty(&self) -> Vec<Frame> {
        let blocks = self.blocks.iter();
        blocks.map(|block| block.slice(0, 0).into()).collect()
    }

    /// A frame of each source for the next people below `limit`, and the `oneid` at which those
    /// end. `None` if there are no more rows below it.
    pub(crate) async fn next(&mut self, limit: i64) -> Result<Option<(Vec<Frame>, i64)>> {
        if self.turn.elapsed() >= YIELD_INTERVAL {
            tokio::task::yield_now().await;
            self.turn = Instant::now();
        }
        for (stream, block) in self.streams.iter_mut().zip(&mut self.blocks) {
            if let Some(blocks) = stream.as_mut().filter(|_| block.rows() == 0) {
                match blocks.try_next().await? {
                    Some(next) => *block = next,
                    None => *stream = None,
                }
            }
        }
        Ok(next_frames(&mut self.blocks, self.rows, limit))
    }
}
