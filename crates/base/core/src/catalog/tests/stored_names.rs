//! The stored field and variant names of tag forms, saved views and authorship. Each value is
//! written as JSON for legibility, and converted to MessagePack without the types under test.

use std::{collections::BTreeSet, fmt::Debug};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::{arrival_times::entry_at, *};
use crate::{
    schema::{Computation, TableLabels, TagForm, ViewDefinition},
    segment::parse,
};

/// Decodes a stored value, and checks that it is stored the same way again.
#[track_caller]
fn assert_stable<T: Serialize + DeserializeOwned + Debug>(stored: &Value) {
    let bytes = rmp_serde::to_vec_named(stored).expect("any JSON");
    let value: T = crate::msgpack::from_slice(&bytes).expect("a released format");
    let bytes = rmp_serde::to_vec_named(&value).expect("just read");
    let again: Value = crate::msgpack::from_slice(&bytes).expect("just written");
    assert_eq!(&again, stored);
}

/// Every kind of tag form, as it is stored.
fn stored_forms() -> Vec<Value> {
    let functions = "count count_days count_distinct sum avg min max".split(' ');
    let aggregates = functions.map(|function| {
        json!({"aggregate": {"function": function, "column": "amount", "include_zero": true,
            "bins": [{"below": "1.5", "value": "low"}, {"below": null, "value": "high"}]}})
    });
    let others = [
        json!({"aggregate": {"function": "count", "column": null, "include_zero": false,
            "bins": [], "lines": {"order": "number", "refunds": "amount < 0"}}}),
        json!({"first": "time"}),
        json!({"first": "date"}),
        json!({"last": "days_since"}),
        json!({"last": {"column": "store"}}),
        json!({"last": {"row_column": ["store", true]}}),
        json!({"recommend": {"column": "item", "separator": "; ", "options": {"top": 3,
            "tags": ["city"], "only": ["a"], "include_bought": true,
            "reasons": {"purchase": "a", "tag": "b", "default": "c"}}}}),
        json!({"preference": {"column": "item", "top": 3, "amount": "amount"}}),
        json!({"rfm": {"amount": "amount", "counts_days": true, "non_buyers": "none",
            "thresholds": [{"given": "30"}, "mean", {"percentile": 80}],
            "classes": ["a", "b", "c", "d", "e", "f", "g", "h"]}}),
    ];
    let over_rows = aggregates.chain(others).map(|computation| {
        let rows = json!({"table": "visits", "events": ["pay"], "filter": "a > 0", "days": 30});
        json!({"rows": rows, "computation": computation})
    });
    // `source_expr` holds the encoded tree, here `Expr::All`.
    let lookalikes = ["naive_bayes", "boosted"].map(|model| {
        json!({"lookalike": {"source": "TRUE", "source_expr": [1, 163, 65, 108, 108],
            "tags": ["age"], "model": model, "include_source": true,
            "tags_expr": {"Leaf": {"IsNull": {"value": {"Tag": "age"}, "negated": true}}}}})
    });
    let manual = json!({"manual": {"table": "manual_skin", "values": ["dry"], "days": 90}});
    let others = lookalikes.into_iter().chain([manual]);
    over_rows.chain(others).chain(stored_models()).collect()
}

/// Every kind of predicted tag's form, as it is stored. `conditions` is an encoded empty list.
fn stored_models() -> [Value; 4] {
    let rows = json!({"table": "visits", "events": [], "filter": null, "days": null});
    let methods = [
        json!({"predict": {"negate": true}}),
        json!({"lifetime_value": {"value": "spend", "amount": "amount", "is_modified": true}}),
        json!({"uplift": {"campaign": {"name": "hello", "entries": rows}}}),
        json!({"uplift": {"groups": {"treated": "a", "control": "b", "start": 20_000}}}),
    ];
    methods.map(|method| {
        json!({"model": {"rows": rows, "horizon_days": 30, "method": method, "eligible": rows,
            "include": [{"table": "a", "column": "b"}], "exclude": [["a", null], ["b", "c"]],
            "conditions": [1, 144]}})
    })
}

#[test]
fn tag_forms_keep_their_names() {
    for stored in stored_forms() {
        assert_stable::<TagForm>(&stored);
    }
}

/// Serde buffers a [`TagForm`] because of its untagged variant, and the buffer has no 128-bit
/// integers. A form with such a field can be written to the log, but not read from it.
#[test]
fn every_tag_form_survives_a_log_entry() {
    let mut variants = BTreeSet::new();
    for stored in stored_forms() {
        let bytes = codec::encode(&stored);
        let mut form: TagForm = codec::decode(&bytes, "form").expect("a released format");
        // A new variant needs a number here, and a value in `stored_forms`.
        variants.insert(match &mut form {
            TagForm::Lookalike(form) => {
                form.source_expr = parse("spent > 900 OR rate < 0.5").expect("an expression");
                0
            }
            TagForm::Manual(_) => 1,
            TagForm::Model(form) => {
                form.conditions = vec![parse("arm > 900").expect("an expression")];
                8
            }
            TagForm::Rows(form) => match form.computation {
                Computation::Aggregate(_) => 2,
                Computation::First(_) => 3,
                Computation::Last(_) => 4,
                Computation::Preference(_) => 5,
                Computation::Rfm(_) => 6,
                Computation::Recommend(_) => 7,
            },
        });
        let mut tag = TagDefinition::new(Name::new("a").expect("a name"), TagKind::Int, "");
        tag.form = Some(Box::new(form));
        let entry = entry_at(
            1,
            Command::Apply(Box::new(ApplyDocuments {
                tags: vec![tag],
                ..ApplyDocuments::default()
            })),
        );
        let decoded = codec::decode_entry(&codec::encode_entry(&entry));
        assert_eq!(decoded.expect("just written"), entry);
    }
    assert_eq!(variants, BTreeSet::from_iter(0..9));
}

#[test]
fn saved_views_keep_their_names() {
    let all = json!({"text": "TRUE", "expr": "All"});
    for query in [
        json!({"funnel": all}),
        json!({"retention": {"first": all, "again": all, "period": "Week", "periods": 8}}),
        json!({"sql": "SELECT 1"}),
    ] {
        assert_stable::<ViewDefinition>(&json!({"name": "v", "display": {"en": "V"}, "owner": "o",
            "description": "d", "query": query, "audience": all, "breakdown": ["city"],
            "options": {"k": "v"}}));
    }
}

#[test]
fn authorship_and_labels_keep_their_names() {
    for origin in ["repository", "console"] {
        let author = json!({"origin": origin, "name": "u"});
        assert_stable::<LastChange>(&json!({"author": author, "index": 5, "stamp": 7}));
    }
    assert_stable::<DefinitionRef>(&json!({"kind": "view", "name": "v"}));
    assert_stable::<TableLabels>(&json!({"display": {"en": "Visits"},
        "columns": {"store": {"en": "Store"}}, "events": {"pay": {"en": "Payment"}}}));
}
