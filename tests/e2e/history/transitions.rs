//! Transition matrices and earlier versions in segments, compared with the oracle.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use serde_json::Value;

use super::site::Site;

#[test]
fn matrices_add_up_and_equal_the_oracle_through_merges() -> Result<()> {
    for shards in [1, 3] {
        let mut site = Site::open(shards)?;
        site.run_stage()?;
        site.rejects(&["transitions", "stage"], "no earlier version")?;
        assert_eq!(
            site.members("previous(stage) IS NULL")?,
            site.expected("TRUE")?
        );
        for version in 2..=3 {
            site.load(40 + 5 * version, 80)?;
            site.merge()?;
            site.merge()?;
            site.run_stage()?;
            let before = site.ask(&["transitions", "stage"])?;
            assert_eq!(before["from_version"], version - 1);
            for _ in 0..3 {
                site.merge()?;
            }
            check_matrix(&site, version - 1, version, "TRUE")?;
            let again =
                site.ask(&["transitions", "stage", "--at", &before["index"].to_string()])?;
            assert_eq!(again["cells"], before["cells"]);
        }
        let loser = site.merge()?;
        site.run_stage()?;
        site.unmerge(loser)?;
        site.server.restart()?;
        check_matrix(&site, 1, 4, "TRUE")?;
        check_matrix(&site, 1, 2, "stage = 'view' OR previous(stage, 2) IS NULL")?;
        check_matrix(&site, 1, 2, "FALSE")?;
        site.load(55, 80)?;
        site.run_stage()?;
        let moved = site.expected("previous(stage) <> stage")?;
        assert!(!moved.is_empty());
        assert_eq!(site.members("segment('moved')")?, moved);
        check_live_tag(&mut site)?;
        check_errors(&site)?;
    }
    Ok(())
}

/// The cells partition the audience, and each has the oracle's people for its pair of values.
fn check_matrix(site: &Site, from: u32, to: u32, audience: &str) -> Result<()> {
    let (first, last) = (from.to_string(), to.to_string());
    let matrix = site.ask(&[
        "transitions",
        "stage",
        "--from",
        &first,
        "--to",
        &last,
        "--in",
        audience,
    ])?;
    let had = |version: u32, value: &Value| match value.as_str() {
        Some(text) => format!(
            "at_version(stage, {version}) = '{}'",
            text.replace('\'', "''")
        ),
        None => format!("at_version(stage, {version}) IS NULL"),
    };
    let (mut covered, mut total) = (BTreeSet::new(), 0);
    for cell in matrix["cells"].as_array().context("cells")? {
        let (earlier, later) = (had(from, &cell["from"]), had(to, &cell["to"]));
        let expected = site.expected(&format!("({audience}) AND {earlier} AND {later}"))?;
        assert_eq!(cell["count"], expected.len(), "{cell}");
        let segment = cell["segment"].as_str().context("an expression")?;
        assert_eq!(site.members(segment)?, expected, "{cell}");
        total += expected.len();
        covered.extend(expected);
    }
    assert_eq!(covered, site.expected(audience)?);
    assert_eq!(total, covered.len());
    assert_eq!(matrix["count"], total);
    Ok(())
}

/// An earlier version of a live tag does not follow new rows.
fn check_live_tag(site: &mut Site) -> Result<()> {
    let frequent = "(SELECT count(*) FROM events) >= 8";
    site.ask(&["tag", "run", "visits"])?;
    let before = site.expected(frequent)?;
    site.ask(&["tag", "run", "visits"])?;
    site.load(55, 200)?;
    assert_ne!(site.expected(frequent)?, before);
    assert_eq!(site.members("previous(visits) >= 8")?, before);
    assert_eq!(site.members("visits >= 8")?, site.expected(frequent)?);
    Ok(())
}

fn check_errors(site: &Site) -> Result<()> {
    site.rejects(&["transitions", "stag"], "did you mean `stage`")?;
    site.rejects(&["transitions", "visits"], "category or bool")?;
    site.rejects(
        &["transitions", "stage", "--to", "9"],
        "no retained version 9",
    )?;
    site.rejects(&["transitions", "stage", "--from", "5"], "not earlier")?;
    site.rejects(
        &["count", "at_version(stage, 9) IS NULL"],
        "never published",
    )?;
    let rule = "tag: t\nkind: int\nrules: [{when: \"segment('moved')\", value: 1}]";
    site.rejects(
        &["apply", "-f", &site.server.file("rule.yaml", rule)?],
        "to compute a tag",
    )
}
