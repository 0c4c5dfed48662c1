//! Counts the requests that read each tag, in memory.
//!
//! A use case notes the tags on its caller, and the guard counts them once per request. Followers
//! send their counts to the leader, which adds them to the daily log.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tagma_core::{
    schema::Name,
    segment::{Expr, Scalar},
};
use tagma_sql::tables::PEOPLE;

use crate::service::{Context, read::point::ReadPoint};

/// Requests per tag that are not stored yet.
#[derive(Default)]
pub(crate) struct UsageCounter(Mutex<BTreeMap<Name, u64>>);

impl UsageCounter {
    pub(crate) fn add(&self, tag: Name, requests: u64) {
        *self.0.lock().entry(tag).or_default() += requests;
    }

    pub(crate) fn pending(&self) -> BTreeMap<Name, u64> {
        self.0.lock().clone()
    }

    /// Removes counts that were stored or sent, and keeps those that were added meanwhile.
    pub(crate) fn subtract(&self, done: &BTreeMap<Name, u64>) {
        self.0.lock().retain(|tag, requests| {
            *requests = requests.saturating_sub(done.get(tag).copied().unwrap_or(0));
            *requests > 0
        });
    }
}

/// Whether a query only asks who has a tag. The tag catalog does that for every tag that it shows.
pub(in crate::service) fn is_coverage_query(exprs: &[&Expr]) -> bool {
    let [Expr::Leaf(Scalar::IsNull { value, .. })] = exprs else {
        return false;
    };
    matches!(**value, Scalar::Tag(_))
}

impl Context {
    /// Notes the tags that SQL over `people` names. `SELECT *` uses no tag in particular.
    pub(in crate::service) fn note_sql_tags(&self, point: &ReadPoint, sql: &str) {
        let sql = sql.to_lowercase();
        let words = sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        if words.clone().any(|word| word == PEOPLE) {
            let tags = words.filter_map(|word| point.catalog.tag_at(word, point.index));
            self.caller.note_tags(tags.map(|tag| &tag.name));
        }
    }
}
