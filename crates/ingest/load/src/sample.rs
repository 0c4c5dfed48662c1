//! Samples of files, from which the server proposes the tables of an import.
//!
//! Owns the size of a sample and the text of its values. Previews of uploads use the same
//! [`FileSampler`], so the console and the command line get the same proposal.

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
};

use arrow::array::RecordBatch;
use tagma_client::{Failure, Progress};
use tagma_core::schema::ColumnType;
use tagma_proto::pb::ingest::v1::{ColumnSample, TableSample};

use crate::{
    Format, LoadError, LoadOptions, TextOptions,
    export::batch_texts,
    parse_column,
    read::{
        chunk::arrow_schema,
        detect::{detect_conventions, scan_file},
        header::{NameRules, excludes},
        list_file::text_plan,
        open::OpenFile,
        partition::part_directory,
        scan::{Scan, ScanRules, ScannedColumn},
        source::{Source, expand, reject_lake_files},
    },
    send::one_file::open_chunks,
    table::row_key::{KeyFinder, hash_rows},
};

/// Rows, and values of all columns together, in the sample of a file.
const ROWS_MAX: usize = 5_000;
const VALUES_MAX: usize = 60_000;
const VALUE_CHARS_MAX: usize = 64;

/// Rows, and values of all columns together, whose distinct values are counted.
const COUNTED_ROWS_MAX: usize = 100_000;
const COUNTED_VALUES_MAX: usize = 2_000_000;

/// The encoded size of all samples of one request.
const REQUEST_BYTES_MAX: usize = 3 << 20;
/// Upper bounds of what the encoding adds to a value, and to a column or a sample.
const VALUE_FRAMING_BYTES: usize = 3;
const MESSAGE_FRAMING_BYTES: usize = 64;

/// Stems of the files that describe a directory.
const DOCUMENT_STEMS: [&str; 5] = ["readme", "license", "licence", "notice", "changelog"];

/// The sample of a file, or of one sheet of a workbook.
#[derive(Debug, Clone)]
pub struct SampledFile {
    /// The file.
    pub path: PathBuf,
    /// Its sample. A file that has only a header row has neither columns nor a problem.
    pub sample: TableSample,
}

/// Samples the files that `paths` mean, as `tagma load` finds them, and each sheet that has rows.
/// An unreadable file gets a sample with a `problem`. Blocks while it reads the files.
///
/// # Errors
/// A directory or a pattern without files, or a file of a Delta Lake, Iceberg or Hudi table.
pub fn sample_files(paths: &[PathBuf]) -> Result<Vec<SampledFile>, Failure> {
    let mut owners = Vec::new();
    let mut samples = Vec::new();
    for path in list_files(paths)? {
        for mut sample in sample_file(&path) {
            sample.directory = part_directory(&path);
            owners.push(path.clone());
            samples.push(sample);
        }
    }
    trim_samples(&mut samples);
    let pairs = owners.into_iter().zip(samples);
    let files = pairs.map(|(path, sample)| SampledFile { path, sample });
    Ok(files.collect())
}

/// The first file that `paths` mean, unless it is remote or can be read only once.
pub(crate) fn first_local_file(paths: &[PathBuf]) -> Option<PathBuf> {
    let first = list_files(paths.get(..1)?).ok()?.into_iter().next();
    first.filter(|path| path.is_file())
}

/// The sample of a file as a load with `options` reads it. Blocks while it reads the file.
pub(crate) fn sample_for_load(path: &Path, options: &LoadOptions) -> Result<TableSample, Failure> {
    let sheet = options.sheet.as_deref();
    let file = OpenFile::open(path, path, options.format, sheet, &options.text)?;
    let mut sample = read_sample(&file, &options.text)?;
    sample.columns.retain(|column| {
        let mut rules = options.exclude.iter();
        !rules.any(|rule| excludes(rule, &column.name) || excludes(rule, &column.header))
    });
    for column in &mut sample.columns {
        let renamed = options.rename.iter().find(|rule| {
            rule.from == column.header
                || parse_column(&rule.from).is_ok_and(|name| name.as_str() == column.name)
        });
        if let Some(rule) = renamed {
            column.name = rule.to.to_string();
            column.header = rule.to.to_string();
        }
    }
    let is_column = |name: &String| sample.columns.iter().any(|column| column.name == *name);
    if !sample.key.iter().all(is_column) {
        sample.key.clear();
    }
    Ok(sample)
}

fn list_files(arguments: &[PathBuf]) -> Result<Vec<PathBuf>, LoadError> {
    let mut known = HashSet::new();
    let mut files = Vec::new();
    for argument in arguments {
        let found = files_of(argument)?;
        reject_lake_files(&found)?;
        for path in found {
            let is_wanted = path == *argument || !is_auxiliary(&path);
            if is_wanted && known.insert(path.clone()) {
                files.push(path);
            }
        }
    }
    Ok(files)
}

/// Unlike a load, an import reads the `.xls` files of a directory that have no converted copy.
fn files_of(argument: &Path) -> Result<Vec<PathBuf>, LoadError> {
    if argument.is_dir() {
        let mut files = expand(argument, true)?.files;
        files.retain(|path| Format::by_name(path).is_some() || is_unconverted_xls(path));
        if !files.is_empty() {
            return Ok(files);
        }
    }
    Ok(expand(argument, false)?.files)
}

fn is_unconverted_xls(path: &Path) -> bool {
    let has_copy = |extension: &str| path.with_extension(extension).exists();
    let extension = path.extension().unwrap_or_default();
    extension.eq_ignore_ascii_case("xls") && !has_copy("xlsx") && !has_copy("csv")
}

/// Whether a file is a document such as `README.txt`, or Excel's lock on an open workbook.
fn is_auxiliary(path: &Path) -> bool {
    let name = file_name(path).to_lowercase();
    let stem = name.strip_suffix(".txt");
    name.starts_with("~$") || stem.is_some_and(|stem| DOCUMENT_STEMS.contains(&stem))
}

fn file_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or(path.as_os_str());
    name.to_string_lossy().into_owned()
}

fn sample_file(path: &Path) -> Vec<TableSample> {
    let text = TextOptions::default();
    let open = |sheet: Option<&str>| OpenFile::open(path, path, None, sheet, &text);
    let unread = |sheet: &str, failure: Failure| TableSample {
        source: file_name(path),
        sheet: sheet.to_owned(),
        problem: failure.to_string(),
        ..TableSample::default()
    };
    let first = match open(None) {
        Ok(first) => first,
        Err(error) if error.is_empty_part() => return Vec::new(),
        Err(error) => return vec![unread("", error.into())],
    };
    let chosen = first.sheet.clone().unwrap_or_default();
    let mut results = Vec::new();
    if chosen.sheets.len() <= 1 {
        results.push(("", read_sample(&first, &text)));
    } else {
        for sheet in &chosen.sheets {
            let result = if *sheet == chosen.name {
                read_sample(&first, &text)
            } else {
                let opened = open(Some(sheet.as_str())).map_err(Failure::from);
                opened.and_then(|opened| read_sample(&opened, &text))
            };
            results.push((sheet.as_str(), result));
        }
    }
    let mut samples = Vec::new();
    for (sheet, result) in results {
        match result {
            Ok(sample) => samples.push(sample),
            Err(failure) if has_no_rows(&failure) => {}
            Err(failure) => samples.push(unread(sheet, failure)),
        }
    }
    if samples.is_empty() {
        samples.push(TableSample {
            source: file_name(path),
            complete: true,
            ..TableSample::default()
        });
    }
    samples
}

fn has_no_rows(failure: &Failure) -> bool {
    let diagnostic = failure.diagnostic();
    diagnostic.is_some_and(|diagnostic| diagnostic.id == "empty_file")
}

fn read_sample(file: &OpenFile, text: &TextOptions) -> Result<TableSample, Failure> {
    let scan = infer_columns(&file.source, text)?;
    let plan = text_plan(&scan, &[]);
    let mut chunks = open_chunks(&file.source, &scan, &plan)?;
    let mut sampler = FileSampler::new(&scan);
    while sampler.wants_rows()
        && let Some(read) = chunks.next()?
    {
        sampler.add(&read.sift(&arrow_schema(&plan)).good);
    }
    sampler.finish(file, &scan)
}

/// Reads a whole file, and infers the types and notations of its columns.
pub(crate) fn infer_columns(source: &Source, options: &TextOptions) -> Result<Scan, LoadError> {
    let rules = ScanRules {
        names: NameRules::accepting_oneid(),
        infers: true,
        ..ScanRules::default()
    };
    let mut scan = scan_file(source, options, &rules, &Progress::hidden())?;
    detect_conventions(&mut [&mut scan]);
    Ok(scan)
}

/// Finds the key of a file and counts its values, from the rows that [`text_plan`] reads.
pub(crate) struct FileSampler {
    key: KeyFinder,
    rows_left: usize,
    counts: Vec<ValueCounts>,
}

/// The values of a column that are not null.
#[derive(Debug, Clone, Default)]
pub(crate) struct ValueCounts {
    pub(crate) values: u64,
    hashes: HashSet<u64>,
}

impl ValueCounts {
    pub(crate) fn add(&mut self, hash: u64) {
        self.values += 1;
        self.hashes.insert(hash);
    }

    pub(crate) fn distinct(&self) -> u64 {
        self.hashes.len() as u64
    }
}

impl FileSampler {
    pub(crate) fn new(scan: &Scan) -> Self {
        let typed = |column: &ScannedColumn| Some((column.name.clone(), column.guess?.column_type));
        let width = scan.columns.len();
        Self {
            key: KeyFinder::new(scan.columns.iter().map(typed).collect()),
            rows_left: (COUNTED_VALUES_MAX / width.max(1)).min(COUNTED_ROWS_MAX),
            counts: vec![ValueCounts::default(); width],
        }
    }

    /// Whether further rows can change the result.
    pub(crate) fn wants_rows(&self) -> bool {
        self.key.wants_rows() || self.rows_left > 0
    }

    pub(crate) fn add(&mut self, batch: &RecordBatch) {
        self.key.add(batch);
        let rows = batch.slice(0, batch.num_rows().min(self.rows_left));
        self.rows_left -= rows.num_rows();
        for (counts, values) in self.counts.iter_mut().zip(rows.columns()) {
            let hashes = hash_rows(std::slice::from_ref(values)).into_iter();
            for (_, hash) in hashes.enumerate().filter(|(row, _)| values.is_valid(*row)) {
                counts.add(hash);
            }
        }
    }

    /// Reads the first rows again with their types, and returns the sample.
    pub(crate) fn finish(self, file: &OpenFile, scan: &Scan) -> Result<TableSample, Failure> {
        let columns = scan.columns.iter().zip(&self.counts).map(column_sample);
        let sheet = file.sheet.as_ref().filter(|sheet| sheet.sheets.len() > 1);
        let mut sample = TableSample {
            source: file_name(&scan.file),
            sheet: sheet.map(|sheet| sheet.name.clone()).unwrap_or_default(),
            row_count: scan.rows,
            columns: columns.collect(),
            key: self.key.finish().iter().map(ToString::to_string).collect(),
            ..TableSample::default()
        };
        sample.complete = read_values(&file.source, scan, &mut sample.columns)?;
        trim_samples(std::slice::from_mut(&mut sample));
        Ok(sample)
    }
}

fn column_sample((column, counts): (&ScannedColumn, &ValueCounts)) -> ColumnSample {
    let name = column.name.to_string();
    ColumnSample {
        header: column.display_name.clone().unwrap_or_else(|| name.clone()),
        name,
        r#type: inferred_type(column).to_string(),
        value_count: counts.values,
        distinct_count: counts.distinct(),
        ..ColumnSample::default()
    }
}

fn inferred_type(column: &ScannedColumn) -> ColumnType {
    let inferred = column.guess.map(|guess| guess.column_type);
    inferred.unwrap_or(ColumnType::Text)
}

/// Adds the first valid rows to `columns`, with ISO dates and plain numbers. Returns whether these
/// are all valid rows of the file.
fn read_values(
    source: &Source,
    scan: &Scan,
    columns: &mut [ColumnSample],
) -> Result<bool, Failure> {
    let mut plan = text_plan(scan, &[]);
    for (planned, column) in plan.columns.iter_mut().zip(&scan.columns) {
        planned.rules.column_type = inferred_type(column);
        planned.rules.spelling = column.spelling.unwrap_or(scan.spelling);
    }
    let mut rows_left = (VALUES_MAX / columns.len().max(1)).clamp(1, ROWS_MAX);
    let mut chunks = open_chunks(source, scan, &plan)?;
    while let Some(read) = chunks.next()? {
        let batch = read.sift(&arrow_schema(&plan)).good;
        let rows = batch.num_rows().min(rows_left);
        for (column, texts) in columns.iter_mut().zip(batch_texts(&batch.slice(0, rows))?) {
            let texts = texts.iter().map(Option::unwrap_or_default);
            column.values.extend(texts.map(shortened));
        }
        if rows < batch.num_rows() {
            return Ok(false);
        }
        rows_left -= rows;
    }
    Ok(true)
}

/// The part of a value that a sample has.
pub(crate) fn shortened(value: &str) -> String {
    value.chars().take(VALUE_CHARS_MAX).collect()
}

/// Halves the rows of the largest sample until all of them together fit into 3 MiB. A sample that
/// loses rows is no longer `complete`. Its counts do not change.
pub fn trim_samples(samples: &mut [TableSample]) {
    let described: usize = samples.iter().map(description_bytes).sum();
    let limit = REQUEST_BYTES_MAX.saturating_sub(described);
    let mut sizes: Vec<usize> = samples.iter().map(value_bytes).collect();
    while sizes.iter().sum::<usize>() > limit
        && let Some(largest) = (0..sizes.len()).max_by_key(|position| sizes[*position])
    {
        let sample = &mut samples[largest];
        for column in &mut sample.columns {
            column.values.truncate(column.values.len() / 2);
        }
        sample.complete = false;
        sizes[largest] = value_bytes(sample);
    }
}

fn value_bytes(sample: &TableSample) -> usize {
    let values = sample.columns.iter().flat_map(|column| &column.values);
    values.map(|value| value.len() + VALUE_FRAMING_BYTES).sum()
}

/// An upper bound of the encoded size of a sample without its values.
fn description_bytes(sample: &TableSample) -> usize {
    let mut texts = vec![
        &sample.source,
        &sample.directory,
        &sample.sheet,
        &sample.problem,
    ];
    texts.extend(&sample.key);
    for column in &sample.columns {
        texts.extend([&column.name, &column.header, &column.r#type]);
        texts.extend([
            &column.comment,
            &column.foreign_table,
            &column.foreign_column,
        ]);
    }
    let text_bytes: usize = texts.iter().map(|text| text.len()).sum();
    text_bytes + (sample.columns.len() + 1) * MESSAGE_FRAMING_BYTES
}

#[cfg(test)]
#[path = "sample_tests.rs"]
mod tests;
