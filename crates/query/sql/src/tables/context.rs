//! The task context that a scan needs, without a session.

use std::collections::HashMap;
use std::sync::Arc;

use datafusion::execution::TaskContext;
use datafusion::execution::context::SessionConfig;

use super::scan::BATCH_ROWS;
use crate::runtime::SqlRuntime;

/// A context that scans runs and has no functions, for queries that are not SQL.
pub(crate) fn scan_context(runtime: &SqlRuntime) -> TaskContext {
    let config = scan_config()
        .with_extension(Arc::new(runtime.reader().clone()))
        .with_extension(Arc::new(runtime.clone()));
    TaskContext::new(
        None,
        String::new(),
        config,
        HashMap::new(),
        HashMap::new(),
        HashMap::new(),
        HashMap::new(),
        Arc::clone(runtime.env()),
    )
}

/// The partitions and the batches of every scan.
pub(crate) fn scan_config() -> SessionConfig {
    SessionConfig::new()
        .with_target_partitions(1)
        .with_batch_size(BATCH_ROWS)
}
