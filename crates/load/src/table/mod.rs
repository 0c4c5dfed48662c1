//! The target table: type inference, the document that declares it, and the column mapping.

pub(super) mod add_columns;
pub(super) mod column_type;
pub(super) mod conventions;
pub(super) mod declare;
mod document;
pub(super) mod guess;
mod hint;
mod look;
pub(super) mod mapping;
pub(super) mod normalization;
pub(super) mod plan;
pub(super) mod schema;
mod tally;
pub(super) mod target;
