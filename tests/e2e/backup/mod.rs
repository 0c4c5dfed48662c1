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

use anyhow::{Context, Result};
use serde_json::Value;

fn number(answer: &Value, field: &str) -> Result<u64> {
    let number = answer[field].as_u64();
    number.with_context(|| format!("no {field} in {answer}"))
}
