//! The calls that [`scan`](super::scan) inserts into a template to bound the size of its values.
//!
//! Every use of a variable costs fuel for its whole contents, and lists cannot be multiplied. So no
//! value is much larger than the fuel that was spent on it, and neither is the work of printing or
//! comparing it.

use minijinja::{
    Environment, Error, ErrorKind, State, Value,
    value::{Tuple, ValueKind},
};

/// A function and a filter that charges for a value and returns it.
pub(super) const READ: &str = "_read";
/// As [`READ`], and rejects a missing value, of which a slice would be an empty list.
pub(super) const READ_DEFINED: &str = "_read_defined";
/// A filter that rejects a list as an operand of `*`.
pub(super) const FACTOR: &str = "_factor";

const BYTES_PER_FUEL: u64 = 64;
/// The cost of an item of a list or map, in addition to the bytes of a string.
const ITEM_BYTES: u64 = 32;
const MAX_DEPTH: usize = 32;

pub(super) fn add_to(engine: &mut Environment<'_>) {
    engine.add_function(READ, read);
    engine.add_filter(READ, read);
    engine.add_function(READ_DEFINED, read_defined);
    engine.add_filter(FACTOR, factor);
}

fn is_collection(value: &Value) -> bool {
    matches!(
        value.kind(),
        ValueKind::Seq | ValueKind::Iterable | ValueKind::Map
    )
}

fn factor(value: &Value) -> Result<Value, Error> {
    if is_collection(value) {
        let message = "only numbers and strings can be multiplied";
        return Err(Error::new(ErrorKind::InvalidOperation, message));
    }
    Ok(value.clone())
}

fn read_defined(state: &State, value: &Value) -> Result<Value, Error> {
    if value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    read(state, value)
}

fn read(state: &State, value: &Value) -> Result<Value, Error> {
    // MiniJinja charges for a string that a call returns.
    if !is_collection(value) {
        return Ok(value.clone());
    }
    let budget = state.fuel_levels().map_or(0, |(_, left)| left) * BYTES_PER_FUEL;
    let mut left = budget;
    let copy = evaluated(value, &mut left, 0)?;
    state.consume_fuel((budget - left) / BYTES_PER_FUEL)?;
    Ok(copy)
}

/// A copy without lazy parts, whose cost would be invisible. Its size is subtracted from `left`.
fn evaluated(value: &Value, left: &mut u64, depth: usize) -> Result<Value, Error> {
    let bytes = ITEM_BYTES + value.as_str().map_or(0, str::len) as u64;
    let rest = left.checked_sub(bytes).filter(|_| depth <= MAX_DEPTH);
    *left = rest.ok_or(ErrorKind::OutOfFuel)?;
    if !is_collection(value) {
        return Ok(value.clone());
    }
    let mut copy = |item: &Value| evaluated(item, left, depth + 1);
    if value.kind() == ValueKind::Map {
        let mut pairs = Vec::new();
        for key in value.try_iter()? {
            pairs.push((copy(&key)?, copy(&value.get_item(&key)?)?));
        }
        return Ok(Value::from_pairs(pairs));
    }
    let items = value.try_iter()?.map(|item| copy(&item));
    let items = items.collect::<Result<Vec<_>, _>>()?;
    Ok(if value.is_tuple() {
        Tuple::from(items).into()
    } else {
        items.into()
    })
}
