//! Versions as a table.

use tagma_core::time::print_timestamp;
use tagma_proto::pb::tag::v1::{Failure, Tag, Version};

use crate::{console::Console, output::Grid};

const HEADING: [&str; 9] = [
    "tag", "version", "index", "as of", "people", "coverage", "min", "max", "took",
];

/// A row per version.
pub(super) fn grid(versions: &[Version]) -> Grid {
    let mut grid = Grid::new(&HEADING);
    for version in versions {
        let number = match (version.rolled_back_to, version.reused_from) {
            (0, 0) => version.version.to_string(),
            (0, old) => format!("{} (skipped, = {old})", version.version),
            (old, _) => format!("{} (= {old})", version.version),
        };
        grid.row([
            version.tag.clone(),
            number,
            version.log_index.to_string(),
            print_timestamp(version.as_of_unix_us),
            version.rows.to_string(),
            percent(version.rows, version.population),
            version.min.clone(),
            version.max.clone(),
            format!("{} ms", version.duration_ms),
        ]);
    }
    grid
}

/// Reports the people whose value did not fit, and how the rules matched.
pub(super) fn note_unassigned(console: &mut Console, versions: &[Version]) {
    for version in versions {
        if version.unfit_values > 0 {
            console.note(&format!(
                "warning: {}: {} of {} people have no value because theirs is too long or has \
                 too many digits for the tag's kind",
                version.tag, version.unfit_values, version.population
            ));
        }
        let Some(rules) = &version.rules else {
            continue;
        };
        console.note(&format!(
            "{}: {} of {} people match no rule, {} match several (the first match applies)",
            version.tag, rules.unmatched, version.population, rules.overlapping
        ));
    }
}

/// Whether the newest version is that of the last run, in a few words.
pub(super) fn state(tag: &Tag) -> String {
    match &tag.failing {
        None if tag.newest.is_some() => "ok".to_owned(),
        None => "never run".to_owned(),
        Some(failure) if !failure.held_by.is_empty() => format!("blocked by {}", failure.held_by),
        Some(failure) => match failure.tests.first() {
            Some(failed) => format!("failed {}", failed.test),
            None => "failed".to_owned(),
        },
    }
}

/// Says why new values were not taken.
pub(super) fn tell_failures(console: &mut Console, failures: &[Failure]) {
    for failure in failures {
        let tag = &failure.tag;
        let at = print_timestamp(failure.as_of_unix_us);
        for failed in &failure.tests {
            let people = failed
                .examples
                .iter()
                .map(|oneid| format!(" oneid:{oneid}"));
            let people: String = people.collect();
            let look = if people.is_empty() { "" } else { "; examples:" };
            let (test, found) = (&failed.test, &failed.found);
            console.note(&format!(
                "{tag} as of {at} fails {test}: {found}{look}{people}"
            ));
        }
        if !failure.held_by.is_empty() {
            let input = &failure.held_by;
            console.note(&format!(
                "{tag} as of {at} is blocked: it depends on {input}, which failed"
            ));
        }
        if !failure.error.is_empty() {
            console.note(&format!("{tag} as of {at}: {}", failure.error));
        }
        if failure.overtaken_by > 0 {
            let version = failure.overtaken_by;
            console.note(&format!(
                "{tag} as of {at} was not published because version {version} was published \
                 during this run: run it again, so that people without a new value keep that \
                 version's values"
            ));
        }
    }
}

/// `part` of `whole` with one digit after the point; empty where `whole` is 0.
pub(crate) fn percent(part: u64, whole: u64) -> String {
    if whole == 0 {
        return String::new();
    }
    let thousandths = (u128::from(part) * 2_000 / u128::from(whole)).div_ceil(2);
    format!("{}.{}%", thousandths / 10, thousandths % 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentages_are_rounded_to_a_tenth() {
        let cases = [
            (1, 3, "33.3%"),
            (2, 3, "66.7%"),
            (5, 5, "100.0%"),
            (0, 7, "0.0%"),
        ];
        for (part, whole, expected) in cases {
            assert_eq!(percent(part, whole), expected);
        }
        assert_eq!(percent(0, 0), "");
    }
}
