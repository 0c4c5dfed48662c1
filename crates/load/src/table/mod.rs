//! The target table: type inference, the document that declares it, and the column mapping.

pub(super) mod column_type;
pub(super) mod declare;
mod document;
pub(super) mod guess;
mod hint;
pub(super) mod mapping;
pub(super) mod normalization;
pub(super) mod plan;
pub(super) mod schema;
pub(super) mod target;
