//! No refusal in a column is lost, whichever way its row comes or fails.

use anyhow::Result;
use serde_json::json;

use super::{
    events::undo_last_load,
    shop::{Shop, phone},
};

const SEND: &str = "deliver TRUE --wait --channel hook --content text=Hi";

fn table(shop: &Shop, columns: &str) -> Result<()> {
    shop.channel("hook", "webhook", "")?;
    let document = format!(
        "table: preferences\nkind: attributes\nadd_columns: true\n\
         identifiers: {{member_no: member_no}}\ncolumns: {{{columns}}}"
    );
    shop.apply(&document).map(drop)
}

fn reached(shop: &Shop) -> Result<Vec<String>> {
    shop.run(SEND, &[])?;
    Ok(shop.take_addresses())
}

fn is_held(shop: &Shop, rows: &str, reason: &str) -> Result<()> {
    let file = shop.file("held.csv", rows)?;
    shop.fails("load --table preferences", &[&file], reason)
}

#[test]
fn a_clear_column_is_in_force_and_a_doubtful_one_holds_marketing() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    table(&shop, "is_vip: bool")?;
    let load = |rows: &str| shop.load("preferences", rows);
    load("member_no,is_vip,accepts_marketing\nM0,false,yes\nM1,true,no\nM2,false,yes\n")?;
    assert_eq!(reached(&shop)?, [0, 2].map(phone));

    let header = "member_no,is_vip,accepts_marketing,同意健康提醒";
    let loaded = load(&format!("{header}\nM0,,,是\nM2,,,否\n"))?;
    assert!(loaded.to_string().contains("marketing is held"), "{loaded}");
    shop.fails(SEND, &[], "bind preferences.同意健康提醒 --agrees")?;
    shop.run(SEND, &["--service"])?;
    assert_eq!(shop.take_addresses().len(), 4);
    shop.run(
        "consent bind preferences.同意健康提醒 --agrees 是 --blank agrees",
        &[],
    )?;
    assert_eq!(reached(&shop)?, [phone(0)]);

    load(&format!(
        "{header},plan\nM2,,,,active\nM0,,,,unsubscribed\n"
    ))?;
    shop.fails(SEND, &[], "unbind preferences.plan --ignore")?;
    shop.run("consent unbind preferences.plan --ignore", &[])?;
    assert_eq!(reached(&shop)?, [phone(0)]);
    Ok(())
}

#[test]
fn a_column_is_reviewed_again_when_a_file_replaces_an_undone_one_of_its_size() -> Result<()> {
    let (_server, shop) = Shop::on_server(2)?;
    table(&shop, "is_vip: bool, accepts_marketing: text")?;
    let load = |rows: &str| {
        let rows = format!("member_no,is_vip,accepts_marketing\n{rows}");
        shop.load("preferences", &rows)
    };
    load("M0,true,\nM1,false,\n")?;
    assert_eq!(reached(&shop)?, [0, 1].map(phone));
    undo_last_load(&shop)?;
    load("M0,true,yes\nM1,false,no\n")?;
    assert_eq!(reached(&shop)?, [phone(0)]);
    Ok(())
}

#[test]
fn a_no_counts_in_a_rejected_row() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    table(&shop, "born: date, accepts_marketing: text")?;
    let load = |rows: &str| {
        let rows = format!("member_no,born,accepts_marketing\n{rows}");
        shop.load("preferences", &rows)
    };
    // M9 is not loaded yet, and the line of M2 has a field too many.
    load("M0,1990-01-02,yes\nM1,1988-02-30,no\nM9,never,no\nM2,May,1990,no\nM3,never,yes\n")?;
    shop.load("customers", &format!("member_no,phone\nM9,{}\n", phone(9)))?;
    assert_eq!(reached(&shop)?, [0, 3].map(phone));
    load("M1,1988-02-28,no\n")?;
    assert_eq!(reached(&shop)?, [0, 3].map(phone));

    // In a side list a blank says nothing, so only its recorded refusals are needed.
    shop.run("table delete preferences --yes", &[])?;
    assert_eq!(reached(&shop)?, [0, 3].map(phone));
    Ok(())
}

#[test]
fn a_renamed_or_respelled_column_holds_its_file() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    table(&shop, "accepts_marketing: text")?;
    let load = |rows: &str| {
        let rows = format!("member_no,accepts_marketing\n{rows}");
        shop.load("preferences", &rows)
    };
    load("M0,yes\nM1,yes\nM2,yes\nM3,no\n")?;
    load("M0,Y\nM1,TRUE\nM2,是\n")?;
    assert_eq!(reached(&shop)?, [0, 1, 2].map(phone));

    let rename = "--rename mktg=accepts_marketing";
    is_held(&shop, "member_no,mktg\nM0,yes\n", rename)?;
    let consent = "`accepts_marketing` records consent to marketing";
    is_held(&shop, "member_no,mktg\nM0,yes\n", consent)?;
    // The plain no of a held file counts, and its unknown values do not.
    let rows = "M0,ja\nM1,ja\nM2,no\n";
    is_held(
        &shop,
        &format!("member_no,accepts_marketing\n{rows}"),
        "'ja' and none that agrees, so its people would all refuse marketing. If one agrees, run \
         `tagma consent bind preferences.accepts_marketing --for all --blank refuses",
    )?;
    assert_eq!(reached(&shop)?, [0, 1].map(phone));

    let bind = "consent bind preferences.accepts_marketing --agrees yes --agrees ja";
    let bound = shop.run(bind, &["--blank", "refuses"])?;
    assert!(!bound.to_string().contains("was not found"), "{bound}");
    load(rows)?;
    assert_eq!(reached(&shop)?, [0, 1].map(phone));
    let listed = shop.run("consent columns", &[])?;
    assert_eq!(listed["columns"][0]["agrees"], json!(["ja", "yes"]));
    Ok(())
}

#[test]
fn a_time_of_update_orders_the_statements_without_being_declared() -> Result<()> {
    let (_server, shop) = Shop::on_server(2)?;
    table(&shop, "accepts_marketing: text, updated_at: timestamp")?;
    let load = |rows: &str| {
        let file = format!("member_no,accepts_marketing,updated_at\n{rows}");
        shop.load("preferences", &file)
    };
    load("M0,yes,2026-03-02 10:00:00\nM1,no,2026-03-02 10:00:00\n")?;
    assert_eq!(reached(&shop)?, [phone(0)]);
    load("M0,no,2026-04-02 10:00:00\nM1,yes,2026-04-02 10:00:00\n")?;
    assert_eq!(reached(&shop)?, [phone(1)]);
    load("M0,yes,2026-03-03 10:00:00\n")?;
    assert_eq!(reached(&shop)?, [phone(1)]);
    Ok(())
}

#[test]
fn a_no_counts_in_a_file_that_fails_on_its_header() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    shop.channel("hook", "webhook", "")?;
    let table = |add_columns: bool| {
        shop.apply(&format!(
            "{{table: preferences, kind: keyed, key: [member_no], version: v, \
             add_columns: {add_columns}, identifiers: {{member_no: member_no}}, \
             keep_ids: true, \
             columns: {{member_no: text, v: int, city: text, accepts_marketing: text}}}}"
        ))
    };
    table(true)?;
    let rows = "M0,1,Oslo,yes\nM1,1,Oslo,yes\nM2,1,Oslo,yes\nM3,1,Oslo,yes\n";
    let file = format!("member_no,v,city,accepts_marketing\n{rows}");
    shop.load("preferences", &file)?;
    let renamed = "member_no,v,town,accepts_marketing\nM1,2,Oslo,no\n";
    let file = shop.file("held.csv", renamed)?;
    shop.fails("load --dry-run --table preferences", &[&file], "town")?;
    assert_eq!(reached(&shop)?.len(), 4);
    is_held(&shop, renamed, "--rename town=city")?;
    let undated = "member_no,city,accepts_marketing\nM2,Oslo,no\n";
    is_held(&shop, undated, "version column")?;
    table(false)?;
    let wider = "member_no,v,city,plan,accepts_marketing\nM3,2,Oslo,pro,no\n";
    is_held(&shop, wider, "plan")?;
    assert_eq!(reached(&shop)?, [phone(0)]);
    Ok(())
}

#[test]
fn a_no_counts_under_the_new_name_of_its_column() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    table(&shop, "accepts_marketing: text")?;
    let rows = "member_no,accepts_marketing\nM0,yes\nM1,yes\nM2,yes\nM3,yes\n";
    shop.load("preferences", rows)?;
    for rows in [
        "promo_ok\nM0,yes\nM1,no\n",
        "mktg\nM0,maybe\nM2,no\n",
        "unsubscribed\nM0,no\nM3,yes\n",
        "marketing_consent_removed\nM0,no\n",
        "declined\nM0,no\n",
    ] {
        is_held(&shop, &format!("member_no,{rows}"), "probably renamed")?;
    }
    assert_eq!(reached(&shop)?, [phone(0)]);
    Ok(())
}

#[test]
fn a_yes_outlasts_a_missing_row_and_a_blank() -> Result<()> {
    let (_server, shop) = Shop::on_server(4)?;
    table(&shop, "accepts_marketing: text")?;
    let replace = |rows: &str| {
        let file = shop.file("all.csv", &format!("member_no,accepts_marketing\n{rows}"))?;
        let load = "load --table preferences --replace --allow-deletions";
        shop.run(load, &[&file])
    };
    replace("M0,yes\nM1,yes\nM2,no\nM3,\n")?;
    assert_eq!(reached(&shop)?, [0, 1].map(phone));
    replace("M0,yes\nM3,\n")?;
    assert_eq!(reached(&shop)?, [0, 1].map(phone));
    replace("M0,yes\nM1,\nM2,\nM3,\n")?;
    assert_eq!(reached(&shop)?, [0, 1].map(phone));
    Ok(())
}
