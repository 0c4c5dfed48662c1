//! The one-screen summary that ends the clinic demo: the figures of this run and what to try next.
//!
//! It takes at most 24 lines of at most 100 columns, unless the path of the binary is very long.

use std::path::Path;
use std::time::Duration;

use super::load::Loaded;
use super::people::Resolution;
use super::run::Processes;
use crate::demo::next_steps;
use crate::demo::text::{latency_range, thousands, took};

/// The page that describes the example.
const PAGE: &str = "docs/examples/clinic/README.md";

/// The figures of a run in which every check has passed.
pub(super) struct Summary {
    /// Number of people that the generator created.
    pub(super) generated_people: u64,
    pub(super) loaded: Loaded,
    pub(super) resolution: Resolution,
    /// Number of tags computed.
    pub(super) tags: usize,
    pub(super) tag_time: Duration,
    /// Latency of each segment's count, measured in the server.
    pub(super) count_latencies_ms: Vec<f64>,
    /// Number of people compared with the reference implementation: the decidable ones.
    pub(super) compared_people: u64,
    /// Number of segment language examples compared with the reference implementation.
    pub(super) compared_examples: usize,
    /// From the start of the server to the last check.
    pub(super) total_time: Duration,
}

impl Summary {
    /// The summary while the server at `endpoint` is running with that many `people`.
    pub(super) fn serving(&self, program: &Path, endpoint: &str, people: u32) -> String {
        let commands = [
            "tagma tag list",
            "tagma count \"lifecycle = '活跃' AND city = '上海'\" --waterfall",
            "tagma count \"sequence('(?1)(?t<=86400)(?2)', events, event = 'view', \
             event = 'pay')\"",
            "tagma members \"segment('wake_valuable')\" --out audience.csv --with city",
        ];
        let mut lines = self.figures();
        lines.push(format!(
            "The server now has {} generated people, with data that ends yesterday.",
            thousands(people.into())
        ));
        lines.extend(next_steps::serving(program, endpoint, &commands));
        lines.join("\n")
    }

    /// The summary after the server has stopped.
    pub(super) fn stopped(&self, processes: Processes) -> String {
        let command = match processes {
            Processes::One => "cargo xtask demo",
            Processes::Cluster => "cargo xtask cluster --demo",
        };
        let mut lines = self.figures();
        lines.extend(next_steps::stopped(command, PAGE));
        lines.join("\n")
    }

    fn figures(&self) -> Vec<String> {
        let (loaded, resolution, tags) = (&self.loaded, &self.resolution, self.tags);
        let segments = self.count_latencies_ms.len();
        vec![
            "==> summary".to_owned(),
            format!(
                "  people      {} generated, resolved into {} OneIDs",
                thousands(self.generated_people),
                thousands(resolution.oneids)
            ),
            format!(
                "  load        {} rows in {} ({} rows/s); {} went to dead letters",
                thousands(loaded.rows),
                took(loaded.elapsed),
                thousands(loaded.rows_per_second()),
                thousands(loaded.rejected)
            ),
            format!("  OneID       {} for all people", resolution.all),
            format!(
                "              {} for decidable people (enough evidence to link)",
                resolution.decidable
            ),
            format!("  tags        {tags} computed in {}", took(self.tag_time)),
            format!(
                "  audiences   {segments} segments counted in {} each, measured in the server",
                latency_range(&self.count_latencies_ms)
            ),
            format!(
                "  compared    {tags} tags, {segments} segments and {} example queries for each \
                 of {} decidable people",
                self.compared_examples,
                thousands(self.compared_people)
            ),
            format!("  total time  {}", took(self.total_time)),
            String::new(),
            "All compared results equal the reference implementation.".to_owned(),
            String::new(),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::demo::clinic::people::Score;

    /// Figures as wide as those of the largest run that `--people` allows.
    fn largest() -> Summary {
        let score = Score {
            precision: 0.99,
            recall: 0.85,
        };
        Summary {
            generated_people: 20_000_000,
            loaded: Loaded {
                rows: 298_140_800,
                rejected: 1_234_567,
                elapsed: Duration::from_secs(2_000),
            },
            resolution: Resolution {
                oneids: 24_115_600,
                all: score,
                decidable: score,
            },
            tags: 70,
            tag_time: Duration::from_secs(6_059),
            count_latencies_ms: vec![12_345.6, 100.0],
            compared_people: 13_840_700,
            compared_examples: 45,
            total_time: Duration::from_secs(60_059),
        }
    }

    #[test]
    fn the_summary_of_the_largest_run_fits_on_one_screen() {
        let endpoint = "http://127.0.0.1:12000,http://127.0.0.1:12001,http://127.0.0.1:12002";
        let program = Path::new("/src/tagma/target/debug/tagma");
        let serving = largest().serving(program, endpoint, 20_000);
        assert!(serving.contains(endpoint), "{serving}");
        assert!(serving.contains("(149,070 rows/s)"), "{serving}");
        for text in [serving, largest().stopped(Processes::Cluster)] {
            assert!(text.lines().count() <= 24, "{text}");
            for line in text.lines() {
                // A Chinese character is two columns wide.
                let wide = line.chars().filter(|c| !c.is_ascii()).count();
                assert!(line.chars().count() + wide <= 100, "{line}");
            }
        }
    }
}
