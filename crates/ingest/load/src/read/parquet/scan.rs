//! The first pass over a Parquet file: everything is decoded once, so that a damaged page is found
//! before anything is sent.

use std::{
    io::{self, Read, Seek, SeekFrom},
    sync::mpsc,
};

use arrow::{
    array::{ArrayRef, AsArray},
    compute::cast,
    datatypes::{DataType, Field},
};
use parquet::{arrow::arrow_reader::ParquetRecordBatchReader, basic::Type};
use tagma_client::Progress;
use tagma_core::{
    message,
    schema::{ColumnType, NestedType},
};

use super::{
    column, flat,
    limits::check_pages,
    open::{corrupt, open, open_with_views},
    text,
};
use crate::{
    LoadError,
    read::{
        header::{ColumnNames, Header},
        json::path_header,
        scan::{Scan, ScanRules, ScannedColumn},
        source::{Digest, Source, open_bytes},
    },
    table::guess::{ColumnObservations, Guess, InferenceRules},
};

const MAGIC: &[u8; 4] = b"PAR1";
const ROWS_PER_BATCH: usize = 8_192;
/// Tasks that decode one file in parallel.
const TASKS_MAX: usize = 4;

/// Reads the whole file once. A file with a schema and no rows is valid: Spark writes such parts.
///
/// # Errors
/// What makes the file as a whole unfit.
pub(crate) fn scan_parquet(
    source: &Source,
    rules: &ScanRules,
    progress: &Progress,
) -> Result<Scan, LoadError> {
    let mut digest = Digest::new(open_bytes(source, progress)?);
    io::copy(&mut digest, &mut io::sink()).map_err(|error| source.unreadable(error, 0))?;
    require_end(source)?;
    let builder = open(source)?;
    let mut names = ColumnNames::new(&source.path, &rules.names);
    let (mut columns, mut excluded) = (Vec::new(), Vec::new());
    for (number, field) in flat::schema(builder.schema()).fields().iter().enumerate() {
        match path_header(&mut names, field.name())? {
            Some(header) => columns.push(Column::new(source, number, header, field, rules)?),
            None => excluded.push(field.name().clone()),
        }
    }
    let leaves = builder.parquet_schema().columns();
    let has_int96 = leaves
        .iter()
        .any(|leaf| leaf.physical_type() == Type::INT96);
    let decision = has_int96.then(|| message!("read_int96", "read INT96 timestamps as UTC"));
    let rows = u64::try_from(builder.metadata().file_metadata().num_rows()).unwrap_or(0);
    let batch_rows = check_pages(source, builder.metadata())?.min(ROWS_PER_BATCH);
    let needs_order = columns.iter().any(|column| column.needs_values);
    let groups = builder.metadata().num_row_groups();
    let is_parallel = groups > 1 && !needs_order && source.limits.expanded_bytes.is_none();
    // After a failure, the sequential pass finds the first fault and its row.
    if !is_parallel || count_in_parallel(source, groups, batch_rows) != Some(rows) {
        let reader = builder.with_batch_size(batch_rows).build();
        let reader = reader.map_err(|error| corrupt(source, error))?;
        let read = check_in_order(source, reader, &mut columns, rules)?;
        if read != rows {
            let reason = format!("it contains {read} rows, but its metadata declares {rows}");
            return Err(corrupt(source, reason));
        }
    }
    let columns = columns.into_iter().map(Column::finish).collect();
    Ok(Scan {
        spelling: rules.text.spelling.of_dates(),
        excluded,
        decisions: decision.into_iter().collect(),
        ..Scan::new(source, digest.hex(), rows, columns)
    })
}

/// Decodes all rows and shows them to `columns`. Returns their number.
fn check_in_order(
    source: &Source,
    reader: ParquetRecordBatchReader,
    columns: &mut [Column],
    rules: &ScanRules,
) -> Result<u64, LoadError> {
    let (mut read, mut bytes) = (0, 0);
    for batch in reader {
        let batch = batch.and_then(|batch| flat::rows(&batch));
        let batch = batch.map_err(|error| corrupt(source, format!("after row {read}: {error}")))?;
        let running = source.limits.check_stop();
        running.map_err(|error| source.unreadable(error, read))?;
        if source.limits.expanded_bytes.is_some() {
            bytes += batch.columns().iter().map(expanded_bytes).sum::<u64>();
            source.check_size(bytes)?;
        }
        for column in columns.iter_mut().filter(|column| column.needs_values) {
            let seen = column.see(batch.column(column.number), read, rules);
            seen.map_err(|reason| unusable(source, &column.header, &reason))?;
        }
        read += batch.num_rows() as u64;
    }
    Ok(read)
}

/// Decodes the file's row `groups` in several tasks. Returns the number of rows, or `None` after
/// any failure and outside a runtime.
fn count_in_parallel(source: &Source, groups: usize, batch_rows: usize) -> Option<u64> {
    let runtime = tokio::runtime::Handle::try_current().ok()?;
    let (tasks, (sender, counts)) = (groups.min(TASKS_MAX), mpsc::channel());
    for first in 0..tasks {
        let (source, sender) = (source.clone(), sender.clone());
        let own = (first..groups).step_by(tasks).collect();
        runtime.spawn_blocking(move || sender.send(count_rows(&source, own, batch_rows)));
    }
    drop(sender);
    // A task that panics sends nothing.
    (0..tasks).map(|_| counts.recv().ok()?).sum()
}

fn count_rows(source: &Source, groups: Vec<usize>, batch_rows: usize) -> Option<u64> {
    let builder = open_with_views(source)?.with_row_groups(groups);
    let mut rows = 0;
    for batch in builder.with_batch_size(batch_rows).build().ok()? {
        source.limits.check_stop().ok()?;
        rows += flat::rows(&batch.ok()?).ok()?.num_rows() as u64;
    }
    Some(rows)
}

/// The size of an array, with the values of a dictionary or of views counted for each row.
fn expanded_bytes(array: &ArrayRef) -> u64 {
    let plain = array.as_any_dictionary_opt();
    let plain = plain.and_then(|keys| cast(array, keys.values().data_type()).ok());
    let array = plain.as_ref().unwrap_or(array);
    let bytes = match (array.as_string_view_opt(), array.as_binary_view_opt()) {
        (Some(views), _) => views.total_buffer_bytes_used(),
        (_, Some(views)) => views.total_buffer_bytes_used(),
        _ => array.to_data().get_slice_memory_size().unwrap_or(0),
    };
    bytes as u64
}

/// A column that is loaded.
struct Column {
    /// Among the flattened fields.
    number: usize,
    header: Header,
    path: String,
    declared: Option<ColumnType>,
    nested_type: Option<NestedType>,
    /// The values of a time column that the file declares as numbers or text.
    times: Option<ColumnObservations>,
    /// Whether decoding is not enough to check it.
    needs_values: bool,
}

impl Column {
    fn new(
        source: &Source,
        number: usize,
        header: Header,
        field: &Field,
        rules: &ScanRules,
    ) -> Result<Self, LoadError> {
        let declared = column::declared_type(field.data_type());
        let declared = declared.map_err(|reason| unusable(source, &header, &reason))?;
        let is_time = rules.time.as_ref() == Some(&header.name);
        let is_written = declared.is_some_and(column::can_spell_times);
        let is_text = text::becomes_text(column::value_type(field.data_type()));
        Ok(Self {
            needs_values: (is_time && is_written) || is_text,
            number,
            header,
            path: field.name().clone(),
            declared,
            nested_type: column::nested_type(field.data_type())
                .filter(|_| field.data_type().is_nested()),
            times: (is_time && is_written).then(ColumnObservations::default),
        })
    }

    /// Checks the values that follow `rows` others.
    fn see(&mut self, array: &ArrayRef, rows: u64, rules: &ScanRules) -> Result<(), String> {
        let values = column::plain(array)?;
        let Some(times) = &mut self.times else {
            return Ok(());
        };
        let rules = InferenceRules {
            is_time: true,
            spelling: rules.text.spelling.of_dates(),
        };
        let texts = cast(&values, &DataType::Utf8).map_err(|error| error.to_string())?;
        for (row, text) in (rows + 1..).zip(texts.as_string::<i32>()) {
            if let Some(text) = text {
                times.see(text, row, rules);
            }
        }
        Ok(())
    }

    fn finish(self) -> ScannedColumn {
        let path = Some(self.path);
        let mut column = match self.times {
            Some(times) => ScannedColumn::guessed(self.header, path, times),
            None => ScannedColumn::declared(self.header, path, self.declared.map(Guess::declared)),
        };
        column.nested_type = self.nested_type;
        column
    }
}

fn unusable(source: &Source, header: &Header, reason: &str) -> LoadError {
    LoadError::Column {
        file: source.path.clone(),
        name: header.name.to_string(),
        reason: format!("{reason}: omit it with --exclude {}", header.name),
    }
}

/// A Parquet file that ends otherwise was not written to its end.
fn require_end(source: &Source) -> Result<(), LoadError> {
    let mut end = [0; MAGIC.len()];
    let mut file = source.open()?;
    let read = file
        .seek(SeekFrom::End(-(MAGIC.len() as i64)))
        .and_then(|_| file.read_exact(&mut end));
    if read.is_ok() && end == *MAGIC {
        return Ok(());
    }
    let reason = match source.starts_with(MAGIC)? {
        true => "the footer is missing, so the file may be truncated: fetch it again",
        false => "it does not start with the Parquet magic bytes: check the file format",
    };
    Err(LoadError::Parquet {
        file: source.path.clone(),
        reason: reason.to_owned(),
    })
}
