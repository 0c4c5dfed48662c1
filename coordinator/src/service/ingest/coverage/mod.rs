//! Files that replace a part of their table: some dates, or the lines of some orders (ADR 136).

mod compare;
mod cover;
mod level_8_deletions;
mod rule;

pub(super) use self::compare::lacking_rows;
pub(crate) use self::compare::{ComparedExport, ExportComparison};
pub(super) use self::level_8_deletions::deletions_of;
