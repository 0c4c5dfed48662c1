//! The segments: how many, how fast, and one of them step by step.

use anyhow::{Context, Result, ensure};

use super::people::text;
use super::run::{AS_OF, Stand};
use crate::demo::client::{decimal, list, number};
use crate::demo::text::{percent, thousands};

/// The segment that is shown step by step.
const STEPS_OF: &str = "wake_valuable";

/// Counts every segment and returns the latency of each count in milliseconds. No segment may be
/// empty or contain all people.
pub(super) fn count(stand: &Stand) -> Result<Vec<f64>> {
    println!("\n==> count the audiences");
    let listed = stand.client.ask(&["segment", "list"])?;
    let segments = list(&listed, "segments")?;
    println!("  $ tagma count \"segment('…')\" --as-of {AS_OF}");
    let mut latencies_ms = Vec::new();
    for segment in segments {
        let name = text(segment, "name");
        let expression = format!("segment('{name}')");
        let question = ["count", &expression, "--as-of", AS_OF];
        let answer = stand.client.ask_quietly(&question)?;
        let (people, all) = (
            number(&answer, &["count"])?,
            number(&answer, &["population"])?,
        );
        let elapsed = decimal(&answer, "elapsed_ms")?;
        latencies_ms.push(elapsed);
        println!(
            "  {:>8} {:>7} {elapsed:>6.1} ms  {name}: {}, {}",
            thousands(people),
            percent(people, all),
            text(&segment["display"], "zh"),
            text(&segment["display"], "en"),
        );
        ensure!(people > 0, "segment `{name}` is empty");
        ensure!(people < all, "segment `{name}` contains all people");
    }
    let shown = segments.iter().find(|s| text(s, "name") == STEPS_OF);
    let shown = shown.with_context(|| format!("segment `{STEPS_OF}` does not exist"))?;
    let expression = text(shown, "expr");
    let expression = expression.split_whitespace().collect::<Vec<_>>().join(" ");
    println!();
    let steps = ["count", &expression, "--waterfall", "--as-of", AS_OF];
    stand.client.show(&steps)?;
    Ok(latencies_ms)
}
