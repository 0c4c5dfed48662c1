//! Trends, transitions and paths respect row scopes and sensitivity.

use anyhow::{Context, Result};
use chrono::{DateTime, Days};

use super::store::{Customer, Store};

#[test]
fn history_shows_only_what_the_caller_may_see() -> Result<()> {
    let store = Store::open(&[])?;
    store.admin.ask(&["tag", "run"])?;
    let counted = store.admin.ask(&["count", "TRUE"])?;
    let now = DateTime::parse_from_rfc3339(counted["as_of"].as_str().context("a time")?)?;
    store.admin.ask(&[
        "trend",
        "record",
        "--as-of",
        &(now - Days::new(2)).to_rfc3339(),
    ])?;

    let marketer = store.session(&["--role", "marketer"])?;
    let trend = marketer.ask(&["trend", "tag", "hobby"])?;
    assert_eq!(trend["points"].as_array().map(Vec::len), Some(2));
    marketer.fails("not_found", &["trend", "tag", "illness"])?;
    marketer.fails("not_found", &["transitions", "illness"])?;
    marketer.fails("invalid", &["trend", "segment", "illness_by_display_name"])?;
    marketer.fails("invalid", &["count", "previous(illness) IS NULL"])?;
    let paths = |label| ["paths", "TRUE", "--table", "orders", "--label", label];
    marketer.fails("invalid", &paths("illness_drug"))?;
    store.apply("segment: was_ill\nexpr: previous(illness) = 'illness0'")?;
    marketer.fails("invalid", &["count", "segment('was_ill')"])?;

    let scoped = store.session(&["--role", "marketer", "--scope", "store = 'north'"])?;
    let north = Customer::all().filter(|one| one.store() == "north").count();
    let trend = scoped.ask(&["trend", "people"])?;
    assert_eq!(trend["history_withheld"], true);
    assert_eq!(trend["points"][0]["count"], north);
    let matrix = scoped.ask(&["transitions", "store"])?;
    assert_eq!(matrix["values"], serde_json::json!(["north"]));
    assert_eq!(matrix["cells"][0]["count"], north);
    assert_eq!(
        scoped.ask(&paths("'order'"))?["branches"][0]["count"],
        north
    );
    Ok(())
}
