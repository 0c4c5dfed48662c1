//! Each rule, and the ordinary loads that come close to it.

use std::collections::BTreeSet;

use super::{Totals, changed_mean, has_fallen, is_repeated, respelling, sample_condition};
use crate::events::ValueCounts;

fn counts(values: &[(&str, u64)]) -> ValueCounts {
    let values = values.iter();
    Vec::from_iter(values.map(|(value, rows)| (Some((*value).to_owned()), *rows)))
}

/// The new spelling of `old`, which 60% of the earlier rows have beside `cash`.
fn respelled(old: &str, new: &[(&str, u64)], named: &[&str]) -> Option<String> {
    let earlier = counts(&[(old, 600), ("cash", 400)]);
    let named = BTreeSet::from_iter(named.iter().map(|text| (*text).to_owned()));
    respelling(&earlier, &counts(new), &named).map(|found| found.new)
}

#[test]
fn repeats_need_five_rows_and_one_percent() {
    assert!(is_repeated(5, 500));
    assert!(!is_repeated(4, 4));
    assert!(!is_repeated(5, 501));
}

#[test]
fn case_width_and_spaces_are_a_respelling() {
    for value in ["WeChat", "we chat", "ｗｅｃｈａｔ"] {
        let found = respelled("wechat", &[(value, 20)], &[]);
        assert_eq!(found.as_deref(), Some(value));
    }
    assert_eq!(respelled("wechat", &[("WeChat", 19)], &[]), None);
    let both = [("WeChat", 20), ("wechat", 1)];
    assert_eq!(respelled("wechat", &both, &[]), None);
}

#[test]
fn a_longer_name_needs_a_similar_share() {
    let found = respelled("微信", &[("微信支付", 55), ("cash", 45)], &[]);
    assert_eq!(found.as_deref(), Some("微信支付"));
    let rare = [("微信支付", 20), ("cash", 80)];
    assert_eq!(respelled("微信", &rare, &[]), None);
}

#[test]
fn another_word_counts_only_if_a_definition_misses_it() {
    let new = [("wechat", 60), ("cash", 40)];
    let found = respelled("微信", &new, &["微信"]);
    assert_eq!(found.as_deref(), Some("wechat"));
    assert_eq!(respelled("微信", &new, &[]), None);
    assert_eq!(respelled("微信", &new, &["微信", "wechat"]), None);
}

#[test]
fn the_next_store_or_version_is_no_respelling() {
    assert_eq!(respelled("north", &[("south", 100)], &["north"]), None);
    assert_eq!(respelled("v1", &[("v1.1", 60), ("cash", 40)], &[]), None);
}

#[test]
fn an_email_address_is_never_reported() {
    let new = [("Ann@example.com", 60), ("cash", 40)];
    assert_eq!(respelled("ann@example.com", &new, &[]), None);
}

#[test]
fn a_total_falls_by_over_thirty_percent() {
    assert!(has_fallen(1_000.0, 0.0));
    assert!(has_fallen(1_000.0, 699.0));
    assert!(!has_fallen(1_000.0, 701.0));
    assert!(!has_fallen(-100.0, -500.0));
}

#[test]
fn a_mean_changes_tenfold_in_twenty_rows() {
    let totals = |rows: u64, mean: f64| Totals {
        rows,
        amounts: rows,
        sum: mean * rows as f64,
    };
    let changed = |rows, mean| changed_mean(&totals(100, 50.0), &totals(rows, mean));
    assert_eq!(changed(20, 5_000.0), Some((50.0, 5_000.0)));
    assert_eq!(changed(20, 0.5), Some((50.0, 0.5)));
    assert_eq!(changed(19, 5_000.0), None);
    assert_eq!(changed(20, 450.0), None);
    assert_eq!(changed(20, -50.0), None);
}

#[test]
fn guests_are_sampled_by_their_order() {
    let till = "table: till\nkind: events\ntime: at\nidentifiers: {member: member}\n\
                guests: {by: [store, receipt]}\n\
                columns: {at: date, store: text, receipt: int}\n";
    let mut table = tagma_core::document::declared_tables(till).remove(0);
    let by_order = r#"coalesce(oneid, xxhash64("store", "receipt")) % 3 = 0"#;
    assert_eq!(sample_condition(&table, 3), by_order);
    table.guests = None;
    assert_eq!(sample_condition(&table, 3), "oneid % 3 = 0");
}
