//! Holds a database connector whose query has lost a column of the table.
//!
//! The position records the table's columns that the query is known to lack, so a column that only
//! other writers fill holds nothing.

use tagma_cells::column_name;
use tagma_client::Failure;
use tagma_core::schema::{Column, ColumnType, Name};
use xxhash_rust::xxh3::xxh3_64;

use super::run::DatabaseRun;
use crate::table::{
    missing_columns::{MissingColumns, RenameCandidate, absent_columns, with_values},
    plan::column_types,
};

/// The hex digits of a column in [`Position::lacks`](super::position::Position::lacks).
pub(super) const DIGEST_DIGITS: usize = 4;

/// The columns that fit into a position.
pub(super) const LACKED_MAX: usize = 15;

fn digest(column: &Column) -> String {
    format!("{:04x}", xxh3_64(column.name.as_str().as_bytes()) as u16)
}

impl DatabaseRun<'_> {
    /// Checks a result with these `headers` and `types`, before any of it is written.
    ///
    /// # Errors
    /// Invalid if it has lost a column that has values.
    pub(super) async fn check_columns(
        &self,
        headers: &[String],
        types: &[Option<ColumnType>],
    ) -> Result<(), Failure> {
        let mut absent = self.absent(headers);
        let recorded = self.writer.position.lacks.as_deref();
        for known in recorded.unwrap_or("").as_bytes().chunks(DIGEST_DIGITS) {
            absent.retain(|column| digest(column).as_bytes() != known);
        }
        if absent.is_empty() {
            return Ok(());
        }
        let had_them = recorded.is_some() || self.job.is_only_writer();
        // A new position may continue an old one, as after a change of the cursor.
        let candidates = self.rename_candidates(headers, types);
        let may_be_renamed = self.writer.is_new() && !candidates.is_empty();
        if !had_them && !may_be_renamed {
            return Ok(());
        }
        let filled = with_values(&self.job.connection, &self.table.name, absent).await?;
        let missing = MissingColumns::new(&filled, candidates);
        let Some(missing) = missing.filter(|one| had_them || !one.renames.is_empty()) else {
            return Ok(());
        };
        let message = missing.message(&self.table.name, &remedy(&missing));
        Err(Failure::invalid(message))
    }

    /// Records what a checked result lacks. A new connector commits that with its first rows.
    pub(super) async fn record_columns(&mut self, headers: &[String]) -> Result<(), Failure> {
        let mut digests = Vec::from_iter(self.absent(headers).iter().map(digest));
        digests.sort();
        let lacks = (digests.len() <= LACKED_MAX).then(|| digests.concat());
        let has_changed = self.writer.position.lacks != lacks;
        self.writer.position.lacks = lacks;
        if has_changed && !self.writer.is_new() {
            self.writer.write(None).await?;
        }
        Ok(())
    }

    fn absent(&self, headers: &[String]) -> Vec<Column> {
        let names = headers.iter().filter_map(|header| column_name(header));
        let names: Vec<Name> = names.collect();
        absent_columns(self.table, &names, &self.source.exclude)
    }

    fn rename_candidates(
        &self,
        headers: &[String],
        types: &[Option<ColumnType>],
    ) -> Vec<RenameCandidate> {
        let known = column_types(self.table);
        let (excluded, _) = self.skipped_columns(headers);
        let mut candidates = Vec::new();
        for (header, &column_type) in headers.iter().zip(types) {
            if let Some(name) = column_name(header)
                && !known.contains_key(&name)
                && !excluded.contains(header)
                && *header != self.source.cursor
            {
                candidates.push(RenameCandidate { name, column_type });
            }
        }
        candidates
    }
}

fn remedy(missing: &MissingColumns) -> String {
    let names = missing.names();
    let renames = missing.renames.iter();
    let mut aliases = Vec::from_iter(renames.map(|(old, new)| format!("{new} AS {old}")));
    if aliases.is_empty() {
        aliases.extend(names.iter().map(|name| format!("… AS {name}")));
    }
    format!(
        "select `{}` in the connector's `query`, or accept rows without these values by adding \
         `{}` to its `exclude`",
        aliases.join(", "),
        names.join("`, `")
    )
}
