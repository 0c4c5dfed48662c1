//! Reports which crates took longest in a build, from the page that `cargo --timings` writes.

use std::fs;

use serde::Deserialize;

use crate::cargo::Workspace;

/// The flag that makes cargo write the page.
pub(crate) const FLAG: &str = "--timings";

const SHOWN: usize = 10;

/// One run of the compiler or of a build script.
#[derive(Debug, Deserialize)]
struct Unit {
    name: String,
    /// Empty for a library.
    target: String,
    /// Wall time in seconds; 0 for a unit that was up to date.
    duration: f64,
}

/// Prints the slowest units of the last build that had [`FLAG`]. Prints nothing if it compiled
/// nothing.
pub(crate) fn report(workspace: &Workspace) {
    let directory = workspace.target().join("cargo-timings");
    let latest = directory.join("cargo-timing.html");
    // Cargo also keeps a dated copy of every page, forever.
    for entry in fs::read_dir(&directory).into_iter().flatten().flatten() {
        if entry.path() != latest {
            let _best_effort = fs::remove_file(entry.path());
        }
    }
    let page = fs::read_to_string(&latest).unwrap_or_default();
    let Some(units) = compiled_units(&page) else {
        println!("cannot read the compile times in {}", latest.display());
        return;
    };
    if units.is_empty() {
        return;
    }
    let total: f64 = units.iter().map(|unit| unit.duration).sum();
    println!(
        "compile times: {total:.0} s for {} units; all of them are in {}",
        units.len(),
        latest.display()
    );
    for unit in units.iter().take(SHOWN) {
        println!("{:8.1} s  {}{}", unit.duration, unit.name, unit.target);
    }
}

/// The units that were compiled, slowest first. `None` if the page has another layout.
fn compiled_units(page: &str) -> Option<Vec<Unit>> {
    let (_, data) = page.split_once("const UNIT_DATA = ")?;
    let mut values = serde_json::Deserializer::from_str(data).into_iter::<Vec<Unit>>();
    let mut units = values.next()?.ok()?;
    units.retain(|unit| unit.duration > 0.0);
    units.sort_by(|one, other| other.duration.total_cmp(&one.duration));
    Some(units)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compiled_units_are_listed_slowest_first() {
        let page = r#"<script>DURATION = 9; const UNIT_DATA = [
            {"i": 0, "name": "quick", "target": "", "duration": 0.5},
            {"i": 1, "name": "fresh", "target": "", "duration": 0.0},
            {"i": 2, "name": "slow", "target": " test \"e2e\"", "duration": 8.25}
        ]; const CONCURRENCY_DATA = [];</script>"#;
        let units = compiled_units(page).expect("the known layout");
        let names: Vec<&str> = units.iter().map(|unit| unit.name.as_str()).collect();
        assert_eq!(names, ["slow", "quick"]);
        assert!(compiled_units("<html></html>").is_none());
    }
}
