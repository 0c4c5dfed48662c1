//! `Memo`: the results of a function of one column, computed once for each possible value.
//!
//! Text has its dictionary as possible values, and a number a small range, as the days of a few
//! years. Any function of a status, a product or a day thus costs a lookup for each row.

use arrow::buffer::{BooleanBuffer, NullBuffer};

use crate::Result;
use crate::bits::replace_where;
use crate::column::{Column, Values};
use crate::numbers::Numbers;

/// The maximum number of values in a range.
const RANGE_MAX: u64 = 1 << 16;

/// A condition that holds for at most so many ranges of values is tested by comparisons.
const COMPARED_RANGES_MAX: usize = 4;

/// A longer result is not remembered: no memory pool would count its copy for each row.
const TEXT_BYTES_MAX: usize = 1_024;

#[derive(Debug, Default)]
pub(crate) struct Memo {
    domain: Option<Domain>,
    /// The rows that have had it so far. A query about a few rows does not pay for many values.
    rows: usize,
    results: Results,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Domain {
    /// The ID of the dictionary, if the numbers are codes.
    dictionary: Option<u64>,
    min: i64,
    max: i64,
}

#[derive(Debug, Default)]
enum Results {
    #[default]
    Unknown,
    /// It fails for some value, which perhaps no row has, or its result may be large.
    Failed,
    /// For each value, and then for NULL.
    Values(Column),
    /// It is TRUE in these ranges of values and FALSE in all others. The option is that of NULL.
    Ranges(Vec<(i64, i64)>, Option<bool>),
}

impl Memo {
    /// `function` of `argument`; `None` if it must be computed for each row.
    pub(crate) fn apply(
        &mut self,
        argument: &Column,
        function: &dyn Fn(Column) -> Result<Column>,
    ) -> Result<Option<Column>> {
        let (numbers, own) = match &argument.values {
            Values::Numbers(numbers) => (numbers, Domain::of_range(numbers.bounds())),
            Values::Texts(codes, dictionary) => {
                let mut all = Domain::of_range((0, dictionary.size() as i64 - 1));
                all.dictionary = Some(dictionary.id());
                (codes, all)
            }
            Values::Bools(_) | Values::Other(_) => return Ok(None),
        };
        if !own.is_small() {
            return Ok(None);
        }
        let domain = self.enter(own);
        self.rows += numbers.rows();
        if matches!(self.results, Results::Unknown) && 2 * self.rows >= domain.size() {
            let results = function(domain.values(argument));
            let results = results.ok().filter(has_small_values);
            self.results = results.map_or(Results::Failed, |all| Results::of(all, domain));
        }
        Ok(match &self.results {
            Results::Unknown | Results::Failed => None,
            Results::Values(results) => {
                let mut positions = numbers.distances(domain.min);
                if let Some(nulls) = &argument.nulls {
                    let mut with_nulls = positions.to_vec();
                    replace_where(&mut with_nulls, &!nulls.inner(), |_| domain.size() as u32);
                    positions = with_nulls.into();
                }
                Some(results.take(&positions)?)
            }
            Results::Ranges(ranges, of_null) => {
                let each = ranges.iter().map(|(low, high)| numbers.within(*low, *high));
                let inside = each.reduce(|all, own| &all | &own);
                let inside = inside.unwrap_or_else(|| BooleanBuffer::new_unset(numbers.rows()));
                Some(with_null_result(inside, argument.nulls.as_ref(), *of_null))
            }
        })
    }

    /// Moves to a domain that includes `own`, and returns that.
    fn enter(&mut self, own: Domain) -> Domain {
        let known = self
            .domain
            .filter(|known| known.dictionary == own.dictionary);
        let both = known.map(|known| Domain {
            min: known.min.min(own.min),
            max: known.max.max(own.max),
            ..own
        });
        let both = both.filter(Domain::is_small);
        if both.is_none() || both != known {
            self.rows = 0;
            self.results = Results::Unknown;
        }
        *self.domain.insert(both.unwrap_or(own))
    }
}

impl Domain {
    fn of_range((min, max): (i64, i64)) -> Self {
        let dictionary = None;
        Self {
            dictionary,
            min,
            max,
        }
    }

    fn is_small(&self) -> bool {
        self.dictionary.is_some() || self.max.abs_diff(self.min) < RANGE_MAX
    }

    fn size(self) -> usize {
        self.max.abs_diff(self.min) as usize + 1
    }

    /// Each value and then NULL, as a column like `argument`.
    fn values(self, argument: &Column) -> Column {
        let all = Vec::from_iter((self.min..=self.max).chain([self.min]));
        let numbers = Numbers::bounded(all, self.min, self.max);
        let values = match &argument.values {
            Values::Texts(_, dictionary) => Values::Texts(numbers, dictionary.clone()),
            _ => Values::Numbers(numbers),
        };
        let valid = BooleanBuffer::collect_bool(self.size() + 1, |row| row < self.size());
        Column::new(argument.data_type.clone(), values, Some(valid.into()))
    }
}

impl Results {
    fn of(results: Column, domain: Domain) -> Self {
        let size = domain.size();
        let of_values = results.slice(0, size);
        let (Values::Bools(bools), None) = (&of_values.values, &of_values.nulls) else {
            return Self::Values(results);
        };
        if bools.set_slices().nth(COMPARED_RANGES_MAX).is_some() {
            return Self::Values(results);
        }
        let value = |position: usize| domain.min + position as i64;
        let ranges = bools.set_slices();
        let ranges = ranges.map(|(start, end)| (value(start), value(end - 1)));
        let has_null_result = results.valid_rows().value(size);
        let of_null = has_null_result.then(|| results.true_rows().value(size));
        Self::Ranges(ranges.collect(), of_null)
    }
}

fn has_small_values(column: &Column) -> bool {
    match &column.values {
        Values::Bools(_) | Values::Numbers(_) => true,
        Values::Texts(_, dictionary) => {
            let mut lengths = dictionary.strings().offsets().lengths();
            lengths.all(|bytes| bytes <= TEXT_BYTES_MAX)
        }
        Values::Other(_) => column.data_type.is_primitive(),
    }
}

fn with_null_result(
    bools: BooleanBuffer,
    nulls: Option<&NullBuffer>,
    of_null: Option<bool>,
) -> Column {
    match (nulls, of_null) {
        (Some(nulls), Some(true)) => Column::of_bools(&bools | &!nulls.inner(), None),
        (Some(nulls), Some(false)) => Column::of_bools(&bools & nulls.inner(), None),
        _ => Column::of_bools(bools, nulls.cloned()),
    }
}
