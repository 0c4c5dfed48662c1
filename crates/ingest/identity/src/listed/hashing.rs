//! Converts the values of a list to the hashes that it stores.

use tagma_core::{Message, message};

use crate::key::{HashKey, IdentifierHash};
use crate::normalize::{Normalized, TypeRule};

/// Normalizes `values` by `rule` and appends their hashes to `hashes`, and those of their hashed
/// forms to `digests`. Returns the values that identify nobody, each with the reason.
pub fn hash_values<'v>(
    rule: &TypeRule,
    key: &HashKey,
    values: &'v [String],
    hashes: &mut Vec<IdentifierHash>,
    digests: &mut Vec<IdentifierHash>,
) -> Vec<(&'v str, Message)> {
    let mut rejected = Vec::new();
    for value in values.iter().map(String::as_str) {
        match rule.normalize(value) {
            Normalized::Value(normal) => {
                let mut forms = rule.identifiers(key, &normal).map(|one| one.hash);
                hashes.extend(forms.next());
                digests.extend(forms);
            }
            Normalized::Empty => rejected.push((value, message!("empty_value", "an empty value"))),
            Normalized::Blocked(reason) => rejected.push((value, rule.explain(true, reason))),
            Normalized::Invalid(reason) => rejected.push((value, rule.explain(false, reason))),
        }
    }
    rejected
}
