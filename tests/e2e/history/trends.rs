//! Daily figures keep what was true when they were recorded.

use std::{fs, path::Path};

use anyhow::{Context, Result};
use chrono::{DateTime, Days};
use serde_json::{Value, json};

use super::site::Site;

#[test]
fn recorded_days_survive_merges_redefinitions_and_a_restart() -> Result<()> {
    let mut site = Site::open(2)?;
    let counted = site.ask(&["count", "TRUE"])?;
    let now = counted["as_of"].as_str().context("a time")?;
    let today = DateTime::parse_from_rfc3339(now)?.date_naive();
    let day = |back: u64| (today - Days::new(back)).to_string();
    let (mut sizes, mut distributions) = (Vec::new(), Vec::new());
    for (back, value) in [(90, "view"), (3, "view"), (1, "支付"), (0, "支付")] {
        let expr = format!("stage = '{value}'");
        // The second segment cannot be counted, which must not prevent the snapshot.
        let documents = format!(
            "segment: s\nexpr: {expr}\n---\nsegment: broken\nexpr: at_version(stage, 99) IS NULL"
        );
        site.server.apply(&documents)?;
        site.ask(&["trend", "record"])?;
        site.load(45, 60)?;
        site.merge()?;
        site.run_stage()?;
        if back > 0 {
            site.ask(&["trend", "record", "--as-of", &day(back)])?;
        }
        let count = |expr: &str| site.expected(expr).map(|people| people.len());
        sizes.push(json!([day(back), count(&expr)?, count("TRUE")?, back == 1]));
        distributions.push(json!([
            count("stage IS NOT NULL")?,
            count("stage = 'view'")?
        ]));
    }
    site.server.restart()?;
    let points = |subject: &[&str], days: &str| -> Result<Vec<Value>> {
        let arguments = [&["trend"], subject, &["--days", days, "--as-of", now]].concat();
        site.ask(&arguments)?["points"]
            .as_array()
            .cloned()
            .context("points")
    };
    let size =
        |point: &Value| json!(["day", "count", "population", "redefined"].map(|key| &point[key]));
    assert_eq!(
        Vec::from_iter(points(&["segment", "s"], "91")?.iter().map(size)),
        sizes
    );
    let distribution = |point: &Value| {
        let mut groups = point["groups"].as_array().into_iter().flatten();
        let views = groups.find(|group| group["value"] == "view");
        json!([point["count"], views.map(|group| &group["count"])])
    };
    assert_eq!(
        Vec::from_iter(points(&["tag", "stage"], "90")?.iter().map(distribution)),
        distributions[1..]
    );
    let people = points(&["people"], "2")?;
    assert_eq!(people[0]["count"], sizes[2][2]);
    assert_eq!(people[0]["backfilled"], true);
    assert_eq!(people[1]["backfilled"], false);

    corrupt_figures(&site.server.data())?;
    assert_eq!(points(&["people"], "91")?.len(), 1);

    site.ask(&["trend", "record", "--as-of", &day(3)])?;
    assert_eq!(points(&["people"], "91")?.len(), 2);
    site.rejects(&["trend", "record", "--as-of", &day(400)], "last 400 days")?;
    site.rejects(
        &["trend", "record", "--as-of", "9000-01-01"],
        "last 400 days",
    )?;
    site.rejects(&["trend", "segment", "move"], "did you mean `moved`")
}

/// Overwrites the objects of all records under a directory.
fn corrupt_figures(path: &Path) -> Result<()> {
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            corrupt_figures(&entry?.path())?;
        }
    } else if path.iter().rev().nth(2) == Some("delivery".as_ref()) {
        fs::write(path, [0_u8; 256])?;
    }
    Ok(())
}
