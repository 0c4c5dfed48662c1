//! The first pass over a file: digest of its content, columns, number of rows, guessed types.
//!
//! The whole file is read before anything is sent, so that a file that is damaged, cut short or of
//! another kind changes nothing.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use encoding_rs::Encoding;
use tagma_cells::{NumericTime, Spelling, column_name};
use tagma_client::{Progress, thousands};
use tagma_core::{
    Diagnostic, Message, message,
    schema::{ColumnType, Name, NestedType},
};

use super::{
    header::{Header, NameRules},
    header_words::{Meaning, names_a_date},
    json,
    merged_amounts::MergedAmounts,
    parquet,
    source::Source,
    table_facts::TableFacts,
    text::{self, TextRules},
};
use crate::{
    Format, LoadError,
    table::{
        conventions::{Ambiguity, CellTypes, Evidence},
        guess::{ColumnContext, ColumnObservations, DecimalPlaces, Example, Guess},
    },
};

/// How a file is looked at.
#[derive(Debug, Clone, Default)]
pub(crate) struct ScanRules {
    pub(crate) text: TextRules,
    pub(crate) names: NameRules,
    pub(crate) time: Option<Name>,
    /// Whether types are guessed, which is most of the work.
    pub(crate) infers: bool,
    pub(crate) table: Arc<TableFacts>,
    /// What the flags say about numbers and dates, in any format.
    pub(crate) flags: Evidence,
}

/// What the first pass finds.
#[derive(Debug, Clone)]
pub(crate) struct Scan {
    pub(crate) file: PathBuf,
    pub(crate) format: Format,
    /// Hex digest of the content, decompressed.
    pub(crate) content: String,
    /// The digests that earlier versions computed, if they differ.
    pub(crate) released: Vec<String>,
    /// Of the file as it lies there.
    pub(crate) bytes: u64,
    /// Rows without header and footer, wrong ones included.
    pub(crate) rows: u64,
    /// The file's own columns, then those of its partition directories.
    pub(crate) columns: Vec<ScannedColumn>,
    /// Headers or paths of the columns that are not loaded.
    pub(crate) excluded: Vec<String>,
    /// Paths of the JSON objects whose keys are data, each of which is one column.
    pub(crate) maps: Vec<String>,
    /// Its `key=value` directories, joined by `/`.
    pub(crate) partition: String,
    /// The columns that come from those directories; `None` is null.
    pub(crate) partition_values: BTreeMap<Name, Option<String>>,
    /// How the flags say that its numbers and dates are written.
    pub(crate) spelling: Spelling,
    /// The rules that it was read with, including what was detected.
    pub(crate) rules: ScanRules,
    /// What people should know about the file, though it can be loaded.
    pub(crate) notes: Vec<Message>,
    /// What was detected about the file as a whole, as sentences.
    pub(crate) decisions: Vec<Message>,
    /// Whether flags decided its layout or its encoding where detection would have.
    pub(crate) is_overridden: bool,
    /// The notation that its values or the flags prove.
    pub(crate) notation: Evidence,
    /// Why it must not be loaded until the user says what its numbers mean.
    pub(crate) ambiguity: Option<Message>,
    /// Whether the table has a load of it. Only looked up if it may be ambiguous.
    pub(crate) is_known: bool,
    pub(crate) merged: MergedAmounts,
}

/// A column as the file has it.
#[derive(Debug, Clone)]
pub(crate) struct ScannedColumn {
    pub(crate) name: Name,
    /// Its header, if that differs from the name.
    pub(crate) display_name: Option<String>,
    /// In JSON and Parquet, the keys that lead to it.
    pub(crate) path: Option<String>,
    /// `None` where every value is null. If no types are inferred, it is based on a sample.
    pub(crate) guess: Option<Guess>,
    /// The type of its lists or maps, if the file declares one.
    pub(crate) nested_type: Option<NestedType>,
    /// A value that made the guess what it is.
    pub(crate) example: Option<Example>,
    /// Why the inferred type may not be the intended one.
    pub(crate) doubt: Option<Message>,
    /// The flags that would make values of the column's texts.
    pub(crate) hint: Option<Message>,
    /// In the time column: the first value that is no time.
    pub(crate) odd_time: Option<Example>,
    /// How its numbers or dates are written, if that was detected.
    pub(crate) spelling: Option<Spelling>,
    /// The same as the end of a sentence about the column.
    pub(crate) decision: Option<Message>,
    /// Whether it has values such as `N/A`.
    pub(crate) has_null_markers: bool,
    /// In the time column: whether most values are not numbers.
    pub(crate) has_text_times: bool,
    /// Whether its numbers look like codes.
    pub(super) has_code_values: bool,
    pub(super) cell_types: CellTypes,
    /// Numbers such as `1.200` that were read with a decimal point without proof.
    pub(super) ambiguity: Option<Ambiguity>,
    /// The first number such as `1.38E+17`.
    pub(super) rounded: Option<Example>,
    /// `None` if the source declares the type.
    places: Option<DecimalPlaces>,
    /// Kept until [`Self::detect`].
    looks: Option<Box<ColumnObservations>>,
}

impl ScannedColumn {
    /// A column whose type the file declares.
    pub(crate) fn declared(header: Header, path: Option<String>, guess: Option<Guess>) -> Self {
        Self {
            name: header.name,
            display_name: header.display_name,
            path,
            guess,
            nested_type: None,
            example: None,
            doubt: None,
            hint: None,
            odd_time: None,
            spelling: None,
            decision: None,
            has_null_markers: false,
            has_text_times: false,
            has_code_values: false,
            cell_types: CellTypes::default(),
            ambiguity: None,
            rounded: None,
            places: None,
            looks: None,
        }
    }

    /// A column whose type is inferred from its values.
    pub(crate) fn guessed(header: Header, path: Option<String>, looks: ColumnObservations) -> Self {
        let mut column = Self::declared(header, path, None);
        column.observe(looks);
        column
    }

    /// The column with the type that a database declares.
    pub(crate) fn with_type(self, declared: ColumnType) -> Self {
        Self {
            guess: Some(Guess::declared(declared)),
            doubt: None,
            hint: None,
            looks: None,
            ..self
        }
    }

    /// Infers the type from `looks`.
    pub(crate) fn observe(&mut self, looks: ColumnObservations) {
        self.guess = looks.guess();
        self.example = looks.example();
        self.doubt = looks.doubt();
        self.hint = looks.hint();
        self.odd_time = looks.odd_time().cloned();
        self.spelling = looks.spelling();
        self.decision = looks.decision();
        self.has_null_markers = looks.has_null_markers();
        self.has_text_times = looks.has_text_times();
        self.has_code_values = looks.has_code_values();
        self.ambiguity = looks.ambiguity();
        self.rounded = looks.rounded();
        self.places = Some(looks.places());
        self.looks = Some(Box::new(looks));
    }

    /// The decimal places of its numbers. `1.200` has none, unless the caller `knows_point`.
    pub(crate) fn decimal_places(&self, knows_point: bool) -> DecimalPlaces {
        match (self.places, self.guess.map(|guess| guess.column_type)) {
            (Some(places), _) if knows_point || self.ambiguity.is_none() => places,
            (None, Some(ColumnType::Decimal { scale, .. })) => DecimalPlaces {
                needed: scale,
                written: scale,
            },
            _ => DecimalPlaces::default(),
        }
    }

    /// The end of a sentence about the column, if its numbers are probably dates.
    pub(crate) fn serial_dates(&self) -> Option<Message> {
        let value = &self.example.as_ref()?.value;
        let header = self.display_name.as_deref().unwrap_or(self.name.as_str());
        let is_likely = self.guess?.has_five_digits()
            && names_a_date(header)
            && NumericTime::parse(value, false).is_some();
        is_likely.then(|| {
            message!(
                "serial_dates",
                "has numbers such as `{value}`, which look like a spreadsheet's serial dates",
                value
            )
        })
    }

    /// What its header says about its numbers.
    pub(super) fn meaning(&self) -> Meaning {
        let header = self.path.as_ref().or(self.display_name.as_ref());
        // The name counts too, so that `--rename` can say what the header does not.
        match Meaning::of(self.name.as_str()) {
            Meaning::Code => Meaning::Code,
            named => match header.map(|header| Meaning::of(header)) {
                None | Some(Meaning::Unknown) => named,
                Some(meaning) => meaning,
            },
        }
    }

    /// Before [`Self::detect`]: whether some of its values depend on a notation.
    pub(super) fn is_undecided(&self) -> bool {
        let looks = self.looks.as_ref();
        looks.is_some_and(|looks| looks.is_undecided())
    }

    pub(crate) fn evidence(&self) -> Evidence {
        let looks = self.looks.as_ref();
        looks.map_or_else(Evidence::default, |looks| looks.evidence())
    }

    /// Decides how the column writes numbers and dates, and infers its type again.
    pub(crate) fn detect(&mut self, context: ColumnContext) {
        if let Some(mut looks) = self.looks.take() {
            looks.detect(context);
            self.observe(*looks);
            self.looks = None;
        }
    }
}

impl Scan {
    /// The result for `source`, with nothing noted or detected.
    pub(crate) fn new(
        source: &Source,
        content: String,
        rows: u64,
        columns: Vec<ScannedColumn>,
    ) -> Self {
        Self {
            file: source.path.clone(),
            format: source.format,
            content,
            released: source.released_content.clone(),
            bytes: source.file_bytes,
            rows,
            columns,
            excluded: Vec::new(),
            maps: Vec::new(),
            partition: String::new(),
            partition_values: BTreeMap::new(),
            spelling: Spelling::default(),
            rules: ScanRules::default(),
            notes: Vec::new(),
            decisions: Vec::new(),
            is_overridden: false,
            notation: Evidence::default(),
            ambiguity: None,
            is_known: false,
            merged: MergedAmounts::default(),
        }
    }

    /// Rejects a file whose numbers are probably misread.
    ///
    /// # Errors
    /// [`LoadError::Options`], which names the remedy.
    pub(crate) fn require_unambiguous(&self) -> Result<(), LoadError> {
        match &self.ambiguity {
            Some(problem) => Err(LoadError::Options(Message::new(
                format!("`{}`: {problem}", self.file.display()),
                (*problem.diagnostic).clone(),
            ))),
            None => Ok(()),
        }
    }

    /// Excludes the file's own columns that have no value and are not `known`.
    pub(crate) fn exclude_empty(&mut self, known: impl Fn(&Name) -> bool) {
        let is_empty = |column: &mut ScannedColumn| {
            // A numbered name cannot be excluded without the first column of that name.
            let header = column.display_name.as_deref();
            let is_numbered = header.is_some_and(|h| column_name(h).as_ref() != Some(&column.name));
            let is_own = !self.partition_values.contains_key(&column.name);
            column.guess.is_none() && is_own && !is_numbered && !known(&column.name)
        };
        for column in self.columns.extract_if(.., is_empty) {
            let name = column.name.to_string();
            self.excluded.push(column.path.unwrap_or(name.clone()));
            self.rules.names.exclude.push(name);
        }
    }

    pub(crate) fn headings(&self) -> Vec<Name> {
        self.columns
            .iter()
            .map(|column| column.name.clone())
            .collect()
    }
}

/// Reads the whole file once.
///
/// # Errors
/// What makes the file as a whole unfit.
pub(crate) fn scan(
    source: &Source,
    rules: &ScanRules,
    progress: &Progress,
) -> Result<Scan, LoadError> {
    match source.format {
        Format::Text | Format::Workbook => text::scan_text(source, rules, progress),
        Format::Json => json::scan_json(source, rules, progress),
        Format::Parquet => parquet::scan_parquet(source, rules, progress),
    }
}

/// Rows of lines of text, counted.
#[derive(Debug, Default)]
pub(crate) struct Rows {
    pub(crate) all: u64,
    /// Whether the last line has a line end.
    pub(crate) is_ended: bool,
    good: bool,
    undecodable: u64,
    first_undecodable: Option<(u64, Message)>,
    first_wrong: Option<(u64, Message)>,
    /// Why the last row is wrong, if it is.
    last_wrong: Option<Message>,
}

impl Rows {
    /// Whether any row is fit to be read.
    pub(crate) fn has_good(&self) -> bool {
        self.good
    }

    /// Takes a row; `outcome` says why it cannot be read.
    pub(crate) fn count(&mut self, row: u64, is_undecodable: bool, outcome: Result<(), Message>) {
        self.all += 1;
        self.good |= outcome.is_ok();
        self.last_wrong = outcome.err();
        let Some(reason) = &self.last_wrong else {
            return;
        };
        if is_undecodable {
            self.undecodable += 1;
            let first = &mut self.first_undecodable;
            first.get_or_insert_with(|| (row, reason.clone()));
        }
        self.first_wrong
            .get_or_insert_with(|| (row, reason.clone()));
    }

    /// What people should know.
    ///
    /// # Errors
    /// Where a file has no rows, where none is fit, or where most are of another encoding.
    pub(crate) fn judge(
        self,
        source: &Source,
        encoding: Option<&'static Encoding>,
    ) -> Result<Vec<Message>, LoadError> {
        let file = || source.path.clone();
        if self.all == 0 {
            // Whoever asks a database may well get nothing.
            return match source.answer {
                Some(_) => Ok(Vec::new()),
                None => Err(LoadError::NoRows { file: file() }),
            };
        }
        let mut notes = Vec::new();
        if let Some((row, reason)) = self.first_undecodable {
            let error = LoadError::WrongEncoding {
                file: file(),
                wrong: self.undecodable,
                rows: self.all,
                row,
                reason: reason.text,
                is_default: encoding.is_none(),
            };
            if self.undecodable * 2 > self.all {
                return Err(error);
            }
            let diagnostic = Diagnostic::new("undecodable_rows")
                .with("count", self.undecodable)
                .with("row", row);
            notes.push(Message::new(
                format!("{error}. These rows are stored as dead letters"),
                diagnostic,
            ));
        }
        if let Some((row, reason)) = self.first_wrong.filter(|_| !self.good) {
            return Err(LoadError::NoGoodRow {
                file: file(),
                row,
                reason,
            });
        }
        if let Some(reason) = self.last_wrong.filter(|_| !self.is_ended) {
            notes.push(message!(
                "last_row_cut",
                "`{file}`: the last row ({row}) is invalid and has no line ending, so the file may \
                 be truncated: {reason}",
                file = source.path.display(),
                row = thousands(self.all),
                reason
            ));
        }
        Ok(notes)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::TextOptions;

    #[test]
    fn an_answer_may_have_no_rows_and_a_file_may_not() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("a.csv");
        std::fs::write(&path, "id,n\n").expect("written");
        let scan_of = |source: &Source| {
            let rules = ScanRules {
                text: TextOptions::default().rules(source),
                infers: true,
                ..ScanRules::default()
            };
            scan(source, &rules, &Progress::hidden())
        };
        let file = Source::look_at(&path, None).expect("a file");
        let refused = scan_of(&file).expect_err("no rows").to_string();
        assert!(
            refused.ends_with("has a header row but no data rows"),
            "{refused}"
        );
        let name = Path::new("postgres://db/shop#t");
        let answer = Source::of_query(name, &path, vec![None, None]).expect("an answer");
        assert_eq!(scan_of(&answer).expect("it is fit").rows, 0);
    }
}
