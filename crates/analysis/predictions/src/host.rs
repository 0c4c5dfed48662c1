//! What the use cases need from a coordinator.

pub use tagma_core::error::ServiceResult as Result;
use tagma_core::{
    OneId, Value, business_event::BusinessEvent, catalog::Published, schema::TableSchema,
};
use tagma_ml::scan::{Scan, ScanResult};

use crate::{definition::with_events, stored::StoredModel};

/// A computation of up to minutes.
pub type Fitting = Box<dyn FnOnce() -> Result<StoredModel> + Send>;

/// The cluster at one log index, as one caller may see it.
#[async_trait::async_trait]
pub trait Host: tagma_host::Snapshot {
    /// Every table with its time zone, and every business event as a table.
    fn tables(&self) -> Vec<TableSchema> {
        let scope = self.names();
        let names = self.catalog().tables.keys();
        let tables = names.filter_map(|name| scope.table(name.as_str()));
        let tables = tables.map(|table| self.catalog().with_raised_levels(&table));
        with_events(tables.collect(), &self.business_events())
    }

    /// Every business event.
    fn business_events(&self) -> Vec<BusinessEvent> {
        let events = self.catalog().business_events_at(self.index());
        events.into_iter().cloned().collect()
    }

    /// Runs a scan on every shard, or on that of its person. It ignores the caller's row scope.
    async fn scan(&self, scan: Scan) -> Result<ScanResult>;

    /// Runs `work` on a thread that serves no requests.
    async fn fit(&self, work: Fitting) -> Result<StoredModel>;

    /// The bytes of the model that is stored with a version.
    async fn stored_model(&self, version: &Published) -> Result<Vec<u8>>;

    /// Runs SQL with a small result in the caller's row scope, with the values of `version`.
    async fn select(&self, sql: &str, zone: &str, version: &Published) -> Result<Vec<Vec<Value>>>;

    /// A person whom the caller may see, and who does not refuse personalization.
    async fn find_person(&self, name: &str) -> Result<OneId>;
}
