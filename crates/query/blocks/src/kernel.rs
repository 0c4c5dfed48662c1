//! The operations that are computed directly on the forms of a [`Column`].
//!
//! A kernel never fails for a value. Where a number could overflow or has another form, it has no
//! result, and the expression's general function decides.

use arrow::array::{AsArray, BooleanArray};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use arrow::compute::{and_kleene, or_kleene};
use arrow::datatypes::DataType;

use crate::Result;
use crate::bits::replace_where;
use crate::column::{Column, Values, common_codes};
use crate::numbers::Numbers;
use crate::simd::{self, mask_where};

/// How two numbers are compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are those of the operators")]
pub enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// An operation. Numbers are unscaled, and a NULL operand makes their result NULL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kernel {
    /// Compares two numbers that have the same scale.
    Compare(Comparison),
    /// SQL's `AND` of two or more conditions.
    And,
    /// SQL's `OR` of two or more conditions.
    Or,
    /// `NOT`.
    Not,
    /// `IS NULL`.
    IsNull,
    /// `IS NOT NULL`.
    IsNotNull,
    /// A number times this positive factor, with the type of the result.
    Scale(i64),
    /// The sum of two numbers, each times its factor. The second factor may be negative.
    Add([i64; 2]),
    /// The product of two numbers.
    Multiply,
    /// The first number times this factor, divided by the second and truncated. NULL for zero.
    Divide(i64),
    /// The magnitude of a number.
    Abs,
    /// The arguments are a condition and its value, any number of times, and then the default.
    Case,
}

impl Kernel {
    /// The result with `data_type`; `None` if the general function must compute it.
    pub(crate) fn apply(
        self,
        arguments: &[Column],
        data_type: &DataType,
    ) -> Result<Option<Column>> {
        Ok(match (self, arguments) {
            (Self::And | Self::Or, _) => self.junction(arguments)?,
            (Self::Not, [only]) if only.data_type == DataType::Boolean => {
                Some(Column::of_bools(!&only.true_rows(), only.nulls.clone()))
            }
            (Self::IsNull, [only]) => Some(Column::of_bools(!&only.valid_rows(), None)),
            (Self::IsNotNull, [only]) => Some(Column::of_bools(only.valid_rows(), None)),
            (Self::Case, _) => case(arguments, data_type)?,
            _ => self.of_numbers(arguments, data_type).or_else(|| {
                // The bounds of a sum are far from its values.
                let exact = arguments.iter().map(with_exact_bounds);
                self.of_numbers(&exact.collect::<Option<Vec<_>>>()?, data_type)
            }),
        })
    }

    fn junction(self, arguments: &[Column]) -> Result<Option<Column>> {
        let join = if self == Self::And {
            and_kleene
        } else {
            or_kleene
        };
        let mut all: Option<BooleanArray> = None;
        for argument in arguments {
            let array = argument.to_arrow()?;
            let Some(own) = array.as_boolean_opt() else {
                return Ok(None);
            };
            all = Some(all.map_or_else(|| Ok(own.clone()), |all| join(&all, own))?);
        }
        let parts = all.map(BooleanArray::into_parts);
        Ok(parts.map(|(bools, nulls)| Column::of_bools(bools, nulls)))
    }

    fn of_numbers(self, arguments: &[Column], data_type: &DataType) -> Option<Column> {
        let left = arguments.first()?.numbers()?;
        let right = arguments.last()?.numbers()?;
        let nulls = arguments.iter().map(|argument| argument.nulls.as_ref());
        let mut nulls = NullBuffer::union_many(nulls);
        let numbers = match self {
            Self::Compare(how) => return Some(Column::of_bools(how.apply(left, right), nulls)),
            Self::Scale(factor) => left.scaled(factor)?,
            Self::Add([first, second]) => {
                let right = right.scaled(second.abs())?;
                added(&left.scaled(first)?, &right, second < 0)?
            }
            Self::Multiply => multiplied(left, right)?,
            Self::Divide(factor) => {
                let not_zero = NullBuffer::new(!&right.within(0, 0));
                nulls = NullBuffer::union(nulls.as_ref(), Some(&not_zero));
                divided(&left.scaled(factor)?, right)?
            }
            Self::Abs if left.bounds().0 >= 0 => left.clone(),
            Self::Abs => Numbers::bounded(left.map(i64::wrapping_abs), 0, magnitude(left)?),
            _ => return None,
        };
        let column = |numbers| Column::new(data_type.clone(), Values::Numbers(numbers), nulls);
        fits(&numbers, data_type).then(|| column(numbers))
    }
}

impl Comparison {
    fn mirrored(self) -> Self {
        match self {
            Self::Less => Self::Greater,
            Self::LessOrEqual => Self::GreaterOrEqual,
            Self::Greater => Self::Less,
            Self::GreaterOrEqual => Self::LessOrEqual,
            same => same,
        }
    }

    fn apply(self, left: &Numbers, right: &Numbers) -> BooleanBuffer {
        match (constant(left), constant(right)) {
            (_, Some(constant)) => self.with_constant(left, constant),
            (Some(constant), None) => self.mirrored().with_constant(right, constant),
            (None, None) => {
                let signs = zipped(left, right, |l, r| i8::from(l > r) - i8::from(l < r));
                let (low, high, is_inside) = self.range(0);
                let [low, high] = [low, high].map(|bound| bound.signum() as i8);
                mask_where(&signs, |sign| ((low <= sign) & (sign <= high)) == is_inside)
            }
        }
    }

    fn with_constant(self, numbers: &Numbers, constant: i64) -> BooleanBuffer {
        let (low, high, is_inside) = self.range(constant);
        let inside = numbers.within(low, high);
        if is_inside { inside } else { !&inside }
    }

    /// A range, and whether the comparison with `constant` holds inside or outside of it.
    fn range(self, constant: i64) -> (i64, i64, bool) {
        match self {
            Self::Equal => (constant, constant, true),
            Self::NotEqual => (constant, constant, false),
            Self::Less => (constant, i64::MAX, false),
            Self::LessOrEqual => (i64::MIN, constant, true),
            Self::Greater => (i64::MIN, constant, false),
            Self::GreaterOrEqual => (constant, i64::MAX, true),
        }
    }
}

fn with_exact_bounds(column: &Column) -> Option<Column> {
    Some(Column {
        values: Values::Numbers(Numbers::new(column.numbers()?.values())),
        ..column.clone()
    })
}

/// Whether all of `numbers` are values of `data_type`.
fn fits(numbers: &Numbers, data_type: &DataType) -> bool {
    let (min, max) = numbers.bounds();
    match data_type {
        DataType::Decimal128(digits, _) => {
            let limit = 10_u64.checked_pow((*digits).into());
            limit.is_none_or(|limit| min.unsigned_abs().max(max.unsigned_abs()) < limit)
        }
        DataType::Int32 | DataType::Date32 => i32::try_from(min).and(i32::try_from(max)).is_ok(),
        DataType::UInt64 => min >= 0,
        DataType::Int64 | DataType::Timestamp(..) => true,
        _ => false,
    }
}

fn constant(numbers: &Numbers) -> Option<i64> {
    let (min, max) = numbers.bounds();
    (min == max).then_some(min)
}

/// An upper bound of the absolute values.
pub(crate) fn magnitude(numbers: &Numbers) -> Option<i64> {
    let (min, max) = numbers.bounds();
    Some(min.checked_abs()?.max(max.checked_abs()?))
}

#[inline]
fn zipped<T: Copy + Default>(
    left: &Numbers,
    right: &Numbers,
    compute: impl Fn(i64, i64) -> T,
) -> Vec<T> {
    simd::zipped(&left.values(), &right.values(), compute)
}

fn added(left: &Numbers, right: &Numbers, subtracts: bool) -> Option<Numbers> {
    let (left_min, left_max) = left.bounds();
    let (right_min, right_max) = right.bounds();
    if let Some(amount) = constant(right) {
        return left.shifted(if subtracts {
            amount.checked_neg()?
        } else {
            amount
        });
    }
    let (min, max) = if subtracts {
        let min = left_min.checked_sub(right_max)?;
        (min, left_max.checked_sub(right_min)?)
    } else {
        let min = left_min.checked_add(right_min)?;
        (min, left_max.checked_add(right_max)?)
    };
    if left.is_packed() && right.is_packed() && has_short_range(min, max) {
        let range = right_max.abs_diff(right_min) as u32;
        let left = left.distances(left_min);
        let right = right.distances(right_min);
        let distances = if subtracts {
            simd::zipped(&left, &right, |l, r| l.wrapping_add(range.wrapping_sub(r)))
        } else {
            simd::zipped(&left, &right, u32::wrapping_add)
        };
        return Some(Numbers::of_distances(distances, min, max));
    }
    let values = if subtracts {
        zipped(left, right, i64::wrapping_sub)
    } else {
        zipped(left, right, i64::wrapping_add)
    };
    Some(Numbers::bounded(values, min, max))
}

/// Whether 32 bits hold each distance from `min`. Later operators then read half the bytes.
fn has_short_range(min: i64, max: i64) -> bool {
    max.abs_diff(min) <= u32::MAX.into()
}

fn multiplied(left: &Numbers, right: &Numbers) -> Option<Numbers> {
    let max = magnitude(left)?.checked_mul(magnitude(right)?)?;
    let has_no_sign = left.bounds().0 >= 0 && right.bounds().0 >= 0;
    let min = if has_no_sign { 0 } else { -max };
    let products = zipped(left, right, i64::wrapping_mul);
    Some(Numbers::bounded(products, min, max))
}

fn divided(left: &Numbers, right: &Numbers) -> Option<Numbers> {
    let max = magnitude(left)?;
    let quotients = zipped(left, right, |left, right| {
        left.checked_div(right).unwrap_or(0)
    });
    Some(Numbers::bounded(quotients, -max, max))
}

fn case(arguments: &[Column], data_type: &DataType) -> Result<Option<Column>> {
    let Some((default, branches)) = arguments.split_last() else {
        return Ok(None);
    };
    // Each value that some row takes, with those rows.
    let mut chosen: Vec<(BooleanBuffer, &Column)> = Vec::new();
    let mut open = BooleanBuffer::new_set(default.rows());
    for [condition, value] in branches.as_chunks::<2>().0 {
        let rows = &open & &condition.true_rows();
        open = &open ^ &rows;
        chosen.push((rows, value));
    }
    chosen.push((open, default));
    chosen.retain(|(rows, _)| rows.has_true());
    if chosen.iter().any(|(_, own)| own.data_type != *data_type) {
        return Ok(None);
    }
    // The value with the most rows is copied whole.
    chosen.sort_by_cached_key(|(rows, _)| std::cmp::Reverse(rows.count_set_bits()));
    let columns = Vec::from_iter(chosen.iter().map(|(_, column)| *column));
    if let [only] = columns.as_slice() {
        return Ok(Some(Column::clone(only)));
    }
    let union = |bits_of: fn(&Column) -> BooleanBuffer| {
        let each = chosen.iter().map(|(rows, own)| rows & &bits_of(own));
        each.reduce(|all, own| &all | &own)
    };
    let numbers: Option<Vec<Numbers>> = columns.iter().map(|own| own.numbers().cloned()).collect();
    let values = if *data_type == DataType::Boolean {
        union(Column::true_rows).map(Values::Bools)
    } else if let Some(numbers) = numbers {
        mixed(&chosen, &numbers).map(Values::Numbers)
    } else if let Some((codes, dictionary)) = common_codes(&columns)? {
        mixed(&chosen, &codes).map(|codes| Values::Texts(codes, dictionary))
    } else {
        None
    };
    let nulls = union(Column::valid_rows).map(NullBuffer::new);
    Ok(values.map(|values| Column::new(data_type.clone(), values, nulls)))
}

/// For each row, the value of those `numbers` that have it in `chosen`.
fn mixed(chosen: &[(BooleanBuffer, &Column)], numbers: &[Numbers]) -> Option<Numbers> {
    let min = numbers.iter().map(|own| own.bounds().0).min()?;
    let max = numbers.iter().map(|own| own.bounds().1).max()?;
    Some(if has_short_range(min, max) {
        let distances = mixed_as(chosen, numbers, |value| value.wrapping_sub(min) as u32);
        Numbers::of_distances(distances, min, max)
    } else {
        Numbers::bounded(mixed_as(chosen, numbers, |value| value), min, max)
    })
}

/// `convert` of each value of [`mixed`], for at least one of `numbers`.
#[inline]
fn mixed_as<T: Copy + Default>(
    chosen: &[(BooleanBuffer, &Column)],
    numbers: &[Numbers],
    convert: impl Fn(i64) -> T,
) -> Vec<T> {
    let mut values = numbers[0].map(&convert);
    for ((rows, _), own) in chosen.iter().zip(numbers).skip(1) {
        match constant(own).map(&convert) {
            Some(value) => replace_where(&mut values, rows, |_| value),
            None => replace_where(&mut values, rows, |row| convert(own.value(row))),
        }
    }
    values
}
