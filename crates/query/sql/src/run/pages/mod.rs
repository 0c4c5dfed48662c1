//! Reads pages directly, where Parquet's general reader costs too much.

mod delta;
mod delta_chunk;
mod oneids;
mod person_index;
mod rows;
#[cfg(test)]
mod rows_tests;
#[cfg(test)]
mod tests;
mod values;

pub(crate) use self::delta_chunk::DeltaChunk;
pub(super) use self::person_index::PersonIndex;
