//! The stored field and variant names of tag forms, saved views and authorship. Each value is
//! written as JSON for legibility, and converted to MessagePack without the types under test.

use std::fmt::Debug;

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::*;
use crate::schema::{TableLabels, TagForm, ViewDefinition};

/// Decodes a stored value, and checks that it is stored the same way again.
#[track_caller]
fn assert_stable<T: Serialize + DeserializeOwned + Debug>(stored: &Value) {
    let bytes = rmp_serde::to_vec_named(stored).expect("any JSON");
    let value: T = rmp_serde::from_slice(&bytes).expect("a released format");
    let bytes = rmp_serde::to_vec_named(&value).expect("just read");
    let again: Value = rmp_serde::from_slice(&bytes).expect("just written");
    assert_eq!(&again, stored);
}

#[test]
fn tag_forms_keep_their_names() {
    let functions = "count count_days count_distinct sum avg min max".split(' ');
    let aggregates = functions.map(|function| {
        json!({"aggregate": {"function": function, "column": "amount", "include_zero": true,
            "bins": [{"below": "1.5", "value": "low"}, {"below": null, "value": "high"}]}})
    });
    let others = [
        json!({"first": "time"}),
        json!({"first": "date"}),
        json!({"last": "days_since"}),
        json!({"last": {"column": "store"}}),
        json!({"recommend": {"column": "item", "separator": "; ", "options": {"top": 3,
            "tags": ["city"], "only": ["a"], "include_bought": true,
            "reasons": {"purchase": "a", "tag": "b", "default": "c"}}}}),
        json!({"preference": {"column": "item", "top": 3, "amount": "amount"}}),
        json!({"rfm": {"amount": "amount", "counts_days": true, "non_buyers": "none",
            "thresholds": [{"given": "30"}, "mean", {"percentile": 80}],
            "classes": ["a", "b", "c", "d", "e", "f", "g", "h"]}}),
    ];
    for computation in aggregates.chain(others) {
        let rows = json!({"table": "visits", "events": ["pay"], "filter": "a > 0", "days": 30});
        assert_stable::<TagForm>(&json!({"rows": rows, "computation": computation}));
    }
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
