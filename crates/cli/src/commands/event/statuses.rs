//! The flags that classify statuses, and the error that asks for them.

use tagma_client::Failure;
use tagma_core::business_event::{StatusClass, UNCLASSIFIED};
use tagma_proto::pb::catalog::v1::{StatusChoice, StatusTotal};

use crate::output::{quantity, text};

pub(super) const STATUSES_HEADING: &str = "Statuses (each can be repeated; '' is a missing status)";

#[derive(Debug, clap::Args)]
#[command(next_help_heading = STATUSES_HEADING)]
pub(crate) struct ClassArgs {
    /// Status of lines that count
    #[arg(long, value_name = "STATUS")]
    counted: Vec<String>,
    /// Status of lines that may count later
    #[arg(long, value_name = "STATUS")]
    pending: Vec<String>,
    /// Status of lines that never count
    #[arg(long, value_name = "STATUS")]
    cancelled: Vec<String>,
    /// Status of lines that were paid and fully refunded
    #[arg(long, value_name = "STATUS")]
    refunded: Vec<String>,
}

impl ClassArgs {
    /// An empty `source` means every source.
    pub(crate) fn choices(&self, source: &str) -> Result<Vec<StatusChoice>, Failure> {
        let mut choices: Vec<StatusChoice> = Vec::new();
        for (class, values) in [
            (StatusClass::Counted, &self.counted),
            (StatusClass::Pending, &self.pending),
            (StatusClass::Cancelled, &self.cancelled),
            (StatusClass::Refunded, &self.refunded),
        ] {
            for value in values {
                if choices.iter().any(|choice| choice.value == text(value)) {
                    return Err(Failure::Usage(format!("status `{value}` is given twice")));
                }
                choices.push(StatusChoice {
                    source: source.to_owned(),
                    value: text(value),
                    status_class: class.name().to_owned(),
                });
            }
        }
        Ok(choices)
    }
}

/// Rejects statuses without a class. `one` and `many` name what their `rows` count.
pub(crate) fn check_classified<'t>(
    totals: impl Iterator<Item = &'t StatusTotal>,
    one: &str,
    many: &str,
) -> Result<(), Failure> {
    let mut listed = String::new();
    let mut flags = Vec::new();
    for total in totals.filter(|total| total.status_class == UNCLASSIFIED) {
        let value = total.value.as_deref().unwrap_or_default();
        let quoted = format!("'{}'", value.replace('\'', r"'\''"));
        let count = quantity(total.rows, one, many);
        listed += &format!("\n  {quoted}: {count} of `{}`", total.source);
        let flag = format!("--counted={quoted}");
        if !flags.contains(&flag) {
            flags.push(flag);
        }
    }
    if flags.is_empty() {
        return Ok(());
    }
    Err(Failure::invalid(format!(
        "these statuses may or may not count:{listed}\nif all of them count, repeat the command \
         with {}\nfor one that does not, write --pending, --cancelled or --refunded instead; the \
         classes also apply to later files",
        flags.join(" ")
    )))
}
