//! One column of a file.

use arrow::array::{Array, ArrayRef, AsArray};
use tagma_core::{
    limits::{PROFILE_TOP_MAX, PROFILE_VALUE_CHARS_MAX},
    quality::profile_text,
    schema::{ColumnType, Name, ValuePattern},
};
use tagma_proto::pb::ingest::v1::{ColumnProfile, FrequentValue};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    distinct::{Distinct, Kept},
    number,
    sketch::Sketch,
};

/// What is known of a column so far.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ColumnProfiler {
    name: Name,
    column_type: ColumnType,
    is_identifier: bool,
    nulls: u64,
    refused: u64,
    /// What values look like, and how many do not.
    unlike: Option<(ValuePattern, u64)>,
    distinct: Distinct,
    bounds: Bounds,
}

/// The least and the greatest value.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Bounds {
    Numbers(Option<(i128, i128)>),
    Texts(Option<(String, String)>),
    /// Of identifiers.
    Never,
}

impl ColumnProfiler {
    /// `pattern` is for text only.
    pub(super) fn new(
        name: Name,
        column_type: ColumnType,
        is_identifier: bool,
        pattern: Option<ValuePattern>,
    ) -> Self {
        Self {
            name,
            column_type,
            is_identifier,
            nulls: 0,
            refused: 0,
            unlike: pattern
                .filter(|_| column_type == ColumnType::Text)
                .map(|pattern| (pattern, 0)),
            distinct: Distinct::new(),
            bounds: match column_type {
                _ if is_identifier => Bounds::Never,
                ColumnType::Text => Bounds::Texts(None),
                _ => Bounds::Numbers(None),
            },
        }
    }

    /// Counts values that are none of the column's type.
    pub(super) fn refuse(&mut self, values: u64) {
        self.refused += values;
    }

    /// Adds the column of a batch.
    pub(super) fn add(&mut self, array: &ArrayRef) {
        self.nulls += array.null_count() as u64;
        if let Some((pattern, unlike)) = &mut self.unlike {
            let values = array.as_string::<i32>().iter().flatten();
            *unlike += values.filter(|value| !pattern.fits(value)).count() as u64;
        }
        let distinct = &mut self.distinct;
        if let (Distinct::Estimated(sketch), Bounds::Numbers(Some(bounds))) =
            (&mut *distinct, &mut self.bounds)
        {
            // An estimate ignores repeats, which sorted times and default values have in runs.
            let mut last = None;
            return number::each(array, &mut |value| {
                if last.replace(value) != Some(value) {
                    add_estimated(sketch, bounds, value);
                }
            });
        }
        match &mut self.bounds {
            Bounds::Numbers(bounds) => number::each(array, &mut |value| {
                if distinct.add(xxh3_64(&value.to_le_bytes()), || Kept::Number(value)) {
                    *bounds = Some(match *bounds {
                        Some((min, max)) => (min.min(value), max.max(value)),
                        None => (value, value),
                    });
                }
            }),
            Bounds::Texts(bounds) => {
                for value in array.as_string::<i32>().iter().flatten() {
                    if distinct.add(xxh3_64(value.as_bytes()), || kept(value)) {
                        widen(bounds, value);
                    }
                }
            }
            Bounds::Never => {
                for value in array.as_string::<i32>().iter().flatten() {
                    distinct.add(xxh3_64(value.as_bytes()), || Kept::Nothing);
                }
            }
        }
    }

    pub(super) fn finish(&self) -> ColumnProfile {
        let (distinct, is_exact) = self.distinct.count();
        let (min, max) = match &self.bounds {
            Bounds::Numbers(Some((min, max))) => {
                let print = |value| Some(number::print(value, self.column_type));
                (print(*min), print(*max))
            }
            Bounds::Texts(Some((min, max))) => (Some(profile_text(min)), Some(profile_text(max))),
            Bounds::Numbers(None) | Bounds::Texts(None) | Bounds::Never => (None, None),
        };
        let top = match self.is_identifier {
            true => Vec::new(),
            false => self.distinct.top(PROFILE_TOP_MAX),
        };
        let top = top.into_iter().filter_map(|(kept, rows)| {
            let value = match kept {
                Kept::Number(value) => number::print(*value, self.column_type),
                Kept::Text(text) => profile_text(text),
                Kept::Nothing => return None,
            };
            Some(FrequentValue { value, rows })
        });
        ColumnProfile {
            name: self.name.to_string(),
            r#type: self.column_type.to_string(),
            is_identifier: self.is_identifier,
            nulls: self.nulls,
            refused: self.refused,
            unlike: self.unlike.as_ref().map(|(_, values)| *values),
            distinct,
            is_exact,
            min,
            max,
            top: top.collect(),
        }
    }
}

#[inline(never)]
fn add_estimated(sketch: &mut Sketch, bounds: &mut (i128, i128), value: i128) {
    sketch.add(xxh3_64(&value.to_le_bytes()));
    if !(bounds.0..=bounds.1).contains(&value) {
        *bounds = (bounds.0.min(value), bounds.1.max(value));
    }
}

/// One character more than is shown, so that a cut shows.
fn kept(text: &str) -> Kept {
    let end = text.char_indices().nth(PROFILE_VALUE_CHARS_MAX + 1);
    Kept::Text(text[..end.map_or(text.len(), |(end, _)| end)].into())
}

fn widen(bounds: &mut Option<(String, String)>, value: &str) {
    match bounds {
        None => *bounds = Some((value.to_owned(), value.to_owned())),
        Some((min, _)) if value < min.as_str() => value.clone_into(min),
        Some((_, max)) if value > max.as_str() => value.clone_into(max),
        Some(_) => {}
    }
}
