//! Reads pages of integers directly, where Parquet's general reader costs too much.

mod delta;
mod oneids;
mod person_index;
#[cfg(test)]
mod tests;

pub(super) use self::person_index::PersonIndex;
