//! Reads from a data source's change log which updates must be submitted again.
//!
//! Ocean Engine accepts an update and processes it later, when it can still fail. The log names
//! each update's files, so a failed one can be repeated without any state of Tagma's.

use serde_json::Value;

/// The `status` of a data source or an update that has been processed.
pub(super) const DONE: i64 = 2;
/// The `status` of a data source or an update that could not be processed.
pub(super) const FAILED: i64 = 3;
/// The `operation_type` of a request, and the `action` in the log.
pub(super) const ADD: i64 = 1;
pub(super) const REMOVE: i64 = 2;

/// An entry of each update to submit again, in order. `None` while any is being processed.
///
/// Updates after a failed one are repeated too, because they can concern the same members.
pub(super) fn updates_to_repeat(log: &[Value]) -> Option<Vec<&Value>> {
    let is_pending = |entry: &Value| entry["status"].as_i64().unwrap_or(0) < DONE;
    if log.iter().any(is_pending) {
        return None;
    }
    let mut entries = Vec::from_iter(log);
    entries.retain(|entry| entry["action"] == ADD || entry["action"] == REMOVE);
    entries.sort_by_key(|entry| entry["change_log_id"].as_i64());
    let since_failure = entries.iter().skip_while(|entry| entry["status"] == DONE);
    // The last attempt of each update and its position, in the order of the first attempts.
    let mut updates: Vec<(&Value, usize)> = Vec::new();
    for (position, entry) in since_failure.copied().enumerate() {
        let is_same = |other: &Value| {
            other["action"] == entry["action"] && other["file_paths"] == entry["file_paths"]
        };
        match updates.iter().position(|(other, _)| is_same(other)) {
            Some(index) => updates[index] = (entry, position),
            None => updates.push((entry, position)),
        }
    }
    let mut previous = None;
    let rest = updates.into_iter().skip_while(|(entry, position)| {
        let is_in_order = previous.replace(*position) < Some(*position);
        entry["status"] == DONE && is_in_order
    });
    Some(rest.map(|(entry, _)| entry).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Each word of `log` is the name of a file and a status.
    fn repeated(log: &str) -> Option<String> {
        let entry = |(word, id): (&str, i64)| {
            let status: i64 = word[1..].parse().unwrap();
            let files = [&word[..1]];
            json!({"change_log_id": id, "action": ADD, "file_paths": files, "status": status})
        };
        let mut log = Vec::from_iter(log.split(' ').zip(1..).map(entry));
        log.reverse();
        let updates = updates_to_repeat(&log)?.into_iter();
        Some(String::from_iter(
            updates.map(|entry| entry["file_paths"][0].as_str().unwrap()),
        ))
    }

    #[test]
    fn a_failed_update_and_those_after_it_are_repeated_in_order() {
        for (log, expected) in [
            ("a2 b2", Some("")),
            ("a2 b2 a2", Some("")),
            ("a3 b1", None),
            ("a2 b3 c2", Some("bc")),
            ("a2 b3 c2 b2", Some("c")),
            ("a2 b3 c2 b2 d2", Some("cd")),
            ("a2 b3 c2 b3 c2", Some("bc")),
            ("a2 b3 c2 b2 c2", Some("")),
            ("a2 b3 c2 b2 c2 d3", Some("d")),
        ] {
            assert_eq!(repeated(log).as_deref(), expected, "{log}");
        }
    }
}
