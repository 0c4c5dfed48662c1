//! What the tables of insights share: names that people know, bars, and how much is shown.

use tagma_client::thousands;
use tagma_core::time::print_timestamp;
use tagma_proto::pb::insight::v1::TagInfo;

use crate::{console::Console, output::called};

/// Letters of the longest bar.
const BAR: usize = 24;

/// Lines of a table, unless told otherwise.
const LINES: usize = 30;

/// How much of an answer is shown.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub(super) struct LimitArgs {
    /// Maximum number of rows to show; 0 shows all [default: 30 in a table, all in JSON]
    #[arg(long, value_name = "N")]
    limit: Option<usize>,
}

impl LimitArgs {
    /// Lines to show.
    pub(super) fn lines(self, console: &Console) -> usize {
        match self.limit {
            Some(0) => usize::MAX,
            Some(lines) => lines,
            None if console.is_json() => usize::MAX,
            None => LINES,
        }
    }
}

/// The name, with the one that people know it by.
pub(super) fn label(tag: Option<&TagInfo>) -> String {
    let Some(tag) = tag else {
        return String::new();
    };
    match called(&tag.display) {
        display if display.is_empty() || display == tag.name => tag.name.clone(),
        display => format!("{} {display}", tag.name),
    }
}

/// A bar for `part`, where `greatest` has the longest.
pub(super) fn bar(part: f64, greatest: f64) -> String {
    let share = if greatest > 0.0 { part / greatest } else { 0.0 };
    let eighths = (share.clamp(0.0, 1.0) * (BAR * 8) as f64).round() as usize;
    let rest = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8];
    format!("{}{rest}", "█".repeat(eighths / 8))
}

/// Tells people what a table leaves out; `tag` where it has several.
pub(super) fn note_cut(console: &mut Console, tag: &str, lines: usize, shown: usize) {
    if shown < lines {
        let left = thousands((lines - shown) as u64);
        let of = if tag.is_empty() { "" } else { " for " };
        console.note(&format!("{left} more{of}{tag}: use --limit 0 to show all"));
    }
}

/// `at index 7 as of …, in 1.2 ms`.
pub(super) fn moment(log_index: u64, as_of_unix_us: i64, elapsed_us: u64) -> String {
    let as_of = print_timestamp(as_of_unix_us);
    let took = elapsed_us as f64 / 1_000.0;
    format!("at index {log_index} as of {as_of}, in {took:.1} ms")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_are_as_long_as_their_parts() {
        assert_eq!(bar(1.0, 1.0).chars().count(), BAR);
        assert_eq!(bar(1.0, 16.0), "█▌");
        assert_eq!(
            (bar(0.0, 1.0), bar(0.0, 0.0)),
            (String::new(), String::new())
        );
    }

    #[test]
    fn tags_have_the_names_that_people_know() {
        let tag = |display: &[(&str, &str)]| TagInfo {
            name: "city".to_owned(),
            display: display
                .iter()
                .map(|(l, d)| ((*l).to_owned(), (*d).to_owned()))
                .collect(),
            ..TagInfo::default()
        };
        assert_eq!(
            label(Some(&tag(&[("en", "City"), ("zh", "城市")]))),
            "city 城市"
        );
        assert_eq!(label(Some(&tag(&[("en", "Town")]))), "city Town");
        assert_eq!(label(Some(&tag(&[]))), "city");
    }
}
