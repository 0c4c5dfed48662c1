//! What a shard computes from its rows: the history of an event, training examples, and scores.
//!
//! A [`Scanner`] names its inputs, which are rows of tables in the order of people and time. The
//! caller reads them and passes them in batch by batch. Each person is handled once all of their
//! rows have arrived, for all cutoffs together, so memory does not depend on the number of people.

mod business_events;
mod calendar;
mod features;
mod input;
mod labels;
mod request;
mod result;
mod scanner;
mod scorer;
mod tasks;
#[cfg(test)]
mod tests;

pub use self::business_events::event_table;
pub use self::input::{Cells, InputQuery, RowBatch, row_conditions};
pub use self::request::{Labels, Membership, Scan, Task};
pub use self::result::{Example, ScanResult, Scores};
pub use self::scanner::Scanner;
pub use self::scorer::{LifetimeScorer, Scorer, TreeModel, TreeScorer, unscaled};
