//! Counts the requests that read each tag, in memory.
//!
//! A use case notes the tags on its caller, and the guard counts them once per request. Followers
//! send their counts to the leader, which adds them to the daily log.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;
use tagma_core::{
    schema::Name,
    segment::{Expr, Scalar},
};

/// Requests per tag that are not stored yet.
#[derive(Default)]
pub struct UsageCounter(Mutex<Counts>);

#[derive(Default)]
struct Counts {
    by_tag: BTreeMap<Name, u64>,
    /// The tags of the last request. Lookups that share a plan share them too.
    last: Arc<BTreeSet<Name>>,
    /// The requests for `last` that are not in `by_tag` yet.
    repeats: u64,
}

impl Counts {
    fn totals(&mut self) -> &mut BTreeMap<Name, u64> {
        let repeats = std::mem::take(&mut self.repeats);
        for tag in self.last.iter().take_while(|_| repeats > 0) {
            if let Some(requests) = self.by_tag.get_mut(tag) {
                *requests += repeats;
            } else {
                self.by_tag.insert(tag.clone(), repeats);
            }
        }
        &mut self.by_tag
    }
}

impl UsageCounter {
    /// Counts requests that have read a tag.
    pub fn add(&self, tag: Name, requests: u64) {
        *self.0.lock().by_tag.entry(tag).or_default() += requests;
    }

    /// Counts one request that has read these tags.
    pub fn add_request(&self, tags: &Arc<BTreeSet<Name>>) {
        let mut counts = self.0.lock();
        if !Arc::ptr_eq(&counts.last, tags) {
            counts.totals();
            counts.last = Arc::clone(tags);
        }
        counts.repeats += 1;
    }

    /// The current counts.
    pub fn pending(&self) -> BTreeMap<Name, u64> {
        self.0.lock().totals().clone()
    }

    /// Removes counts that were stored or sent, and keeps those that were added meanwhile.
    pub fn subtract(&self, done: &BTreeMap<Name, u64>) {
        self.0.lock().totals().retain(|tag, requests| {
            *requests = requests.saturating_sub(done.get(tag).copied().unwrap_or(0));
            *requests > 0
        });
    }
}

/// Whether a query only asks who has a tag. The tag catalog does that for every tag that it shows.
pub fn is_coverage_query(exprs: &[&Expr]) -> bool {
    let [Expr::Leaf(Scalar::IsNull { value, .. })] = exprs else {
        return false;
    };
    matches!(**value, Scalar::Tag(_))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_that_share_their_tags_are_each_counted_once() {
        let [age, city] = ["age", "city"].map(|name| Name::new(name).expect("a name"));
        let both = Arc::new(BTreeSet::from([age.clone(), city.clone()]));
        let one = Arc::new(BTreeSet::from([age.clone()]));
        let counter = UsageCounter::default();
        for tags in [&both, &both, &one, &both, &one] {
            counter.add_request(tags);
        }
        let stored = counter.pending();
        assert_eq!(stored, BTreeMap::from([(age.clone(), 5), (city, 3)]));
        counter.add_request(&one);
        counter.subtract(&stored);
        assert_eq!(counter.pending(), BTreeMap::from([(age, 1)]));
    }
}
