//! Who is who: how well, by which rules, and one person as an example.

use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::compare::Known;
use super::run::{AS_OF, Stand, members};
use crate::demo::client::number;
use crate::demo::text::thousands;

/// The types by which the sources know people.
pub(super) const IDENTIFIERS: &str = "crm_id,unionid,openid,external_userid,phone,device";

/// Rules of resolution as `cluster status` counts them, and what each has done.
const RULES: [(&str, &str); 6] = [
    ("merged", "merges of two people who turned out to be one"),
    (
        "unique",
        "identifiers left out: a second one of a type that is issued once",
    ),
    (
        "limit",
        "identifiers left out: more phones or devices than one person has",
    ),
    (
        "quarantined",
        "identifiers left out: they would join too many people",
    ),
    ("guard", "merges refused: the result would be too large"),
    (
        "barred",
        "merges refused: an operator has taken the two apart",
    ),
];

/// Scores the OneIDs against the world's truth; whoever can be put together must be.
pub(super) fn judge(stand: &Stand) -> Result<()> {
    println!("\n==> who is who");
    let status = stand.client.ask_quietly(&["cluster", "status"])?;
    for (rule, what) in RULES {
        let fired = number(&status, &["identity_rules", rule])?;
        println!("  {:>9} {what}", thousands(fired));
    }
    let text = members(stand, "TRUE", &["--identifiers", IDENTIFIERS])?;
    println!(
        "  {:>9} people are left",
        thousands(text.lines().count() as u64 - 1)
    );
    let file = stand.folder.join("people.csv");
    fs::write(&file, text)?;
    let score = [
        "demo",
        "score",
        "--truth",
        "clinic/truth",
        "--assignment",
        "people.csv",
    ];
    let score = stand.client.ask(&score)?;
    fs::remove_file(&file)?;
    for (who, people) in [
        ("all people", "all"),
        ("people whom any rules can put together", "decidable"),
    ] {
        let share = |of: &str| score[people][of].as_f64().context("no score");
        let (precision, recall) = (share("precision")?, share("recall")?);
        println!("  precision {precision:.4}, recall {recall:.4} of {who}");
        ensure!(
            people == "all" || (precision, recall) == (1.0, 1.0),
            "somebody who can be put together is not: precision {precision}, recall {recall}"
        );
    }
    Ok(())
}

/// Why somebody is one person, and everything that is known of her.
pub(super) fn show_one(stand: &Stand, known: &Known) -> Result<()> {
    println!("\n==> one of them");
    let person = format!("oneid:{}", known.example);
    stand.client.show(&["identity", "explain", &person])?;
    stand.client.show(&["profile", &person, "--as-of", AS_OF])
}

/// The OneID of a line of members.
pub(super) fn oneid(line: &str) -> Result<i64> {
    let oneid = line.split(',').next().unwrap_or_default();
    oneid
        .parse()
        .with_context(|| format!("`{line}` begins with no OneID"))
}

/// A text in a JSON answer.
pub(super) fn text<'a>(answer: &'a Value, field: &str) -> &'a str {
    answer[field].as_str().unwrap_or_default()
}
