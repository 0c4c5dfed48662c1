//! Keeps the last few results of expensive reads.

use std::{hash::Hash, sync::Arc};

use parking_lot::Mutex;
use tagma_cache::WeightedCache;
use tagma_core::LogIndex;
use tokio::sync::OnceCell;

use crate::{error::Result, query::last_removal, service::Context};

/// A cache of the `N` most recently used results. A key must determine its result, apart from
/// erasures and expiries, which empty the cache.
pub(crate) struct ResultCache<K, V, const N: usize> {
    /// The index of the last erasure or expiry.
    valid_since: Mutex<LogIndex>,
    cells: WeightedCache<K, Arc<OnceCell<Arc<V>>>>,
}

impl<K: Eq + Hash, V, const N: usize> Default for ResultCache<K, V, N> {
    fn default() -> Self {
        Self {
            valid_since: Mutex::default(),
            cells: WeightedCache::new(N),
        }
    }
}

impl<K: Eq + Hash, V, const N: usize> ResultCache<K, V, N> {
    /// The result for a key, which concurrent requests compute once. A caller with a row scope
    /// neither reads nor fills the cache, because a scope depends on the current time.
    ///
    /// # Errors
    /// Those of `compute`. They are not cached.
    pub(in crate::service) async fn get(
        &self,
        context: &Context,
        key: K,
        compute: impl Future<Output = Result<V>>,
    ) -> Result<Arc<V>> {
        let cell = match context.caller.row_scope() {
            Some(_) => Arc::default(),
            None => self.cell(key, last_removal(&context.catalog())),
        };
        let result = cell.get_or_try_init(|| async { compute.await.map(Arc::new) });
        result.await.cloned()
    }

    fn cell(&self, key: K, removal: LogIndex) -> Arc<OnceCell<Arc<V>>> {
        let mut valid_since = self.valid_since.lock();
        if *valid_since < removal {
            *valid_since = removal;
            self.cells.clear();
        }
        self.cells.get_or_insert_with(key, 1, Arc::default)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_shared_until_the_next_erasure() {
        let cache = ResultCache::<char, (), 2>::default();
        let first = cache.cell('a', LogIndex(5));
        assert!(Arc::ptr_eq(&first, &cache.cell('a', LogIndex(5))));
        assert!(!Arc::ptr_eq(&first, &cache.cell('a', LogIndex(6))));
    }
}
