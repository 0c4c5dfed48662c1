//! Change data capture: Debezium and Canal envelopes become plain JSON rows.
//!
//! A decoded row needs none of the stream's settings, so its dead letter can be replayed like any
//! other. A message that cannot be decoded is kept in a form that is never replayed.
//!
//! | step | where |
//! | --- | --- |
//! | the settings, and the tables that they suit | `options` |
//! | an envelope becomes a change event | `debezium`, `canal`, `event` |
//! | encoded values become plain ones | `encoding`, and `schemaless` without a schema |
//! | a change gets a version | `clock` |
//! | a change becomes a row, a deletion or both | `rows` |
//! | large values that an update omits are filled in | `unchanged` |
//! | a column disappears from the source | `source_columns` |
//! | signs that the table may differ from its source | `warnings` |
//! | what an undecodable message leaves | `letter` |
//! | the messages of one partition | `decoder` |

mod canal;
mod clock;
mod debezium;
mod decoder;
mod encoding;
mod event;
mod letter;
mod options;
mod rows;
mod schemaless;
mod source_columns;
mod unchanged;
mod warnings;

#[cfg(test)]
mod related_tests;
#[cfg(test)]
mod tests;

pub(super) use self::clock::ChangeClock;
pub(super) use self::decoder::ChangeDecoder;
pub(super) use self::letter::stored_parts;
pub use self::options::{ChangeOptions, Envelope, SourceTables};
pub(super) use self::unchanged::{UnchangedState, UnchangedValues};
pub(super) use self::warnings::{FLATTENED, FLATTENED_MARK, is_flattened};
