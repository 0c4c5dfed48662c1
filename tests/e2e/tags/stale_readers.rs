//! Everything that reads a stale tag says so, until the tag has run.

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::Server;

use super::shop::Shop;

const DEFINITIONS: &str = "
tag: spent
refresh: manual
aggregate: {table: orders, function: sum, column: amount}
---
tag: nightly
aggregate: {table: orders, function: max, column: amount}
schedule: '0 3 1 1 *'
---
segment: big
expr: spent >= 10
---
channel: box
kind: sandbox
";

const CAMPAIGN: &str = "
campaign: offer
audience: segment('big')
start: {event: {table: orders}}
steps: [{send: {channel: box, content: {text: Your offer}}}]
";

const OUTDATED: &str =
    "tag `spent` is out of date and is not being refreshed: see `tagma tag show spent`";

#[test]
fn every_reader_warns_of_a_stale_tag() -> Result<()> {
    let files = tempfile::tempdir()?;
    let directory = files.path().to_string_lossy();
    let server = Server::start_with(&["--shards", "1", "--channel-file-roots", &directory])?;
    let mut shop = Shop::over(server, DEFINITIONS)?;
    shop.sell(&["a,2026-01-01,soap,20".to_owned()])?;
    shop.client().ask(&["tag", "run"])?;
    shop.apply(&format!(
        "export: lake\ndestination: {{location: '{directory}/lake'}}\ntags: all\n---\n\
         {{channel: out, kind: files, settings: {{location: '{directory}/sets'}}}}"
    ))?;
    shop.apply(CAMPAIGN)?;
    shop.client().ask(&["campaign", "start", "offer"])?;
    let deliver = ["deliver", "spent > 0", "--channel=out", "--set=buyers"];
    let sync = shop.client().ask(&deliver)?;
    let readers: [&[&str]; 7] = [
        &["lookup", "phone:a", "--tags", "spent,nightly"],
        &["lookup", "phone:a", "--segments", "big"],
        &["profile", "phone:a"],
        &["sql", "SELECT max(spent) AS most FROM people"],
        &["sql", "SELECT * FROM people"],
        &["campaign", "show", "offer"],
        &["delivery", "show", sync["id"].as_str().context("no ID")?],
    ];
    let warnings = |shop: &Shop, command: &[&str]| -> Result<Value> {
        Ok(shop.client().ask(command)?["warnings"].take())
    };
    let export = ["export", "show", "lake"];

    shop.sell(&["a,2026-01-02,refund,-15".to_owned()])?;
    for command in readers {
        assert_eq!(warnings(&shop, command)?, json!([OUTDATED]), "{command:?}");
    }
    let of_export = format!("export `lake`: {OUTDATED}");
    assert_eq!(warnings(&shop, &export)?, json!([of_export]));

    // These do not read it, or read the past.
    let index = shop.client().ask(readers[0])?["index"].to_string();
    let others: [&[&str]; 3] = [
        &["lookup", "phone:a", "--tags", "nightly"],
        &["sql", "SELECT count(*) AS n FROM people"],
        &["lookup", "phone:a", "--tags", "spent", "--at", &index],
    ];
    for command in others {
        assert_eq!(warnings(&shop, command)?, Value::Null, "{command:?}");
    }

    shop.client().ask(&["tag", "run", "spent"])?;
    for command in readers.into_iter().chain([&export[..]]) {
        assert_eq!(warnings(&shop, command)?, Value::Null, "{command:?}");
    }
    Ok(())
}
