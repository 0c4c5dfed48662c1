//! Tags that need no SQL: a computation over the rows of one table, stored as structure.

mod condition_sql;
mod definition;
mod sql;
mod typing;

pub use self::definition::{
    AggregateForm, AggregateFunction, Bin, Computation, EventValue, PreferenceForm, RFM_CLASSES,
    RfmForm, RowSelection, TagForm, Threshold,
};
