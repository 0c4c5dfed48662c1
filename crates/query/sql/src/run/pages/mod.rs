//! Reads pages directly, where Parquet's general reader costs too much.

mod delta;
mod oneids;
mod person_index;
mod rows;
#[cfg(test)]
mod rows_tests;
#[cfg(test)]
mod tests;
mod values;

pub(super) use self::person_index::PersonIndex;
