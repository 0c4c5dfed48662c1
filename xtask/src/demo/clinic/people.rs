//! Who is who: how well, by which rules, and one person as an example.

use std::fmt;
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
    ("merged", "people merged into another person"),
    (
        "unique",
        "identifiers dropped: second value of a unique identifier type",
    ),
    (
        "limit",
        "identifiers dropped: over the limit of phones or devices per person",
    ),
    (
        "quarantined",
        "identifiers dropped: shared by too many people",
    ),
    (
        "guard",
        "identifiers dropped: too many people would be merged into one",
    ),
    (
        "barred",
        "merges rejected: an operator separated the two people",
    ),
];

/// The outcome of identity resolution.
pub(super) struct Resolution {
    /// Number of people after all merges.
    pub(super) oneids: u64,
    pub(super) all: Score,
    /// Score of the people whose records have enough evidence to link them.
    pub(super) decidable: Score,
}

/// Pairwise precision and recall against the ground truth, each from 0 to 1.
#[derive(Clone, Copy)]
pub(super) struct Score {
    pub(super) precision: f64,
    pub(super) recall: f64,
}

impl Score {
    /// Reads the score of `group` from the output of `tagma demo score`.
    fn read(scores: &Value, group: &str) -> Result<Self> {
        let share = |field: &str| {
            let value = scores[group][field].as_f64();
            value.with_context(|| format!("the response has no `{group}.{field}`"))
        };
        Ok(Self {
            precision: share("precision")?,
            recall: share("recall")?,
        })
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { precision, recall } = self;
        write!(f, "precision {precision:.4}, recall {recall:.4}")
    }
}

/// Scores the OneIDs against the ground truth. Every decidable person must be resolved correctly.
pub(super) fn judge(stand: &Stand) -> Result<Resolution> {
    println!("\n==> identity resolution (OneID)");
    let status = stand.client.ask_quietly(&["cluster", "status"])?;
    for (rule, what) in RULES {
        let fired = number(&status, &["identity_rules", rule])?;
        println!("  {:>9} {what}", thousands(fired));
    }
    let text = members(stand, "TRUE", &["--identifiers", IDENTIFIERS])?;
    let oneids = text.lines().count() as u64 - 1;
    println!("  {:>9} people after all merges", thousands(oneids));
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
    let scores = stand.client.ask(&score)?;
    fs::remove_file(&file)?;
    let all = Score::read(&scores, "all")?;
    let decidable = Score::read(&scores, "decidable")?;
    println!("  {all} for all people");
    println!("  {decidable} for decidable people, whose records have enough evidence to link them");
    let Score { precision, recall } = decidable;
    ensure!(
        (precision, recall) == (1.0, 1.0),
        "precision and recall must be 1 for decidable people, but are {precision} and {recall}"
    );
    Ok(Resolution {
        oneids,
        all,
        decidable,
    })
}

/// Why somebody is one person, and everything that is known of her.
pub(super) fn show_one(stand: &Stand, known: &Known) -> Result<()> {
    println!("\n==> identity and profile of one person");
    let person = format!("oneid:{}", known.example);
    stand.client.show(&["identity", "explain", &person])?;
    stand.client.show(&["profile", &person, "--as-of", AS_OF])
}

/// The OneID of a line of members.
pub(super) fn oneid(line: &str) -> Result<i64> {
    let oneid = line.split(',').next().unwrap_or_default();
    oneid
        .parse()
        .with_context(|| format!("line `{line}` does not start with a OneID"))
}

/// A text in a JSON answer.
pub(super) fn text<'a>(answer: &'a Value, field: &str) -> &'a str {
    answer[field].as_str().unwrap_or_default()
}
