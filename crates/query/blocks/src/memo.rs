//! `Memo`: the results of a function of one column, computed once for each possible value.
//!
//! Text has its dictionary as possible values, and a number a small range, as the days of a few
//! years. Any function of a status, a product or a day thus costs a lookup for each row.

use arrow::buffer::{BooleanBuffer, NullBuffer};

use crate::Result;
use crate::bits::replace_where;
use crate::column::{Column, Values};
use crate::numbers::Numbers;
use crate::table::ValueTable;

/// The maximum number of values in a range.
const RANGE_MAX: u64 = 1 << 16;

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
    /// For each value, and the same with one more row for NULL.
    Known(Box<ValueTable>, Column),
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
        let Results::Known(table, all) = &self.results else {
            return Ok(None);
        };
        let nulls = argument.nulls.as_ref();
        let of_null = all.slice(domain.size(), 1);
        let Some(nulls) = nulls.filter(|_| of_null.nulls.is_none()) else {
            return table.read(numbers, nulls).map(Some);
        };
        if let Values::Bools(of_null) = &of_null.values {
            let results = table.read(numbers, None)?;
            return Ok(Some(with_null_result(&results, nulls, of_null.value(0))));
        }
        let mut positions = numbers.distances(domain.min).to_vec();
        replace_where(&mut positions, &!nulls.inner(), |_| domain.size() as u32);
        all.take(&positions).map(Some)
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
        let table = ValueTable::new(results.slice(0, domain.size()), domain.min);
        Self::Known(Box::new(table), results)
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

/// The boolean `results`, with `of_null` for the rows that are NULL in `nulls`.
fn with_null_result(results: &Column, nulls: &NullBuffer, of_null: bool) -> Column {
    let null_rows = !nulls.inner();
    let bools = if of_null {
        &results.true_rows() | &null_rows
    } else {
        &results.true_rows() & nulls.inner()
    };
    let valid = results.nulls.as_ref().map(|own| own.inner() | &null_rows);
    Column::of_bools(bools, valid.map(NullBuffer::new))
}
