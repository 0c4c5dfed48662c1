//! A real client on tokio's paused clock, which would otherwise run on to the call's timeout.

use std::{
    sync::{Arc, mpsc},
    time::Duration,
};

use async_trait::async_trait;
use tagma_channels::{
    Batch, Callback, CallbackReply, Channel, ChannelError, Limits, SendOptions, Sent, SetChange,
    SetChanged, Status, SyncSummary,
};
use tokio::sync::RwLock;

/// The real time after which a call that hangs lets the clock run again.
const CALL_TIME_MAX: Duration = Duration::from_secs(60);

pub(super) struct RealClient {
    pub(super) client: Arc<dyn Channel>,
    pub(super) calls: Arc<RwLock<()>>,
}

impl RealClient {
    /// The paused clock does not advance while a blocking task runs.
    async fn with_stopped_clock<T>(&self, call: impl Future<Output = T>) -> T {
        let _in_call = self.calls.read().await;
        let (_running, ended) = mpsc::channel::<()>();
        tokio::task::spawn_blocking(move || ended.recv_timeout(CALL_TIME_MAX));
        call.await
    }
}

#[async_trait]
impl Channel for RealClient {
    fn limits(&self) -> Limits {
        self.client.limits()
    }

    fn normalize(&self, address: &str) -> Option<String> {
        self.client.normalize(address)
    }

    fn account(&self) -> Option<String> {
        self.client.account()
    }

    async fn test(&self) -> Result<(), ChannelError> {
        self.with_stopped_clock(self.client.test()).await
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        self.with_stopped_clock(self.client.send(batch)).await
    }

    async fn send_with(&self, batch: &Batch, options: &SendOptions) -> Result<Sent, ChannelError> {
        self.with_stopped_clock(self.client.send_with(batch, options))
            .await
    }

    async fn look_up(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        self.with_stopped_clock(self.client.look_up(batch, reference))
            .await
    }

    async fn look_up_unsent(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        self.with_stopped_clock(self.client.look_up_unsent(batch, reference))
            .await
    }

    async fn cancel(&self, batch: &Batch, reference: Option<&str>) -> Result<(), ChannelError> {
        self.with_stopped_clock(self.client.cancel(batch, reference))
            .await
    }

    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        self.with_stopped_clock(self.client.prepare_set(name)).await
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        self.with_stopped_clock(self.client.change_set(set, change))
            .await
    }

    async fn finish_sync(&self, set: &str, summary: &SyncSummary) -> Result<(), ChannelError> {
        self.with_stopped_clock(self.client.finish_sync(set, summary))
            .await
    }

    async fn erase_files(
        &self,
        set: &str,
        is_erased: &tagma_channels::ErasureFilter<'_>,
    ) -> Result<(), ChannelError> {
        self.with_stopped_clock(self.client.erase_files(set, is_erased))
            .await
    }

    fn keep_welcome_code(&self, address: &str, code: &str, now_us: i64) {
        self.client.keep_welcome_code(address, code, now_us);
    }

    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        self.client.callback(request)
    }
}
