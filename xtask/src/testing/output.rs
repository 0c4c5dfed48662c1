//! Reads the output of test programs: counts tests, and notes the ignored and the skipped ones.
//!
//! The programs run with `--show-output`, since a test that cannot run here says so by printing
//! `skipped: needs …` and passing; without the flag that line would never be seen.

use std::fmt;

/// What all test programs of a run reported together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Totals {
    /// Tests that passed.
    pub(crate) passed: u64,
    /// Tests that failed.
    pub(crate) failed: u64,
    /// Tests that were not run because they are marked so.
    pub(crate) ignored: u64,
    /// The names of the ignored tests.
    pub(crate) ignored_names: Vec<String>,
    /// The `skipped: …` lines that tests printed.
    pub(crate) skipped_lines: Vec<String>,
}

impl Totals {
    /// What a process reported in the format of Rust's test harness.
    pub(super) fn of_output(output: &str) -> Self {
        let mut reader = Reader::default();
        output.lines().for_each(|line| reader.line(line));
        reader.totals
    }

    /// Adds what other programs reported.
    pub(super) fn add(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.ignored += other.ignored;
        self.ignored_names.extend(other.ignored_names);
        self.skipped_lines.extend(other.skipped_lines);
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} passed, {} failed", self.passed, self.failed)
    }
}

/// Takes the output line by line.
#[derive(Debug, Default)]
struct Reader {
    totals: Totals,
    /// Whether the lines are what tests printed, which follows the list of their results.
    in_test_output: bool,
    /// Tests that the program at hand announced.
    announced: u64,
}

impl Reader {
    fn line(&mut self, line: &str) {
        let trimmed = line.trim();
        if trimmed.starts_with("skipped:") {
            self.totals.skipped_lines.push(trimmed.to_owned());
        }
        match line {
            "successes:" | "failures:" => self.in_test_output = true,
            _ => self.take_count(line),
        }
    }

    fn take_count(&mut self, line: &str) {
        if let Some(counts) = line.strip_prefix("test result: ") {
            self.take_result(counts);
        } else if !self.in_test_output {
            self.announced = announced(line).unwrap_or(self.announced);
            self.totals
                .ignored_names
                .extend(ignored_name(line).map(str::to_owned));
        }
    }

    /// Adds up `ok. 3 passed; 0 failed; 1 ignored; …`, unless it is not the result of the program
    /// at hand but something that one of its tests printed.
    fn take_result(&mut self, counts: &str) {
        let count_of = |what: &str| {
            let mut parts = counts.split(['.', ';']).map(str::trim);
            let number = parts.find_map(|part| part.strip_suffix(what));
            number
                .and_then(|number| number.trim().parse::<u64>().ok())
                .unwrap_or(0)
        };
        let [passed, failed, ignored, measured] =
            ["passed", "failed", "ignored", "measured"].map(count_of);
        if passed + failed + ignored + measured != self.announced {
            return;
        }
        self.in_test_output = false;
        self.totals.passed += passed;
        self.totals.failed += failed;
        self.totals.ignored += ignored;
    }
}

/// The number in `running 3 tests`.
fn announced(line: &str) -> Option<u64> {
    let (number, what) = line.strip_prefix("running ")?.split_once(' ')?;
    if what.starts_with("test") {
        number.parse().ok()
    } else {
        None
    }
}

/// The name in `test some::name ... ignored, with a reason`.
fn ignored_name(line: &str) -> Option<&str> {
    let (name, outcome) = line.strip_prefix("test ")?.split_once(" ... ")?;
    outcome.starts_with("ignored").then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OUTPUT: &str = "\
running 3 tests
test a::works ... ok
test b::slow ... ignored, takes a day
test c::mapped ... ok

successes:

---- c::mapped stdout ----
skipped: needs Linux
seed 17
test result: ok. 9 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.01s

successes:
    a::works
    c::mapped

test result: ok. 2 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.01s

running 5 tests
test result: FAILED. 4 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0s";

    #[test]
    fn counts_are_added_over_programs_without_those_that_tests_print() {
        let totals = Totals::of_output(OUTPUT);
        assert_eq!((totals.passed, totals.failed, totals.ignored), (6, 1, 1));
        assert_eq!(totals.ignored_names, ["b::slow"]);
        assert_eq!(totals.skipped_lines, ["skipped: needs Linux"]);
        assert_eq!(totals.to_string(), "6 passed, 1 failed");
    }
}
