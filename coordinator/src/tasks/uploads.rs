//! Deletes uploads that are no longer used.

use std::{sync::Arc, time::Duration};

use tagma_load::upload::Uploads;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

const INTERVAL: Duration = Duration::from_secs(60);

/// Runs until `stop`.
pub(crate) async fn expire_uploads(uploads: Arc<Uploads>, stop: CancellationToken) {
    while stop.run_until_cancelled(sleep(INTERVAL)).await.is_some() {
        uploads.expire(Instant::now().into_std());
    }
}
