//! SQL of other dialects on a server, and the warning about a number that is cast to a timestamp.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::json;
use tagma_tests::harness::Server;

const VISITS: &str = r#"user,seconds,items
a,1772330400,"[""x"",""y""]"
a,1772416800,"[""y""]"
b,1772503200,[]
c,1772589600,"[""z""]"
"#;

const TAGS: &str = "
tag: bought
kind: set
sql: SELECT oneid, collect_set(item) AS value
  FROM visits LATERAL VIEW explode(items) v AS item GROUP BY oneid
---
tag: is_late
kind: bool
sql: SELECT oneid, max(seconds) > (SELECT median(seconds) FROM visits) AS value
  FROM visits GROUP BY oneid
---
tag: seen
kind: timestamp
sql: SELECT oneid, max(CAST(seconds AS TIMESTAMP)) AS value FROM visits GROUP BY oneid
";

#[test]
fn tags_use_other_dialects_and_a_numeric_cast_is_reported() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let (visits, tags) = (
        server.folder().join("visits.csv"),
        server.folder().join("tags.yaml"),
    );
    fs::write(&visits, VISITS)?;
    fs::write(&tags, TAGS)?;
    let (visits, tags) = (visits.to_string_lossy(), tags.to_string_lossy());
    client.ask(&[
        "load", &visits, "--table", "visits", "--id", "user", "--create",
    ])?;
    for command in ["plan", "apply"] {
        let answer = client.ask(&[command, "-f", &tags])?;
        let warnings = answer["warnings"].to_string();
        ensure!(
            warnings.contains("tag `seen`: CAST(visits.seconds AS TIMESTAMP)"),
            "{answer}"
        );
    }
    client.ask(&["tag", "run"])?;
    ensure!(client.count("has_all(bought, 'x', 'y')")? == 1);
    ensure!(client.count("is_late")? == 2);

    let answer = client.ask(&["sql", "SELECT CAST(seconds AS TIMESTAMP) FROM visits"])?;
    ensure!(
        answer["warnings"]
            .to_string()
            .contains("to_timestamp_millis"),
        "{answer}"
    );
    let sql = "SELECT sort_array(collect_set(item)) AS items FROM people, unnest(bought) item";
    let answer = client.ask(&["sql", sql])?;
    ensure!(
        answer["rows"] == json!([{"items": ["x", "y", "z"]}]),
        "{answer}"
    );
    ensure!(answer.get("warnings").is_none(), "{answer}");
    Ok(())
}
