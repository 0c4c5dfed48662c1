//! A cache bounded by the weight of what it holds; what was used longest ago leaves first.

use std::borrow::Borrow;
use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;

use parking_lot::Mutex;

struct Held<V> {
    value: V,
    weight: usize,
    /// Its key in `by_age`, which only an eviction brings up to date.
    age: u64,
    last_use: u64,
}

struct Inner<K, V> {
    by_key: HashMap<K, Held<V>>,
    by_age: BTreeMap<u64, K>,
    weight: usize,
    clock: u64,
}

/// Values by key, together at most `limit` heavy.
pub(crate) struct Lru<K, V> {
    limit: usize,
    inner: Mutex<Inner<K, V>>,
}

impl<K: Clone + Eq + Hash, V: Clone> Lru<K, V> {
    pub(crate) fn new(limit: usize) -> Self {
        let inner = Inner {
            by_key: HashMap::new(),
            by_age: BTreeMap::new(),
            weight: 0,
            clock: 0,
        };
        Self {
            limit,
            inner: Mutex::new(inner),
        }
    }

    pub(crate) fn get<Q>(&self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        let inner = &mut *self.inner.lock();
        let held = inner.by_key.get_mut(key)?;
        inner.clock += 1;
        held.last_use = inner.clock;
        Some(held.value.clone())
    }

    /// Holds `value` from now on; what alone is heavier than the limit is not held.
    pub(crate) fn insert(&self, key: K, value: V, weight: usize) {
        let inner = &mut *self.inner.lock();
        inner.remove(&key);
        if weight > self.limit {
            return;
        }
        inner.clock += 1;
        inner.weight += weight;
        let age = inner.clock;
        inner.by_age.insert(age, key.clone());
        let held = Held {
            value,
            weight,
            age,
            last_use: age,
        };
        inner.by_key.insert(key, held);
        while inner.weight > self.limit
            && let Some((age, oldest)) = inner.by_age.pop_first()
        {
            match inner.by_key.get_mut(&oldest) {
                Some(held) if held.last_use > age => {
                    held.age = held.last_use;
                    inner.by_age.insert(held.age, oldest);
                }
                _ => inner.remove(&oldest),
            }
        }
    }

    pub(crate) fn clear(&self) {
        let inner = &mut *self.inner.lock();
        inner.by_key.clear();
        inner.by_age.clear();
        inner.weight = 0;
    }

    pub(crate) fn limit(&self) -> usize {
        self.limit
    }

    pub(crate) fn weight(&self) -> usize {
        self.inner.lock().weight
    }
}

impl<K: Clone + Eq + Hash, V> Inner<K, V> {
    fn remove(&mut self, key: &K) {
        if let Some(held) = self.by_key.remove(key) {
            self.by_age.remove(&held.age);
            self.weight -= held.weight;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weight_is_bounded_and_the_longest_unused_leaves_first() {
        let cache = Lru::new(10);
        cache.insert('a', 1, 4);
        cache.insert('b', 2, 4);
        assert_eq!(cache.get(&'a'), Some(1));
        cache.insert('c', 3, 4);
        assert_eq!(
            (cache.get(&'a'), cache.get(&'b'), cache.get(&'c')),
            (Some(1), None, Some(3))
        );
        cache.insert('a', 9, 2);
        assert_eq!((cache.weight(), cache.get(&'a')), (6, Some(9)));
        cache.insert('d', 4, 11);
        assert_eq!((cache.get(&'d'), cache.weight()), (None, 6));
        cache.insert('d', 4, 10);
        assert_eq!((cache.get(&'a'), cache.get(&'d')), (None, Some(4)));
    }
}
