//! Why a file could not be loaded.

use std::{
    io,
    path::{Path, PathBuf},
};

use tagma_client::{Failure, thousands};
use tagma_core::{Diagnostic, ErrorKind, Message};

use crate::read::{header::COLUMNS_MAX, text::RECORD_BYTES_MAX};

// The reasons of `LoadError::Foreign` that have a message ID of their own.
pub(crate) const OLD_WORKBOOK: &str =
    "is an old Excel workbook (.xls) that is corrupt or predates Excel 97: save it as .xlsx or CSV";
pub(crate) const PROTECTED_WORKBOOK: &str = "is password-protected: save it without a password";
pub(crate) const ZIP_ARCHIVE: &str = "is a ZIP archive: extract it first";

/// What is wrong with a file or with how it should be read. Wrong rows are no error: they go to
/// the dead letters.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file cannot be opened or read.
    #[error("cannot read `{}`: {reason}", .file.display())]
    Read {
        /// The file.
        file: PathBuf,
        /// The system's words; part of the message, which is all that a user sees.
        reason: io::Error,
    },
    /// There is no room for a copy.
    #[error("cannot copy `{}` to local disk: {reason}", .file.display())]
    Copy {
        /// The file.
        file: PathBuf,
        /// The system's words; part of the message, which is all that a user sees.
        reason: io::Error,
    },
    /// The cluster has not computed the `_row_key` of some rows.
    #[error("{0}")]
    RowKeys(Box<Failure>),
    /// A directory or a pattern without files.
    #[error("{}", no_files(.argument, *.passed_over))]
    NoFiles {
        /// As it was named.
        argument: PathBuf,
        /// Files whose names say nothing about their format.
        passed_over: usize,
    },
    /// A format that cannot be loaded.
    #[error("`{}` {reason}", .file.display())]
    Foreign {
        /// The file.
        file: PathBuf,
        /// What it is and what to do, as the end of a sentence.
        reason: Message,
    },
    /// A compressed file that ends too early.
    #[error(
        "`{}` is truncated after row {rows}. No rows were loaded, to avoid duplicates when the \
         complete file is loaded: fetch the file again", .file.display()
    )]
    CutShort {
        /// The file.
        file: PathBuf,
        /// The last row that can be read; 0: none.
        rows: u64,
    },
    /// A compressed file that is no longer what was compressed.
    #[error(
        "`{}` is corrupt after row {rows}: {reason}. No rows were loaded: fetch the file again",
        .file.display()
    )]
    Damaged {
        /// The file.
        file: PathBuf,
        /// The last row that can be read; 0: none.
        rows: u64,
        /// The decompressor's words; part of the message, which is all that a user sees.
        reason: io::Error,
    },
    /// Many rows that are no text.
    #[error(
        "`{}`: {wrong} of {rows} rows cannot be decoded, first at row {row}: {reason}{}",
        .file.display(),
        if *is_default { "; if all or part of the file uses another encoding, set --encoding, e.g. \
                          gb18030" }
        else { "; check --encoding" }
    )]
    WrongEncoding {
        /// The file.
        file: PathBuf,
        /// Rows that cannot be read.
        wrong: u64,
        /// All rows.
        rows: u64,
        /// The first of them, from 1.
        row: u64,
        /// What is wrong with it, and where.
        reason: String,
        /// Whether it was read as UTF-8.
        is_default: bool,
    },
    /// Nothing but rows that cannot be read.
    #[error(
        "`{}`: no row can be read: {reason} (row {row}); check --format, --delimiter and --quote",
        .file.display()
    )]
    NoGoodRow {
        /// The file.
        file: PathBuf,
        /// The first row.
        row: u64,
        /// What is wrong with it.
        reason: Message,
    },
    /// A row of a file of which every row counts.
    #[error("`{}`: row {row} cannot be read: {reason}; nothing was sent", .file.display())]
    WrongRow {
        /// The file.
        file: PathBuf,
        /// Its number.
        row: u64,
        /// What is wrong with it.
        reason: Message,
    },
    /// A key of JSON that can be no column.
    #[error("`{}`: key `{path}` in row {row} {reason}", .file.display())]
    Key {
        /// The file.
        file: PathBuf,
        /// The keys that lead to it, joined by points.
        path: String,
        /// Where it was first seen.
        row: u64,
        /// Why, as the end of a sentence.
        reason: String,
    },
    /// `--columns` names more or fewer columns than there are.
    #[error(
        "`{}`: --columns lists {named} columns, but the header row has {found}",
        .file.display()
    )]
    ColumnsDiffer {
        /// The file.
        file: PathBuf,
        /// Columns that the flag names.
        named: usize,
        /// Columns that the heading has.
        found: usize,
    },
    /// No bytes, or only blank lines.
    #[error("`{}` is empty: it has no header row", .file.display())]
    Empty {
        /// The file.
        file: PathBuf,
    },
    /// A heading and nothing below it.
    #[error("`{}` has a header row but no data rows", .file.display())]
    NoRows {
        /// The file.
        file: PathBuf,
    },
    /// A record that is too long.
    #[error(
        "`{}`: row {row} is longer than {} MiB: check for an unclosed quote, and that this is a \
         text file",
        .file.display(), RECORD_BYTES_MAX >> 20
    )]
    TooLong {
        /// The file.
        file: PathBuf,
        /// From 1; 0 is the heading.
        row: u64,
    },
    /// The heading is no text.
    #[error("`{}`: the header row {reason}; check --encoding", .file.display())]
    HeadingNotText {
        /// The file.
        file: PathBuf,
        /// What is wrong with it, as the end of a sentence.
        reason: String,
    },
    /// More columns than a load can have.
    #[error(
        "`{}` has more than {} columns: check --delimiter, or store one row per value",
        .file.display(), thousands(COLUMNS_MAX as u64)
    )]
    TooManyColumns {
        /// The file.
        file: PathBuf,
    },
    /// Two headings of one name.
    #[error(
        "`{}`: columns {first} and {second} are both named `{name}` (names are case-insensitive): \
         use --rename or --exclude",
        .file.display()
    )]
    DuplicateHeading {
        /// The file.
        file: PathBuf,
        /// The name.
        name: String,
        /// From 1.
        first: usize,
        /// From 1.
        second: usize,
    },
    /// A heading that Tagma keeps for itself.
    #[error(
        "`{}`: the column name `{name}` is reserved: use --rename {name}=NAME or --exclude {name}",
        .file.display()
    )]
    ReservedHeading {
        /// The file.
        file: PathBuf,
        /// The name.
        name: String,
    },
    /// A column that was asked for is not there.
    #[error(
        "`{}` has no column `{name}`, which {role}; its columns are {}",
        .file.display(), .headings.join(", ")
    )]
    MissingColumn {
        /// The file.
        file: PathBuf,
        /// What was asked for.
        name: String,
        /// By which flag or declaration.
        role: String,
        /// What there is.
        headings: Vec<String>,
    },
    /// A column that the table does not have.
    #[error(
        "`{}` has a column `{name}` that is not in table `{table}` (columns: {}): add it to the \
         table definition and run `tagma apply`, or run `tagma load` with --exclude {name}, or \
         with --rename HEADER=NAME if the source has renamed a column",
        .file.display(), .columns.join(", ")
    )]
    UnknownColumn {
        /// The file.
        file: PathBuf,
        /// The file's column.
        name: String,
        /// The table.
        table: String,
        /// What it has.
        columns: Vec<String>,
    },
    /// A column whose type depends on the file.
    #[error(
        "column `{name}` is {first_type} in `{}` but {second_type} in `{}` ({examples}): set its \
         type with --type, declare the table, or load the files into separate tables",
        .first.display(), .second.display()
    )]
    TypesDiffer {
        /// The column.
        name: Box<str>,
        /// A file.
        first: PathBuf,
        /// Its type there.
        first_type: Box<str>,
        /// Another file.
        second: PathBuf,
        /// Its type there.
        second_type: Box<str>,
        /// A value and its row of each.
        examples: Box<str>,
    },
    /// A time column without times.
    #[error(
        "`{}`: the time column `{name}` contains {found}: expected dates, timestamps, \
         Unix time, or Excel serial dates{}",
        .file.display(), .hint.as_ref().map_or(String::new(), |hint| format!("; {hint}"))
    )]
    NoTime {
        /// The file.
        file: PathBuf,
        /// The column.
        name: String,
        /// An example with its row, or a type.
        found: String,
        /// The flags that would make it readable.
        hint: Option<String>,
    },
    /// A Parquet column that does not fit.
    #[error("`{}`: column `{name}` {reason}", .file.display())]
    Column {
        /// The file.
        file: PathBuf,
        /// The column.
        name: String,
        /// What is wrong with it.
        reason: String,
    },
    /// A damaged or foreign Parquet file.
    #[error("`{}` cannot be read as Parquet: {reason}", .file.display())]
    Parquet {
        /// The file.
        file: PathBuf,
        /// The reader's words.
        reason: String,
    },
    /// A row that fits into no request.
    #[error(
        "`{}`: row {row} is {bytes} bytes when encoded, which exceeds the maximum request size",
        .file.display()
    )]
    TooLarge {
        /// The file.
        file: PathBuf,
        /// From 1.
        row: u64,
        /// As encoded.
        bytes: usize,
    },
    /// Somebody wrote to the file.
    #[error(
        "`{}` changed during the load: load it again once it is completely written",
        .file.display()
    )]
    Changed {
        /// The file.
        file: PathBuf,
    },
    /// A flag is missing or contradicts the table.
    #[error("{0}")]
    Options(Message),
}

fn no_files(argument: &Path, passed_over: usize) -> String {
    let shown = argument.display();
    match (argument.is_dir(), passed_over) {
        (true, 0) => format!("`{shown}` contains no files to load"),
        (true, _) => format!(
            "`{shown}` contains no files to load ({passed_over} with an unknown extension: set \
             --format to load them)"
        ),
        (false, _) => format!("`{shown}` matches no file"),
    }
}

impl LoadError {
    /// Whether it is about a file without rows that is named like a part of a data set. Spark,
    /// Hadoop and Hive write one for each task, even if the task has no rows.
    pub(crate) fn is_empty_part(&self) -> bool {
        let (Self::Empty { file } | Self::NoRows { file }) = self else {
            return false;
        };
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("part-") || name.starts_with("0000")
    }

    /// The message for translation, for the errors that an upload commonly has.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Empty { .. } | Self::NoRows { .. } => Diagnostic::new("empty_file"),
            Self::Foreign { reason, .. } if !reason.diagnostic.is_empty() => {
                (*reason.diagnostic).clone()
            }
            Self::Options(message) => (*message.diagnostic).clone(),
            Self::Foreign {
                reason: Message { text: reason, .. },
                ..
            }
            | Self::Parquet { reason, .. } => match reason.as_str() {
                OLD_WORKBOOK => Diagnostic::new("old_workbook"),
                PROTECTED_WORKBOOK => Diagnostic::new("protected_workbook"),
                ZIP_ARCHIVE => Diagnostic::new("zip_archive"),
                other => Diagnostic::new("unreadable_file").with("problem", other),
            },
            Self::CutShort { rows, .. } | Self::Damaged { rows, .. } => {
                Diagnostic::new("corrupt_file").with("row", rows)
            }
            Self::WrongEncoding { .. } | Self::HeadingNotText { .. } => {
                Diagnostic::new("wrong_encoding")
            }
            Self::NoGoodRow { row, reason, .. } | Self::WrongRow { row, reason, .. } => {
                let diagnostic = Diagnostic::new("unreadable_row").with("row", row);
                diagnostic.with_message("reason", reason)
            }
            Self::TooLong { row, .. } | Self::TooLarge { row, .. } => {
                Diagnostic::new("row_too_long").with("row", row)
            }
            Self::DuplicateHeading { name, .. } => {
                Diagnostic::new("duplicate_column").with("column", name)
            }
            Self::ReservedHeading { name, .. } => {
                Diagnostic::new("reserved_column").with("column", name)
            }
            Self::MissingColumn { name, .. } => {
                Diagnostic::new("missing_column").with("column", name)
            }
            Self::UnknownColumn { name, table, .. } => {
                let diagnostic = Diagnostic::new("extra_column").with("column", name);
                diagnostic.with("table", table)
            }
            Self::NoTime { name, .. } => {
                Diagnostic::new("invalid_time_column").with("column", name)
            }
            Self::TooManyColumns { .. } => {
                Diagnostic::new("too_many_columns").with("limit", COLUMNS_MAX)
            }
            Self::ColumnsDiffer { named, found, .. } => Diagnostic::new("column_count_differs")
                .with("named", named)
                .with("found", found),
            Self::Column { name, reason, .. }
            | Self::Key {
                path: name, reason, ..
            } => Diagnostic::new("unreadable_column")
                .with("column", name)
                .with("problem", reason),
            Self::Read { reason, .. } => Diagnostic::new("unreadable_file").with("problem", reason),
            _ => Diagnostic::default(),
        }
    }

    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Read { reason, .. } if reason.kind() == io::ErrorKind::NotFound => {
                ErrorKind::NotFound
            }
            Self::NoFiles { .. } => ErrorKind::NotFound,
            Self::Changed { .. } => ErrorKind::Conflict,
            Self::Copy { .. } => ErrorKind::Exhausted,
            Self::RowKeys(failure) => failure.kind(),
            _ => ErrorKind::Invalid,
        }
    }
}

impl From<LoadError> for Failure {
    fn from(error: LoadError) -> Self {
        Self::local(error.kind(), error.to_string()).with_diagnostic(error.diagnostic())
    }
}
