//! A Parquet file as chunks of typed rows.

use std::collections::{BTreeMap, HashMap};

use arrow::{
    array::RecordBatch,
    compute::concat_batches,
    datatypes::{DataType, Field},
};
use parquet::arrow::arrow_reader::ParquetRecordBatchReader;
use tagma_core::{Message, quality::Reason};

use super::{
    column, flat,
    open::{corrupt, open},
};
use crate::{
    LoadError,
    read::{
        chunk::{self, Chunks, Read, Rejections},
        source::Source,
    },
    table::plan::{FilePlan, PlannedColumn},
};

/// Reads a Parquet file whose columns are those of the plan.
pub(crate) struct ParquetChunks {
    source: Source,
    plan: FilePlan,
    /// For each column of the plan, its position among the flattened fields.
    fields: Vec<usize>,
    /// For each column of the plan, the NaNs that were read as null and not yet reported.
    nans: Vec<u64>,
    rows_per_chunk: usize,
    /// Rows read so far.
    row: u64,
    reader: Option<ParquetRecordBatchReader>,
    /// Read, and not yet in a chunk.
    left: Option<RecordBatch>,
}

impl ParquetChunks {
    /// Opens the file.
    ///
    /// # Errors
    /// What makes the file unfit; a column whose values cannot be the table's.
    pub(crate) fn open(source: Source, plan: FilePlan) -> Result<Self, LoadError> {
        let flat = flat::schema(open(&source)?.schema());
        let paths = flat.fields().iter().map(|field| field.name().as_str());
        let numbers: HashMap<&str, usize> = paths.zip(0..).collect();
        let mut fields = Vec::new();
        for planned in &plan.columns {
            let Some(number) = planned.path.as_deref().and_then(|path| numbers.get(path)) else {
                return Err(LoadError::Changed { file: source.path });
            };
            let checked = check_type(flat.field(*number), planned);
            checked.map_err(|reason| unusable(&source, planned, reason))?;
            fields.push(*number);
        }
        Ok(Self {
            rows_per_chunk: chunk::rows_per_chunk(plan.columns.len()),
            nans: vec![0; fields.len()],
            row: 0,
            reader: None,
            left: None,
            source,
            plan,
            fields,
        })
    }

    /// The columns of the plan, under their names there.
    fn planned(&mut self, batch: &RecordBatch) -> Result<RecordBatch, LoadError> {
        let flat = flat::rows(batch).map_err(|error| corrupt(&self.source, error))?;
        let mut columns = Vec::new();
        let fields = self.fields.iter().map(|number| flat.column(*number));
        for ((planned, stored), nans) in self.plan.columns.iter().zip(fields).zip(&mut self.nans) {
            let values = column::plain(stored);
            let values = values.map_err(|reason| unusable(&self.source, planned, reason))?;
            *nans += values
                .null_count()
                .saturating_sub(stored.logical_null_count()) as u64;
            columns.push((planned.name.as_str(), values, true));
        }
        let batch = RecordBatch::try_from_iter_with_nullable(columns);
        batch.map_err(|error| corrupt(&self.source, error))
    }

    /// The next rows, as many as a chunk has.
    fn read(&mut self) -> Result<Option<RecordBatch>, LoadError> {
        let running = self.source.limits.check_stop();
        running.map_err(|error| self.source.unreadable(error, self.row))?;
        if self.reader.is_none() {
            let builder = open(&self.source)?.with_batch_size(self.rows_per_chunk);
            let reader = builder.build();
            self.reader = Some(reader.map_err(|error| corrupt(&self.source, error))?);
        }
        let mut parts: Vec<RecordBatch> = self.left.take().into_iter().collect();
        let count = |parts: &[RecordBatch]| parts.iter().map(RecordBatch::num_rows).sum::<usize>();
        while count(&parts) < self.rows_per_chunk {
            let Some(batch) = self.reader.as_mut().and_then(Iterator::next) else {
                break;
            };
            let batch = batch.map_err(|error| corrupt(&self.source, error))?;
            parts.push(self.planned(&batch)?);
        }
        let Some(first) = parts.first() else {
            return Ok(None);
        };
        let all = concat_batches(&first.schema(), &parts);
        let all = all.map_err(|error| corrupt(&self.source, error))?;
        let rows = all.num_rows().min(self.rows_per_chunk);
        if rows < all.num_rows() {
            self.left = Some(all.slice(rows, all.num_rows() - rows));
        }
        Ok(Some(all.slice(0, rows)).filter(|batch| batch.num_rows() > 0))
    }
}

impl Chunks for ParquetChunks {
    fn next(&mut self) -> Result<Option<Read>, LoadError> {
        let Some(batch) = self.read()? else {
            return Ok(None);
        };
        let first_row = self.row + 1;
        self.row += batch.num_rows() as u64;
        let mut columns = Vec::new();
        let mut reasons: BTreeMap<usize, Message> = BTreeMap::new();
        let mut refusals = Rejections::none(self.plan.columns.len());
        std::mem::swap(&mut refusals.null_markers, &mut self.nans);
        let planned = self.plan.columns.iter().zip(batch.columns());
        for (number, (PlannedColumn { name, rules, .. }, array)) in planned.enumerate() {
            let converted = column::convert(array, *rules, &mut refusals.null_markers[number]);
            let (values, wrong) = converted.map_err(|reason| LoadError::Column {
                file: self.source.path.clone(),
                name: name.to_string(),
                reason,
            })?;
            columns.push(values);
            refusals.by_column[number] = wrong.len() as u64;
            for (row, reason) in wrong {
                reasons
                    .entry(row)
                    .or_insert_with(|| tagma_cells::row_reasons::invalid_value(name, reason));
            }
        }
        refusals.rows(Reason::Value, reasons.len() as u64);
        let letter = |(row, reason)| {
            let original = tagma_cells::original_of_row(&batch, row);
            crate::read::chunk::dead_letter(first_row + row as u64, reason, original)
        };
        Ok(Some(Read {
            first_row,
            rows: batch.num_rows(),
            columns,
            rejected: reasons.into_iter().map(letter).collect(),
            refusals,
        }))
    }
}

/// Checks that the values of a field can be those of the table's column.
fn check_type(field: &Field, planned: &PlannedColumn) -> Result<(), String> {
    let (data_type, rules) = (column::value_type(field.data_type()), planned.rules);
    let Some(from) = column::declared_type(data_type)? else {
        return Ok(());
    };
    // Narrower floats have lost digits of what they identified.
    let is_whole = rules.is_identifier && *data_type == DataType::Float64;
    let has_numeric_times = rules.has_compact_dates || rules.spelling.numeric_times;
    let is_time = has_numeric_times && column::can_spell_times(from);
    if rules.is_identifier && data_type.is_nested() {
        return Err("is a list or a map, but an identifier is a single value".to_owned());
    }
    if column::fits(from, rules.column_type) || is_whole || is_time {
        return Ok(());
    }
    Err(format!(
        "has type {data_type} in the file, but {} in the table",
        rules.column_type
    ))
}

fn unusable(source: &Source, planned: &PlannedColumn, reason: String) -> LoadError {
    LoadError::Column {
        file: source.path.clone(),
        name: planned.name.to_string(),
        reason,
    }
}
