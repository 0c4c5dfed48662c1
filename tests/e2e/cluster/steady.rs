//! Questions without a break and without a second try: whoever asks sees every failure.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};
use tagma_proto::channel::{GrpcChannel, connect};
use tagma_proto::pb::segment::v1::{ReadAt, segment_service_client::SegmentServiceClient};
use tagma_tests::harness::{Cluster, count_of};
use tokio::task::JoinHandle;

use crate::shop::Expected;

/// Somebody at each coordinator who counts everything that is known of the shop's first file.
pub(super) struct Steady {
    stopped: Arc<AtomicBool>,
    asking: Vec<JoinHandle<Result<u64>>>,
}

impl Steady {
    /// Begins to ask coordinators 1 to `coordinators`.
    ///
    /// # Errors
    /// Where there is no such coordinator.
    pub(super) fn begin(cluster: &Cluster, coordinators: u64) -> Result<Self> {
        Self::at(cluster, 1..=coordinators)
    }

    /// Begins to ask these coordinators.
    ///
    /// # Errors
    /// Where there is no such coordinator.
    pub(super) fn at(cluster: &Cluster, ids: impl IntoIterator<Item = u64>) -> Result<Self> {
        let stopped = Arc::new(AtomicBool::new(false));
        let mut asking = Vec::new();
        for id in ids {
            let channel = connect(cluster.client_of(id)?.endpoint())?;
            asking.push(tokio::spawn(ask(channel, Arc::clone(&stopped))));
        }
        Ok(Self { stopped, asking })
    }

    /// Ends; how many answers came, all of them right.
    ///
    /// # Errors
    /// The first question that failed, or was answered wrongly.
    pub(super) async fn end(self) -> Result<u64> {
        self.stopped.store(true, Ordering::Relaxed);
        let mut answers = 0;
        for asking in self.asking {
            answers += asking.await??;
        }
        ensure!(answers > 0, "nothing was asked");
        Ok(answers)
    }
}

async fn ask(channel: GrpcChannel, stopped: Arc<AtomicBool>) -> Result<u64> {
    let expected = Expected::after(0).counts();
    let mut segments = SegmentServiceClient::new(channel);
    let mut answers = 0;
    for (expr, count) in expected.iter().cycle() {
        if stopped.load(Ordering::Relaxed) {
            break;
        }
        // Every other one asks the leader, too, for what is committed.
        let at = ReadAt {
            linearizable: answers % 2 == 1,
            ..ReadAt::default()
        };
        let request = count_of(expr, Some(at));
        let counted = segments.count(request).await;
        let counted = counted.with_context(|| format!("{expr}, after {answers} answers"))?;
        let found = counted.into_inner().count;
        ensure!(found == *count, "{expr}: {found} people, not {count}");
        answers += 1;
    }
    Ok(answers)
}
