//! Keeps the last few results of expensive reads.

use std::{collections::VecDeque, sync::Arc};

use parking_lot::Mutex;
use tagma_core::LogIndex;
use tokio::sync::OnceCell;

use crate::{error::Result, query::last_removal, service::Context};

type Entry<K, V> = (K, Arc<OnceCell<Arc<V>>>);

/// The `N` most recently used results. A key must determine its result, apart from erasures and
/// expiries, which empty the cache. The index is that of the last one.
pub(crate) struct ResultCache<K, V, const N: usize>(Mutex<(LogIndex, VecDeque<Entry<K, V>>)>);

impl<K, V, const N: usize> Default for ResultCache<K, V, N> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: PartialEq, V, const N: usize> ResultCache<K, V, N> {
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
        let mut guard = self.0.lock();
        let (valid_since, entries) = &mut *guard;
        if *valid_since < removal {
            *valid_since = removal;
            entries.clear();
        }
        let position = entries.iter().position(|(known, _)| *known == key);
        let known = position.and_then(|position| entries.remove(position));
        let cell = known.map(|(_, cell)| cell).unwrap_or_default();
        entries.push_front((key, Arc::clone(&cell)));
        entries.truncate(N);
        cell
    }
}
