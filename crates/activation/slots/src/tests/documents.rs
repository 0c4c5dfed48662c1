//! Wrong documents, and decisions whose conditions or templates fail.

use serde_json::{Value as Json, json};
use tagma_core::{
    ErrorKind, Message, Value,
    document::{Document, parse_documents},
    schema::TagKind,
    segment::parse,
    time::MICROS_PER_DAY,
};

use super::fake_host::{App, person};
use crate::{PersonFacts, SlotDocument, tag_value};

fn with_offer(keys: &Json) -> Json {
    let mut offer = keys.clone();
    offer["name"] = "gift".into();
    json!({"slot": "home", "offers": [offer], "default": {"title": "New"}})
}

#[test]
fn a_wrong_document_is_rejected_with_its_cause() {
    let named = |number: u32| json!({"name": format!("o{number}"), "priority": 1});
    let six = Vec::from_iter((0..6).map(named));
    for (document, cause) in [
        (with_offer(&json!({"audience": "spend >"})), "offer `gift`"),
        (with_offer(&json!({"content": {"a": "{{ x"}})), "line 1"),
        (
            with_offer(&json!({"content": {"a": "{{ x | nope }}"}})),
            "nope",
        ),
        (
            with_offer(&json!({"content": {"a": "{{ coupon('c') }}"}})),
            "only tags",
        ),
        (
            with_offer(&json!({"content": {"a": ["b"]}})),
            "field `a` must be a string",
        ),
        (
            with_offer(&json!({"content": {"price": {"amount": 20}}})),
            "field `price` must be a string",
        ),
        (
            with_offer(&json!({"cap": 3})),
            "{impressions: 3, within: 7d}",
        ),
        (
            with_offer(&json!({"priority": 0})),
            "`gift`: `priority` must be at least 1",
        ),
        (
            with_offer(&json!({"weight": 0})),
            "`gift`: `weight` must be from 1 to 100",
        ),
        (
            with_offer(&json!({"cap": {"impressions": 0}})),
            "`gift`: `cap.impressions` must be at least 1",
        ),
        (with_offer(&json!({"from": "soon"})), "soon"),
        (
            with_offer(&json!({"from": "2030-02-01", "until": "2030-01-01"})),
            "later",
        ),
        (with_offer(&json!({"wieght": 2})), "wieght"),
        (
            json!({"slot": "a", "offers": [named(1), named(1)]}),
            "two offers",
        ),
        (json!({"slot": "a", "offers": six}), "share priority 1"),
        (json!({"slot": "a", "holdout": 60}), "`holdout`"),
        (
            json!({"slot": "a", "default": {"a": "{{ city }}"}}),
            "cannot read tags",
        ),
    ] {
        let error = SlotDocument::from_json(&document.to_string()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid, "{document}");
        assert!(error.to_string().contains(cause), "{document}: {error}");
    }
}

#[test]
fn content_can_have_numbers_and_booleans() {
    let json = with_offer(&json!({"content": {"price": 20, "new": true}}));
    SlotDocument::from_json(&json.to_string()).unwrap();
}

#[test]
fn reordering_equal_offers_changes_no_draw() {
    let slot = |names: [&str; 3]| {
        let offers = names.map(|name| json!({"name": name, "priority": 1}));
        SlotDocument::from_json(&json!({"slot": "s", "offers": offers}).to_string()).unwrap()
    };
    let mut reordered = slot(["new", "a", "b"]);
    reordered.keep_draws_of(&slot(["b", "gone", "a"]));
    assert_eq!(reordered, slot(["b", "new", "a"]));
}

#[test]
fn an_offer_has_only_its_own_inputs() {
    let offers = json!([
        {"name": "a", "audience": "spend > 0"},
        {"name": "b", "content": {"title": "{{ city }}"}},
    ]);
    let json = json!({"slot": "home", "offers": offers});
    let slot = SlotDocument::from_json(&json.to_string()).unwrap();
    for (offer, reads_spend) in slot.offers.iter().zip([true, false]) {
        let inputs = offer.inputs().0.join(" ");
        assert_eq!(inputs.contains("spend"), reads_spend, "{inputs}");
        assert_eq!(inputs.contains("city"), !reads_spend, "{inputs}");
    }
}

#[test]
fn the_yaml_of_a_slot_reads_back_as_the_same_slot() {
    let mut json = with_offer(&json!({
        "audience": "city = '上海'", "until": "2030-01-31", "content": {"title": "{{ name }}: 20"},
        "cap": {"impressions": 3, "within": "7d"},
    }));
    json["holdout"] = json!(2.5);
    json["goal"] = json!({"table": "orders", "value": "amount"});
    let slot = SlotDocument::from_json(&json.to_string()).unwrap();
    let read = parse_documents(&slot.to_yaml(), "slot.yaml").unwrap();
    let [Document::Slot(again)] = read.as_slice() else {
        panic!("{read:?}");
    };
    assert_eq!(SlotDocument::from_json(&again.json).unwrap(), slot);
}

#[test]
fn a_failure_for_a_person_gives_the_default() {
    let default = [("title".to_owned(), "New".to_owned())];
    let app = App::new(&with_offer(&json!({"content": {"title": "Hi {{ name }}"}})));
    let (decision, _) = app.decide(person(1));
    assert_eq!((decision.reason, decision.shown()), ("missing_value", None));
    assert_eq!(decision.content, default);

    let offers = json!([{"name": "a", "audience": "x > 1"}, {"name": "b"}]);
    let app = App::new(&json!({"slot": "home", "offers": offers, "default": {"title": "New"}}));
    let failed = || Err(Message::from("overflow".to_owned()));
    for (holds, reason) in [
        ([failed(), Ok(true)], "audience_error"),
        ([Ok(true), failed()], "offer"),
    ] {
        let facts = PersonFacts {
            oneid: person(1),
            holds: &holds,
            value: &|_| Value::Null,
        };
        let decision = app.slot.decide(&facts, None, 0);
        assert_eq!(decision.reason, reason);
        assert_eq!(decision.content == default, reason != "offer");
    }
}

#[test]
fn a_period_includes_its_last_day() {
    let app = App::new(&with_offer(
        &json!({"from": "1970-01-02", "until": "1970-01-03"}),
    ));
    let day = MICROS_PER_DAY;
    for (now, is_active) in [
        (day - 1, false),
        (day, true),
        (3 * day - 1, true),
        (3 * day, false),
    ] {
        let audiences = app.slot.audiences(None, now);
        assert_eq!(audiences.offers[0].is_active, is_active, "{now}");
        parse(&audiences.offers[0].people).unwrap();
        parse(&audiences.default).unwrap();
    }
}

#[test]
fn values_survive_their_text() {
    let decimal = TagKind::Decimal {
        precision: 18,
        scale: 2,
    };
    let amount = Value::Decimal {
        unscaled: -1_250,
        scale: 2,
    };
    for (kind, value) in [
        (decimal, amount),
        (TagKind::Bool, Value::Bool(false)),
        (TagKind::Int, Value::Int(-3)),
        (TagKind::Date, Value::Date(19_000)),
        (TagKind::Timestamp, Value::Timestamp(1_700_000_000_000_123)),
        (TagKind::Set, Value::Set(vec!["a".into(), "b".into()])),
    ] {
        assert_eq!(tag_value(kind, &value.to_text()), value);
    }
}
