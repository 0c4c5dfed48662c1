//! Tracks which people of a shard are alive (created and not removed), at every readable log index.
//!
//! Each chunk holds its newest set and its changes since the floor (the oldest readable index). A
//! read at the newest index copies a bitmap; a read at an older one also undoes the later changes.
//! New people get consecutive ordinals, so a batch costs one change of a few bytes, and a chunk
//! without removals is just a length. Chunks are copied on write, so an [`AliveView`] is a snapshot
//! that later writes do not affect.

mod chunk;
mod error;
mod format;
mod history;
mod live;
#[cfg(test)]
mod tests;
mod view;

pub use error::Error;
pub use live::{Applied, LiveBitmap};
pub use view::AliveView;
