//! Predicted tags inherit the sensitivity of what their models read.

use std::{
    fmt::Write,
    time::{SystemTime, UNIX_EPOCH},
};

use anyhow::Result;
use tagma_core::time::print_date;

use super::{
    marked::{PEOPLE, Shop},
    store::RAW_PHONE,
};

const VISITS: &str = "
table: visits
kind: events
time: at
identifiers: {phone: mobile}
columns: {at: date, minutes: int}
";

const MODELS: &str = "
{tag: mk1_model, predict: {table: visits, horizon: 7}}
---
{tag: mk3_model, predict: {table: visits, horizon: 7, include: [members.mk3_column]}}
";

/// Adds the predicted tags `mk1_model` and `mk3_model`. Even people visit every day.
pub(super) fn add_models(shop: &Shop) -> Result<()> {
    let today = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() / 86_400;
    let mut visits = "mobile,at,minutes\n".to_owned();
    for n in 0..PEOPLE {
        for age in (if n % 2 == 0 { 1 } else { 60 })..=60 {
            let day = print_date(i32::try_from(today)? - age);
            writeln!(visits, "{RAW_PHONE}{n:04},{day},5")?;
        }
    }
    shop.apply(&format!("{VISITS}---{MODELS}"))?;
    let (admin, file) = (&shop.store.admin, shop.store.file("visits.csv", &visits)?);
    admin.ask(&["load", &file, "--table", "visits"])?;
    admin.ask(&["tag", "run", "mk1_model", "mk3_model"])?;
    Ok(())
}

const CHOSEN: &str = "
{table: calls, kind: events, time: at, identifiers: {phone: mobile}, columns: {at: date}RAISED}
";

#[test]
fn a_model_inherits_from_the_columns_that_it_has_chosen() -> Result<()> {
    let shop = Shop::open(&[])?;
    shop.apply(&CHOSEN.replace("RAISED", ""))?;
    add_models(&shop)?;
    let flags = ["--role", "marketer", "--clearance", "internal"];
    let marketer = shop.store.session(&flags)?;
    let report = marketer.ask(&["tag", "model", "mk1_model"])?.to_string();
    assert!(
        report.contains("mk1_column") && !report.contains("mk2_"),
        "{report}"
    );
    marketer.fails("not_found", &["tag", "model", "mk3_model"])?;

    let scope = ["--scope", "store = 'north'"];
    let scoped = shop.store.session(&[&flags[..], &scope[..]].concat())?;
    let [north, south] = [0, 1].map(|n| format!("phone:{RAW_PHONE}{n:04}"));
    scoped.fails("permission_denied", &["tag", "model", "mk1_model"])?;
    scoped.ask(&["tag", "explain", "mk1_model", &north])?;
    scoped.fails("not_found", &["tag", "explain", "mk1_model", &south])?;

    // No definition names this table.
    shop.apply(&CHOSEN.replace("RAISED", ", sensitivity: {at: sensitive}"))?;
    marketer.fails("not_found", &["tag", "model", "mk1_model"])?;
    Ok(())
}
