//! The row groups and pages of a section that may hold values within given ranges, or NULL.

use std::ops::Range;

use parquet::arrow::arrow_reader::ArrowReaderMetadata;
use parquet::file::metadata::ParquetMetaData;
use parquet::file::page_index::column_index::ColumnIndexMetaData;

use super::predicate::is_stored_as_integer;
use super::scan::StoredRows;
use crate::run::Bounds;

/// What is read of a section.
pub(super) struct Pages {
    pub(super) groups: Vec<GroupPages>,
    /// The same rows, by their ascending positions in the section.
    pub(super) positions: Vec<Range<usize>>,
}

/// What is read of a row group.
pub(super) struct GroupPages {
    pub(super) group: usize,
    /// At least one range, and none is empty. They ascend.
    pub(super) rows: Vec<Range<usize>>,
    /// The rows of the section before the group, and those of the group.
    pub(super) first: usize,
    pub(super) total: usize,
}

impl GroupPages {
    pub(super) fn is_partial(&self) -> bool {
        self.rows.iter().map(Range::len).sum::<usize>() < self.total
    }
}

impl Pages {
    /// Reads exactly `positions`, which ascend.
    pub(super) fn of(footer: &ArrowReaderMetadata, positions: Vec<Range<usize>>) -> Self {
        let mut groups = Vec::new();
        let mut first = 0;
        for (group, meta) in footer.metadata().row_groups().iter().enumerate() {
            let total = meta.num_rows() as usize;
            let end = first + total;
            let later = &positions[positions.partition_point(|range| range.end <= first)..];
            let rows = later.iter().take_while(|range| range.start < end);
            let rows = rows.map(|own| own.start.max(first) - first..own.end.min(end) - first);
            let rows = Vec::from_iter(rows.filter(|rows| !rows.is_empty()));
            if !rows.is_empty() {
                groups.push(GroupPages {
                    group,
                    rows,
                    first,
                    total,
                });
            }
            first = end;
        }
        Self { groups, positions }
    }
}

/// The pages that the statistics do not rule out for the ranges and the NULL columns of `stored`.
pub(super) fn needed_pages(footer: &ArrowReaderMetadata, stored: &StoredRows) -> Pages {
    let position = |name: &str| {
        let (column, field) = footer.schema().column_with_name(name)?;
        // A later schema may have stored an integer column as decimals.
        is_stored_as_integer(field.data_type()).then_some(column)
    };
    let ranges = stored.ranges.iter();
    let columns = ranges.filter_map(|(name, bounds)| Some((position(name)?, *bounds)));
    let columns: Vec<(usize, Bounds)> = columns.collect();
    let null_columns = stored.null_columns.iter().filter_map(|name| position(name));
    let null_columns: Vec<usize> = null_columns.collect();
    let parquet = footer.metadata();
    let mut positions = Vec::new();
    let mut first = 0;
    for (group, meta) in parquet.row_groups().iter().enumerate() {
        let rows = meta.num_rows() as usize;
        let mut skipped = Vec::new();
        let nulls = |column: usize| meta.column(column).statistics()?.null_count_opt();
        if null_columns.iter().any(|column| nulls(*column) == Some(0)) {
            skipped.push(0..rows);
        }
        for (column, bounds) in &columns {
            skipped.extend(skipped_rows(parquet, group, *column, *bounds).unwrap_or_default());
        }
        skipped.sort_unstable_by_key(|range| range.start);
        skipped.push(rows..rows);
        let mut next = 0;
        for range in skipped {
            if next < range.start {
                positions.push(first + next..first + range.start);
            }
            next = next.max(range.end);
        }
        first += rows;
    }
    Pages::of(footer, positions)
}

/// The rows of the pages in which `column` has no value within `wanted`; `None` without an index.
fn skipped_rows(
    parquet: &ParquetMetaData,
    group: usize,
    column: usize,
    wanted: Bounds,
) -> Option<Vec<Range<usize>>> {
    let index = parquet.column_index()?.get(group)?.get(column)?;
    let offsets = parquet.offset_index()?.get(group)?.get(column)?;
    let pages = offsets.page_locations();
    let bounds_of = |page: usize| {
        let (min, max) = match index {
            ColumnIndexMetaData::INT64(index) => (*index.min_value(page)?, *index.max_value(page)?),
            ColumnIndexMetaData::INT32(index) => (
                i64::from(*index.min_value(page)?),
                i64::from(*index.max_value(page)?),
            ),
            _ => (i64::MIN, i64::MAX),
        };
        Some(Bounds { min, max })
    };
    let start_of = |page: usize| match pages.get(page) {
        Some(page) => page.first_row_index as usize,
        None => parquet.row_group(group).num_rows() as usize,
    };
    // A page without bounds holds only NULLs.
    let skipped = (0..pages.len())
        .filter(|page| bounds_of(*page).is_none_or(|found| !found.overlaps(wanted)))
        .map(|page| start_of(page)..start_of(page + 1));
    Some(skipped.collect())
}
