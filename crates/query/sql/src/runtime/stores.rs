//! An empty registry of object stores: tables read their runs through the verified reader only.

use std::sync::Arc;

use datafusion::common::Result;
use datafusion::datasource::object_store::ObjectStoreUrl;
use datafusion::execution::object_store::{DefaultObjectStoreRegistry, ObjectStoreRegistry};

/// What DataFusion registers by default.
const LOCAL_FILES: &str = "file://";

/// A registry without `file://`.
pub(super) fn no_stores() -> Result<Arc<dyn ObjectStoreRegistry>> {
    let registry = DefaultObjectStoreRegistry::new();
    registry.deregister_store(ObjectStoreUrl::parse(LOCAL_FILES)?.as_ref())?;
    Ok(Arc::new(registry))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_store_can_be_opened() {
        let registry = no_stores().expect("builds");
        for url in [
            "file://",
            "file:///",
            "s3://bucket",
            "http://host",
            "memory://",
        ] {
            let parsed = ObjectStoreUrl::parse(url).expect("a url");
            assert!(registry.get_store(parsed.as_ref()).is_err(), "{url}");
        }
    }
}
