//! The flags about a table's next file, and finding the table of a later file.

use std::{collections::BTreeSet, path::PathBuf};

use clap::ValueEnum;
use tagma_client::{Connection, Failure};
use tagma_core::schema::{Name, NextFile};
use tagma_load::{matching_tables, parse_column, sample_files};
use tagma_proto::pb::catalog::v1::ListTablesRequest;

/// What files mean for the rows that a table already has.
#[derive(Debug, clap::Args)]
pub(super) struct NextFileArgs {
    /// What the later files of the table that --create creates contain. complete: all rows; range:
    /// all rows of their dates; changes: new and changed rows [default: their rows are added]
    #[arg(long, value_name = "CONTENTS")]
    next_file: Option<Contents>,
    /// Column that limits what a range of dates replaces, such as the store; can be repeated
    #[arg(long, value_name = "COLUMN", value_parser = parse_column, requires = "next_file")]
    range_scope: Vec<Name>,
    /// Only add the rows, even if the table's files are complete lists or ranges of dates, or an
    /// events table already has some of them
    #[arg(long, conflicts_with_all = ["replace", "delete", "allow_deletions"])]
    pub(super) append: bool,
    /// Show what the load would change, and load nothing
    #[arg(long, conflicts_with = "print_table")]
    pub(super) dry_run: bool,
    /// Load without asking for confirmation on a terminal; it does not confirm held deletions
    #[arg(long)]
    pub(super) yes: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Contents {
    Complete,
    Range,
    Changes,
}

impl NextFileArgs {
    /// What a new table declares.
    ///
    /// # Errors
    /// A scope without a range.
    pub(super) fn declared(&self) -> Result<Option<NextFile>, Failure> {
        let scope = self.range_scope.clone();
        if !scope.is_empty() && self.next_file != Some(Contents::Range) {
            let message = "--range-scope requires --next-file range";
            return Err(Failure::Usage(message.to_owned()));
        }
        Ok(self.next_file.map(|contents| match contents {
            Contents::Complete => NextFile::Complete,
            Contents::Range => NextFile::Range { scope },
            Contents::Changes => NextFile::Changes,
        }))
    }
}

/// The only table that has the columns of all `files`.
///
/// # Errors
/// As for every call; a usage error unless there is exactly one.
pub(super) async fn matching_table(
    connection: &Connection,
    files: &[PathBuf],
    sheet: Option<&str>,
) -> Result<Name, Failure> {
    let missing = |why: &str| Failure::Usage(format!("--table is required, because {why}"));
    let files = files.to_vec();
    let sampled = tokio::task::spawn_blocking(move || sample_files(&files)).await;
    let sampled = sampled.map_err(|error| Failure::internal("cannot read the files", error))?;
    let sampled = sampled.map_err(|error| missing(&format!("the columns are unknown: {error}")))?;
    let mut headers = Vec::new();
    for sample in sampled.iter().map(|file| &file.sample) {
        if !sample.sheet.is_empty() && sheet.is_some_and(|sheet| sheet != sample.sheet) {
            continue;
        }
        if !sample.problem.is_empty() {
            return Err(missing(&format!(
                "the columns are unknown: {}",
                sample.problem
            )));
        }
        let names = sample
            .columns
            .iter()
            .filter_map(|one| Name::new(&one.name).ok());
        headers.push(Vec::from_iter(names));
    }
    let listing = connection.list_tables(ListTablesRequest { for_writing: true });
    let tables = listing.await?.tables;
    let mut found = BTreeSet::new();
    for columns in headers.iter().filter(|columns| !columns.is_empty()) {
        let matching = matching_tables(columns, &tables);
        if matching.is_empty() {
            return Err(missing("no table has the columns of the files"));
        }
        found.extend(matching);
    }
    match Vec::from_iter(found).as_slice() {
        [] => Err(missing("the files have no rows")),
        [only] => Name::new(only).map_err(|error| Failure::invalid(error.to_string())),
        all => Err(missing(&format!(
            "several tables match: {}",
            all.join(", ")
        ))),
    }
}
