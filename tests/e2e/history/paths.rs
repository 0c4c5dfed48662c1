//! Trees of paths, compared with the oracle.

use std::collections::BTreeSet;

use anyhow::{Context, Result};

use super::site::Site;

/// Flags, the same as options of `path_step`, and an audience.
const CASES: [(&str, &str, &str); 4] = [
    ("--steps 3", "", "TRUE"),
    (
        "--steps 2 --before --last --merge-repeats",
        ", occurrence => 'last', repeats => 'merge'",
        "stage <> 'view'",
    ),
    (
        "--steps 2 --gap 2m --label lower(page)",
        ", gap => 120, label => lower(page)",
        "(SELECT count(*) FROM events) > 5",
    ),
    (
        "--steps 2 --before --where page<>'offer'",
        ", where => page <> 'offer'",
        "TRUE",
    ),
];

#[test]
fn every_branch_has_the_people_of_the_oracle() -> Result<()> {
    let mut site = Site::open(3)?;
    site.run_stage()?;
    site.server.restart()?;
    site.load(60, 400)?;
    for _ in 0..4 {
        site.merge()?;
    }
    let mut kinds = BTreeSet::new();
    for (flags, options, audience) in CASES {
        kinds.extend(check_tree(&site, flags, options, audience)?);
    }
    assert_eq!(Vec::from_iter(kinds), ["end", "event", "other", "start"]);
    let expr = "path_step(1, events, event = 'cart') = 'view'";
    let members = site.expected(expr)?;
    for person in site.expected("TRUE")?.iter().take(8).chain(members.first()) {
        let found = site.ask(&[
            "contains",
            expr,
            "--person",
            &format!("oneid:{}", person.get()),
        ])?;
        assert_eq!(found["contains"], members.contains(person));
    }
    let none = site.ask(&["paths", "event = 'never'", "--table", "events"])?;
    assert_eq!(none["branches"][0]["count"], 0);
    site.rejects(
        &["paths", "TRUE", "--table", "events", "--label", "at"],
        "text is required",
    )
}

/// Returns the kinds of the branches.
fn check_tree(site: &Site, flags: &str, options: &str, audience: &str) -> Result<Vec<String>> {
    let mut arguments = vec!["paths", "event = 'cart'", "--table", "events"];
    arguments.extend(["--branches", "2", "--in", audience]);
    arguments.extend(flags.split(' '));
    let tree = site.ask(&arguments)?;
    let branches = tree["branches"].as_array().context("branches")?;
    let sign = if flags.contains("--before") { "-" } else { "" };
    // Per branch: its people whom no child has yet.
    let (mut remaining, mut kinds) = (Vec::new(), Vec::new());
    for branch in branches {
        let kind = branch["kind"].as_str().context("a kind")?;
        let test = match branch["label"].as_str() {
            Some(label) => format!("= '{}'", label.replace('\'', "''")),
            None if kind == "end" => "IS NULL".to_owned(),
            None => "IS NOT NULL".to_owned(),
        };
        let step = format!(
            "path_step({sign}{}, events, event = 'cart'{options})",
            branch["step"]
        );
        let mut expected = site.expected(&format!("{audience} AND {step} {test}"))?;
        if let Some(parent) = branch["parent"].as_u64() {
            let of_parent: &mut BTreeSet<_> = &mut remaining[parent as usize];
            expected.retain(|person| of_parent.remove(person));
        }
        assert!(!expected.is_empty(), "{branch}");
        assert_eq!(branch["count"], expected.len(), "{branch}");
        let segment = branch["segment"].as_str().context("an expression")?;
        assert_eq!(site.members(segment)?, expected, "{branch}");
        if matches!(kind, "other" | "end") || branch["step"] == tree["steps"] {
            expected.clear();
        }
        remaining.push(expected);
        kinds.push(kind.to_owned());
    }
    assert!(remaining.iter().all(BTreeSet::is_empty), "{tree}");
    Ok(kinds)
}
