//! The rows of a command's JSON result, and their comparison with an oracle's.

use anyhow::{Context, Result, ensure};
use serde_json::Value;

pub(crate) type Rows = Vec<Vec<String>>;

/// Fails with the first difference, unless both have the same rows once they are normalized.
pub(crate) fn compare(found: Rows, expected: Rows) -> Result<()> {
    let (found, expected) = (normalized(found), normalized(expected));
    let pairs = found.iter().zip(&expected);
    let same = pairs.take_while(|(one, other)| is_same(one, other)).count();
    ensure!(
        same == found.len() && same == expected.len(),
        "{} rows, expected {}; first difference: {:?}, expected {:?}",
        found.len(),
        expected.len(),
        found.get(same),
        expected.get(same)
    );
    Ok(())
}

/// Sorts rows, spells equal numbers alike, and drops rows whose last cell is empty or zero.
pub(super) fn normalized(mut rows: Rows) -> Rows {
    for cell in rows.iter_mut().flatten() {
        if let Ok(number) = cell.parse::<f64>() {
            *cell = number.to_string();
        }
    }
    rows.retain(|row| {
        row.last()
            .is_some_and(|cell| !cell.is_empty() && cell != "0")
    });
    rows.sort();
    rows
}

/// Quotients may differ from the fifth decimal place on.
fn is_same(found: &[String], expected: &[String]) -> bool {
    let same = |(one, other): (&String, &String)| match (one.parse::<f64>(), other.parse::<f64>()) {
        (Ok(one), Ok(other)) => (one - other).abs() < 1e-4,
        _ => one == other,
    };
    found.len() == expected.len() && found.iter().zip(expected).all(same)
}

/// The rows of a response. `shape` is the path of an array or an object, then those of its cells.
pub(crate) fn extract(response: &Value, shape: &str) -> Result<Rows> {
    let mut paths = shape.split(' ');
    let root = paths
        .next()
        .and_then(|path| response.pointer(path.trim_end_matches('/')));
    let root = root.with_context(|| format!("no {shape} in {response}"))?;
    let items = root
        .as_array()
        .map_or(std::slice::from_ref(root), Vec::as_slice);
    let rows = items.iter().map(|item| {
        Vec::from_iter(paths.clone().map(|path| match item.pointer(path) {
            None | Some(Value::Null) => String::new(),
            Some(Value::String(text)) => text.clone(),
            Some(other) => other.to_string(),
        }))
    });
    Ok(rows.collect())
}
