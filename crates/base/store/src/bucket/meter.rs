//! The metrics of a bucket's requests and bytes, by operation and by the first part of the key.

use object_store::path::Path;

use super::options::{BucketOptions, Credentials};

/// Records metrics only for the server's own buckets. Buckets of channels and connectors have
/// arbitrary keys, which would make unbounded labels.
#[derive(Debug, Clone, Copy)]
pub(super) struct Meter {
    is_enabled: bool,
}

impl Meter {
    pub(super) fn new(options: &BucketOptions) -> Self {
        let is_enabled = options.credentials == Credentials::Environment;
        Self { is_enabled }
    }

    pub(super) fn request(self, operation: &'static str, key: Option<&Path>) {
        self.add("tagma_store_requests_total", operation, key, 1);
    }

    pub(super) fn bytes(self, operation: &'static str, key: &Path, bytes: u64) {
        self.add("tagma_store_bytes_total", operation, Some(key), bytes);
    }

    fn add(self, name: &'static str, operation: &'static str, key: Option<&Path>, amount: u64) {
        if self.is_enabled {
            let key: &str = key.map_or("", |key| key.as_ref());
            let prefix = key.split('/').next().unwrap_or_default().to_owned();
            metrics::counter!(name, "operation" => operation, "prefix" => prefix).increment(amount);
        }
    }
}
