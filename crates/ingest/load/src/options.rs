//! How files are to be loaded.

use std::str::FromStr;

use encoding_rs::{Encoding, REPLACEMENT, X_USER_DEFINED};
use tagma_cells::{Spelling, column_name};
use tagma_core::schema::{ColumnType, KeyScope, Name, NextFile, Sensitivity, TableKind};
use tagma_store::BucketOptions;

use super::{Delimiter, Format, LoadError, Normalization, ReadLimits};
use crate::read::{
    database::NULL,
    source::Source,
    text::{Dialect, TextRules},
};

/// An identifier type and the column that holds it: `--id TYPE[=COLUMN]`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdColumn {
    /// The identifier type.
    pub identifier: Name,
    /// The column.
    pub column: Name,
}

impl FromStr for IdColumn {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (identifier, column) = match text.split_once('=') {
            Some((identifier, column)) => {
                let identifier = Name::new(identifier.trim()).map_err(|error| error.to_string());
                (identifier?, parse_column(column)?)
            }
            None => (parse_column(text)?, parse_column(text)?),
        };
        Ok(Self { identifier, column })
    }
}

/// A column of a child table that holds a part of the parent's key: `--on COLUMN[=KEY]`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinkColumn {
    /// The child's column.
    pub column: Name,
    /// The parent's key column. `None`: the one with the same name, or else the same position.
    pub key: Option<Name>,
}

impl FromStr for LinkColumn {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('=');
        Ok(Self {
            column: parse_column(parts.map_or(text, |(column, _)| column))?,
            key: parts.map(|(_, key)| parse_column(key)).transpose()?,
        })
    }
}

/// The column that a flag names, by its name or by its header in the file.
///
/// # Errors
/// A text without letters or digits.
pub fn parse_column(text: &str) -> Result<Name, String> {
    column_name(text).ok_or_else(|| format!("`{text}` is not a column name or header"))
}

/// An encoding by one of its names.
///
/// # Errors
/// An unknown name.
pub fn parse_encoding(name: &str) -> Result<&'static Encoding, String> {
    let found = Encoding::for_label(name.as_bytes());
    found
        .filter(|encoding| *encoding != REPLACEMENT && *encoding != X_USER_DEFINED)
        .ok_or_else(|| {
            "unknown encoding: use for example utf-8, gb18030, big5, utf-16le, shift_jis or \
             windows-1252"
                .to_owned()
        })
}

/// A header and the name of its column: `--rename HEADER=NAME`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenamedColumn {
    /// The header, or the name that it would become.
    pub from: String,
    /// The name in the table.
    pub to: Name,
}

impl FromStr for RenamedColumn {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (from, to) = text.rsplit_once('=').ok_or("expected HEADER=NAME")?;
        Ok(Self {
            from: from.to_owned(),
            to: Name::new(to.trim()).map_err(|error| error.to_string())?,
        })
    }
}

/// A column and its type: `--type COLUMN=TYPE`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TypedColumn {
    /// The column.
    pub column: Name,
    /// Its type.
    pub column_type: ColumnType,
}

impl FromStr for TypedColumn {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('=').ok_or("expected COLUMN=TYPE")?;
        let column = parse_column(parts.0)?;
        let column_type = ColumnType::named(parts.1.trim()).ok_or_else(|| {
            format!(
                "unknown type `{}`: use bool, int, float, decimal(p,s), text, date or timestamp",
                parts.1
            )
        })?;
        Ok(Self {
            column,
            column_type,
        })
    }
}

/// How text files are read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextOptions {
    /// `None`: detected. For NDJSON, too.
    pub encoding: Option<&'static Encoding>,
    /// `None`: a tab in `.tsv` files, else a comma.
    pub delimiter: Option<Delimiter>,
    /// ASCII; `None`: no quotes.
    pub quote: Option<u8>,
    /// ASCII.
    pub escape: Option<u8>,
    /// Whether the first line holds the columns' names.
    pub has_heading: bool,
    /// Names instead of the heading's; empty: those.
    pub columns: Vec<Name>,
    /// Lines before the heading that are left out. For NDJSON, too.
    pub skip_rows: u64,
    /// Last rows that are not data; `None`: detected.
    pub skip_footer: Option<usize>,
    /// Whether what the other options leave open is detected.
    pub detects: bool,
    /// Texts that mean null.
    pub nulls: Vec<String>,
    /// How numbers and dates are written; of dates also in NDJSON and workbooks.
    pub spelling: Spelling,
    /// What bounds the reading of an upload, in any format.
    pub limits: ReadLimits,
}

impl Default for TextOptions {
    fn default() -> Self {
        Self {
            encoding: None,
            delimiter: None,
            quote: Some(b'"'),
            escape: None,
            has_heading: true,
            columns: Vec::new(),
            skip_rows: 0,
            skip_footer: None,
            detects: true,
            nulls: vec![String::new()],
            spelling: Spelling::default(),
            limits: ReadLimits::default(),
        }
    }
}

/// What the rows of a load do to the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoadMode {
    /// They are added, and replace the rows with the same key.
    Add,
    /// Each deletes its key.
    Delete,
    /// The rows of all files become the table's whole contents.
    Replace {
        /// Whether to go ahead where the server would hold the replacement.
        allow_deletions: bool,
    },
}

/// How files become rows of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoadOptions {
    /// The table.
    pub table: Name,
    /// Its kind: to make it (else keyed if a key is detected, or events), or to be sure.
    pub kind: Option<TableKind>,
    /// Identifier columns, strongest first.
    pub ids: Vec<IdColumn>,
    /// How identifier types that are made compare their values; else as their values suggest.
    pub comparisons: Vec<Normalization>,
    /// The one of those types of which a person has at most one value.
    pub unique: Option<Name>,
    /// Those of them whose values many people share, as they do a till.
    pub devices: Vec<Name>,
    /// Whether identifier columns also stay in a table that is made.
    pub keep_ids: bool,
    /// Types of columns of a table that is made, instead of guesses.
    pub types: Vec<TypedColumn>,
    /// Sensitivity of columns of a table that is made.
    pub sensitivity: Vec<(Name, Sensitivity)>,
    /// Columns that are not loaded, by header or name.
    pub exclude: Vec<String>,
    /// Columns that have another name in the table.
    pub rename: Vec<RenamedColumn>,
    /// Whether an existing table gains the files' new columns, or a new one those of later files.
    pub add_columns: bool,
    /// The columns of a new table without which a row is rejected.
    pub required: Vec<Name>,
    /// Whether a null takes away what an earlier row gave.
    pub null_clears: bool,
    /// The column that is also `ts`.
    pub time: Option<Name>,
    /// The column that is also `event`.
    pub event: Option<Name>,
    /// Columns of the key of a keyed or reference table.
    pub key: Vec<Name>,
    /// The column that says which of two rows with the same key is the later one.
    pub version: Option<Name>,
    /// Where the key of a keyed table is unique; `None`: as the rows of a new table allow.
    pub key_scope: Option<KeyScope>,
    /// The table whose rows the rows belong to, instead of identifiers.
    pub parent: Option<Name>,
    /// The columns that hold the parent's key. Empty: they are named like it.
    pub on: Vec<LinkColumn>,
    /// The columns that the rows of one guest order share. Empty: a new table keeps no guests.
    pub guests_by: Vec<Name>,
    /// What the rows do to the table.
    pub mode: LoadMode,
    /// What the later files of a table that is made contain.
    pub next_file: Option<NextFile>,
    /// Whether [`LoadMode::Add`] only adds rows, whatever the table's `next_file` is, and even if
    /// an events table has some of them.
    pub appends: bool,
    /// Whether to go ahead where the table's `next_file` would hold the files.
    pub allow_deletions: bool,
    /// Whether to reject a file whose `_deleted` column would delete rows.
    pub rejects_deletions: bool,
    /// When a replacing dump was taken, UTC microseconds. It is rejected if it could revert a later
    /// write.
    pub taken_at_us: Option<i64>,
    /// Whether to detect the key of a new table, and check the rows of a file before it is sent.
    pub finds_duplicates: bool,
    /// Whether to reject a file that lacks a stored column with values, even if it has no new name
    /// for that column.
    pub holds_missing_columns: bool,
    /// IANA zone of timestamps without offset, for a table that is made.
    pub timezone: Option<String>,
    /// Whether to make the table where it does not exist.
    pub create: bool,
    /// What all files are, whatever their names say.
    pub format: Option<Format>,
    /// The sheet of workbooks; `None`: their first one.
    pub sheet: Option<String>,
    /// How text is read.
    pub text: TextOptions,
    /// Whether a file that cannot be loaded keeps those after it from being loaded.
    pub stops_on_error: bool,
    /// What is asked of a database: a `SELECT`, or the name of a table.
    pub query: Option<String>,
    /// How buckets are reached.
    pub bucket: BucketOptions,
}

impl LoadOptions {
    /// Options that only name the table.
    pub fn new(table: Name) -> Self {
        Self {
            table,
            kind: None,
            ids: Vec::new(),
            comparisons: Vec::new(),
            unique: None,
            devices: Vec::new(),
            keep_ids: false,
            types: Vec::new(),
            exclude: Vec::new(),
            rename: Vec::new(),
            add_columns: false,
            required: Vec::new(),
            sensitivity: Vec::new(),
            null_clears: false,
            time: None,
            event: None,
            key: Vec::new(),
            version: None,
            key_scope: None,
            parent: None,
            on: Vec::new(),
            guests_by: Vec::new(),
            mode: LoadMode::Add,
            next_file: None,
            appends: false,
            allow_deletions: false,
            rejects_deletions: false,
            taken_at_us: None,
            finds_duplicates: false,
            holds_missing_columns: false,
            timezone: None,
            create: false,
            format: None,
            sheet: None,
            text: TextOptions::default(),
            stops_on_error: false,
            query: None,
            bucket: BucketOptions::default(),
        }
    }
}

impl TextOptions {
    /// Checks that quote, escape and delimiter can be told from each other.
    ///
    /// # Errors
    /// [`LoadError::Options`].
    pub(crate) fn check(&self) -> Result<(), LoadError> {
        let refuse = |text: &str| Err(LoadError::Options(text.into()));
        if self.quote.is_some() && self.quote == self.escape {
            return refuse(
                "--quote and --escape must differ: a doubled quote is always read as one quote, \
                 without --escape",
            );
        }
        let marks = [self.quote, self.escape];
        if let Some(Delimiter::Text(delimiter)) = &self.delimiter
            && marks
                .iter()
                .flatten()
                .any(|mark| delimiter.as_bytes().contains(mark))
        {
            return refuse("--delimiter must not contain the --quote or --escape character");
        }
        let is_odd = |mark: char| mark == self.spelling.point() || mark.is_alphanumeric();
        if self.spelling.thousands.is_some_and(is_odd) {
            return refuse("--thousands must not be a letter, a digit or the decimal separator");
        }
        if !self.has_heading && self.columns.is_empty() {
            return refuse("--no-header requires --columns to name the columns");
        }
        Ok(())
    }

    /// The rules for one file, with its delimiter and layout detected.
    pub(crate) fn rules(&self, source: &Source) -> TextRules {
        if source.answer.is_some() {
            return TextRules {
                // The database always says what its columns are called.
                has_heading: true,
                skip_footer: None,
                detects: false,
                spelling: self.spelling.of_dates(),
                ..self.of_made(vec![NULL.to_owned()])
            };
        }
        let rules = match source.format {
            Format::Workbook => self.of_made(self.nulls.clone()),
            _ => self.of_file(source),
        };
        // The rows above a sheet's header are gone when it has become text.
        match source.format {
            Format::Text if self.detects => rules.with_layout(source, self.finds_header()),
            Format::Workbook if self.detects => rules.with_layout(source, false),
            _ => rules,
        }
    }

    fn finds_header(&self) -> bool {
        self.detects && self.has_heading && self.skip_rows == 0
    }

    fn of_file(&self, source: &Source) -> TextRules {
        let is_tabbed = self.delimiter.is_none() && source.is_tabbed();
        let by_name = if is_tabbed {
            Delimiter::tab()
        } else {
            Delimiter::default()
        };
        let made = self.of_made(Vec::new());
        let rules = TextRules {
            dialect: Dialect {
                delimiter: self.delimiter.clone().unwrap_or(by_name),
                quote: self.quote,
                escape: self.escape,
                nulls: self.nulls.clone(),
                skips_spaces: self.detects,
            },
            encoding: self.encoding,
            skip_rows: self.skip_rows,
            spelling: Spelling {
                null_markers: made.spelling.null_markers,
                ..self.spelling
            },
            ..made
        };
        let is_named = self.delimiter.is_some() || is_tabbed || source.format != Format::Text;
        // A file of one column has none.
        if is_named || !self.has_heading || self.columns.len() == 1 {
            return rules;
        }
        let rules = rules.by_heading_of(source);
        match self.finds_header() && rules.skip_rows == 0 {
            true => rules.with_even_delimiter(source),
            false => rules,
        }
    }

    /// The rules for text that was made of something else, with what is to be left out left out.
    fn of_made(&self, nulls: Vec<String>) -> TextRules {
        TextRules {
            dialect: Dialect {
                nulls,
                ..Dialect::default()
            },
            has_heading: self.has_heading,
            columns: self.columns.clone(),
            skip_footer: self.skip_footer,
            spelling: Spelling {
                null_markers: self.detects && self.nulls == [""],
                ..self.spelling.of_dates()
            },
            detects: self.detects,
            ..TextRules::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn the_column_of_an_identifier_is_named_like_it_unless_said_otherwise() {
        let id: IdColumn = "Phone=Mobile".parse().expect("fits");
        assert_eq!(
            (id.identifier.as_str(), id.column.as_str()),
            ("phone", "mobile")
        );
        let id: IdColumn = "crm_id".parse().expect("fits");
        assert_eq!(
            (id.identifier.as_str(), id.column.as_str()),
            ("crm_id", "crm_id")
        );
        let id: IdColumn = "Customer ID".parse().expect("a header");
        assert_eq!(id.identifier.as_str(), "customer_id");
        for bad in ["", "=", "phone=", "=mobile", "a b=c"] {
            assert!(bad.parse::<IdColumn>().is_err(), "{bad}");
        }
    }

    #[test]
    fn types_of_columns_are_read() {
        let typed: TypedColumn = "Amount=decimal(12,2)".parse().expect("fits");
        assert_eq!(typed.column.as_str(), "amount");
        assert_eq!(typed.column_type.to_string(), "decimal(12,2)");
        for bad in ["", "amount", "amount=money", "=int"] {
            assert!(bad.parse::<TypedColumn>().is_err(), "{bad}");
        }
    }

    #[test]
    fn the_heading_of_an_answer_is_never_a_row() {
        let folder = tempfile::tempdir().expect("a folder");
        let copy = folder.path().join("1");
        std::fs::write(&copy, "a\n1\n").expect("written");
        let name = Path::new("postgres://db/shop#t");
        let answer = Source::of_query(name, &copy, vec![None]).expect("it is fit");
        let sheet = Source::look_at_copy(name, &copy, Some(Format::Workbook)).expect("it is fit");
        let options = TextOptions {
            has_heading: false,
            columns: vec![Name::new("b").expect("a name")],
            ..TextOptions::default()
        };
        assert!(options.rules(&answer).has_heading);
        assert!(!options.rules(&sheet).has_heading);
    }

    #[test]
    fn marks_that_cannot_be_told_apart_are_refused() {
        let refused = |options: TextOptions| options.check().expect_err("refused").to_string();
        let text = TextOptions::default;
        let same = refused(TextOptions {
            escape: Some(b'"'),
            ..text()
        });
        assert!(
            same.starts_with("--quote and --escape must differ"),
            "{same}"
        );
        let delimiter = Some(Delimiter::Text("|\"".to_owned()));
        let within = refused(TextOptions {
            delimiter,
            ..text()
        });
        assert!(
            within.starts_with("--delimiter must not contain"),
            "{within}"
        );
        let nameless = refused(TextOptions {
            has_heading: false,
            ..text()
        });
        assert!(
            nameless.starts_with("--no-header requires --columns"),
            "{nameless}"
        );
        assert!(text().check().is_ok());
    }
}
