//! Backups: made while writes go on, restored elsewhere, damaged, deleted.

mod answers;
mod broken_off;
mod bucket;
pub(crate) mod copies;
mod damage;
mod deletion;
mod elsewhere;
mod erasures;
mod lost_log;
mod refusals;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

/// All files below a folder.
fn files(folder: &Path) -> Result<Vec<PathBuf>> {
    let (mut found, mut folders) = (Vec::new(), vec![folder.to_owned()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            match path.is_dir() {
                true => folders.push(path),
                false => found.push(path),
            }
        }
    }
    found.sort();
    Ok(found)
}

fn number(answer: &Value, field: &str) -> Result<u64> {
    let number = answer[field].as_u64();
    number.with_context(|| format!("no {field} in {answer}"))
}
