//! The target table: type inference, the document that declares it, and the column mapping.

pub(super) mod add_columns;
pub(super) mod card_number;
pub(super) mod conventions;
pub(super) mod convert;
pub(super) mod declare;
mod document;
pub(super) mod guess;
mod hint;
pub(super) mod key_scope;
mod look;
pub(super) mod mapping;
pub(super) mod member_number;
pub(super) mod missing_columns;
pub(super) mod next_file;
pub(super) mod normalization;
pub(super) mod plan;
pub(crate) mod proposal;
pub(super) mod related;
pub(super) mod replacements;
pub(super) mod row_key;
pub(super) mod schema;
pub(super) mod sensitivity;
mod short_years;
mod tally;
pub(super) mod target;
pub(super) mod widen;
