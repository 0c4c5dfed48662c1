//! Compares a recorded JSON output with the current one under the rule "only add".
//!
//! Every recorded key must be present with the same value, new keys are allowed, and arrays keep
//! their length and order. Owns the list of values that may differ; their keys must still exist.

use std::mem::discriminant;

use serde_json::{Value, json};

/// Explanations that the binary words itself.
const PROSE: &[&str] = &[
    "breaking",
    "error",
    "found",
    "message",
    "problem",
    "problems",
    "reason",
    "undefined",
    "warnings",
];

/// Commands in whose output `reason` is a code or a stored text, and not an explanation.
const STORED_REASONS: &[&str] = &[
    "tagma campaign",
    "tagma deliver",
    "tagma tag health",
    "tagma task",
];

/// Measurements, besides the keys that end in `_ms`.
const TIMINGS: &[&str] = &["calls_per_second", "seconds"];

/// Keys that hold a log index, besides those that end in `index`.
const INDEXES: &[&str] = &["run"];

/// Keys that hold a reading of the server's clock.
const CLOCK_READINGS: &[&str] = &[
    "as_of",
    "at",
    "changed",
    "completed",
    "created",
    "ended",
    "finished",
    "finished_at",
    "last_run",
    "started",
    "synced",
];

/// Keys whose values describe the running process or its files, by the start of the step.
const PROCESS_STATE: &[(&str, &[&str])] = &[
    (
        "tagma cluster status",
        &[
            "cluster_id",
            "term",
            "leader_address",
            "feature_level",
            "nodes",
            "jobs",
            "holders",
            "owner",
            "epoch",
            "flushed_index",
        ],
    ),
    ("tagma segment watch", &["as_of_unix_us"]),
    (
        "tagma backup",
        &[
            "cluster_id",
            "version",
            "objects",
            "bytes",
            "new_objects",
            "new_bytes",
        ],
    ),
];

/// Results that a release got wrong, with the values that they must have now, by step and path.
/// The releases did not test a TGI value that only one side has.
const CORRECTED: &[(&str, &[(&str, f64)])] = &[(
    "tagma tgi city --in \"segment('loyal')\" --min-support 1 --as-of 2026-03-10T00:00:00Z",
    &[
        (".values[0].z", 1.707_825_127_659_933),
        (".values[0].p", 0.087_668_795_129_929),
        (".values[0].q", 0.350_675_180_519_717),
        (".values[2].z", -1.058_300_524_425_836),
        (".values[2].p", 0.289_918_453_942_57),
        (".values[2].q", 0.579_836_907_885_139),
        (".values[3].z", -0.683_130_051_063_973),
        (".values[3].p", 0.494_524_667_883_871),
        (".values[3].q", 0.659_366_223_845_161),
    ],
)];

/// The end of the history in a fixture. Later log indexes and clock readings depend on timing.
pub(super) struct HistoryEnd {
    pub(super) index: u64,
    /// RFC 3339 in UTC.
    pub(super) time: String,
}

/// Describes each way in which `current` is not `recorded` plus additions.
pub(super) fn differences(
    step: &str,
    recorded: &Value,
    current: &Value,
    end: &HistoryEnd,
) -> Vec<String> {
    let found = Vec::new();
    let mut comparison = Comparison { step, end, found };
    comparison.compare("", recorded, current, Strictness::Values);
    comparison.found
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Strictness {
    Values,
    KeysAndTypes,
}

struct Comparison<'a> {
    step: &'a str,
    end: &'a HistoryEnd,
    found: Vec<String>,
}

impl Comparison<'_> {
    fn compare(&mut self, path: &str, recorded: &Value, current: &Value, strictness: Strictness) {
        match (recorded, current) {
            (Value::Object(recorded), Value::Object(current)) => {
                for (key, value) in recorded {
                    let path = format!("{path}.{key}");
                    let corrected = self.corrected(&path);
                    let value = corrected.as_ref().unwrap_or(value);
                    let inner = if self.may_differ(key, value) {
                        Strictness::KeysAndTypes
                    } else {
                        strictness
                    };
                    match current.get(key) {
                        Some(now) if self.is_replayed_again(key, now) => {}
                        Some(now) if self.is_defined_by_upgrade(key, now) => {}
                        Some(now) => {
                            self.compare(&path, value, &without_additions(key, now), inner)
                        }
                        None => self.report(&path, "is missing"),
                    }
                }
            }
            (Value::Array(recorded), Value::Array(current)) if recorded.len() == current.len() => {
                for (number, (value, now)) in recorded.iter().zip(current).enumerate() {
                    self.compare(&format!("{path}[{number}]"), value, now, strictness);
                }
            }
            _ if recorded == current || are_close_floats(recorded, current) => {}
            _ if strictness == Strictness::KeysAndTypes
                && !recorded.is_array()
                && discriminant(recorded) == discriminant(current) => {}
            _ => self.report(path, &format!("was {recorded}, is now {current}")),
        }
    }

    fn corrected(&self, path: &str) -> Option<Value> {
        let (_, values) = CORRECTED.iter().find(|(step, _)| *step == self.step)?;
        let (_, value) = values.iter().find(|(own, _)| *own == path)?;
        Some(Value::from(*value))
    }

    fn may_differ(&self, key: &str, recorded: &Value) -> bool {
        let is_stored =
            key == "reason" && STORED_REASONS.iter().any(|step| self.step.contains(step));
        let is_prose =
            PROSE.contains(&key) && !is_stored && !recorded.is_object() && !has_objects(recorded);
        let is_late_index = (key.ends_with("index") || INDEXES.contains(&key))
            && recorded.as_u64() >= Some(self.end.index);
        let is_late_time =
            CLOCK_READINGS.contains(&key) && recorded.as_str() >= Some(&self.end.time);
        let is_timing = key.ends_with("_ms") || TIMINGS.contains(&key);
        let is_process_state = PROCESS_STATE
            .iter()
            .any(|(step, keys)| self.step.starts_with(step) && keys.contains(&key));
        is_prose || is_late_index || is_late_time || is_process_state || is_timing
    }

    /// Replaying a dead letter that still fails stores its reason again if the wording has changed
    /// since the release. That new entry is then the last one of the letter's load.
    fn is_replayed_again(&self, key: &str, current: &Value) -> bool {
        let is_new_entry = current.as_u64() > Some(self.end.index);
        self.step == "tagma load list" && key == "last_index" && is_new_entry
    }

    /// The upgrade declares `consent_history`, which is then the last change of a definition.
    fn is_defined_by_upgrade(&self, key: &str, current: &Value) -> bool {
        key == "definitions_index" && current.as_u64() > Some(self.end.index)
    }

    fn report(&mut self, path: &str, what: &str) {
        self.found.push(format!("`{}`: {path} {what}", self.step));
    }
}

/// The current value of `key` without what was added to it after the releases: a built-in table,
/// an erasure's reminder about names, and the outcome of people who move to a journey's version.
fn without_additions(key: &str, current: &Value) -> Value {
    let mut value = current.clone();
    match (key, &mut value) {
        ("tables", Value::Array(tables)) => tables.retain(|one| one["name"] != "consent_history"),
        ("copies", Value::Array(copies)) => drop(copies.pop_if(|last| last["kind"] == "names")),
        ("waiting_expr", Value::String(text)) => *text = text.replace("'moved_out', ", ""),
        _ => {}
    }
    value
}

/// The last digits of a statistic depend on the platform's math library.
fn are_close_floats(recorded: &Value, current: &Value) -> bool {
    let floats = recorded.as_f64().zip(current.as_f64());
    let floats = floats.filter(|_| recorded.is_f64() && current.is_f64());
    floats.is_some_and(|(recorded, current)| (recorded - current).abs() <= recorded.abs() * 1e-12)
}

fn has_objects(value: &Value) -> bool {
    let items = value.as_array();
    items.is_some_and(|items| items.iter().any(Value::is_object))
}

#[test]
fn only_additions_and_listed_values_may_differ() {
    let (index, time) = (10, "2100-01-01T00:00:09Z".to_owned());
    let end = HistoryEnd { index, time };
    let count = |recorded, current| differences("step", &recorded, &current, &end).len();

    assert_eq!(count(json!([{"a": 1}]), json!([{"a": 1, "b": 2}])), 0);
    assert_eq!(count(json!([{"a": 1}]), json!([{"b": 1}])), 1);
    assert_eq!(count(json!({"a": null}), json!({})), 1);
    assert_eq!(count(json!({"a": true}), json!({"a": false})), 1);
    assert_eq!(count(json!(320.5), json!(320.51)), 1);
    assert_eq!(count(json!([1, 2]), json!([2, 1])), 2);
    assert_eq!(count(json!([1]), json!([1, 2])), 1);

    assert_eq!(count(json!({"message": "a"}), json!({"message": "b"})), 0);
    assert_eq!(count(json!({"message": "a"}), json!({"message": null})), 1);
    assert_eq!(count(json!({"message": "a"}), json!({})), 1);
    let error = |kind| json!({"error": {"kind": kind}});
    assert_eq!(count(error("invalid"), error("conflict")), 1);

    assert_eq!(count(json!({"index": 10}), json!({"index": 12})), 0);
    assert_eq!(count(json!({"index": 9}), json!({"index": 12})), 1);
    let at = |second| json!({"at": format!("2100-01-01T00:00:{second:02}Z")});
    assert_eq!(count(at(10), at(11)), 0);
    assert_eq!(count(at(8), at(11)), 1);
}
